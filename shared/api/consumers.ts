import { z } from 'zod'
import { consumerSpecSchema } from '../definitions/consumers/consumer.ts'
import { momentSchema, nameSchema } from '../schemas/common.ts'
import { planSpecSchema } from '../definitions/consumers/plan.ts'
import { LIMIT_MAX, SECRET_CHARS_MAX, USERNAME_CHARS_MAX } from '../base/bounds.ts'
import { timeSchema, READ_QUERY, revisionSchema, WRITE_OUTCOME, WRITE } from './common.ts'
import { type Frozen, type ResponseOf, defineContracts } from './contract.ts'

/** Longest password. @limit Authentication */
export const PASSWORD_CHARS_MAX = 1_024
/** Default for how long a rotated key stays valid alongside the new one. */
const KEY_OVERLAP_SECONDS_DEFAULT = 86_400
/** Longest lifetime that a call can give a key, new or rotated. */
const KEY_SECONDS_MAX = 10 * 366 * 86_400
/** Shortest password. @limit Authentication */
const PASSWORD_CHARS_MIN = 8

const keySchema = consumerSpecSchema.shape.credentials.unwrap().shape.keys.unwrap().element

const edited = {
  kind: z.literal('Consumer'),
  name: z.string(),
  revision: revisionSchema,
  ...WRITE_OUTCOME,
}
const secret = z.string().optional().describe('Shown here once, and never again.')
const madeKey = {
  ...edited,
  key: keySchema.nullable().describe('Null if the call was repeated.'),
  secret,
}
const passwordSchema = z.strictObject({
  ...edited,
  basic: z.strictObject({ username: z.string() }),
  password: secret,
})
const hmacSchema = z.strictObject({
  ...edited,
  hmac: z.strictObject({ keyId: z.string() }),
  secret,
})

const newKey = {
  name: nameSchema.nullish().describe('Default: generated.'),
  expiresAt: momentSchema.nullish(),
  ttlSeconds: z
    .int()
    .min(1)
    .max(KEY_SECONDS_MAX)
    .optional()
    .describe('Instead of `expiresAt`: how long it is valid from now.'),
}

/** A call that changes the credentials of a Consumer. */
const EDIT = {
  ...WRITE,
  need: { right: 'write', kind: 'Consumer' },
  errors: ['DEFINITION_NOT_FOUND', 'CREDENTIAL_NOT_FOUND', 'IDEMPOTENCY_KEY_REUSED'],
} as const

const MAKING = [
  'DEFINITION_NOT_FOUND',
  'CREDENTIAL_EXISTS',
  'SECRET_SHOWN_ONCE',
  'IDEMPOTENCY_KEY_REUSED',
] as const

const sourceSchema = z.union([
  z.strictObject({ type: z.literal('consumer') }),
  z.strictObject({ type: z.enum(['plan', 'api']), name: z.string() }),
])

const quotaSchema = planSpecSchema.shape.quotas.unwrap().element
const rateLimitSchema = planSpecSchema.shape.limits.unwrap().element

const quotaUsageSchema = z.strictObject({
  key: z.string().optional().describe('The key, if keys are counted separately.'),
  group: z.string().optional().describe('The label value, if Consumers share the quota.'),
  used: z.number(),
  left: z.number(),
  startedAt: timeSchema.nullable(),
  endsAt: timeSchema.nullable(),
  previous: z.strictObject({ startedAt: timeSchema.nullable(), used: z.number() }).nullable(),
})

const usageSchema = z.strictObject({
  consumer: z.string(),
  plans: z.array(z.string()),
  quotas: z.array(
    z.strictObject({ ...quotaSchema.shape, from: sourceSchema, usage: z.array(quotaUsageSchema) }),
  ),
  limits: z.array(
    z.strictObject({
      ...rateLimitSchema.shape,
      from: sourceSchema,
      api: z
        .string()
        .optional()
        .describe('The API whose requests are counted. Omitted: several share the count.'),
    }),
  ),
})

const quotaStandSchema = z.strictObject({
  consumer: z.string(),
  quota: z.string(),
  used: z.number(),
  startedAt: timeSchema.nullable(),
})

