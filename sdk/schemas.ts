// Zod schemas for options, such as header names, networks and references to Secrets. Import it only where you import `zod`.

// Options
export { enforceOption } from './schemas/enforce-option.ts'
export { bodyOptions } from './schemas/body-options.ts'
export { findPemError } from '#shared/definitions/certificate-checks.ts'
export { findXmlError } from '#shared/text/xml-fault.ts'
export { modelNameSchema, MODELS_MAX } from '#shared/schemas/counted.ts'
export { openTemplateSchema, valueTemplateSchema } from './schemas/value-template-schema.ts'
export {
  byLabelSchema,
  methodSchema,
  methodsSchema,
  momentSchema,
  nameSchema,
  networksSchema,
  pemSchema,
  remoteUrlSchema,
  roleSchema,
  secretNameSchema,
} from '#shared/schemas/common.ts'
export { durationSchema, secondsSchema } from '#shared/schemas/duration-schema.ts'
export { quotasSchema } from '#shared/schemas/quota.ts'
export { rateLimitsSchema } from '#shared/schemas/rate-limit.ts'
export { cookieNameSchema, headerNameSchema } from '#shared/schemas/key-source.ts'
export { clientTlsSchema } from '#shared/definitions/upstreams/upstream-tls.ts'
export { typePatternsSchema } from './schemas/type-patterns-schema.ts'

// Bounds that options share with the core's definitions
export {
  LABEL_CHARS_MAX,
  PATH_CHARS_MAX,
  PLANS_PER_CONSUMER_MAX,
  REGEX_CHARS_MAX,
  ROLES_MAX,
  URL_CHARS_MAX,
} from '#shared/base/bounds.ts'
