import { z } from 'zod'
import {
  clientTlsSchema,
  cookieNameSchema,
  headerNameSchema,
  nameSchema,
  URL_CHARS_MAX,
  durationSchema,
  secondsSchema,
} from 'raftway/schemas'

/** Length of a claim's value in the options. */
const CLAIM_CHARS_MAX = 512

/** Issuers that one plugin accepts. @limit Authentication */
const TOKEN_ISSUERS_MAX = 64
const TOKEN_SKEW_SECONDS_MAX = 3_600
const CLAIM_PATH_CHARS_MAX = 256
const CLAIM_VALUES_MAX = 256
export const SCOPES_MAX = 256
/** Longest timeout for calls to authorization servers. */
const REMOTE_TIMEOUT_MS_MAX = 30_000
const REMOTE_CACHE_SECONDS_MAX = 604_800

export const remoteCaSchema = clientTlsSchema.shape.ca.describe(
  'Authorities that may sign the certificate of the issuer, as PEM. Default: those of the gateway’s system.',
)

export const remoteTimeoutSchema = durationSchema(10, REMOTE_TIMEOUT_MS_MAX)

export const remoteTtlSchema = secondsSchema(0, REMOTE_CACHE_SECONDS_MAX)

/** Where a request carries its token. Gateways check in this order: header, query, cookie. */
export const tokenLocations = {
  header: z
    .union([headerNameSchema, z.literal(false)])
    .optional()
    .describe(
      'The header with the token, which may have "Bearer " before it. Omitted: Authorization, and only with "Bearer ". ' +
        'false: no header.',
    ),
  query: z
    .string()
    .min(1)
    .max(256)
    .optional()
    .describe(
      'The query parameter with the token. Default none, because URLs end up in logs and histories.',
    ),
  cookie: cookieNameSchema.optional().describe('The cookie with the token. Default none.'),
  keep: z.boolean().optional().describe('Forward the token to the target. Default false.'),
}

export const claimPathSchema = z
  .string()
  .min(1)
  .max(CLAIM_PATH_CHARS_MAX)
  .describe('Name of a claim, or the path to a nested one: realm_access.roles.')

const claimValueSchema = z.union([z.string().max(CLAIM_CHARS_MAX), z.number(), z.boolean()])

const issuerSchema = z.string().min(1).max(URL_CHARS_MAX)

export const issuersSchema = z.array(issuerSchema).min(1).max(TOKEN_ISSUERS_MAX)

export const audiencesSchema = z
  .array(z.string().min(1).max(URL_CHARS_MAX))
  .min(1)
  .max(TOKEN_ISSUERS_MAX)
  .optional()
  .describe('`aud` must contain one of these. Default: any.')

/** Which tokens are accepted in addition to bearer access tokens. */
export const tokenPurpose = {
  otherTypes: z
    .array(z.string().min(1).max(64))
    .min(1)
    .max(CLAIM_VALUES_MAX)
    .optional()
    .describe(
      'Also accept tokens of these types, such as `id`. By default a token is refused if `token_use`, `token_type` or `typ` ' +
        'indicates that it is not an access token.',
    ),
  allowBound: z
    .boolean()
    .optional()
    .describe(
      'Accept tokens that are bound to a key (`cnf`) without checking the binding, because the target checks it. Default ' +
        'false: such a token is accepted only with the client certificate that it is bound to.',
    ),
}

/** Which values claims must have, and what they grant. */
export const claimUse = {
  claims: z
    .record(
      claimPathSchema,
      z.union([
        claimValueSchema,
        z.array(claimValueSchema).min(1).max(CLAIM_VALUES_MAX),
        z.strictObject({ present: z.literal(true) }),
      ]),
    )
    .optional()
    .describe(
      'Claims that tokens need: a value, a list of allowed values, or {present: true}. If the claim is a list, one of ' +
        'its values must match.',
    ),
  trustEmail: z
    .boolean()
    .optional()
    .describe(
      'The issuer verifies every `email`, but does not send `email_verified: true`. Default false: without that claim, ' +
        '`email` does not count for `claims`, `consumer` and `agreeOn`.',
    ),
  scopes: z
    .strictObject({
      claim: claimPathSchema
        .optional()
        .describe('The claim with the scopes. Default scope, or scp.'),
      required: z
        .array(z.string().min(1).max(CLAIM_CHARS_MAX))
        .max(SCOPES_MAX)
        .optional()
        .describe('Scopes that the token needs.'),
      plans: z
        .record(z.string().min(1).max(CLAIM_CHARS_MAX), nameSchema)
        .optional()
        .describe(
          'The Plan for each scope, in addition to those of the Consumer. Without `default`, tokens with none of these scopes are refused.',
        ),
      plansByIssuer: z
        .record(
          z.string().min(1).max(URL_CHARS_MAX),
          z.record(z.string().min(1).max(CLAIM_CHARS_MAX), nameSchema),
        )
        .optional()
        .describe(
          'Replaces `plans` for the tokens of an issuer. For issuers that use the same scope names.',
        ),
      default: nameSchema.optional().describe('The Plan for tokens with none of these scopes.'),
      others: z
        .enum(['default', 'refuse'])
        .optional()
        .describe(
          'For tokens that have scopes, but none of `plans`. default (default): they get `default`. refuse: they get 403.',
        ),
    })
    .optional(),
  consumer: z
    .strictObject({
      claim: claimPathSchema
        .optional()
        .describe('The claim that identifies the Consumer. Default sub.'),
      by: z
        .enum(['subject', 'name'])
        .optional()
        .describe(
          'subject (default): the Consumer lists the issuer and this value in `credentials.subjects`. name: the value is ' +
            'the Consumer’s name.',
        ),
      required: z
        .boolean()
        .optional()
        .describe('Refuse tokens that belong to no Consumer. Default true.'),
    })
    .optional()
    .describe(
      'How to find the Consumer of a token. Default: by issuer and sub, and a token without a Consumer is accepted.',
    ),
}

export const skewSchema = secondsSchema(0, TOKEN_SKEW_SECONDS_MAX)
  .optional()
  .describe('How far clocks may differ. Default 30s.')

const claimUseSchema = z.strictObject(claimUse)
const purposeSchema = z.strictObject(tokenPurpose)
const placesSchema = z.strictObject(tokenLocations)

export type ClaimUseOptions = z.infer<typeof claimUseSchema>
export type TokenPurposeOptions = z.infer<typeof purposeSchema>
export type TokenLocationOptions = z.infer<typeof placesSchema>
