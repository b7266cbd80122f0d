import {
  errorReply,
  reply,
  withReason,
  type Reply,
  type Setup,
  type WholeBody,
} from 'raftway/plugin'
import { findApi } from '#shared/routing/table.ts'
import { findMainRoute, type plugin } from './manifest.ts'
import { createTokenEndpoint, formatError } from './token-endpoint.ts'

/** The body of a request to `oauth-server`. @limit Authentication */
const TOKEN_FORM_BYTES_MAX = 16_384
const FORM_BODY: WholeBody = { bytesMax: TOKEN_FORM_BYTES_MAX, whole: (body) => body }

const NOT_FOUND = withReason(
  errorReply('NOT_FOUND'),
  'oauth-server serves only `token` and `jwks` below its route, and its metadata',
)

export const setup: Setup<typeof plugin> = (options, host) => {
  const { issuer } = options
  const { origin, pathname } = new URL(issuer)
  const issuerPath = pathname.replace(/\/$/, '')
  // RFC 8414 3.1 and 5. Many clients look only for the second.
  const metadataPaths = [
    `/.well-known/oauth-authorization-server${issuerPath}`,
    `${issuerPath}/.well-known/openid-configuration`,
  ]
  const issueToken = createTokenEndpoint(options, host)

  /** The routes of the API may change while the options stay. */
  function findBase(): string {
    const spec = findApi(host.current.table, host.api)?.definition.spec
    return (spec && findMainRoute(spec)?.route.path.replace(/\/$/, '')) ?? ''
  }

  /** Clients of Tyk send a final slash. */
  function isTokenPath(path: string): boolean {
    return path.replace(/\/$/, '') === `${findBase()}/token`
  }

  function serveKeys(): Reply {
    const keys = host
      .findService('ownIssuers')
      ?.find(issuer)
      ?.keys.map(({ jwk }) => jwk)
    return keys === undefined ? host.refuse('OAUTH_KEYS_UNAVAILABLE') : publish({ keys })
  }

  return {
    requestBody: () => FORM_BODY,
    respond(context) {
      const { method, path } = context.exchange
      const base = findBase()
      if (isTokenPath(path)) return issueToken(context)
      if (method !== 'GET' && method !== 'HEAD') return NOT_FOUND
      if (path === `${base}/jwks`) return serveKeys()
      if (!metadataPaths.includes(path)) return NOT_FOUND
      return publish({
        issuer,
        token_endpoint: `${origin}${base}/token`,
        jwks_uri: `${origin}${base}/jwks`,
        grant_types_supported: ['client_credentials'],
        token_endpoint_auth_methods_supported: ['client_secret_basic', 'client_secret_post'],
        response_types_supported: [],
        // No grant uses these, but Spring Security, MSAL and the MCP SDKs reject metadata without them.
        authorization_endpoint: `${origin}${base}/authorize`,
        subject_types_supported: ['public'],
        id_token_signing_alg_values_supported: ['ES256'],
      })
    },
    ownError: ({ exchange }, error) => (isTokenPath(exchange.path) ? formatError(error) : error),
  }
}

/** Verifiers may keep a revoked key for as long as they cache this response. */
function publish(document: object): Reply {
  const headers = { 'Content-Type': 'application/json', 'Cache-Control': 'max-age=300' }
  return reply({ headers, body: JSON.stringify(document) })
}
