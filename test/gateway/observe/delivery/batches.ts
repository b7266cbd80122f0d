import type { Batch } from '#gateway/observe/delivery/batch.ts'

/** Far enough ahead that no batch is late. */
const AT_MS = Date.UTC(2100, 0, 1)

/** Returns a batch whose bytes are derived from its id. */
export function batchOf(id: string, size = 100): Batch {
  return {
    id,
    records: 10,
    bytes: Buffer.alloc(size, id),
    plainBytes: size,
    atMs: AT_MS,
    sentTo: [],
  }
}
