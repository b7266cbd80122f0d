import { formatAddress, parseAddress } from '#shared/addresses/ip-address.ts'
import { listElements } from '../http/quoted-lists.ts'
import type { Networks } from '#shared/addresses/networks.ts'

/** Addresses that are read from X-Forwarded-For or Forwarded, starting with the last. @limit Clients */
export const FORWARDED_HOPS_MAX = 32

/** Header fields in which proxies report their client. */
export type ClientField = 'x-forwarded-for' | 'forwarded'

/**
 * Finds the client behind a trusted peer, from the value of `field`. Scans from the last address to the first. The first one that is
 * not a trusted proxy is the client: it may have forged everything before that. An unreadable address ends the search, and the last
 * readable one is the client.
 */
export function clientBehind(
  peer: string,
  { field, value }: { readonly field: ClientField; readonly value: string },
  trusted: Networks,
): string {
  const hops = field === 'forwarded' ? forwardedHops(value) : value.split(',')
  let client = peer
  const last = hops.length - 1
  for (let at = last; at >= 0 && at > last - FORWARDED_HOPS_MAX; at--) {
    const address = parseAddress(bareAddress((hops[at] ?? '').trim()))
    if (address === null) return client
    client = formatAddress(address)
    if (!trusted.has(address)) return client
  }
  return client
}

/**
 * Reads `X-Forwarded-Proto` of a trusted peer. The last value counts, since the peer added it itself. Null: neither
 * http nor https.
 */
export function indicatesHttps(value: string): boolean | null {
  const proto = value
    .slice(value.lastIndexOf(',') + 1)
    .trim()
    .toLowerCase()
  if (proto === 'https') return true
  return proto === 'http' ? false : null
}

/** Removes brackets and port. Both fields may contain `192.0.2.1:4711` and `[2001:db8::1]:4711`. */
function bareAddress(text: string): string {
  if (text.startsWith('[')) {
    const end = /^\[([^\]]*)\](?::[0-9]{1,5})?$/.exec(text)
    return end?.[1]?.includes(':') === true ? end[1] : ''
  }
  const colon = text.indexOf(':')
  if (colon === -1 || colon !== text.lastIndexOf(':')) return text
  return /^[0-9]{1,5}$/.test(text.slice(colon + 1)) ? text.slice(0, colon) : ''
}

/**
 * Returns the `for` of every element of a Forwarded field (RFC 7239 4). Empty if an element has none, has two, or is
 * malformed.
 */
function forwardedHops(value: string): readonly string[] {
  // Empty list elements do not count (RFC 9110 5.6.1).
  return listElements(value).flatMap((element) => (element === '' ? [] : parseHop(element)))
}

function parseHop(element: string): string {
  let hop: string | null = null
  let at = 0
  while (at < element.length) {
    PAIR.lastIndex = at
    const pair = PAIR.exec(element)
    if (pair === null) return ''
    at += pair[0].length
    if (pair[1]?.toLowerCase() !== 'for') continue
    if (hop !== null) return ''
    hop = unquoted(pair[2] ?? '')
  }
  return hop ?? ''
}

/** `name=token` or `name="quoted"`, up to the next pair. */
const PAIR =
  /([!#$%&'*+.^_`|~0-9A-Za-z-]+)=([!#$%&'*+.^_`|~0-9A-Za-z-]+|"(?:[^"\\]|\\.)*")(?:\s*;\s*|$)/y

function unquoted(text: string): string {
  return text.startsWith('"') ? text.slice(1, -1).replace(/\\(.)/g, '$1') : text
}
