/** One access record, as it is sent. */
export type SinkRecord = {
  /** Unique. The same record has the same id when it is sent again. */
  readonly id: string
  /** A JSON object with the fields of docs/reference/access-records.md. `time` is always the first. */
  readonly text: string
}

/** Speaks the protocol of one place. */
export type SinkPlace = {
  /**
   * Sends at least one record. Resolves when the place has confirmed all. Throws RecordsRefused if it will never take
   * them as they are, SentInPart if it judged each record by itself, and any other error if it took none, or if that is
   * unknown.
   */
  send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void>
  /** See `BatchSender`. */
  readonly warning?: string | null
  /** Never rejects. */
  close(): Promise<void>
}

/** The place answered that something is wrong with the records themselves. */
export class RecordsRefused extends Error {}

/** The place has taken some records, and others not. */
export class SentInPart extends Error {
  /** Records that the place may take later. */
  readonly left: readonly SinkRecord[]
  /** Number of records that it will never take. */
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

/** Identifies records that are sent together. The same text for the same records. */
export function idOfAll(records: readonly SinkRecord[]): string {
  return `${records[0]?.id ?? ''}-${records.at(-1)?.id ?? ''}`
}
