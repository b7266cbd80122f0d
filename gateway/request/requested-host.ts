import { isInternalHost } from '#shared/routing/match/hosts.ts'
import { readHost } from '../downstream/request-target.ts'
import type { Exchange } from '../http/exchange.ts'

/** Returns the host in a request, as `readHost` does. For an internal API, or one with an access list, `host` only selects the routes. */
export function requestedHost({ authority, host }: Pick<Exchange, 'authority' | 'host'>): string {
  return isInternalHost(host) ? (readHost(authority) ?? '') : host
}
