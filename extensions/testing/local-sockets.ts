import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Server, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { getOrCreate } from '#shared/base/get-or-create.ts'

/** A longer folder could exceed the 104 bytes that the path of a socket may have on macOS. */
const FOLDER_BYTES_MAX = 70

/** Unix sockets in a private folder. Unlike ports, they need no network interface, and other users cannot connect to them. */
export class LocalSockets implements Disposable {
  readonly #folder = mkdtempSync(
    join(Buffer.byteLength(tmpdir()) > FOLDER_BYTES_MAX ? '/tmp' : tmpdir(), 'raftway-test-'),
  )
  readonly #servers = new Map<string, { readonly path: string; readonly server: Server }>()
  readonly #connections = new Set<Socket>()

  /** Returns the path of the socket with this key. The first call starts to listen, and its handler gets the paused connections. */
  listen(key: string, createHandler: () => (socket: Socket) => void): string {
    return getOrCreate(this.#servers, key, () => {
      const handle = createHandler()
      const path = join(this.#folder, String(this.#servers.size))
      const server = createServer({ pauseOnConnect: true, allowHalfOpen: true }, (socket) => {
        this.#connections.add(socket)
        socket.on('close', () => this.#connections.delete(socket)).on('error', () => {})
        handle(socket)
      })
      return { path, server: server.listen(path) }
    }).path
  }

  [Symbol.dispose](): void {
    for (const { server } of this.#servers.values()) server.close()
    for (const socket of this.#connections) socket.destroy()
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
