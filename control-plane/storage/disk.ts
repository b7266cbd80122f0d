import type { RaftwayError } from '#shared/base/errors.ts'
import type { KeyRange } from './keys.ts'

export type Write =
  | { readonly type: 'put'; readonly key: Buffer; readonly value: Buffer }
  | { readonly type: 'del'; readonly key: Buffer }

/** One atomic write. */
export type WriteJob = {
  /** Whether this write and all earlier ones must be durable when it resolves. */
  readonly sync: boolean
  /** Creates the batch when its turn comes, so that it can build on the results of earlier jobs. */
  batch(): readonly Write[]
  /** Runs directly after the batch is written, before the next job. */
  done?(): void
}

/** A view of the database that later writes do not change. The caller must close it. */
export type DiskSnapshot = { close(): Promise<void> }

/** Options for iterating over keys. */
export type WalkOptions = {
  readonly snapshot?: DiskSnapshot
  readonly reverse?: boolean
}

/**
 * The open database of a node, as an interface that the simulation can replace. Writes run one at a time, in the order
 * of the calls. After a failed write, the content of the disk is unknown. So every later write fails with the same
 * error, and the process must end.
 */
export type Disk = {
  /** Its location, for messages. */
  readonly path: string
  /** Resolves with the error after any write has failed. */
  readonly failed: Promise<RaftwayError>
  /**
   * Writes a batch atomically, after all earlier ones. Rejects with STORAGE_FAILED. If `batch` throws, nothing changes
   * and its error is passed on.
   */
  write(job: WriteJob): Promise<void>
  /** Resolves when all earlier writes are done or have failed. */
  settled(): Promise<void>
  get(key: Buffer, snapshot?: DiskSnapshot): Promise<Buffer | null>
  snapshot(): DiskSnapshot
  /** Keys and values in order, in pages. To stop early, leave the loop with `break` or `return`. */
  pages(range: KeyRange, options?: WalkOptions): AsyncGenerator<[Buffer, Buffer][]>
  /** The first key in a range, or null. */
  firstKey(range: KeyRange): Promise<Buffer | null>
  /** Deletes a range, not atomically and in parallel with other writes. Use it only for data that is no longer read. */
  clear(range: KeyRange): Promise<void>
  /** Approximate size of a range on disk. May not include recent writes. */
  approximateBytes(range: KeyRange): Promise<number>
  /** Flushes the database's memory buffer to disk if it is large. Omitted by databases without one. */
  emptyBuffer?(): Promise<void>
  /** Returns the space of deleted keys in a range to the disk. Takes as long as rewriting the rest of the range. */
  compact(range: KeyRange): Promise<void>
  /** Waits for all writes, then unlocks the database. */
  close(): Promise<void>
}
