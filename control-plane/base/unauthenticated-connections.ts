import type { Socket } from 'node:net'

/** The remote end of a connection. */
type RemoteSocket = {
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
}

/**
 * Connections without an authenticated request. If there are too many, the oldest one is closed. Authenticated
 * connections no longer count, so a thousand gateways behind one address do not displace each other.
 */
export class UnauthenticatedConnections {
  readonly #max: number
  /** By remote address and port, oldest first. */
  readonly #byRemote = new Map<string, Socket>()
  readonly #known = new WeakSet<RemoteSocket>()

  constructor(max: number) {
    this.#max = max
  }

  add(socket: Socket): void {
    const remote = formatRemote(socket)
    this.#byRemote.set(remote, socket)
    socket.once('close', () => {
      if (this.#byRemote.get(remote) === socket) this.#byRemote.delete(remote)
    })
    if (this.#byRemote.size > this.#max) this.#endOldest()
  }

  /** Removes a connection after authentication. Over TLS, `socket` is not the object that was added. */
  markAuthenticated(socket: RemoteSocket): void {
    if (this.#known.has(socket)) return
    this.#known.add(socket)
    this.#byRemote.delete(formatRemote(socket))
  }

  #endOldest(): void {
    const [oldest] = this.#byRemote
    if (oldest === undefined) return
    const [remote, socket] = oldest
    this.#byRemote.delete(remote)
    socket.destroy()
  }

  /** Closes all remaining connections. */
  close(): void {
    for (const socket of this.#byRemote.values()) socket.destroy()
  }
}

function formatRemote({ remoteAddress, remotePort }: RemoteSocket): string {
  return `${remoteAddress} ${remotePort}`
}
