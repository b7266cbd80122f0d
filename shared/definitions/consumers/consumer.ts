import { z } from 'zod'
import {
  ARGON2_LANES_MAX,
  ARGON2_MEMORY_KIB_MAX,
  ARGON2_PASSES_MAX,
  parseArgon2Hash,
} from './argon2-hash.ts'
import {
  CREDENTIALS_PER_CONSUMER_MAX,
  DESCRIPTION_CHARS_MAX,
  METADATA_CHARS_MAX,
  METADATA_MAX,
  PLANS_PER_CONSUMER_MAX,
  REFERERS_MAX,
  ROLES_MAX,
  SUBJECT_CHARS_MAX,
  URL_CHARS_MAX,
  USERNAME_CHARS_MAX,
} from '../../base/bounds.ts'
import {
  audienceSchema,
  momentSchema,
  nameSchema,
  networksSchema,
  roleSchema,
} from '../../schemas/common.ts'
import { quotasSchema } from '../../schemas/quota.ts'
import { rateLimitsSchema, replaceLimitsSchema } from '../../schemas/rate-limit.ts'
import { redactedSchema, secretSchema } from '../secrets/secret.ts'

/** APIs that one key can be restricted to. @limit Authentication */
const APIS_PER_KEY_MAX = 100

const hexSchema = z.string().regex(/^[0-9a-f]{64}$/, 'must be 64 hex digits')

/** A hash, or its redacted form for callers who may not write Consumers. */
function shownHash<T extends z.ZodType<string>>(schema: T) {
  return z.union([schema, redactedSchema])
}

const keySchema = z.strictObject({
  name: nameSchema.describe('Name of the key, unique within the Consumer.'),
  hash: shownHash(hexSchema).describe(
    'HMAC-SHA256 of the key, in hex. The key itself is not stored.',
  ),
  prefix: z
    .string()
    .min(1)
    .max(16)
    .optional()
    .describe('The first characters of the key, for display.'),
  lastFour: z
    .string()
    .length(4)
    .optional()
    .describe('The last characters of the key, for display.'),
  apis: z
    .array(nameSchema)
    .min(1)
    .max(APIS_PER_KEY_MAX)
    .optional()
    .describe(
      'The only APIs that accept the key. The Plans of the Consumer must allow them too. Omitted: all that the Consumer may call.',
    ),
  enabled: z.boolean().optional().describe('Default true.'),
  createdAt: momentSchema.optional(),
  expiresAt: momentSchema.optional().describe('When the key expires. Omitted: never.'),
})

const basicSchema = z.strictObject({
  username: z
    .string()
    .max(USERNAME_CHARS_MAX)
    .regex(/^[^\p{Cc}:]+$/u, 'must be text without ":"'),
  hash: shownHash(
    z
      .string()
      .max(512)
      .regex(
        /^\$argon2id\$v=19\$m=[0-9]{1,7},t=[0-9]{1,3},p=[0-9]{1,3}\$[A-Za-z0-9+/]{11,86}\$[A-Za-z0-9+/]{22,86}$/,
        'must be an argon2id hash: $argon2id$v=19$m=…,t=…,p=…$salt$hash',
      )
      .refine((hash) => parseArgon2Hash(hash) !== null, {
        abort: true,
        error:
          `may cost at most m=${ARGON2_MEMORY_KIB_MAX} (ARGON2_MEMORY_KIB_MAX), t=${ARGON2_PASSES_MAX} (ARGON2_PASSES_MAX) ` +
          `and p=${ARGON2_LANES_MAX} (ARGON2_LANES_MAX), and at least m=8·p`,
      }),
  ).describe('argon2id of the password, as a PHC string.'),
})

const hmacSchema = z.strictObject({
  keyId: z
    .string()
    .max(USERNAME_CHARS_MAX)
    .regex(/^[\x21\x23-\x5b\x5d-\x7e]+$/, 'must be visible ASCII without quotes'),
  secret: secretSchema.describe('The secret that the Consumer signs with.'),
})

