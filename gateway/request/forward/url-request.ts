import { BoundedMap } from '#shared/base/bounded-map.ts'
import { describeConnectionFailure } from '#shared/net/connection-failure.ts'
import { headerPairs, httpRequest, ResponseTooLarge } from '#shared/net/http-client.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { fromReceivedLines } from '../../http/headers.ts'
import {
  createMessage,
  failedResponse,
  INVALID_MESSAGE,
  type InnerOptions,
  type InnerResponse,
} from './inner-message.ts'

/** Connections of one pool of inner requests to one origin, such as those of a `forward-auth` plugin in one worker. Further calls wait. @limit Other plugins */
const INNER_CONNECTIONS_MAX = 256
/** Head of the response to an inner request to a URL, such as that of the `forward-auth` service. @limit Other plugins */
const INNER_HEAD_BYTES_MAX = 128 * 1_024
/** Values of `ca` for which one pool keeps connections. */
const AUTHORITIES_MAX = 1_000

/** An inner request to a URL. */
export type UrlRequest = InnerOptions & {
  /** The target guard decides whether the gateway may call it. Redirects are not followed. */
  readonly url: string
  /** Replaces the host of the URL in the Host header. */
  readonly host?: string | undefined
  /** Certificate authorities in place of those of the system, as PEM. */
  readonly ca?: string | undefined
  /** Requests with the same object share connections. Default: all of the worker or supervisor do. */
  readonly pool?: object
  /** Connections of the pool to one origin. Further requests wait. The first request of a pool sets it. Default 256. */
  readonly connectionsMax?: number
  /** Whether the request is sent again if the server closes a reused connection. Default: true for GET. */
  readonly isIdempotent?: boolean
  /** Only the status and the headers matter: the response body is dropped, whatever its size. */
  readonly discardsBody?: boolean
}

/** Sends a request to a URL, and reads the whole response. It rejects only for an invalid header: check `failure` of the result. */
export type SendToUrl = (request: UrlRequest) => Promise<InnerResponse>

/** Returns a function that sends requests to URLs over connections of its own. `signal` cancels all of them. */
export function urlSender(guard: TargetGuard, signal?: AbortSignal): SendToUrl {
  const pools = new WeakMap<object, BoundedMap<string, object>>()
  // A connection that one authority has verified must not serve a request that trusts another.
  const findPool = ({ pool: owner = guard, ca = '' }: UrlRequest): object => {
    const byAuthority = pools.get(owner) ?? new BoundedMap<string, object>(AUTHORITIES_MAX)
    pools.set(owner, byAuthority)
    return byAuthority.get(ca) ?? byAuthority.set(ca, {})
  }
  return async (request) => {
    const message = createMessage(request, '/')
    if (message === null) return INVALID_MESSAGE
    const { url, host, ca, isIdempotent, connectionsMax = INNER_CONNECTIONS_MAX } = request
    const { method, headers, body, timeoutMs, responseBytesMax } = message
    try {
      const response = await httpRequest({
        url,
        guard,
        method,
        headers: [...headers.rawEntries().flat(), ...(host === undefined ? [] : ['Host', host])],
        body: body.length === 0 ? null : body,
        timeoutMs,
        ...(request.discardsBody !== true && { responseBytesMax }),
        pool: findPool(request),
        connectionsMax,
        headBytesMax: INNER_HEAD_BYTES_MAX,
        ...(signal !== undefined && { signal }),
        ...(isIdempotent !== undefined && { isIdempotent }),
        ...(ca !== undefined && { tls: () => ({ ca }) }),
      })
      const lines = headerPairs(response).map(([name, value]) => `${name}: ${value}\r\n`)
      const { status, bytes } = response
      return { status, headers: fromReceivedLines(lines.join('')), body: bytes, failure: null }
    } catch (error) {
      return responseToError(error)
    }
  }
}

function responseToError(error: unknown): InnerResponse {
  const reason = describeConnectionFailure(error)
  if (error instanceof ResponseTooLarge) return failedResponse('too-large', reason)
  const { name, syscall } = Object(error) as Readonly<Record<string, unknown>>
  if (name === 'TimeoutError') return failedResponse('timeout', reason)
  return failedResponse(
    syscall === 'connect' || syscall === 'getaddrinfo' ? 'unreachable' : 'broken',
    reason,
  )
}
