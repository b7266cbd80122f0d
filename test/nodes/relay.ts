import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { freePort } from '../free-port.ts'

/** A port in front of a port of a node. It forwards all bytes, unless a test replaces `onConnection`. */
export class Relay {
  readonly port: number
  onConnection = (near: Socket): void => void near.pipe(this.dial(near)).pipe(near)
  readonly #targetPort: number
  readonly #sockets = new Set<Socket>()
  readonly #server: Server = createServer({ noDelay: true }, (near) => {
    this.#track(near)
    this.onConnection(near)
  })

  private constructor(port: number, targetPort: number) {
    this.port = port
    this.#targetPort = targetPort
  }

  static async to(targetPort: number): Promise<Relay> {
    const relay = new Relay(await freePort(), targetPort)
    await relay.open()
    return relay
  }

  /** Connects to the node on behalf of a client. When one of the two connections ends, so does the other. */
  dial(near: Socket): Socket {
    const far = connect({ host: '127.0.0.1', port: this.#targetPort, noDelay: true })
    this.#track(far)
    far.once('close', () => near.destroySoon())
    near.once('close', () => far.destroySoon())
    return far
  }

  /** Accepts connections again after `close`. */
  async open(): Promise<void> {
    if (!this.#server.listening)
      await once(this.#server.listen(this.port, '127.0.0.1'), 'listening')
  }

  /** Closes all open connections. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  /** Closes all connections, and refuses new ones. */
  close(): void {
    this.#server.close()
    this.cut()
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket)
    // The `close` event follows.
    socket.on('error', () => {})
    socket.once('close', () => this.#sockets.delete(socket))
  }
}
