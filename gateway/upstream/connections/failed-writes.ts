import type { Socket } from 'node:net'

type WriteCallback = (error?: Error | null) => void

/**
 * Keeps a socket readable after a write to it has failed. A target may respond to an upload early and close. Its
 * response is then still in the system's receive buffer. Node destroys a socket at the first failed write, which would
 * lose the response. Instead, later writes are dropped, and the socket ends when everything was read. `onFailure` is
 * called at the first write that fails.
 */
export function outliveFailedWrites(socket: Socket, onFailure: () => void): void {
  const write = socket._write.bind(socket)
  const writeMany = socket._writev?.bind(socket)
  let hasFailed = false
  /** Callback of the write in flight. A stream has at most one. */
  let written: WriteCallback = () => {}
  const onWritten: WriteCallback = (error) => {
    if (error instanceof Error && !hasFailed) {
      hasFailed = true
      onFailure()
    }
    written()
  }
  socket._write = (chunk, encoding, callback) => {
    if (hasFailed) return callback()
    written = callback
    write(chunk, encoding, onWritten)
  }
  if (writeMany === undefined) return
  socket._writev = (chunks, callback) => {
    if (hasFailed) return callback()
    written = callback
    writeMany(chunks, onWritten)
  }
}
