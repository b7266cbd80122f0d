import { z } from 'zod'
import { remoteUrlSchema, secretNameSchema } from 'raftway/schemas'
import { CLIENT_ID_CHARS_MAX } from '../bounds.ts'
import {
  audiencesSchema,
  claimUse,
  issuersSchema,
  remoteTtlSchema,
  remoteTimeoutSchema,
  skewSchema,
  tokenLocations,
  tokenPurpose,
} from '../tokens/options.ts'

/** Authenticates clients by a token that an authorization server validates (RFC 7662). */
export const schema = z.strictObject({
  ...tokenLocations,
  url: remoteUrlSchema.describe('The introspection endpoint.'),
  clientId: z
    .string()
    .min(1)
    .max(CLIENT_ID_CHARS_MAX)
    .describe('The client id of the gateway at the authorization server.'),
  clientSecret: secretNameSchema,
  clientAuth: z
    .enum(['basic', 'basic-unencoded', 'post'])
    .optional()
    .describe(
      'How the gateway sends its secret: in Authorization (basic, default), there without percent-encoding (basic-unencoded), or in the form (post).',
    ),
  issuers: issuersSchema
    .optional()
    .describe('`iss` of the response must be one of these. Default: any.'),
  audiences: audiencesSchema,
  requireTokenType: z
    .boolean()
    .optional()
    .describe(
      'Refuse a token if the response has no `token_type`. Some servers mark refresh tokens only by omitting it. Default false.',
    ),
  ...tokenPurpose,
  ...claimUse,
  skew: skewSchema,
  timeout: remoteTimeoutSchema.optional().describe('Default 3s.'),
  cacheTtl: remoteTtlSchema
    .optional()
    .describe(
      'How long a response is cached, at most until `exp`. A revoked token still works for this time. Default 1m.',
    ),
  negativeTtl: remoteTtlSchema
    .optional()
    .describe('How long the gateway remembers that a token is not active. Default 5s.'),
  staleTtl: remoteTtlSchema
    .optional()
    .describe(
      'How much longer a cached token works while the server does not respond. Default 0s: 503 immediately.',
    ),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  url: 'https://login.example.com/introspect',
  clientId: 'gateway',
  clientSecret: { secret: 'introspection' },
}

export type Oauth2IntrospectionOptions = z.infer<typeof schema>
