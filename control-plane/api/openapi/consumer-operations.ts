import { z } from 'zod'
import { consumerSpecSchema } from '../../../shared/definitions/consumers/consumer.ts'
import { planSpecSchema } from '../../../shared/definitions/consumers/plan.ts'
import { KEY_OVERLAP_SECONDS_DEFAULT, KEY_SECONDS_MAX, PASSWORD_CHARS_MIN } from '../../limits.ts'
import { LIMIT_MAX, PASSWORD_CHARS_MAX } from '../../../shared/limits.ts'
import type { Operation, Operations } from './operation.ts'
import {
  momentSchema,
  READ_QUERY,
  revisionSchema,
  rollout,
  WRITE_HEADERS,
  WRITE_QUERY,
} from './schemas.ts'

const keySchema = consumerSpecSchema.shape.credentials.unwrap().shape.keys.unwrap().element

const edited = {
  kind: z.literal('Consumer'),
  name: z.string(),
  revision: revisionSchema,
  ...rollout,
}
const secret = z.string().optional().describe('Shown here once, and never again.')
const madeKey = { ...edited, key: keySchema.nullable(), secret }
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
  name: z.string().optional().describe('Default: made up.'),
  expiresAt: momentSchema.optional(),
  ttlSeconds: z
    .int()
    .min(1)
    .max(KEY_SECONDS_MAX)
    .optional()
    .describe('In place of `expiresAt`: good for so long from now on.'),
}

/** A call that changes what a Consumer is known by. */
function edit(
  about: Pick<Operation, 'id' | 'summary' | 'answers'> & Partial<Operation>,
): Operation {
  return {
    tag: 'Consumers',
    query: WRITE_QUERY,
    headers: WRITE_HEADERS,
    errors: ['DEFINITION_NOT_FOUND', 'CREDENTIAL_NOT_FOUND', 'IDEMPOTENCY_KEY_REUSED'],
    ...about,
  }
}

const MAKING = [
  'DEFINITION_NOT_FOUND',
  'CREDENTIAL_EXISTS',
  'SECRET_SHOWN_ONCE',
  'IDEMPOTENCY_KEY_REUSED',
] as const satisfies Operation['errors']

const sourceSchema = z.union([
  z.strictObject({ type: z.literal('consumer') }),
  z.strictObject({ type: z.enum(['plan', 'api']), name: z.string() }),
])

const quotaSchema = planSpecSchema.shape.quotas.unwrap().element
const limitSchema = planSpecSchema.shape.limits.unwrap().element

const quotaUsageSchema = z.strictObject({
  key: z.string().optional().describe('Where keys are counted apart.'),
  group: z.string().optional().describe('Where Consumers share the quota: by which label value.'),
  used: z.int(),
  left: z.int(),
  startedAt: momentSchema.nullable(),
  endsAt: momentSchema.nullable(),
  previous: z.strictObject({ startedAt: momentSchema.nullable(), used: z.int() }).nullable(),
})

const limitUsageSchema = z.strictObject({
  key: z.string().optional(),
  gateway: z.string().optional().describe('Who counts it. Left out: all gateways together.'),
  worker: z.int().optional(),
  used: z.int(),
  left: z.int(),
  resetSeconds: z.int(),
})

const usageSchema = z.strictObject({
  consumer: z.string(),
  plans: z.array(z.string()),
  quotas: z.array(
    z.strictObject({ ...quotaSchema.shape, from: sourceSchema, usage: z.array(quotaUsageSchema) }),
  ),
  limits: z.array(
    z.strictObject({
      ...limitSchema.shape,
      from: sourceSchema,
      usage: z.array(limitUsageSchema).nullable().describe('Null: only a request can tell.'),
    }),
  ),
  silent: z
    .array(
      z.strictObject({
        gateway: z.string(),
        node: z.string(),
        connected: z.boolean(),
        version: z.string().nullable(),
      }),
    )
    .describe('Gateways that did not respond in time.'),
})

