import { promisify } from 'node:util'
import { constants, zstdCompress, zstdDecompress } from 'node:zlib'
import { detachBytes } from '#shared/base/detach.ts'

/** Access records bound for a node or another destination. */
export type Batch = {
  /** Unique, and stable across retries and restarts. */
  readonly id: string
  readonly records: number
  /** For `decodeRecords`. */
  readonly bytes: Uint8Array
  /** Size of the records before compression. */
  readonly plainBytes: number
  /** When the batch was closed, in milliseconds since 1970. */
  readonly atMs: number
  /**
   * Receivers that may already have the batch, because the outcome of an attempt is unknown. While the batch is queued, they follow the
   * size of its group, such as `3 batches`. Senders get only the receivers.
   */
  readonly sentTo: readonly string[]
}

/** At least one batch. */
export type Batches = readonly [Batch, ...Batch[]]

export type Attempt = {
  readonly signal: AbortSignal
  /** Records the receivers that may already have the first batch. */
  readonly noteSentTo: (places: readonly string[]) => Promise<void>
  /** Counts records in these batches that the destination rejected permanently. */
  readonly noteRefused: (records: number, reason: string) => void
}

/** How many batches are sent together. The last one may exceed `records`. Only a single batch may exceed `plainBytes`. */
export type GroupLimit = {
  readonly batches: number
  readonly records: number
  readonly plainBytes?: number | undefined
}

/** Collects consecutive batches that are sent together. */
export class BatchGroup {
  readonly batches: [Batch, ...Batch[]]
  readonly #limit: GroupLimit
  #records: number
  #plainBytes: number

  constructor(first: Batch, limit: GroupLimit) {
    this.batches = [first]
    this.#limit = limit
    this.#records = first.records
    this.#plainBytes = first.plainBytes
  }

  get records(): number {
    return this.#records
  }

  get isFull(): boolean {
    return this.batches.length >= this.#limit.batches || this.#records >= this.#limit.records
  }

  /** Adds the next batch. Returns false instead if it does not fit. */
  add(batch: Batch): boolean {
    const plainBytes = this.#plainBytes + batch.plainBytes
    if (this.isFull || plainBytes > (this.#limit.plainBytes ?? Infinity)) return false
    this.batches.push(batch)
    this.#records += batch.records
    this.#plainBytes = plainBytes
    return true
  }
}

/** Sends batches to one destination, one call at a time. */
export type BatchSender = {
  /**
   * Sends batches together. Resolves when the destination has confirmed them. Throws BatchRefused if it rejects them permanently, and
   * any other error if they must be retried. Receives several batches only if the delivery has `gather`. Calls `noteSentTo` before it
   * sends anything to a receiver, and after each known outcome.
   */
  send(batches: Batches, attempt: Attempt): Promise<void>
  /** Returns the part of a batch that the destination wants, or null for none. Only that part is stored on disk. */
  narrow?(batch: Batch): Batch | null
  /** Whether the destination is the nodes' own store. A batch goes either there or to the nodes, never to both. */
  readonly isAnalyticsStore?: boolean
  /** A problem that the operator should fix, even though the last batches were accepted. */
  readonly warning?: string | null
  /** Never rejects. */
  close(): Promise<void>
}

/** The destination rejects this batch permanently. */
export class BatchRefused extends Error {}

const compress = promisify(zstdCompress)
const decompress = promisify(zstdDecompress)
/** Higher levels cost more than they gain: `npm run bench -- analytics`. */
const FAST = { params: { [constants.ZSTD_c_compressionLevel]: 1 } }

/** Compresses blocks of records into the bytes of a batch. Fails only when out of memory. */
export async function compressBlocks(plain: Buffer): Promise<Buffer> {
  return detachBytes(await compress(plain, FAST))
}

/** Merges batches into one. The same batches always get the same id. */
export async function mergeBatches(batches: Batches): Promise<Batch> {
  const [first] = batches
  if (batches.length === 1) return first
  const blocks: Buffer[] = []
  for (const { bytes } of batches) blocks.push(detachBytes(await decompress(bytes)))
  const plain = Buffer.concat(blocks)
  return {
    ...first,
    id: `${first.id}.${batches.length}`,
    records: batches.reduce((sum, { records }) => sum + records, 0),
    bytes: await compressBlocks(plain),
    plainBytes: plain.length,
  }
}
