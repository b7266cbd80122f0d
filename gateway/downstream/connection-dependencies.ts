import type { ClientBounds } from './client-bounds.ts'
import type { Deadlines } from '../base/deadlines.ts'
import type { ByteStream, RefusedRequest, ServeExchange } from '../http/exchange.ts'
import type { HeadBounds } from '../http/http1/head-bounds.ts'
import type { TrustedProxies } from './trusted-proxies.ts'

/** How long connections stay open after a response. A drain changes it for all connections of a listener. */
export type KeepAlive = {
  /** Whether connections must close after their response. */
  isDraining: boolean
  /** How long an idle connection is kept. */
  ms: number
  /** Header lines that tell the client the time that applies before a drain. */
  readonly lines: string
}

/** The dependencies that the connections of one listener share. */
export type ConnectionDependencies = {
  readonly serve: ServeExchange
  /** Returns an id for a request that never reached the pipeline. */
  readonly nextRequestId: () => string
  /**
   * Called when a request is refused before it becomes an exchange. Null: refused in its body, or before any request.
   */
  readonly onRefused: (refused: RefusedRequest | null) => void
  readonly deadlines: Deadlines
  readonly bounds: ClientBounds
  readonly headBounds: HeadBounds
  /** Body bytes that a client must send per `idleMs` while the gateway waits for it. At least 1. */
  readonly bodyBytesMin: number
  /** Null: no peer is trusted to report a client's address. */
  readonly trusted: TrustedProxies | null
  readonly keepAlive: KeepAlive
  /** Replaces the host by which requests are routed. */
  readonly fixedHost?: string | undefined
  /** Omitted: CONNECT is refused. */
  readonly onConnect?: ConnectHandler | undefined
}

/**
 * Handles a CONNECT request of HTTP/1.1 for `authority`, which is not validated. If it returns a host, the gateway accepts the tunnel and
 * serves the requests in it as requests for that host. Otherwise it must call `takeOver`, and write the response itself.
 */
export type ConnectHandler = (authority: string, takeOver: () => ByteStream) => string | null
