import type { Claims } from '../../../gateway/callers/consumers/claims.ts'
import type { RemoteResponse } from './remote-json.ts'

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
  throw new Error(`the metadata names the issuer ${named}, which must equal "${issuer}"`)
}

/** Returns a URL from the metadata. Throws if it is missing, or if an https issuer names a URL without TLS. */
export function urlIn(metadata: Claims, name: string): string {
  const url = URL.parse(String(metadata[name]))
  const allowsHttp = /^http:/i.test(String(metadata['issuer']))
  if (url?.protocol === 'https:' || (url?.protocol === 'http:' && allowsHttp)) return url.href
  throw new Error(`${name} in the metadata is not a URL, or lacks the issuer's TLS`)
}
