import type { Batch } from '../../../../gateway/observe/delivery/batch.ts'

/** Returns a batch whose bytes are derived from its id. */
export function batchOf(id: string, size = 100): Batch {
  return { id, records: 10, bytes: Buffer.alloc(size, id), sentTo: [] }
}
