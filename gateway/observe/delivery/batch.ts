/** Access records on their way to a node or a Sink. */
export type Batch = {
  /** Unique. Stays the same when the batch is sent again, also by the next process. */
  readonly id: string
  readonly records: number
  /** For `decodeRecords`. */
  readonly bytes: Uint8Array
  /** Where it may have arrived already: the outcome of these attempts is unknown. */
  readonly sentTo: readonly string[]
}

/** At least one batch. */
export type Batches = readonly [Batch, ...Batch[]]

export type Attempt = {
  readonly signal: AbortSignal
  /** Remembers places where the first batch may have arrived. */
  readonly noteSentTo: (places: readonly string[]) => Promise<void>
  /** Counts records in these batches that the destination will never take. */
  readonly noteRefused: (records: number, reason: string) => void
}

/** Sends batches to one destination, one call at a time. */
export type BatchSender = {
  /**
   * Sends batches together. Resolves when the destination has confirmed them. Throws BatchRefused if it will never take
   * them, and any other error if they must be sent again. Gets several only if `gather` of the delivery asks for it. Calls `noteSentTo` before it sends anything to a place, and after each
   * outcome that is known.
   */
  send(batches: Batches, attempt: Attempt): Promise<void>
  /** Returns the part of a batch that the destination wants, or null for none. Only that part waits on the disk. */
  narrow?(batch: Batch): Batch | null
  /** What the operator should fix although the last batches were accepted. */
  readonly warning?: string | null
  /** Never rejects. */
  close(): Promise<void>
}

/** The destination will never take this batch. */
export class BatchRefused extends Error {}
