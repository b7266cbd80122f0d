import { once } from 'node:events'
import { open, rename, rm } from 'node:fs/promises'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { describeError } from '#shared/base/errors.ts'
import { RELOAD_SOCKET } from '#shared/net/allowed-sockets.ts'
import { asObject } from '#shared/text/json.ts'

/** The longest path of a Unix socket on all systems. */
const PATH_BYTES_MAX = 103

/** The result of a request, with the process that serves afterwards. A command of one release reads it from a gateway of another, so fields may only be added. */
export type ReloadResult =
  | { readonly ok: true; readonly pid: number; readonly version: string }
  | { readonly ok: false; readonly reason: string }

/** What a gateway does for each request. None of the functions rejects. */
type Requests = Readonly<Record<'drain' | 'reload', () => Promise<ReloadResult>>>

/** A socket that accepts requests for a reload or a drain. The permissions of the data directory decide who may use it. */
export type ReloadSocket = {
  /** Stops accepting. The file stays, because it may belong to a new process by now. */
  close(): void
  /** Stops accepting, and deletes the file. Never rejects. */
  remove(): Promise<void>
}

/** Opens the socket in a data directory, and replaces that of a previous process. Rejects with the system's error. */
export async function listenForReloads(dataDir: string, requests: Requests): Promise<ReloadSocket> {
  const server = createServer((client) => {
    client.on('error', () => {}).unref()
    client.setEncoding('utf8').once('data', (request: string) => {
      const [, run] = Object.entries(requests).find(([name]) => request === `${name}\n`) ?? []
      if (run === undefined) {
        client.destroy()
        return
      }
      client.ref()
      void run().then((result) => client.end(JSON.stringify(result)))
    })
  })
  // Closing a server deletes the name that it was bound to, so that must not be the shared name.
  const own = `${process.pid}.sock`
  await rm(join(dataDir, own), { force: true })
  await withShortPath(dataDir, own, (path) => once(server.listen(path), 'listening'))
  server.on('error', () => {}).unref()
  await rename(join(dataDir, own), join(dataDir, RELOAD_SOCKET))
  return {
    close: () => void server.close(),
    async remove() {
      server.close()
      await rm(join(dataDir, RELOAD_SOCKET), { force: true }).catch(() => {})
    },
  }
}

/** Sends a request to the gateway of a data directory, and waits for the result. Rejects with the system's error if none listens. */
export async function sendToGateway(
  dataDir: string,
  request: keyof Requests,
): Promise<ReloadResult> {
  const socket = await connectToGateway(dataDir)
  socket.setEncoding('utf8').write(`${request}\n`)
  try {
    const { ok, pid, version, reason } = asObject(JSON.parse((await socket.toArray()).join('')))
    if (ok === true) return { ok, pid: Number(pid), version: String(version) }
    return { ok: false, reason: String(reason) }
  } catch (error) {
    return {
      ok: false,
      reason: `the gateway did not respond (${describeError(error)}). See its log`,
    }
  }
}

/** Whether a gateway listens on the socket of this data directory. */
export async function isGatewayRunning(dataDir: string): Promise<boolean> {
  const socket = await connectToGateway(dataDir).catch(() => null)
  socket?.destroy()
  return socket !== null
}

function connectToGateway(dataDir: string): Promise<Socket> {
  return withShortPath(dataDir, RELOAD_SOCKET, async (path) => {
    const socket = connect(path)
    await once(socket, 'connect')
    return socket
  })
}

/** On Linux, the descriptor of a directory stands in for a path that is too long. */
async function withShortPath<T>(
  directory: string,
  name: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const path = join(directory, name)
  if (Buffer.byteLength(path) <= PATH_BYTES_MAX || process.platform !== 'linux') return use(path)
  await using opened = await open(directory)
  return await use(`/proc/self/fd/${opened.fd}/${name}`)
}
