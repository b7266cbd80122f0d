// Zod schemas for options, such as header names, networks and references to Secrets. Import it only where you import `zod`.

// Options
export { enforceOption } from './schemas/enforce-option.ts'
export { bodyOptions } from './schemas/body-options.ts'
export { pemFault } from '#shared/definitions/certificate-checks.ts'
export { xmlFault } from '#shared/text/xml-fault.ts'
export { modelNameSchema, MODELS_MAX } from '#shared/definitions/consumers/counted.ts'
export { openTemplateSchema, valueTemplateSchema } from './schemas/value-template-schema.ts'
export { pemSchema } from '#shared/definitions/certificate.ts'
export {
  byLabelSchema,
  methodSchema,
  methodsSchema,
  momentSchema,
  nameSchema,
  networksSchema,
  remoteUrlSchema,
  roleSchema,
  secretNameSchema,
} from '#shared/definitions/common.ts'
export { quotasSchema } from '#shared/definitions/consumers/quota.ts'
export { rateLimitsSchema } from '#shared/definitions/consumers/rate-limit.ts'
export { cookieNameSchema, headerNameSchema } from '#shared/definitions/key-source.ts'
export { clientTlsSchema } from '#shared/definitions/upstreams/upstream-tls.ts'
export { typePatternsSchema } from '#shared/text/type-patterns-schema.ts'
