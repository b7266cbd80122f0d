import { isInternalHost } from '#shared/routing/match/hosts.ts'
import type { Exchange } from './exchange.ts'

const DOT = 46

/** Characters of a host name or IPv4 address: RFC 3986 3.2.2, and others in common use. */
const NAME = buildCharTable(
  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._~!$&'()*+;=%-",
)
/** Characters between the brackets of an IPv6 address. */
const ADDRESS = buildCharTable('0123456789abcdefABCDEF:.')

function buildCharTable(chars: string): Uint8Array {
  return Uint8Array.from({ length: 128 }, (_, code) =>
    chars.includes(String.fromCharCode(code)) ? 1 : 0,
  )
}

/**
 * Returns the host of an authority in lower case, without port and final dot. Null if malformed. Stays empty if empty:
 * a client may send an empty Host (RFC 9110 7.2).
 */
export function readHost(authority: string): string | null {
  if (authority === '') return ''
  const isBracketed = authority.charCodeAt(0) === 91
  const allowed = isBracketed ? ADDRESS : NAME
  const start = isBracketed ? 1 : 0
  let at = start
  let hasUpper = false
  for (; at < authority.length; at++) {
    const code = authority.charCodeAt(at)
    if (allowed[code] !== 1) break
    if (code >= 65 && code <= 90) hasUpper = true
  }
  if (at === start) return null
  const end = at
  if (isBracketed) {
    if (authority.charCodeAt(at) !== 93) return null
    at++
  }
  if (!isPort(authority, at)) return null
  // A final dot only marks a fully qualified name (RFC 1034 3.1). The host is the same.
  const isWhole = !isBracketed && authority.charCodeAt(end - 1) === DOT
  const host = authority.slice(start, isWhole ? end - 1 : end)
  if (isWhole && (host === '' || host.endsWith('.'))) return null
  return hasUpper ? host.toLowerCase() : host
}

/** Whether the text at `at` is empty or exactly a port. */
function isPort(authority: string, at: number): boolean {
  if (at === authority.length) return true
  if (authority.charCodeAt(at) !== 58 || authority.length - at > 6) return false
  for (let i = at + 1; i < authority.length; i++) {
    const code = authority.charCodeAt(i)
    if (code < 48 || code > 57) return false
  }
  return true
}

/** Returns the host in a request, as `readHost` does. For an internal API, or one with `callers`, `host` only selects the routes. */
export function requestedHost({ authority, host }: Pick<Exchange, 'authority' | 'host'>): string {
  return isInternalHost(host) ? (readHost(authority) ?? '') : host
}
