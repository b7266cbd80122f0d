import type { Socket } from 'node:net'
import type { Deadlines } from '../base/deadlines.ts'
import type { ProxyEndpoints } from '../http/proxy-protocol/proxy-header.ts'
import { readProxyHeader, type ProxyRead } from '../http/proxy-protocol/read-proxy-header.ts'
import { FirstBytes } from './first-bytes.ts'

/** How long a client may take to send its PROXY header. */
const PROXY_HEADER_MS_MAX = 5_000

export type ProxyIntakeDependencies = {
  readonly deadlines: Deadlines
  /** Whether a connection may start without a header. */
  readonly isOptional: boolean
  /** The header was read. Null: it contains no addresses, or is absent. */
  readonly onTaken: (endpoints: ProxyEndpoints | null) => void
  /** The header is missing, malformed or late: close the connection. */
  readonly onRefused: () => void
}

/** Reads the PROXY header at the start of a trusted proxy's connection. */
export function consumeProxyHeader(socket: Socket, dependencies: ProxyIntakeDependencies): void {
  let read: ProxyRead = { type: 'more', needed: 1 }
  const first = new FirstBytes(socket, {
    deadlines: dependencies.deadlines,
    withinMs: PROXY_HEADER_MS_MAX,
    inspect: (bytes) => {
      read = readProxyHeader(bytes)
      if (read.type === 'more') return { isDecided: false, needed: read.needed }
      return { isDecided: true, taken: read.type === 'header' ? read.length : 0 }
    },
    onDecided: () => {
      if (read.type === 'header') dependencies.onTaken(read.endpoints)
      else if (read.type === 'absent' && dependencies.isOptional) dependencies.onTaken(null)
      else dependencies.onRefused()
    },
    onGivenUp: () => dependencies.onRefused(),
  })
  first.start()
}
