import { z } from 'zod'
import { PATH_CHARS_MAX, URL_CHARS_MAX } from '#shared/limits.ts'
import { declarePlugin } from '#shared/plugins/declare.ts'

/** Issuers and scopes that `oauth-resource` lists. */
const OAUTH_SERVERS_MAX = 16
const OAUTH_SCOPES_MAX = 100

const oauthResourceSchema = z.strictObject({
  authorizationServers: z
    .array(z.url({ protocol: /^https?$/ }).max(URL_CHARS_MAX))
    .min(1)
    .max(OAUTH_SERVERS_MAX)
    .describe('URLs of the issuers whose tokens are accepted. Clients send users there to log in.'),
  scopes: z
    .array(z.string().regex(/^[!#-[\]-~]{1,256}$/, 'must be a scope of RFC 6749 3.3'))
    .min(1)
    .max(OAUTH_SCOPES_MAX)
    .optional()
    .describe('Scopes that clients should request.'),
  path: z
    .string()
    .max(PATH_CHARS_MAX)
    .regex(/^\/[!-~]*$/, 'must begin with "/"')
    .optional()
    .describe('The resource path for metadata requests without a path. Default /.'),
})

export const declaration = declarePlugin({
  name: 'oauth-resource',
  group: 'Authentication',
  summary:
    'Tells clients without a token where to log in (RFC 9728), as MCP clients require. `jwt` or `oauth2-introspection` checks the tokens. ' +
    'One API of the host needs a route for /.well-known/oauth-protected-resource.',
  example: { authorizationServers: ['https://login.example.com'], scopes: ['tools'] },
  codes: ['NOT_FOUND'],
  options: oauthResourceSchema,
})

export type OauthResourceOptions = z.infer<typeof oauthResourceSchema>
