import {
  recordFields,
  type CoreRecord,
  type FieldValue,
  type RecordField,
} from '#shared/records/access-record.ts'

/**
 * Longer texts are cut off. Clients choose paths and headers, and thousands of long ones would outgrow DuckDB's memory in
 * every query.
 */
export const TEXT_CHARS_MAX = 512

/** The field that analytics adds to each record. */
const COUNTRY: RecordField = {
  name: 'country',
  type: 'text',
  title: 'Country',
  description: 'ISO code of the country of the client',
  plugin: null,
  unset: null,
}

/** The fields of stored records, in the order in which they are shown. */
export const STORED_FIELDS: readonly RecordField[] = [...recordFields(), COUNTRY]

/** The fields by which records can be grouped. */
export const GROUP_FIELDS: readonly string[] = STORED_FIELDS.filter(
  ({ type, cardinality, isGroup }) => isGroup ?? (type === 'text' && cardinality !== 'unique'),
).map(({ name }) => name)

/** How a request ended, and whether another record repeats it. Every rollup has these fields, which together add few rows. */
export const RESULT_FIELDS = ['status', 'grpcStatus', 'outcome', 'code', 'hop'] as const

/** The numbers of plugins. Rows of totals contain the sum of a count or an amount, and percentiles of a duration. */
export const TOTAL_FIELDS = recordFields().filter(
  ({ plugin, type }) => plugin !== null && type !== 'text',
)

/** The name of a duration's percentile in a row of totals: `firstTokenMs` has `firstTokenP50Ms`. */
export function percentileName(field: string, percent: 50 | 95): string {
  return `${field.replace(/Ms$/, '')}P${percent}Ms`
}

/** One condition. `isNot` negates it. */
export type Filter = { readonly field: string; readonly isNot: boolean } & Condition

type Condition =
  /** Null: the record has no such value. */
  | { readonly type: 'equals'; readonly value: string | number | null }
  /** `*` stands for any characters. */
  | { readonly type: 'matches'; readonly pattern: string }
  /** Both ends are included. Null: no end. */
  | { readonly type: 'between'; readonly from: number | null; readonly to: number | null }
  /** An address in one of these networks, in CIDR notation. */
  | { readonly type: 'within'; readonly network: string }

/** An API whose records the caller may see. Earlier records belong to a former API of the same name, or to its former team. */
export type VisibleApi = { readonly name: string; readonly sinceMs: number }

/** Which records a call is about. */
export type Selection = {
  /** Included, in milliseconds since 1970. */
  readonly fromMs: number
  /** Excluded. */
  readonly toMs: number
  readonly filters: readonly Filter[]
  /** Null: the caller may see all records, including those without an API. */
  readonly apis: readonly VisibleApi[] | null
}

/** Asks for counts and durations by group and time. */
export type TotalsQuery = Selection & {
  readonly by: readonly string[]
  /** Length of a time slot. Null: one slot for all. */
  readonly everyMs: number | null
  /** Only the groups with the most requests. */
  readonly groupsMax: number
}

/** Where a page of records ends: the next one begins with older records. */
type RecordCursor = { readonly timeMs: number; readonly requestId: string }

/** Asks for single records, newest first. */
export type RecordsQuery = Selection & {
  readonly limit: number
  readonly before: RecordCursor | null
}

/** Asks for a file with all records of a selection. `partial` is a form for other nodes. */
export type ExportQuery = Selection & {
  readonly format: 'csv' | 'jsonl' | 'parquet' | 'partial'
  /** Where to write it. */
  readonly path: string
  /** Files of other nodes with their parts. */
  readonly parts: readonly string[]
}

/** A value by which records are grouped. */
export type GroupValue = string | number | null

/** One node's totals for one group in one time slot. Can be merged with those of other nodes. */
export type PartialRow = {
  /** In the order of `by`. */
  readonly group: readonly GroupValue[]
  /** Start of the time slot; null without slots. */
  readonly timeMs: number | null
  readonly requests: number
  readonly errors: number
  readonly requestBytes: number
  readonly responseBytes: number
  /** Requests by bucket of their durations. See `readHistogram`. */
  readonly histogram: string
  /** The sum or the histogram for each of TOTAL_FIELDS that applies to these records. Omitted: none applies. */
  readonly totals?: Readonly<Record<string, number | string>>
}

/** `hasMore`: there are groups beyond `groupsMax`. */
export type PartialTotals = { readonly rows: readonly PartialRow[]; readonly hasMore: boolean }

/** A stored record as the API shows it. */
export type ShownRecord = Readonly<
  Record<keyof CoreRecord, FieldValue> & Record<string, FieldValue>
>
