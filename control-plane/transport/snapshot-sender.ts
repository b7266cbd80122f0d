import { encodeFrame, FRAME_HEAD_BYTES, sealFrame } from '../base/framing.ts'
import type { OutgoingSnapshot } from '../ports.ts'
import type { MessageOf } from '../raft/messages.ts'
import { malformed } from './bytes.ts'
import { unreachable, type Connection, type ConnectionOwner } from './connection.ts'
import type { Adopt } from './greeting.ts'
import { encodeMessage } from './message-codec.ts'
import { decodeError, FRAME, toRaftwayError } from './wire.ts'

const NOTHING = new Uint8Array(0)

/**
 * Sends a snapshot over its own connection. Resolves when the peer has received and staged all of it. Reads the
 * snapshot only as fast as the network sends. Rejects if the connection breaks, the peer refuses, or reading the
 * snapshot fails. The caller closes the snapshot.
 */
export async function streamSnapshot(options: {
  readonly message: MessageOf<'snap'>
  readonly snapshot: OutgoingSnapshot
  /** Opens a connection for a snapshot; see `dial`. */
  readonly dial: (adopt: Adopt) => Promise<void>
}): Promise<void> {
  const { message, snapshot, dial } = options
  const opened = Promise.withResolvers<Connection>()
  const outcome = Promise.withResolvers<void>()
  // The outcome may reject while chunks are still being written. Those writes then fail for the same reason.
  outcome.promise.catch(() => {})
  await dial((connection) => {
    opened.resolve(connection)
    return awaitOutcome(connection, outcome)
  })
  const connection = await opened.promise
  try {
    await writeSnapshot(connection, message, snapshot)
    await outcome.promise
  } finally {
    connection.close(unreachable(connection.remote, 'the snapshot transfer has ended'))
  }
}

async function writeSnapshot(
  connection: Connection,
  message: MessageOf<'snap'>,
  snapshot: OutgoingSnapshot,
): Promise<void> {
  const first = encodeMessage(message, FRAME_HEAD_BYTES)
  sealFrame(FRAME.message, first)
  await connection.sendAndDrain(first)
  for await (const chunk of snapshot.chunks()) {
    await connection.sendAndDrain(encodeFrame(FRAME.chunk, chunk))
  }
  await connection.sendAndDrain(encodeFrame(FRAME.end, NOTHING))
}

function awaitOutcome(
  connection: Connection,
  outcome: PromiseWithResolvers<void>,
): ConnectionOwner {
  return {
    onFrame({ type, payload }) {
      if (type === FRAME.done) return outcome.resolve()
      if (type !== FRAME.error) throw malformed(`frame ${type} in response to a snapshot`)
      connection.close(toRaftwayError(decodeError(payload)))
    },
    onClose: (reason) => outcome.reject(reason),
  }
}
