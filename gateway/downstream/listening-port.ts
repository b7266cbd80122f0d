import { once } from 'node:events'
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { setImmediate as endOfTurn } from 'node:timers/promises'
import {
  claimInheritedSockets,
  getListeningSocket,
  type ListeningSocket,
} from './listening-sockets.ts'

/** Connections that may wait for one worker, in all its sockets together. */
const BACKLOG = 8_192

/** The servers of all ports in this thread. */
const SERVERS = new Set<Server>()

export type ListenAddress = {
  readonly host: string
  readonly port: number
  /** Share the port with other workers. */
  readonly isShared: boolean
}

/**
 * One worker's part of a TCP port. Node accepts one connection per listening socket per event loop turn
 * (findings/node-one-accept-a-turn.sh). A busy worker has few turns, so it opens several sockets.
 */
export class ListeningPort {
  readonly #sockets: number
  readonly #onAccepted: (socket: Socket) => void
  readonly #servers: Server[] = []
  /** Counts the connections that were accepted. */
  #accepted = 0

  /**
   * Only a shared port can have several `sockets`. `onAccepted` gets each connection paused. A client may close its side
   * and still wait for a response.
   */
  constructor(sockets: number, onAccepted: (socket: Socket) => void) {
    this.#sockets = sockets
    this.#onAccepted = onAccepted
  }

  /** Resolves with the number of the port. Uses the sockets of the previous process, if it had any. Rejects with the system's error, and then nothing listens. */
  async open({ host, port, isShared }: ListenAddress): Promise<number> {
    const count = isShared ? this.#sockets : 1
    const options = { host, port, reusePort: isShared, backlog: BACKLOG / count }
    const inherited = claimInheritedSockets(port)
    try {
      // Node ignores the option `backlog` for a descriptor, but not the argument.
      const adopted = inherited.map((fd) => this.#newServer().listen({ fd }, options.backlog))
      await Promise.all(adopted.map((server) => once(server, 'listening')))
      for (let opened = inherited.length; opened < count; opened++) {
        const server = this.#newServer()
        await once(server.listen(options), 'listening')
        const bound = server.address() as AddressInfo // A TCP server has a TCP address.
        // The other sockets need no name lookup, so they open in this turn.
        options.host = bound.address
        options.port = bound.port
      }
    } catch (error) {
      void this.close()
      throw error
    }
    return options.port
  }

  /**
   * Resolves after a turn without a new connection, or after `withinMs`. Call it before `close`: closing resets the
   * connections that the system has accepted but Node has not.
   */
  async drainBacklog(withinMs: number): Promise<void> {
    const endMs = performance.now() + withinMs
    await endOfTurn()
    let seen
    do {
      seen = this.#accepted
      await endOfTurn()
    } while (seen !== this.#accepted && performance.now() < endMs)
  }

  /** Stops accepting immediately. Resolves when every accepted connection is closed. */
  async close(): Promise<void> {
    for (const server of this.#servers) SERVERS.delete(server)
    await Promise.all(this.#servers.splice(0).map((server) => once(server.close(), 'close')))
  }

  #newServer(): Server {
    const options = { allowHalfOpen: true, noDelay: true, pauseOnConnect: true }
    const server = createServer(options, (socket) => {
      this.#accepted += 1
      this.#onAccepted(socket)
    })
    // Later errors concern individual connections. Without this listener they would end the worker.
    server.on('error', () => {})
    this.#servers.push(server)
    SERVERS.add(server)
    return server
  }
}

/** Returns the sockets of all open ports in this thread. Throws if they cannot be passed to another process. */
export function listOpenSockets(): readonly ListeningSocket[] {
  return [...SERVERS].filter(({ listening }) => listening).map(getListeningSocket)
}

/** The last operation that was queued for each port in this thread. */
const QUEUES = new Map<number, Promise<unknown>>()

/**
 * Opens or closes a port after all earlier operations on it have finished. Otherwise a port that changes its protocol could be
 * opened while its old sockets still accept connections.
 */
export function queueOnPort<T>(port: number, operation: () => Promise<T>): Promise<T> {
  const result = (QUEUES.get(port) ?? Promise.resolve()).then(operation)
  const onDone = (): void => {
    if (QUEUES.get(port) === done) QUEUES.delete(port)
  }
  const done = result.then(onDone, onDone)
  QUEUES.set(port, done)
  return result
}
