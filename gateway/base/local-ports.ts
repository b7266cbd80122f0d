// Some ports on loopback are only for the application beside a gateway, or for its operators. Other gateways identify themselves in HTTP requests, but a Stream
// cannot. So the owner of such a port also listens on an abstract Unix socket, which has the same scope as loopback: the network namespace.
// Only Linux has these.
import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { isLoopbackHost } from '#shared/addresses/loopback-host.ts'

const IS_SUPPORTED = process.platform === 'linux'
const RETRY_MS = 1_000

/** There are two, because two processes have the port during a reload. */
function listSocketNames(port: number): string[] {
  return ['a', 'b'].map((suffix) => `\0raftway/local-port/${port}/${suffix}`)
}

/** Tells the other gateways on this machine which ports their Streams must not reach. */
export class LocalPorts {
  readonly #servers = new Map<number, Server>()

  /** Ignores the port 0, and ports that it already has. Never rejects. */
  async add(ports: readonly { readonly port: number }[]): Promise<void> {
    for (const { port } of ports) {
      if (!IS_SUPPORTED || port === 0 || this.#servers.has(port)) continue
      const server = createServer((socket) => socket.destroy()).unref()
      this.#servers.set(
        port,
        server.on('error', () => {}),
      )
      await this.#listen(server, port)
    }
  }

  close(): void {
    for (const server of this.#servers.values()) server.close()
    this.#servers.clear()
  }

  async #listen(server: Server, port: number): Promise<void> {
    for (const name of listSocketNames(port)) {
      if (server.listening || this.#servers.get(port) !== server) return
      await once(server.listen(name), 'listening').catch(() => {})
    }
    // Earlier processes still have both names.
    if (!server.listening) setTimeout(() => void this.#listen(server, port), RETRY_MS).unref()
  }
}

/** Resolves with whether an open connection leads to a port in the `LocalPorts` of any gateway. Returns null if it does not use loopback. */
export function leadsToLocalPort({
  remoteAddress = '',
  remotePort = 0,
}: Socket): Promise<boolean> | null {
  if (!IS_SUPPORTED || !isLoopbackHost(remoteAddress.replace(/^::ffff:/, ''))) return null
  return Promise.all(listSocketNames(remotePort).map(exists)).then((found) => found.includes(true))
}

/** A full backlog, or a lack of descriptors, must not open the port. */
function exists(name: string): Promise<boolean> {
  const socket = connect(name)
  return once(socket, 'connect')
    .then(
      () => true,
      ({ code }: NodeJS.ErrnoException) =>
        code === 'EAGAIN' || code === 'EMFILE' || code === 'ENFILE',
    )
    .finally(() => socket.destroy())
}
