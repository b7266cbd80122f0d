/** How to record query strings. `mask`: names, with `*` instead of every value. */
export const QUERY_FORMS = ['mask', 'all', 'none'] as const

export type QueryForm = (typeof QUERY_FORMS)[number]

/** The workers' part of the options for access records. Sent from thread to thread, so plain data. */
export type RecordSettings = {
  /** Name of the gateway, part of every record. */
  readonly gateway: string
  /** `json`, `common`, `combined`, or a template such as `{client} {status}`. */
  readonly format: string
  readonly query: QueryForm
  /** Share of requests to record, 0 to 1, unless the route sets its own. */
  readonly sample: number
}

/** The name and the group of the gateway that creates a record. */
export type RecordOrigin = { readonly gateway: string; readonly group: string }

/** The workers' settings for records that are delivered to nodes and other destinations. */
export type BlockSettings = RecordOrigin & Pick<RecordSettings, 'query'>

/** Where to write records, and when to rotate the file. */
export type RecordDestination = {
  /** Null: standard output. */
  readonly path: string | null
  /** Size at which the file is rotated. Null: never. */
  readonly bytesMax: number | null
  /** How many rotated files to keep. `path.1` is the newest. */
  readonly kept: number
}
