/** One access record, as it is sent. */
export type SinkRecord = {
  /** Unique. The same record has the same id when it is sent again. */
  readonly id: string
  /** A JSON object with the fields of docs/reference/access-records.md. `time` is always the first. */
  readonly text: string
}

/** A driver: implements the protocol of one type of destination. */
export type SinkDriver = {
  /**
   * Sends at least one record. Resolves when the destination has confirmed all of them. Throws RecordsRefused if it rejects them
   * permanently, SentInPart if it reports a result per record, and any other error if it accepted none or the outcome is unknown.
   */
  send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void>
  /** See `BatchSender`. */
  readonly warning?: string | null
  /** Never rejects. */
  close(): Promise<void>
}

/** The destination reported that the records themselves are invalid. */
export class RecordsRefused extends Error {}

/** The destination accepted only some of the records. */
export class PartialFailure extends Error {
  /** Records that can be retried. */
  readonly left: readonly SinkRecord[]
  /** Number of permanently rejected records. */
  readonly refused: number

  constructor(
    message: string,
    { left, refused }: { readonly left: readonly SinkRecord[]; readonly refused: number },
  ) {
    super(message)
    this.left = left
    this.refused = refused
  }
}

/** Returns a deterministic id for records that are sent together. */
export function idOfAll(records: readonly SinkRecord[]): string {
  return `${records[0]?.id ?? ''}-${records.at(-1)?.id ?? ''}`
}
