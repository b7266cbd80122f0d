import { z } from 'zod'
import {
  cookieNameSchema,
  PATH_CHARS_MAX,
  remoteUrlSchema,
  secretNameSchema,
  URL_CHARS_MAX,
  secondsSchema,
} from 'raftway/schemas'
import { CLIENT_ID_CHARS_MAX } from '#plugins/auth/bounds.ts'
import {
  SCOPES_MAX,
  claimUse,
  remoteCaSchema,
  remoteTimeoutSchema,
  skewSchema,
} from '#plugins/auth/tokens/options.ts'

/** Longest lifetime of an `oidc` session. @limit Authentication */
const SESSION_SECONDS_MAX = 2_592_000

const pathSchema = z
  .string()
  .max(PATH_CHARS_MAX)
  .regex(/^\/(?!\/)[A-Za-z0-9._~!$&'()*+,;=:@/-]*$/, 'must be a path such as /shop/callback')

/** Users log in at an OpenID provider (authorization code flow with PKCE). An encrypted cookie keeps their session. */
export const schema = z.strictObject({
  issuer: remoteUrlSchema.describe(
    'The URL of the provider, without /.well-known/openid-configuration.',
  ),
  ca: remoteCaSchema,
  clientId: z.string().min(1).max(CLIENT_ID_CHARS_MAX),
  clientSecret: secretNameSchema
    .optional()
    .describe('Omitted: the gateway is a public client with PKCE.'),
  clientAuth: z
    .enum(['basic', 'basic-unencoded', 'post'])
    .optional()
    .describe(
      'How the gateway sends its secret: in Authorization (basic, default), there without percent-encoding (basic-unencoded), or in the form (post).',
    ),
  sessionSecret: secretNameSchema.describe(
    'Encrypts the session cookies. At least 32 characters. Changing it ends all sessions.',
  ),
  callbackPath: pathSchema.describe(
    'The path that the provider redirects users back to. It must belong to a route with this plugin. Register it at the ' +
      'provider, with scheme and host.',
  ),
  logoutPath: pathSchema
    .optional()
    .describe('Requests to this path log the user out, on all gateways. Default none.'),
  keepIdToken: z
    .boolean()
    .optional()
    .describe(
      'Provides the signed ID token as the claim `id_token`, for a target that verifies it. The cookie grows by its size. Default false.',
    ),
  afterLogout: z
    .union([pathSchema, remoteUrlSchema])
    .optional()
    .describe('Where users are redirected after logout. Default /.'),
  baseUrl: remoteUrlSchema
    .max(URL_CHARS_MAX)
    .optional()
    .describe('Scheme and host as clients see them. Default: those of the request.'),
  requestScopes: z
    .array(z.string().regex(/^[\x21\x23-\x5b\x5d-\x7e]{1,256}$/, 'must be a scope'))
    .max(SCOPES_MAX)
    .optional()
    .describe('Scopes to request in addition to openid. Default none.'),
  userInfo: z
    .boolean()
    .optional()
    .describe(
      'Add the claims of the provider’s UserInfo endpoint to those of the ID token. Default true.',
    ),
  cookie: cookieNameSchema
    .optional()
    .describe('Name of the session cookie. Default raftway-session.'),
  sessionLifetime: secondsSchema(1, SESSION_SECONDS_MAX)
    .optional()
    .describe('A session ends this long after the login. Default 8h.'),
  timeout: remoteTimeoutSchema
    .optional()
    .describe('The timeout for requests to the provider. Default 5s.'),
  ...claimUse,
  skew: skewSchema,
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  issuer: 'https://login.example.com',
  clientId: 'shop',
  clientSecret: { secret: 'shop-client' },
  sessionSecret: { secret: 'shop-sessions' },
  callbackPath: '/shop/callback',
}

export type OidcOptions = z.infer<typeof schema>
