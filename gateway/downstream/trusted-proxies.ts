import { clientBehind, indicatesHttps, type ClientField } from './forwarded.ts'
import type { Networks } from '#shared/addresses/networks.ts'
import type { TlsFacts } from '../http/exchange.ts'
import type { Fields } from '../http/http1/fields.ts'
import { readHost } from '../http/host.ts'

/** The peers that may report a client's address, and the header field in which they do. */
export type TrustedProxies = {
  readonly networks: Networks
  readonly field: ClientField
  /** They use Host to select a service, and report the client's in X-Forwarded-Host. */
  readonly reportsHost?: true
}

/**
 * Whether connections start with a PROXY header. `accept`: trusted proxies may send one. `require`: connections without
 * a header from a trusted proxy are closed.
 */
export type ProxyProtocol = 'off' | 'accept' | 'require'

/** The connection of a request. */
type Peer = {
  readonly clientAddress: string
  readonly tls: TlsFacts | null
  /** Null: the peer is not trusted to report client addresses. */
  readonly trusted: TrustedProxies | null
}

/** Returns the client's address: the one that a trusted peer reports, or the peer's own. */
export function resolveClient({ clientAddress, trusted }: Peer, fields: Fields): string {
  const value = trusted === null ? undefined : fields.get(trusted.field)
  if (trusted === null || value === undefined) return clientAddress
  return clientBehind(clientAddress, { field: trusted.field, value }, trusted.networks)
}

/** Whether the client used TLS, either with the gateway or as reported by a trusted peer. */
export function isSecure({ tls, trusted }: Peer, fields: Fields): boolean {
  const isTls = tls !== null
  const isTrusted = trusted !== null || tls?.isFromGateway === true
  const reported = isTrusted ? fields.get('x-forwarded-proto') : undefined
  return reported === undefined ? isTls : (indicatesHttps(reported) ?? isTls)
}

/** The port that the client called, as reported by a trusted peer. Null: the peer is not trusted, or reports none. */
export function proxiedPort({ tls, trusted }: Peer, fields: Fields): number | null {
  if (trusted === null && tls?.isFromGateway !== true) return null
  const reported = fields.get('x-forwarded-port') ?? ''
  const port = Number(reported.slice(reported.lastIndexOf(',') + 1))
  return Number.isInteger(port) && port > 0 && port < 65_536 ? port : null
}

/** The host that the client called, as reported by a calling gateway or a trusted application. Null: it is the one in Host. */
export function proxiedHost({ tls, trusted }: Peer, fields: Fields): string | null {
  if (trusted?.reportsHost !== true && tls?.isFromGateway !== true) return null
  const reported = fields.get('x-forwarded-host') ?? ''
  const last = reported.slice(reported.lastIndexOf(',') + 1).trim()
  return readHost(last) ? last : null
}
