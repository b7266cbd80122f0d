import type { Exchange } from '../http/exchange.ts'
import { randomBytes } from 'node:crypto'

/** Length of a client's X-Request-Id. A longer one is replaced. @limit Clients */
const REQUEST_ID_CHARS_MAX = 128

/** Creates ids for requests without one: a random prefix for each worker, then a counter. Unique across all gateways. */
export class RequestIds {
  readonly #prefix = randomBytes(9).toString('hex')
  #next = 0

  next(): string {
    this.#next += 1
    return `${this.#prefix}-${this.#next.toString(36)}`
  }
}

/** Whether to keep the client's id: visible ASCII, and at most REQUEST_ID_CHARS_MAX long. */
export function isRequestId(text: string): boolean {
  if (text === '' || text.length > REQUEST_ID_CHARS_MAX) return false
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code <= 32 || code >= 127) return false
  }
  return true
}

/** Returns the client's id if it is valid, else a new one. */
export function resolveRequestId(
  exchange: Pick<Exchange, 'header'>,
  ids: Pick<RequestIds, 'next'>,
): string {
  const given = exchange.header('x-request-id')
  return given !== undefined && isRequestId(given) ? given : ids.next()
}

const EARLY_IDS = new RequestIds()

/** Returns the id of a request, for a plugin that needs it before the phase `requestHead`. */
export function assignRequestId(context: {
  readonly exchange: Exchange
  requestId: string | null
}): string {
  return (context.requestId ??= resolveRequestId(context.exchange, EARLY_IDS))
}
