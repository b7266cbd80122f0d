import type { ErrorCode } from '#shared/base/errors.ts'
import { GRPC_STATUSES } from '#shared/records/grpc-status.ts'
import { classifyOutcome } from '#shared/records/outcome.ts'
import { lazy } from '#shared/base/lazy.ts'
import { allCounters, COUNTERS, type Counter } from './counters.ts'
import type { SeriesShape } from './series.ts'

/** Routes that have their own metrics in one worker. Further routes share one series. @limit Access records and metrics */
export const ROUTE_SERIES_MAX = 1_000
/** Upstreams that have their own metrics in one worker. Further upstreams share one series. @limit Access records and metrics */
const UPSTREAM_SERIES_MAX = 500
/** Pairs of API and plugin whose time has its own metric in one worker. Further pairs share one series. @limit Access records and metrics */
const PLUGIN_TIME_SERIES_MAX = 2_000
/** Streams with metrics of their own in one worker. */
const STREAM_SERIES_MAX = 200

/** Upper bounds of the buckets of every histogram of durations, in milliseconds; the last bucket has none. */
export const DURATION_BUCKETS_MS = [
  0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000,
] as const

const BUCKETS = DURATION_BUCKETS_MS.length + 1

/** Errors that targets cause, each with a counter of its own. */
export const UPSTREAM_ERRORS = [
  'UPSTREAM_UNREACHABLE',
  'UPSTREAM_TIMEOUT',
  'UPSTREAM_BAD_RESPONSE',
  'UPSTREAM_BUSY',
  'UPSTREAM_DENIED',
] as const satisfies readonly ErrorCode[]

/** The counter tables that workers share: rate limits and failed authentication attempts. */
export const COUNTER_TABLES = ['limits', 'attempts'] as const

export type CounterTable = (typeof COUNTER_TABLES)[number]

/** A histogram: the sum, then the buckets. */
export const HISTOGRAM = 1 + BUCKETS

/** The slots after the histograms, one for each unlabeled counter. */
const COUNTERS_AT = 15 + 2 * HISTOGRAM

/** Offset of each unlabeled counter, including those of extensions. */
export const counterSlots = lazy(() => assignSlots([...allCounters().keys()]))

function assignSlots<Name extends Counter>(counters: readonly Name[]) {
  const slots = counters.map((counter, i) => [counter, COUNTERS_AT + i])
  return Object.fromEntries(slots) as Readonly<Record<Name, number>> // Built from all names.
}

/** Offset of each counter of the core in a worker's slots. */
export const SLOT = {
  /** Requests by `classifyStatus` their effective status. */
  statusClass: 0,
  upstreamErrors: 6,
  /** Requests in progress. */
  active: 11,
  /** Open client connections. */
  clients: 12,
  noRoom: 13,
  /** Histogram: from the head of a request to the end of its response. */
  duration: 15,
  /** Histogram: from the request to a target to the head of its response. */
  firstByte: 15 + HISTOGRAM,
  ...assignSlots(Object.keys(COUNTERS) as (keyof typeof COUNTERS)[]), // The object is constant.
} as const

/** Offset of each counter in a route's series. */
export const ROUTE_SLOT = {
  statusClass: 0,
  requestBytes: 6,
  responseBytes: 7,
  ambiguousPaths: 8,
  /** One for each gRPC status. */
  grpcStatus: 9,
  duration: 9 + GRPC_STATUSES.length,
} as const

/** Offset of each counter in an upstream's series: target responses and failed attempts. */
export const UPSTREAM_SLOT = {
  statusClass: 0,
  errors: 6,
  firstByte: 6 + UPSTREAM_ERRORS.length,
} as const

/** Series by the name of the route. */
export const ROUTE_SERIES: SeriesShape = {
  seriesMax: ROUTE_SERIES_MAX,
  slots: ROUTE_SLOT.duration + HISTOGRAM,
}

/** Series by upstream key. */
export const UPSTREAM_SERIES: SeriesShape = {
  seriesMax: UPSTREAM_SERIES_MAX,
  slots: UPSTREAM_SLOT.firstByte + HISTOGRAM,
}

/** Milliseconds by `API PLUGIN`. */
export const PLUGIN_TIME_SERIES: SeriesShape = { seriesMax: PLUGIN_TIME_SERIES_MAX, slots: 1 }

/** Errors of Stream connections, each with its own counter. */
export const STREAM_ERRORS = [
  'UPSTREAM_UNREACHABLE',
  'UPSTREAM_TIMEOUT',
  'UPSTREAM_UNHEALTHY',
  'UPSTREAM_OPEN',
  'OVERLOADED',
  'NOT_FOUND',
  'BAD_REQUEST',
  'REQUEST_TIMEOUT',
  'FORBIDDEN',
  'UPSTREAM_DENIED',
] as const satisfies readonly ErrorCode[]

/** Offset of each counter in a Stream's series. */
export const STREAM_SLOT = { connections: 0, active: 1, received: 2, sent: 3, errors: 4 } as const

/** Series by Stream name. */
export const STREAM_SERIES: SeriesShape = {
  seriesMax: STREAM_SERIES_MAX,
  slots: STREAM_SLOT.errors + STREAM_ERRORS.length,
}

/** Slots of one worker: one writer, read by the supervisor at any moment. */
export function slotsPerWorker(): number {
  return COUNTERS_AT + allCounters().size
}

/** What is counted: everything, totals only (no series per route or upstream), or nothing. */
export type MetricsLevel = 'full' | 'totals' | 'off'

/** The counters of all workers. Shared with every worker; each writes its own part. */
export type MetricsMemory = {
  readonly workers: number
  readonly level: MetricsLevel
  readonly slots: SharedArrayBuffer
  readonly routes: SharedArrayBuffer
  readonly upstreams: SharedArrayBuffer
  readonly streams: SharedArrayBuffer
  readonly pluginTimes: SharedArrayBuffer
  /** By the name of the metric. */
  readonly plugins: Readonly<Record<string, SharedArrayBuffer>>
}

/** The part of one worker, 0 ≤ worker. */
export function slotsOf({ slots }: MetricsMemory, worker: number): Float64Array {
  const bytes = slotsPerWorker() * Float64Array.BYTES_PER_ELEMENT
  return new Float64Array(slots, worker * bytes, slotsPerWorker())
}

/** The counters of all workers, slot by slot. */
export function sumSlots({ slots }: MetricsMemory): Float64Array {
  const sum = new Float64Array(slotsPerWorker())
  const all = new Float64Array(slots)
  for (let at = 0; at < all.length; at++) {
    const slot = at % sum.length
    sum[slot] = (sum[slot] ?? 0) + (all[at] ?? 0)
  }
  return sum
}

/** Adds to a slot. Only its worker writes to it. */
export function add(slots: Float64Array, slot: number, amount: number): void {
  slots[slot] = (slots[slot] ?? 0) + amount
}

/** Returns the class of a status, 1 to 5, so that 4 has all refusals and 5 all failures. 0: the client has cancelled the request. */
export function classifyStatus(status: number): number {
  return status < 400 ? Math.trunc(status / 100) : CLASSES[classifyOutcome(status)]
}

const CLASSES = { cancelled: 0, ok: 2, refused: 4, failed: 5 } as const

/** Returns the offset from a histogram's sum to the bucket of a duration. */
export function bucketOffset(ms: number): number {
  let bucket = 0
  while (ms > (DURATION_BUCKETS_MS[bucket] ?? Number.POSITIVE_INFINITY)) bucket++
  return bucket + 1
}
