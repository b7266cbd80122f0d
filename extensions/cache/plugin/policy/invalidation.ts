import type { FieldReader } from 'raftway/http'
import type { PolicyOptions } from './types.ts'

/** RFC 9110 9.2.1, 9.3; RFC 4918 9.1; the QUERY method. */
const SAFE = new Set(['GET', 'HEAD', 'OPTIONS', 'PROPFIND', 'QUERY', 'REPORT', 'SEARCH', 'TRACE'])

/**
 * The URLs that a response invalidates (RFC 9111 4.4): the request URL, and same-origin URLs in Location and Content-Location. `url`
 * is absolute, as the client requested it.
 */
export function outdatedUrls(
  { method, url }: { readonly method: string; readonly url: string },
  { status, get }: { readonly status: number; readonly get: FieldReader },
  { methods }: Pick<PolicyOptions, 'methods'>,
): readonly string[] {
  const isRead = SAFE.has(method) || methods.includes(method)
  if (isRead || status < 200 || status >= 400) return []
  const { origin } = new URL(url)
  const others = [get('location'), get('content-location')].flatMap((given) => {
    const named = given === undefined ? null : URL.parse(given, url)
    return named?.origin === origin ? [named.href] : []
  })
  return [...new Set([url, ...others])]
}
