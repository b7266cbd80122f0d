import { z } from 'zod'
import { headerNameSchema, nameSchema, durationSchema } from 'raftway/schemas'
import { LIMIT_WINDOW_MS_MAX } from 'raftway/counters'
import { claimPathSchema } from '../tokens/options.ts'

/** Highest number of failed attempts in one window. */
const ATTEMPTS_MAX = 1_000_000_000

const fieldsSchema = z.strictObject({
  require: z
    .enum(['any', 'all', 'none'])
    .optional()
    .describe(
      'any (default): one plugin must identify the caller. all: every plugin must, and all must identify the same ' +
        'Consumer. Without a Consumer, issuer and subject must be the same in each token. none: credentials are ' +
        'optional, but invalid ones are rejected.',
    ),
  agreeOn: z
    .union([claimPathSchema, z.literal(false)])
    .optional()
    .describe(
      'With `require: all`: compare this claim, such as email, instead of issuer and subject. For users with tokens ' +
        'from two issuers. Both issuers must verify the claim. false: compare nothing. For the key of a program and the ' +
        'token of its user; the first plugin identifies the caller.',
    ),
  anonymous: nameSchema
    .optional()
    .describe('Callers without credentials are accepted as this Consumer.'),
  attempts: z
    .union([
      z.literal(false),
      z.strictObject({
        limit: z.int().min(1).max(ATTEMPTS_MAX).describe('Failed attempts allowed in one window.'),
        window: durationSchema(1, LIMIT_WINDOW_MS_MAX).describe('The length of the window.'),
      }),
    ])
    .optional()
    .describe(
      'How many invalid credentials one address may send: `limit` in each window. Then it gets 429 TOO_MANY_ATTEMPTS, ' +
        'unless it sends credentials that worked from there before. Default 20 per minute. false: no limit.',
    ),
  headers: z
    .strictObject({
      consumer: headerNameSchema.optional().describe('Header for the name of the Consumer.'),
      credential: headerNameSchema.optional().describe('Header for the name of the credential.'),
      roles: headerNameSchema.optional().describe('Header for the roles.'),
      labels: z
        .record(z.string().min(1).max(63), headerNameSchema)
        .optional()
        .describe('Header names, by label name.'),
      metadata: z
        .record(z.string().min(1).max(63), headerNameSchema)
        .optional()
        .describe('Header names, by metadata name.'),
      claims: z
        .record(z.string().min(1).max(256), headerNameSchema)
        .optional()
        .describe('Header names, by claim name.'),
    })
    .optional()
    .describe(
      'Headers that identify the caller to the target: `consumer` (default X-Consumer-Name), `credential` (its name, default ' +
        'X-Consumer-Credential), `roles` (separated by commas, default X-Consumer-Roles), and individual labels, metadata ' +
        'and claims. Clients cannot send these headers themselves.',
    ),
})

/** How several authentication plugins work together, and what a target learns about the client. */
export const schema = fieldsSchema.refine(
  ({ agreeOn, require }) => agreeOn === undefined || require === 'all',
  { path: ['agreeOn'], message: 'needs `require: all`: otherwise one token is enough' },
)

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  require: 'none',
  headers: { consumer: 'X-Caller' },
}

export type AuthenticationOptions = z.infer<typeof schema>
