import type { OAuthTransport } from '#shared/net/oauth-client.ts'
import type { InnerFailure } from './inner-message.ts'
import type { SendToUrl, UrlRequest } from './url-request.ts'

/** Connections of one pool to one authorization server. Any client can cause a request to it. */
const OAUTH_CONNECTIONS_MAX = 16
/** Requests to authorization servers share connections only with each other. */
const OAUTH_POOL = {}

/** An authorization server has sent no complete response. */
export class TransportError extends Error {
  readonly type: InnerFailure['type']

  constructor({ type, reason }: InnerFailure) {
    super(reason)
    this.type = type
  }
}

/**
 * Adapts `host.send` for `oauthClient`. The result rejects with a `TransportError`.
 *
 * @example
 * const { oauth, options } = await oauthClient(oauthTransport(host.send, { timeoutMs: 3_000 }))
 */
export function oauthTransport(send: SendToUrl, options: Omit<UrlRequest, 'url'>): OAuthTransport {
  const defaults = { pool: OAUTH_POOL, connectionsMax: OAUTH_CONNECTIONS_MAX, ...options }
  return async (request) => {
    const { status, headers, body, failure } = await send({ ...defaults, ...request })
    if (failure !== null) throw new TransportError(failure)
    return {
      status,
      headers: headers.rawEntries().map(([name, value]) => [name, value]),
      text: body.toString(),
    }
  }
}
