import type { Claims } from 'raftway/callers'
import { tryParseJson } from 'raftway/content'
import { oauthTransport, type OAuthTransport, type SendToUrl } from 'raftway/http'

const REMOTE_RESPONSE_BYTES_MAX = 512 * 1024

/** A response of an authorization server. `body` is null unless `text` is JSON. */
export type RemoteResponse = {
  readonly status: number
  readonly body: unknown
  readonly text: string
}

/** How a plugin reaches its authorization server. `ca` replaces the authorities of the system, as PEM. */
export function createTransport(
  send: SendToUrl,
  options: {
    readonly timeoutMs: number
    readonly ca?: string | undefined
    readonly isIdempotent?: boolean
  },
): OAuthTransport {
  return oauthTransport(send, { ...options, responseBytesMax: REMOTE_RESPONSE_BYTES_MAX })
}

/** Fetches a JSON document, whatever the status of the response. */
export async function getJson(
  url: string,
  transport: OAuthTransport,
  more: Readonly<Record<string, string>> = {},
): Promise<RemoteResponse> {
  const headers = { accept: 'application/json', 'user-agent': 'raftway', ...more }
  const { status, text } = await transport({ url, method: 'GET', headers })
  return withJson(status, text)
}

/** Parses the body of a response. */
export function withJson(status: number, text: string): RemoteResponse {
  return { status, text, body: tryParseJson(text) ?? null }
}

/** The URL of an issuer's metadata (OpenID Connect Discovery 4.1). */
export function metadataUrl(issuer: string): string {
  return `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`
}

/** Returns the metadata in a response. Throws if there is none, or if it belongs to another issuer. */
export function metadataIn({ status, body }: RemoteResponse, issuer: string): Claims {
  if (status !== 200) throw new Error(`the request for the metadata got status ${status}`)
  const metadata = Object(body) as Claims
  // Discovery 4.3. Otherwise one provider could impersonate another.
  if (metadata['issuer'] === issuer) return metadata
  const named = JSON.stringify(metadata['issuer'] ?? null).slice(0, 200)
  throw new Error(`the metadata specifies the issuer ${named}, which must equal "${issuer}"`)
}

/** Returns a URL from the metadata. Throws if it is missing, or if an https issuer specifies a URL without TLS. */
export function urlIn(metadata: Claims, name: string): string {
  const url = URL.parse(String(metadata[name]))
  const allowsHttp = /^http:/i.test(String(metadata['issuer']))
  if (url?.protocol === 'https:' || (url?.protocol === 'http:' && allowsHttp)) return url.href
  throw new Error(`${name} in the metadata is not a URL, or lacks the issuer's TLS`)
}
