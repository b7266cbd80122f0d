import type { Socket } from 'node:net'
import type { ErrorCode } from '#shared/base/errors.ts'
import { matchStream, type CompiledStream, type StreamPort } from '#shared/routing/streams.ts'
import type { Networks } from '#shared/addresses/networks.ts'
import type { Deadlines } from '../../base/deadlines.ts'
import { FirstBytes } from '../first-bytes.ts'
import { consumeProxyHeader } from '../proxy-intake.ts'
import { ListeningPort, type ListenAddress } from '../listening-port.ts'
import type { ProxyEndpoints } from '../../http/proxy-protocol/proxy-header.ts'
import { readClientHello, type HelloRead } from '../tls/client-hello.ts'

/** How long a client may take to send its ClientHello, if Streams are chosen by name. */
const CLIENT_HELLO_MS_MAX = 5_000

/** A connection that matches a Stream. The socket is paused, and first returns the bytes that were peeked at. */
export type Arrival = {
  readonly socket: Socket
  readonly stream: CompiledStream
  readonly endpoints: ProxyEndpoints
  readonly serverName: string | null
}

/** The dependencies of a port. */
export type StreamListenerDependencies = {
  readonly deadlines: Deadlines
  /** Peers whose PROXY headers are trusted. Null: none. */
  readonly trusted: Networks | null
  /** Whether another connection may be accepted. */
  readonly hasRoom: () => boolean
  /** Counts a connection whose Stream is not known yet. Returns a function that ends this. */
  readonly onBeginning: (socket: Socket) => () => void
  readonly onArrival: (arrival: Arrival) => void
  readonly onRefused: (code: ErrorCode) => void
}

/** Listening sockets of a worker. Few, because a gateway may have a thousand of these ports. */
const SOCKETS_A_PORT = 2
/** How long a closing port keeps accepting while connections keep arriving. */
const CLOSING_MS_MAX = 50

/** One TCP port and its Streams. Finds the Stream for each connection. */
export class StreamListener {
  readonly #listening = new ListeningPort(SOCKETS_A_PORT, (socket) => this.#accept(socket))
  readonly #dependencies: StreamListenerDependencies
  #port: StreamPort
  #isOpen = false

  constructor(port: StreamPort, dependencies: StreamListenerDependencies) {
    this.#port = port
    this.#dependencies = dependencies
  }

  /** Whether the port accepts connections. */
  get isOpen(): boolean {
    return this.#isOpen
  }

  /** Rejects with the system's error if the port cannot be opened. */
  async listen(address: ListenAddress): Promise<void> {
    await this.#listening.open(address)
    this.#isOpen = true
  }

  /** Replaces the Streams for new connections. */
  adopt(port: StreamPort): void {
    this.#port = port
  }

  /** Resolves when the port is closed. Connections that were handed over continue. */
  async close(): Promise<void> {
    this.#isOpen = false
    await this.#listening.drainBacklog(CLOSING_MS_MAX)
    void this.#listening.close()
  }

  #accept(socket: Socket): void {
    socket.on('error', () => {})
    if (!this.#dependencies.hasRoom()) {
      this.#dependencies.onRefused('OVERLOADED')
      socket.destroy()
      return
    }
    const endpoints = socketEndpoints(socket)
    if (!this.#port.acceptsProxyProtocol) {
      this.#inspect(socket, endpoints)
      return
    }
    if (this.#dependencies.trusted?.hasText(endpoints.source.address) !== true) {
      this.#refuse(socket, 'FORBIDDEN')
      return
    }
    const done = this.#dependencies.onBeginning(socket)
    consumeProxyHeader(socket, {
      deadlines: this.#dependencies.deadlines,
      isOptional: false,
      onTaken: (told) => {
        done()
        this.#inspect(socket, told ?? endpoints)
      },
      onRefused: () => {
        done()
        this.#refuse(socket, 'BAD_REQUEST')
      },
    })
  }

  /** Reads the TLS server name if the choice of the Stream depends on it. */
  #inspect(socket: Socket, endpoints: ProxyEndpoints): void {
    if (!this.#port.needsName) {
      this.#choose({ socket, endpoints, serverName: null })
      return
    }
    let read: HelloRead = { type: 'other' }
    const done = this.#dependencies.onBeginning(socket)
    const first = new FirstBytes(socket, {
      deadlines: this.#dependencies.deadlines,
      withinMs: CLIENT_HELLO_MS_MAX,
      inspect: (bytes) => {
        read = readClientHello(bytes)
        return read.type === 'more'
          ? { isDecided: false, needed: read.needed }
          : { isDecided: true, taken: 0 }
      },
      onDecided: () => {
        done()
        if (read.type === 'malformed') {
          this.#refuse(socket, 'BAD_REQUEST')
          return
        }
        const serverName = read.type === 'hello' ? read.serverName : null
        this.#choose({ socket, endpoints, serverName })
      },
      onGivenUp: (reason) => {
        done()
        // A silent client may wait for the server to speak first. It has no server name.
        const isSilent = reason === 'late' && read.type === 'other'
        if (isSilent) this.#choose({ socket, endpoints, serverName: null })
        else this.#refuse(socket, reason === 'late' ? 'REQUEST_TIMEOUT' : 'BAD_REQUEST')
      },
    })
    first.start()
  }

  #choose(asked: {
    readonly socket: Socket
    readonly endpoints: ProxyEndpoints
    readonly serverName: string | null
  }): void {
    const { socket, endpoints, serverName } = asked
    const stream = matchStream(this.#port, serverName)
    if (stream !== null) {
      this.#dependencies.onArrival({ socket, stream, endpoints, serverName })
      return
    }
    // No TLS alert: the Gateway API requires that the connection is just closed.
    this.#refuse(socket, 'NOT_FOUND')
  }

  #refuse(socket: Socket, code: ErrorCode): void {
    this.#dependencies.onRefused(code)
    socket.destroy()
  }
}

/** The two ends of a connection. */
export function socketEndpoints(socket: Socket): ProxyEndpoints {
  const { remoteAddress = '', remotePort = 0, localAddress = '', localPort = 0 } = socket
  return {
    source: { address: bare(remoteAddress), port: remotePort },
    destination: { address: bare(localAddress), port: localPort },
  }
}

/** IPv4 addresses are not mapped to IPv6. */
function bare(address: string): string {
  return address.startsWith('::ffff:') ? address.slice(7) : address
}