const subjectSchema = z.strictObject({
  issuer: z.string().min(1).max(URL_CHARS_MAX).optional().describe('Omitted: any.'),
  subject: z.string().min(1).max(SUBJECT_CHARS_MAX),
})

/** A list of credentials, up to the limit for a Consumer. */
function credentialList<T extends z.ZodType>(schema: T): z.ZodOptional<z.ZodArray<T>> {
  return z.array(schema).max(CREDENTIALS_PER_CONSUMER_MAX).optional()
}

const credentialsSchema = z.strictObject({
  keys: credentialList(keySchema).refine(
    (keys = []) => new Set(keys.map(({ name }) => name)).size === keys.length,
    'lists a key twice',
  ),
  basic: credentialList(basicSchema).describe('User names and passwords for `basic-auth`.'),
  hmac: credentialList(hmacSchema).describe('Secrets for signed requests (`hmac`).'),
  certificates: credentialList(
    z.strictObject({ fingerprint: hexSchema.describe('SHA-256 of the certificate, in hex.') }),
  ).describe('Client certificates for `mtls`.'),
  subjects: credentialList(subjectSchema).describe(
    'Tokens with one of these subjects belong to the Consumer.',
  ),
})

/** The spec of a Consumer: a person, program or partner that calls APIs. */
export const consumerSpecSchema = z.strictObject({
  enabled: z
    .boolean()
    .optional()
    .describe(
      'false refuses all requests of the Consumer. Omitted: unchanged, or true for a new Consumer.',
    ),
  expiresAt: momentSchema.optional().describe('When the Consumer expires. Omitted: never.'),
  emailVerified: z
    .boolean()
    .optional()
    .describe('The email address is verified. `key-auth` can require that. Default false.'),
  plans: z
    .array(nameSchema)
    .max(PLANS_PER_CONSUMER_MAX)
    .refine((plans) => new Set(plans).size === plans.length, 'lists a plan twice')
    .optional()
    .describe('Names of Plans.'),
  groups: audienceSchema
    .optional()
    .describe(
      'The only gateway groups in which it is valid. []: none. Omitted: all, except for the APIs of the Kubernetes controller.',
    ),
  roles: z
    .array(roleSchema)
    .max(ROLES_MAX)
    .optional()
    .describe('Roles of the Consumer, for the plugin `roles`.'),
  metadata: z
    .record(
      z.string().regex(/^[A-Za-z0-9_.-]{1,63}$/, 'must be letters, digits, ".", "_" and "-"'),
      z.string().max(METADATA_CHARS_MAX),
    )
    .refine((metadata) => Object.keys(metadata).length <= METADATA_MAX, {
      message: `at most ${METADATA_MAX} members (METADATA_MAX)`,
    })
    .optional()
    .describe('Values that you can send to targets in headers.'),
  limits: rateLimitsSchema
    .optional()
    .describe('They replace those with the same name in its Plans and in routes.'),
  replaceLimits: replaceLimitsSchema,
  quotas: quotasSchema
    .optional()
    .describe('They replace those with the same name in its Plans and in routes.'),
  allow: z
    .strictObject({
      ips: networksSchema
        .optional()
        .describe('Addresses and networks that the Consumer may call from. Omitted: any.'),
      referers: z
        .array(z.string().min(1).max(URL_CHARS_MAX))
        .min(1)
        .max(REFERERS_MAX)
        .optional()
        .describe(
          'Pages that the Consumer may call from, as in `referer-allow`: https://*.example.com/*.',
        ),
    })
    .optional()
    .describe('Where the Consumer may call from. Omitted: anywhere.'),
  credentials: credentialsSchema
    .optional()
    .describe(
      'The credentials that identify the Consumer. Commands such as `raftway key create` write them.',
    ),
  description: z.string().max(DESCRIPTION_CHARS_MAX).optional().describe('A free-form note.'),
})

export type ConsumerSpec = z.infer<typeof consumerSpecSchema>