const quotaStandSchema = z.strictObject({
  consumer: z.string(),
  quota: z.string(),
  used: z.int(),
  startedAt: momentSchema.nullable(),
})

/** Credentials and usage of Consumers. */
export const CONSUMER_OPERATIONS: Operations = {
  'GET /v1/consumers/{name}/keys': {
    id: 'listKeys',
    summary: 'List the API keys of a Consumer, without the keys themselves',
    tag: 'Consumers',
    query: READ_QUERY,
    answers: { 200: z.strictObject({ items: z.array(keySchema) }) },
    errors: ['DEFINITION_NOT_FOUND'],
  },
  'POST /v1/consumers/{name}/keys': edit({
    id: 'createKey',
    summary: 'Make an API key, and show it once',
    body: z.strictObject(newKey).optional(),
    answers: { 201: z.strictObject(madeKey) },
    errors: MAKING,
  }),
  'DELETE /v1/consumers/{name}/keys/{key}': edit({
    id: 'revokeKey',
    summary: 'Take an API key out of use',
    answers: { 200: z.strictObject({ ...edited, key: z.strictObject({ name: z.string() }) }) },
  }),
  'POST /v1/consumers/{name}/keys/{key}/rotate': edit({
    id: 'rotateKey',
    summary: 'Make an API key in place of another, which goes on for a while',
    body: z
      .strictObject({
        ...newKey,
        overlapSeconds: z
          .int()
          .min(0)
          .max(KEY_SECONDS_MAX)
          .optional()
          .describe(`How long the old key goes on. Default ${KEY_OVERLAP_SECONDS_DEFAULT}.`),
      })
      .optional(),
    answers: { 201: z.strictObject({ ...madeKey, previous: keySchema.optional() }) },
    errors: ['CREDENTIAL_NOT_FOUND', ...MAKING],
  }),
  'POST /v1/consumers/{name}/passwords': edit({
    id: 'setPassword',
    summary: 'Set a password for `basic-auth`. Without one in the body, the node makes it',
    body: z.strictObject({
      username: z.string(),
      password: z.string().min(PASSWORD_CHARS_MIN).max(PASSWORD_CHARS_MAX).optional(),
    }),
    answers: { 201: passwordSchema },
    errors: MAKING,
  }),
  'DELETE /v1/consumers/{name}/passwords/{username}': edit({
    id: 'revokePassword',
    summary: 'Take a user name and its password out of use',
    answers: { 200: passwordSchema },
  }),
  'POST /v1/consumers/{name}/hmac': edit({
    id: 'createHmacSecret',
    summary: 'Make a secret that a Consumer signs requests with, and show it once',
    body: z
      .strictObject({ keyId: z.string().optional(), secret: z.string().optional() })
      .optional(),
    answers: { 201: hmacSchema },
    errors: ['SEAL_KEY_MISSING', ...MAKING],
  }),
  'DELETE /v1/consumers/{name}/hmac/{keyId}': edit({
    id: 'revokeHmacSecret',
    summary: 'Take a secret for signatures out of use',
    answers: { 200: hmacSchema },
  }),
  'GET /v1/consumers/{name}/usage': {
    id: 'getUsage',
    summary: 'See which limits and quotas a Consumer has, and what is left of them',
    tag: 'Consumers',
    answers: { 200: usageSchema },
    errors: ['DEFINITION_NOT_FOUND'],
  },
  'POST /v1/consumers/{name}/quotas/{quota}/reset': {
    id: 'resetQuota',
    summary: 'Set what was used of a quota to 0',
    tag: 'Consumers',
    answers: { 200: quotaStandSchema },
    errors: ['DEFINITION_NOT_FOUND'],
  },
  'POST /v1/consumers/{name}/quotas/{quota}/top-up': {
    id: 'topUpQuota',
    summary: 'Allow more of a quota in this period',
    tag: 'Consumers',
    body: z.strictObject({ amount: z.int().min(1).max(LIMIT_MAX) }),
    answers: { 200: quotaStandSchema },
    errors: ['DEFINITION_NOT_FOUND'],
  },
}
