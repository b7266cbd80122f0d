import {
  connect as connectTcp,
  type OnReadOpts,
  type Socket,
  type SocketConstructorOpts,
} from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { closedOnError } from '#shared/net/closed-on-error.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { describeConnectionFailure } from '#shared/net/connection-failure.ts'
import type { CompiledTarget } from '#shared/routing/types.ts'
import type { TargetTls } from './target-tls.ts'
import type { DialedTarget } from './transport.ts'
import type { UpstreamFailure } from './upstream-connection.ts'
import type { OwnPort } from '#shared/addresses/denied-targets.ts'

/** How to connect to a target. */
export type DialOptions = {
  readonly guard: TargetGuard
  /** Reads into this buffer and calls this function, instead of `data` events. Null: an ordinary stream. */
  readonly onread: OnReadOpts | null
  /** The TLS session of an earlier connection to the target, for resumption. */
  readonly session: Buffer | null
  /** Null: the target does not use TLS. */
  readonly tls: TargetTls | null
  /** ALPN protocols to offer, in order of preference. */
  readonly protocols: readonly ('http/1.1' | 'h2')[]
  /** PROXY protocol header, sent before TLS. Null: none. Cannot be combined with `onread`. */
  readonly proxyHeader: Uint8Array | null
}

/**
 * Starts a connection to a target. The event `readyEvent` reports that it is open. A TLS target must present a
 * certificate for its configured name. SNI carries that name too, whatever Host the client sent. Throws like
 * `TargetGuard`.
 */
export function dial(
  target: DialedTarget,
  { guard, onread, session, tls, protocols, proxyHeader }: DialOptions,
): Socket {
  const common = {
    noDelay: true,
    keepAlive: true,
    allowHalfOpen: onread === null,
    ...(onread === null ? {} : { onread }),
  }
  if (tls === null) {
    const socket = connectPlain(target, guard, common)
    if (proxyHeader !== null) socket.write(proxyHeader)
    return socket
  }
  const { host, port } = target
  const overTcp = { ...common, host, port, ...guard.dialOptions(host, port) }
  const options: ConnectionOptions = {
    ...overTcp,
    ALPNProtocols: [...protocols],
    ...tls,
    ...(session === null ? {} : { session }),
  }
  const { connect: connectTls } = process.getBuiltinModule('node:tls')
  if (proxyHeader === null) {
    const direct = closedOnError(connectTls(options))
    target.transport?.onSocket(direct)
    return direct
  }
  const socket = connectTcp(overTcp)
  socket.write(proxyHeader)
  const secured = connectTls({ ...options, socket })
  socket.on('error', (error) => secured.destroy(error))
  return closedOnError(secured)
}

/** Starts a connection without TLS, over TCP or to a Unix socket. Throws like `TargetGuard`. */
export function connectPlain(
  { host, port, socketPath }: CompiledTarget,
  guard: TargetGuard,
  options: SocketConstructorOpts,
  deniedPorts: readonly OwnPort[] = [],
): Socket {
  if (socketPath === undefined)
    return connectTcp({ ...options, host, port, ...guard.dialOptions(host, port, deniedPorts) })
  return guard.withSocketPath(socketPath, (path) => connectTcp({ ...options, path }))
}

/** The event that reports an open connection: after the TLS handshake if the target uses TLS. */
export function readyEvent(target: CompiledTarget): 'connect' | 'secureConnect' {
  return target.isTls ? 'secureConnect' : 'connect'
}

/** The failure of a call whose connection could not be opened, or closed without another reason. */
export function toFailure(error: unknown): UpstreamFailure {
  const code = error instanceof Error && 'code' in error ? error.code : null
  const detail = describeConnectionFailure(error)
  if (code === 'ETIMEDOUT') return { code: 'UPSTREAM_TIMEOUT', detail }
  return { code: code === 'UPSTREAM_DENIED' ? code : 'UPSTREAM_UNREACHABLE', detail }
}
