import { remoteUrlSchema, URL_CHARS_MAX, secondsSchema } from 'raftway/schemas'
import { z } from 'zod'

/** Audiences of one `oauth-server`. @limit Authentication */
const ISSUER_AUDIENCES_MAX = 64
/** Some clients renew a token a minute before it expires. With a shorter lifetime, they would fetch one for almost every call. */
const LIFETIME_SECONDS_MIN = 120
const LIFETIME_SECONDS_MAX = 86_400

/** Issues access tokens for client credentials (RFC 6749 4.4). Below its route are `token` and `jwks`. */
export const schema = z.strictObject({
  issuer: remoteUrlSchema
    .refine((url) => !url.includes('?'), 'must not have a query')
    .describe(
      'The `iss` of the tokens: a URL with the scheme, host and port at which clients reach this API. Only an admin may add, change or remove it.',
    ),
  audiences: z
    .array(z.string().min(1).max(URL_CHARS_MAX))
    .min(1)
    .max(ISSUER_AUDIENCES_MAX)
    .describe(
      'The `aud` of the tokens. A client may ask for some of them with `resource` or `audience`. Otherwise it gets all.',
    ),
  lifetime: secondsSchema(LIFETIME_SECONDS_MIN, LIFETIME_SECONDS_MAX)
    .optional()
    .describe('How long a token is valid. Default 15m.'),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  issuer: 'https://auth.example.com',
  audiences: ['https://api.example.com'],
}

export type OAuthServerOptions = z.infer<typeof schema>

/** The console's form. */
export const form = {
  fields: [
    {
      name: 'issuer',
      type: 'text',
      label: 'Issuer',
      size: 'large',
      placeholder: 'https://auth.example.com',
    },
    { name: 'audiences', type: 'lines', label: 'Audiences', hint: 'One per line.' },
  ],
} as const
