import type { IncomingMessage, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { token, type Signer } from '#test/gateway/support/tokens.ts'

/** The year 2100, in seconds since 1970. */
const EXPIRY = 4_102_444_800

/**
 * Serves a request as an OAuth server that registers every client and logs in every user (RFC 8414, 7591, 8707). `issuer` is its
 * public URL. The audience of a token is the resource that the client requested.
 */
export async function serveLogin(
  request: IncomingMessage,
  response: ServerResponse,
  issuer: string,
  signer: Signer,
): Promise<void> {
  const { pathname, searchParams } = new URL(request.url ?? '', issuer)
  const body = await text(request)
  const send = (status: number, value: object): void =>
    void response
      .writeHead(status, { 'Content-Type': 'application/json' })
      .end(JSON.stringify(value))
  if (pathname === '/.well-known/oauth-authorization-server') {
    send(200, {
      issuer,
      authorization_endpoint: `${issuer}/authorize`,
      token_endpoint: `${issuer}/token`,
      registration_endpoint: `${issuer}/register`,
      response_types_supported: ['code'],
      code_challenge_methods_supported: ['S256'],
      token_endpoint_auth_methods_supported: ['none'],
    })
  } else if (pathname === '/register') {
    send(201, {
      ...(JSON.parse(body) as object),
      client_id: 'client',
      token_endpoint_auth_method: 'none',
    })
  } else if (pathname === '/authorize') {
    // The code carries the scope to the token.
    const query = new URLSearchParams({
      code: searchParams.get('scope') ?? 'none',
      state: searchParams.get('state') ?? '',
    })
    response
      .writeHead(302, { Location: `${searchParams.get('redirect_uri')}?${query.toString()}` })
      .end()
  } else if (pathname === '/token') {
    const form = new URLSearchParams(body)
    const claims = {
      iss: issuer,
      sub: 'ada',
      aud: form.get('resource'),
      scope: form.get('code'),
      exp: EXPIRY,
    }
    send(200, { access_token: token(signer, claims), token_type: 'Bearer', expires_in: 3_600 })
  } else send(404, {})
}
