// The OpenID provider behind oauth2-proxy. It logs one user in without a form, and accepts each refresh token once.
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createRequire } from 'node:module'
import { json } from 'node:stream/consumers'

/** The part of oidc-provider that this file uses. The package is in the cache, so its types are not available. */
type Provider = {
  readonly Client: { readonly prototype: { redirectUriAllowed: () => boolean } }
  readonly Grant: new (owner: object) => {
    addOIDCScope(scope: string): void
    save(): Promise<string>
  }
  callback(): (request: IncomingMessage, response: ServerResponse) => Promise<void>
  interactionFinished(
    request: IncomingMessage,
    response: ServerResponse,
    result: object,
  ): Promise<void>
}

const [home = '', issuer = '', clientId, clientSecret] = process.argv.slice(2)
const library = (await import(createRequire(`${home}/`).resolve('oidc-provider'))) as {
  readonly default: new (issuer: string, options: object) => Provider
}

let groups: unknown = []

const provider = new library.default(issuer, {
  clients: [
    {
      client_id: clientId,
      client_secret: clientSecret,
      redirect_uris: ['http://127.0.0.1/'],
      grant_types: ['authorization_code', 'refresh_token', 'client_credentials'],
    },
  ],
  features: {
    devInteractions: { enabled: false },
    clientCredentials: { enabled: true },
    introspection: { enabled: true },
  },
  claims: { email: ['email', 'email_verified'], profile: ['preferred_username', 'groups'] },
  // Put all claims into the ID token.
  conformIdTokenClaims: false,
  issueRefreshToken: () => true,
  rotateRefreshToken: true,
  findAccount: (_context: unknown, sub: string) => ({
    accountId: sub,
    claims: () => ({
      sub,
      preferred_username: sub,
      email: `${sub}@example.com`,
      email_verified: true,
      groups,
    }),
  }),
})
// The gateway's address is not known yet.
provider.Client.prototype.redirectUriAllowed = () => true
const handle = provider.callback()

createServer((request, response) => {
  serve(request, response).catch((error: unknown) => response.writeHead(400).end(String(error)))
}).listen(Number(new URL(issuer).port), '127.0.0.1')

async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
  if (request.method === 'PUT' && request.url === '/groups') {
    groups = await json(request)
    response.writeHead(204).end()
    return
  }
  if (request.url?.startsWith('/interaction/') !== true) return handle(request, response)
  const grant = new provider.Grant({ accountId: 'user', clientId })
  grant.addOIDCScope('openid email profile offline_access')
  const result = { login: { accountId: 'user' }, consent: { grantId: await grant.save() } }
  await provider.interactionFinished(request, response, result)
}
