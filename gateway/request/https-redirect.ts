import type { Exchange } from '../http/exchange.ts'
import { reply, type Reply } from '../http/reply.ts'
import { fromLines } from '../http/headers.ts'
import { requestedHost } from '../http/host.ts'

const HTTPS_PORT = 443

/** The URL of a request with https. `port`: the gateway's https port. Null: it has none, so another server must listen on 443. */
export function httpsUrl(
  exchange: Pick<Exchange, 'authority' | 'host' | 'path' | 'query'>,
  port: number | null,
): string {
  const { path, query } = exchange
  const host = requestedHost(exchange)
  const name = host.includes(':') ? `[${host}]` : host
  const place = port === null || port === HTTPS_PORT ? name : `${name}:${port}`
  return `https://${place}${path}${query === '' ? '' : `?${query}`}`
}

/**
 * Redirects a request to https. Methods other than GET and HEAD get 308, after which clients must repeat method and body (RFC 9110
 * 15.4.9). After 301 many change a POST to a GET.
 */
export function httpsRedirect(exchange: Exchange, port: number | null): Reply {
  const { method } = exchange
  const status = method === 'GET' || method === 'HEAD' ? 301 : 308
  return reply({ status, headers: fromLines(`Location: ${httpsUrl(exchange, port)}\r\n`) })
}
