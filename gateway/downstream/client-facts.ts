import type { HostCache } from './host-cache.ts'
import type { TrustedProxies } from './trusted-proxies.ts'
import type { TlsFacts } from '../http/exchange.ts'

/** Facts about the client of a connection. */
export type ClientFacts = {
  /** IP address. IPv4 addresses are not mapped to IPv6. */
  readonly address: string
  /** `address` is from a PROXY header, and is not that of the socket. */
  readonly isProxied: boolean
  /** Null without TLS. */
  readonly tls: TlsFacts | null
}

/** The client's side of a connection, and whether it is trusted to identify its own clients. */
export type ConnectionFacts = {
  readonly clientAddress: string
  /** A trusted proxy reports the client's address, in a PROXY header or in each request. */
  readonly isAddressReported: boolean
  readonly localAddress: string
  readonly localPort: number
  readonly tls: TlsFacts | null
  /** Null: the peer is not trusted to report client addresses. */
  readonly trusted: TrustedProxies | null
  readonly hostCache: HostCache
}
