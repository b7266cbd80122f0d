import { createServer, type Server } from 'node:net'
import { asObject } from '#shared/text/json.ts'

/** A listening socket, by its file descriptor in this process. */
export type ListeningSocket = { readonly port: number; readonly fd: number }

/** Sockets of the previous process that this thread has not claimed yet. */
let inherited: readonly ListeningSocket[] = []

/**
 * Lets `listen` claim the sockets of the previous process, and then closes the unclaimed ones. Otherwise the system would
 * keep queueing connections that nothing accepts.
 */
export async function withInheritedSockets<T>(
  sockets: readonly ListeningSocket[],
  listen: () => Promise<T>,
): Promise<T> {
  inherited = sockets
  try {
    return await listen()
  } finally {
    // `fs.close` warns about descriptors that its thread has not opened.
    for (const { fd } of inherited)
      createServer()
        .on('error', () => {})
        .listen({ fd })
        .close()
    inherited = []
  }
}

/** Returns the descriptors of the inherited sockets of a port, once. The caller must listen on each. */
export function claimInheritedSockets(port: number): readonly number[] {
  const claimed = inherited.filter((socket) => socket.port === port)
  inherited = inherited.filter((socket) => socket.port !== port)
  return claimed.map(({ fd }) => fd)
}

/**
 * Returns the socket of a listening server. Node documents no way to get its descriptor, and only a main thread can send a
 * server to a child process. Throws if there is none, as on Windows: a reload then fails, and the gateway keeps serving.
 */
export function getListeningSocket(server: Server): ListeningSocket {
  const { fd } = asObject(Reflect.get(server, '_handle'))
  const { port } = asObject(server.address())
  if (typeof fd === 'number' && fd >= 0 && typeof port === 'number') return { port, fd }
  throw new Error('this platform cannot pass sockets to another process, so restart the gateway')
}
