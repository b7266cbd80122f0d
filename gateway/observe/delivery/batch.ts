/** Access records bound for a node or a Sink. */
export type Batch = {
  /** Unique, and stable across retries and restarts. */
  readonly id: string
  readonly records: number
  /** For `decodeRecords`. */
  readonly bytes: Uint8Array
  /**
   * Receivers that may already have the batch, because the outcome of an attempt is unknown. A Sink is the only receiver of its batches,
   * so there it is the number of batches in that attempt.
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
  /** A problem that the operator should fix, even though the last batches were accepted. */
  readonly warning?: string | null
  /** Never rejects. */
  close(): Promise<void>
}

/** The destination rejects this batch permanently. */
export class BatchRefused extends Error {}
