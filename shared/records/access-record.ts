/**
 * One finished request, or one finished connection of a Stream. docs/reference/access-records.md explains the fields. A
 * connection has the protocol `TCP`, and `stream` instead of `api`.
 */
export type AccessRecord = {
  /** Milliseconds since 1970, a whole number. JSON shows it as a text in UTC. */
  readonly time: number
  readonly gateway: string
  readonly requestId: string | null
  readonly traceId: string | null
  readonly client: string
  readonly consumer: string | null
  readonly credential: string | null
  readonly method: string
  readonly scheme: string
  readonly host: string
  readonly path: string
  readonly query: string
  readonly protocol: string
  /** 0 for a connection of a Stream. */
  readonly status: number
  readonly code: string | null
  readonly api: string | null
  readonly route: string | null
  readonly upstream: string | null
  readonly target: string | null
  readonly attempts: number
  readonly requestBytes: number
  readonly responseBytes: number
  /** With three decimals. */
  readonly durationMs: number
  readonly upstreamMs: number | null
  readonly referer: string | null
  readonly userAgent: string | null
  readonly cache: string | null
  readonly notStored: string | null
  /** What a call to an MCP server asks for, such as `tools/call search`. */
  readonly operation: string | null
  /** The model that the client asked for. Null for other requests, like the next two. */
  readonly model: string | null
  readonly providerModel: string | null
  readonly team: string | null
  /** 0 for other requests, like `outputTokens` and `cost`. */
  readonly inputTokens: number
  readonly outputTokens: number
  readonly firstTokenMs: number | null
  readonly cost: number
  /** Null for a request. */
  readonly stream: string | null
}

export type RecordField = keyof AccessRecord

/**
 * How a field is stored. `text` repeats among records, `id` does not. `whole` is at least 0. `millis` has three
 * decimals, `amount` nine. Those with `?` may be null.
 */
export type FieldKind =
  | 'time'
  | 'text'
  | 'text?'
  | 'id?'
  | 'whole'
  | 'amount'
  | 'millis'
  | 'millis?'

/** All fields in the order of JSON lines. */
export const RECORD_FIELDS = {
  time: 'time',
  gateway: 'text',
  requestId: 'id?',
  traceId: 'id?',
  client: 'text',
  consumer: 'text?',
  credential: 'text?',
  method: 'text',
  scheme: 'text',
  host: 'text',
  path: 'text',
  query: 'text',
  protocol: 'text',
  status: 'whole',
  code: 'text?',
  api: 'text?',
  route: 'text?',
  upstream: 'text?',
  target: 'text?',
  attempts: 'whole',
  requestBytes: 'whole',
  responseBytes: 'whole',
  durationMs: 'millis',
  upstreamMs: 'millis?',
  referer: 'text?',
  userAgent: 'text?',
  cache: 'text?',
  notStored: 'text?',
  operation: 'text?',
  model: 'text?',
  providerModel: 'text?',
  team: 'text?',
  inputTokens: 'whole',
  outputTokens: 'whole',
  firstTokenMs: 'millis?',
  cost: 'amount',
  stream: 'text?',
} as const satisfies Readonly<Record<RecordField, FieldKind>>
