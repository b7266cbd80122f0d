import type { RecordField } from '../../../shared/records/access-record.ts'

/** A field of a stored record: all of an access record, and the country of the client. */
export type StoredField = RecordField | 'country'

/** The fields by which records can be grouped, in the order of access records. */
export const GROUP_FIELDS = [
  'gateway',
  'client',
  'country',
  'consumer',
  'credential',
  'method',
  'scheme',
  'host',
  'path',
  'protocol',
  'status',
  'code',
  'api',
  'route',
  'upstream',
  'target',
  'referer',
  'userAgent',
  'cache',
  'notStored',
  'operation',
  'model',
  'providerModel',
  'team',
  'stream',
] as const satisfies readonly StoredField[]

export type GroupField = (typeof GROUP_FIELDS)[number]

/** The fields that a filter can name. */
export const FILTER_FIELDS = [
  ...GROUP_FIELDS,
  'requestId',
  'traceId',
  'query',
  'attempts',
  'requestBytes',
  'responseBytes',
  'durationMs',
  'upstreamMs',
  'inputTokens',
  'outputTokens',
  'firstTokenMs',
  'cost',
] as const satisfies readonly StoredField[]

export type FilterField = (typeof FILTER_FIELDS)[number]

/** One condition. `isNot` turns it around. */
export type Filter = { readonly field: FilterField; readonly isNot: boolean } & Condition

type Condition =
  /** Null: the record has no such value. */
  | { readonly type: 'equals'; readonly value: string | number | null }
  /** `*` stands for any characters. */
  | { readonly type: 'matches'; readonly pattern: string }
  /** Both ends are included. Null: no end. */
  | { readonly type: 'between'; readonly from: number | null; readonly to: number | null }
  /** An address in one of these networks, in CIDR notation. */
  | { readonly type: 'within'; readonly network: string }

/** An Api whose records the caller may see. Earlier records belong to a former Api of the same name. */
export type VisibleApi = { readonly name: string; readonly sinceMs: number }

/** Which records a call is about. */
export type Selection = {
  /** Included, in milliseconds since 1970. */
  readonly fromMs: number
  /** Excluded. */
  readonly toMs: number
  readonly filters: readonly Filter[]
  /** Null: the caller may see all records, also those without an Api. */
  readonly apis: readonly VisibleApi[] | null
}

/** Asks for counts and durations by group and time. */
export type TotalsQuery = Selection & {
  readonly by: readonly GroupField[]
  /** Length of a time slot. Null: one slot for all. */
  readonly everyMs: number | null
  /** Only the groups with the most requests. */
  readonly groupsMax: number
}

/** Where a page of records ends: the next one begins with older records. */
export type RecordPlace = { readonly timeMs: number; readonly requestId: string }

/** Asks for single records, newest first. */
export type RecordsQuery = Selection & {
  readonly limit: number
  readonly before: RecordPlace | null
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

/** What one node knows of one group in one time slot. Can be merged with that of other nodes. */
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
  /** Omitted: there were no calls to models. */
  readonly models?: ModelTotals
}

/** The sums of calls to models. */
export type ModelTotals = {
  readonly inputTokens: number
  readonly outputTokens: number
  readonly cost: number
  /** Streams by bucket of their time to the first token, like `histogram`. Null: there were none. */
  readonly firstTokens: string | null
}

/** `hasMore`: there are groups beyond `groupsMax`. */
export type PartialTotals = { readonly rows: readonly PartialRow[]; readonly hasMore: boolean }

/** A stored record as the API shows it. */
export type ShownRecord = Readonly<Record<StoredField, string | number | null>>
