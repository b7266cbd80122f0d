import { z } from 'zod'
import { PATH_CHARS_MAX, URL_CHARS_MAX } from 'raftway/schemas'

/** Issuers and scopes that `oauth-resource` lists. */
const OAUTH_SERVERS_MAX = 16
const OAUTH_SCOPES_MAX = 100

/** The options of the plugin. */
export const schema = z.strictObject({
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

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  authorizationServers: ['https://login.example.com'],
  scopes: ['tools'],
}

export type OauthResourceOptions = z.infer<typeof schema>
