import { randomBytes } from 'node:crypto'
import { promisify } from 'node:util'
import { constants, zstdCompress } from 'node:zlib'
import type { Batch } from './batch.ts'

/** A batch is closed at this many uncompressed bytes, or after this time. */
const RECORDS_BATCH_BYTES = 2 * 1024 * 1024
const RECORDS_BATCH_MS = 250

const compress = promisify(zstdCompress)
/** Higher levels cost more than they gain: `npm run bench -- analytics`. */
const FAST = { params: { [constants.ZSTD_c_compressionLevel]: 1 } }
/** Spare capacity for the block that closes a batch. */
const ROOM_BYTES = 512 * 1_024

type BatchMakerDependencies = {
  readonly onBatch: (batch: Batch) => void
  readonly onLost: (records: number) => void
}

/** Combines the blocks of all workers into batches. */
export class BatchMaker {
  readonly #dependencies: BatchMakerDependencies
  readonly #prefix = randomBytes(12).toString('base64url')
  #number = 0
  #plain: Buffer = Buffer.alloc(0)
  #length = 0
  #records = 0
  #timer: NodeJS.Timeout | null = null
  /** Batches are compressed in order. */
  #tail: Promise<void> = Promise.resolve()

  constructor(dependencies: BatchMakerDependencies) {
    this.#dependencies = dependencies
  }

  /** Copies a block. */
  add(block: Uint8Array, records: number): void {
    if (this.#length + block.length > this.#plain.length) this.#grow(block.length)
    this.#plain.set(block, this.#length)
    this.#length += block.length
    this.#records += records
    if (this.#length >= RECORDS_BATCH_BYTES) void this.flush()
    else this.#timer ??= setTimeout(() => void this.flush(), RECORDS_BATCH_MS)
  }

  /** Closes the batch. Resolves when all batches were handed over. Never rejects. */
  flush(): Promise<void> {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    if (this.#records === 0) return this.#tail
    const used = this.#plain.subarray(0, this.#length)
    const records = this.#records
    this.#number += 1
    const id = `${this.#prefix}-${this.#number}`
    this.#plain = Buffer.alloc(0)
    this.#length = 0
    this.#records = 0
    const before = this.#tail
    this.#tail = this.#compress(used, { id, records, before })
    return this.#tail
  }

  async #compress(
    plain: Buffer,
    next: { readonly id: string; readonly records: number; readonly before: Promise<void> },
  ): Promise<void> {
    const { id, records, before } = next
    await before
    // Fails only when out of memory.
    const bytes = await compress(plain, FAST).catch(() => null)
    // Reuse the buffer, unless a larger one has been allocated since.
    const whole = Buffer.from(plain.buffer)
    if (this.#length === 0 && this.#plain.length < whole.length) this.#plain = whole
    if (bytes === null) this.#dependencies.onLost(records)
    else this.#dependencies.onBatch({ id, records, bytes, sentTo: [] })
  }

  #grow(more: number): void {
    const old = this.#plain
    const wanted = this.#length + more
    const size = Math.max(
      2 * old.length,
      wanted,
      wanted > ROOM_BYTES ? RECORDS_BATCH_BYTES + ROOM_BYTES : 0,
    )
    this.#plain = Buffer.allocUnsafeSlow(size)
    this.#plain.set(old.subarray(0, this.#length))
  }
}
