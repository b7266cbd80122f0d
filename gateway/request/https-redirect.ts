import type { Exchange } from '../http/exchange.ts'
import type { Reply } from '../http/reply.ts'

const HTTPS_PORT = 443

/** The URL of a request with https. `port`: the gateway's https port. Null: it has none, so another server must listen on 443. */
export function httpsUrl(
  { host, path, query }: Pick<Exchange, 'host' | 'path' | 'query'>,
  port: number | null,
): string {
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
  return {
    status: method === 'GET' || method === 'HEAD' ? 301 : 308,
    lines: `Location: ${httpsUrl(exchange, port)}\r\n`,
    body: Buffer.alloc(0),
    code: null,
  }
}
