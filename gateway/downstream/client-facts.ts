import type { HostCache } from './host-cache.ts'
import {
  resolveClient,
  isSecure,
  proxiedHost,
  proxiedPort,
  type TrustedProxies,
} from './trusted-proxies.ts'
import type { Fields } from '../http/http1/fields.ts'
import type { ExchangeClient, TlsFacts } from '../http/exchange.ts'
import { hasBorrowedAddress } from '../http/relayed.ts'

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
  /** See `HttpExchange`. */
  readonly usesProxy: boolean
}

/** Reused, so that a request allocates no object for it. */
const client: { -readonly [Name in keyof ExchangeClient]: ExchangeClient[Name] } = {
  clientAddress: '',
  peerAddress: '',
  localAddress: '',
  localPort: 0,
  isTls: false,
  isFromProxy: false,
  hasBorrowedAddress: false,
  usesProxy: false,
  forwardedLines: '',
  tls: null,
}

/** Describes the client of a request with these header fields. The next call overwrites the result. */
export function describeClient(connection: ConnectionFacts, fields: Fields): ExchangeClient {
  const address = resolveClient(connection, fields)
  const isTls = isSecure(connection, fields)
  client.clientAddress = address
  client.peerAddress = connection.clientAddress
  client.localAddress = connection.localAddress
  client.localPort = connection.localPort
  client.isTls = isTls
  client.isFromProxy = connection.trusted !== null
  client.hasBorrowedAddress = hasBorrowedAddress(
    fields,
    connection.isAddressReported ? address : null,
  )
  client.forwardedLines = connection.hostCache.forwardedLines(
    address,
    isTls,
    proxiedPort(connection, fields),
    proxiedHost(connection, fields),
  )
  client.tls = connection.tls
  client.usesProxy = connection.usesProxy
  return client
}