/** Credentials and usage of Consumers. */
export const CONSUMERS = defineContracts('Consumers', {
  listKeys: {
    route: 'GET /v1/consumers/{name}/keys',
    need: { right: 'read', kind: 'Consumer' },
    summary: 'List the API keys of a Consumer, without the keys themselves',
    query: READ_QUERY,
    response: z.strictObject({ items: z.array(keySchema) }),
    errors: ['DEFINITION_NOT_FOUND'],
  },
  createKey: {
    ...EDIT,
    route: 'POST /v1/consumers/{name}/keys',
    summary: 'Create an API key, and return it once',
    body: z.strictObject({ ...newKey, apis: keySchema.shape.apis }),
    status: 201,
    response: z.strictObject(madeKey),
    errors: MAKING,
  },
  revokeKey: {
    ...EDIT,
    route: 'DELETE /v1/consumers/{name}/keys/{key}',
    summary: 'Revoke an API key',
    response: z.strictObject({ ...edited, key: z.strictObject({ name: z.string() }) }),
  },
  rotateKey: {
    ...EDIT,
    route: 'POST /v1/consumers/{name}/keys/{key}/rotate',
    summary: 'Rotate an API key; the old one stays valid for a grace period',
    body: z.strictObject({
      ...newKey,
      overlapSeconds: z
        .int()
        .min(0)
        .max(KEY_SECONDS_MAX)
        .default(KEY_OVERLAP_SECONDS_DEFAULT)
        .describe('How long the old key stays valid.'),
    }),
    status: 201,
    response: z.strictObject({ ...madeKey, previous: keySchema.optional() }),
    errors: ['CREDENTIAL_NOT_FOUND', ...MAKING],
  },
  setPassword: {
    ...EDIT,
    route: 'POST /v1/consumers/{name}/passwords',
    summary: 'Set a password for `basic-auth`. Without one in the body, the node generates it',
    body: z.strictObject({
      username: z.string().min(1).max(USERNAME_CHARS_MAX),
      password: z.string().min(PASSWORD_CHARS_MIN).max(PASSWORD_CHARS_MAX).nullish(),
    }),
    status: 201,
    response: passwordSchema,
    errors: MAKING,
  },
  revokePassword: {
    ...EDIT,
    route: 'DELETE /v1/consumers/{name}/passwords/{username}',
    summary: 'Revoke a user name and its password',
    response: passwordSchema,
  },
  createHmacSecret: {
    ...EDIT,
    route: 'POST /v1/consumers/{name}/hmac',
    summary: 'Create a secret for signing requests, and return it once',
    body: z.strictObject({
      keyId: z.string().min(1).max(USERNAME_CHARS_MAX).nullish(),
      secret: z.string().min(1).max(SECRET_CHARS_MAX).nullish(),
    }),
    status: 201,
    response: hmacSchema,
    errors: ['SEAL_KEY_MISSING', ...MAKING],
  },
  revokeHmacSecret: {
    ...EDIT,
    route: 'DELETE /v1/consumers/{name}/hmac/{keyId}',
    summary: 'Revoke a secret for signing requests',
    response: hmacSchema,
  },
  getUsage: {
    route: 'GET /v1/consumers/{name}/usage',
    need: { right: 'read', kind: 'Consumer' },
    summary: 'Get the limits and quotas of a Consumer, and what remains of the quotas',
    response: usageSchema,
    errors: ['DEFINITION_NOT_FOUND'],
  },
  resetQuota: {
    route: 'POST /v1/consumers/{name}/quotas/{quota}/reset',
    need: { right: 'write', kind: 'Consumer' },
    summary: 'Reset the usage of a quota to 0',
    response: quotaStandSchema,
    errors: ['DEFINITION_NOT_FOUND'],
  },
  topUpQuota: {
    route: 'POST /v1/consumers/{name}/quotas/{quota}/top-up',
    need: { right: 'write', kind: 'Consumer' },
    summary: 'Increase a quota for the current period',
    body: z.strictObject({
      amount: z.number().positive().max(LIMIT_MAX).describe('In the unit of the quota’s `limit`.'),
    }),
    response: quotaStandSchema,
    errors: ['DEFINITION_NOT_FOUND'],
  },
})

/** An API key, without its secret. */
export type ApiKey = Frozen<z.output<typeof keySchema>>

/** The limits of a Consumer, and its quotas with their usage. */
export type ConsumerUsage = ResponseOf<typeof CONSUMERS.getUsage>
