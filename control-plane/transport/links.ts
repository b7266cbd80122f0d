import {
  connect,
  createServer,
  isIP,
  type LookupFunction,
  type Server,
  type Socket,
} from 'node:net'
import type { Duplex } from 'node:stream'
import type { Lookup, Proof } from '../ports.ts'
import { RaftwayError } from '#shared/base/errors.ts'

// The interface between the transport and its sockets. It has one implementation for plain TCP and one for TLS.

/** An open, ordered, reliable byte stream, and the proof of the peer's identity. */
export type Link = {
  readonly stream: Duplex
  /** The peer's address, for logs. */
  readonly remote: string
  readonly proof: Proof
}

/** Opens and accepts connections between nodes. */
export type LinkPort = {
  /** Connects to `HOST:PORT`. Rejects with PEER_REFUSED, the network error, or when aborted. */
  connect(peer: string, signal: AbortSignal): Promise<Link>
  /** Calls `onLink` for every incoming connection. Rejects if the address is not available. */
  listen(at: HostPort, onLink: (link: Link) => void): Promise<LinkListener>
}

export type LinkListener = {
  /** The actual address, with the port that the system chose for port 0. */
  readonly at: HostPort
  /** Stops accepting connections. Resolves only after all open connections are closed, which is up to the caller. */
  close(): Promise<void>
}

const KEEP_ALIVE_MS = 10_000

/** Options for every socket. */
const SOCKET_OPTIONS = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: KEEP_ALIVE_MS,
} as const

/** Plain TCP. Resolves host names for every connection, with `lookup` or the system's resolver. */
export function tcpLinks(lookup: Lookup | null): LinkPort {
  return {
    async connect(peer, signal) {
      const stream = await openSocket(peer, signal, lookup)
      return { stream, remote: peer, proof: { type: 'plain' } }
    },

    listen(at, onLink) {
      return listenOn(at, (socket) => {
        onLink({ stream: socket, remote: formatRemote(socket), proof: { type: 'plain' } })
      })
    },
  }
}

export const TCP_LINKS = tcpLinks(null)

/** Connects a socket to `HOST:PORT`. The socket has an error handler. */
export function openSocket(
  peer: string,
  signal: AbortSignal,
  lookup: Lookup | null,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const { host, port } = parseAddress(peer)
    signal.throwIfAborted()
    const by = lookup === null ? {} : { lookup: socketLookup(lookup) }
    const socket = connect({ host, port, ...SOCKET_OPTIONS, ...by })
    const onAbort = () => socket.destroy(new Error('gave up connecting'))
    signal.addEventListener('abort', onAbort, { once: true })
    // Never removed: a socket error without a handler would end the process.
    socket.on('error', reject)
    socket.once('close', () => {
      signal.removeEventListener('abort', onAbort)
      reject(new Error('the connection closed before it was open'))
    })
    socket.once('connect', () => {
      signal.removeEventListener('abort', onAbort)
      resolve(socket)
    })
  })
}

/** Returns all addresses of a host. The socket tries them in turn. */
function socketLookup(lookup: Lookup): LookupFunction {
  return (host, _options, answer) => {
    lookup.addresses(host).then(
      (addresses) =>
        answer(
          null,
          addresses.map((address) => ({ address, family: isIP(address) })),
        ),
      (error: unknown) => answer(error instanceof Error ? error : new Error(String(error)), []),
    )
  }
}

/** Accepts sockets. Each one has an error handler. */
export function listenOn(at: HostPort, onSocket: (socket: Socket) => void): Promise<LinkListener> {
  return new Promise((resolve, reject) => {
    const server = createServer(SOCKET_OPTIONS)
    server.on('connection', (socket: Socket) => {
      socket.on('error', ignoreHere)
      onSocket(socket)
    })
    server.once('error', reject)
    server.listen(at.port, at.host, () => {
      server.off('error', reject)
      // The server failed to accept a connection, for example for lack of file descriptors. It keeps listening.
      server.on('error', ignoreHere)
      resolve({ at: resolveAddress(server, at), close: () => closeServer(server) })
    })
  })
}

export function formatRemote(socket: Socket): string {
  return `${socket.remoteAddress ?? 'nowhere'}:${socket.remotePort ?? 0}`
}

/** A 'close' event follows every error, and the stream's owner handles that one. */
export function ignoreHere(): void {}

function resolveAddress(server: Server, asked: HostPort): HostPort {
  const address = server.address()
  return address === null || typeof address === 'string'
    ? asked
    : { host: address.address, port: address.port }
}

function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve())
  })
}

/** An address to listen on. Port 0 lets the system choose. */
export type HostPort = { readonly host: string; readonly port: number }

/** Parses `127.0.0.1:7401`, `node1.example:7401` or `[::1]:7401`. Throws INVALID_REQUEST for anything else. */
function parseAddress(text: string): HostPort {
  const match = /^(?:\[([0-9a-fA-F:.%]+)\]|([^:[\]\s/]+)):(\d{1,5})$/.exec(text)
  const host = match?.[1] ?? match?.[2]
  const port = Number(match?.[3])
  if (host === undefined || port > 65_535) {
    throw new RaftwayError('INVALID_REQUEST', `not an address of the form HOST:PORT: ${text}`)
  }
  return { host, port }
}
