import { RaftwayError } from '#shared/base/errors.ts'
import type { Message } from '../../raft/messages.ts'

const KEY = 'lost-entries'

/** Small values that survive a restart. */
type Notes = {
  get(key: string): Promise<unknown>
  put(key: string, value: unknown): Promise<void>
}

/**
 * Returns STORAGE_CORRUPT if the leader relies on entries that this node has lost, otherwise null. A heartbeat's commit index never
 * exceeds what its receiver has acknowledged. So missing entries were on this disk before. The node cannot detect this from its own
 * data, and the leader would wait forever.
 */
export function lostEntries(
  message: Message,
  own: { readonly term: number; readonly lastIndex: number },
): RaftwayError | null {
  if (message.type !== 'heartbeat' || message.term < own.term) return null
  if (message.commit <= own.lastIndex) return null
  const detail = `the log ends at entry ${own.lastIndex}, and this node had acknowledged entry ${message.commit}: data on disk was lost`
  return new RaftwayError('STORAGE_CORRUPT', detail)
}

/** Stores the result of `lostEntries`, so that the next start treats the store as damaged. Returns it. */
export async function noteLostEntries(notes: Notes, loss: RaftwayError): Promise<RaftwayError> {
  // If the write fails, the node learns of the loss from its leader again.
  await notes.put(KEY, loss.message).catch(() => {})
  return loss
}

/** Throws STORAGE_CORRUPT if this store is known to have lost entries. */
export async function assertNothingLost(notes: Notes): Promise<void> {
  const note = await notes.get(KEY)
  if (typeof note === 'string') throw new RaftwayError('STORAGE_CORRUPT', note)
}
