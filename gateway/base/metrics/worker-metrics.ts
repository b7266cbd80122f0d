import {
  CACHE_OUTCOMES,
  NOT_STORED,
  type CacheOutcome,
} from '../../../plugins/cache/store/cache-outcome.ts'
import type { ErrorCode } from '../../../shared/errors.ts'
import { SERIES_FORGET_MS } from '../limits.ts'
import type { McpOperation } from '../../../shared/routing/mcp.ts'
import type { Counter } from './counters.ts'
import { mcpSeriesName, routeOfMcpSeries } from './mcp-series.ts'
import { SeriesTable } from './series.ts'
import {
  COUNTER_TABLES,
  DURATION_BUCKETS_MS,
  MCP_SERIES,
  MCP_SLOT,
  ROUTE_SERIES,
  ROUTE_SLOT,
  SLOT,
  slotsOf,
  UPSTREAM_ERRORS,
  UPSTREAM_SERIES,
  UPSTREAM_SLOT,
  type CounterTable,
  type MetricsMemory,
} from './slots.ts'

/** For requests that matched no route. No route id looks like this. */
const NO_ROUTE = 'none'

/** The data of a finished request that is counted. */
export type RequestEnd = {
  /** Id of the route. Null if none matched. */
  readonly route: string | null
  /** 0 if the client left before the response. */
  readonly status: number
  readonly durationMs: number
  readonly requestBytes: number
  readonly responseBytes: number
}

/** The existing routes and upstreams. */
type Names = {
  hasRoute(id: string): boolean
  hasUpstream(key: string): boolean
}

/**
 * The counters of one worker, in memory that the supervisor reads. Adding is a single store, without locks or messages.
 */
export class WorkerMetrics {
  readonly #slots: Float64Array
  readonly #isCounting: boolean
  readonly #routes: SeriesTable | null
  readonly #upstreams: SeriesTable | null
  readonly #mcp: SeriesTable | null
  #forgotAtMs = Number.NEGATIVE_INFINITY

  /** Continues the counts of a dead worker. Its requests are over. */
  constructor(memory: MetricsMemory, worker: number) {
    const isFull = memory.level === 'full'
    this.#isCounting = memory.level !== 'off'
    this.#slots = slotsOf(memory, worker)
    this.#routes = isFull ? new SeriesTable(memory.routes, worker, ROUTE_SERIES) : null
    this.#upstreams = isFull ? new SeriesTable(memory.upstreams, worker, UPSTREAM_SERIES) : null
    this.#mcp = isFull ? new SeriesTable(memory.mcp, worker, MCP_SERIES) : null
    this.#slots[SLOT.active] = 0
  }

  requestBegan(): void {
    if (this.#isCounting) add(this.#slots, SLOT.active, 1)
  }

  requestEnded(end: RequestEnd): void {
    if (!this.#isCounting) return
    const { status, durationMs, requestBytes, responseBytes } = end
    const slots = this.#slots
    const statusClass = Math.min(5, Math.trunc(status / 100))
    const bucket = bucketOf(durationMs)
    add(slots, SLOT.active, -1)
    add(slots, SLOT.statusClass + statusClass, 1)
    add(slots, SLOT.requestBytes, requestBytes)
    add(slots, SLOT.responseBytes, responseBytes)
    add(slots, SLOT.duration, durationMs)
    add(slots, SLOT.duration + bucket, 1)
    if (this.#routes === null) return
    const place = this.#routes.place(end.route ?? NO_ROUTE)
    const { values } = this.#routes
    add(values, place + ROUTE_SLOT.statusClass + statusClass, 1)
    add(values, place + ROUTE_SLOT.requestBytes, requestBytes)
    add(values, place + ROUTE_SLOT.responseBytes, responseBytes)
    add(values, place + ROUTE_SLOT.duration, durationMs)
    add(values, place + ROUTE_SLOT.duration + bucket, 1)
  }

  /** Counts a finished call to an MCP server by its method and tool. */
  mcpCallEnded(route: string, operation: McpOperation, status: number, durationMs: number): void {
    if (this.#mcp === null) return
    const place = this.#mcp.place(mcpSeriesName(route, operation))
    const { values } = this.#mcp
    add(values, place + MCP_SLOT.statusClass + Math.min(5, Math.trunc(status / 100)), 1)
    add(values, place + MCP_SLOT.duration, durationMs)
    add(values, place + MCP_SLOT.duration + bucketOf(durationMs), 1)
  }

  /** Counts what the cache did with a request. */
  cacheDid({ outcome, reason }: CacheOutcome): void {
    if (!this.#isCounting) return
    add(this.#slots, SLOT.cacheOutcomes + CACHE_OUTCOMES.indexOf(outcome), 1)
    if (reason !== null) add(this.#slots, SLOT.notStored + NOT_STORED.indexOf(reason), 1)
  }

  /** Counts the response head of a target, and the time it took. */
  upstreamResponded(key: string, status: number, firstByteMs: number): void {
    if (!this.#isCounting) return
    const bucket = bucketOf(firstByteMs)
    add(this.#slots, SLOT.firstByte, firstByteMs)
    add(this.#slots, SLOT.firstByte + bucket, 1)
    if (this.#upstreams === null) return
    const place = this.#upstreams.place(key)
    const { values } = this.#upstreams
    add(values, place + UPSTREAM_SLOT.statusClass + Math.min(5, Math.trunc(status / 100)), 1)
    add(values, place + UPSTREAM_SLOT.firstByte, firstByteMs)
    add(values, place + UPSTREAM_SLOT.firstByte + bucket, 1)
  }

  upstreamFailed(key: string, code: ErrorCode): void {
    if (!this.#isCounting) return
    const at = UPSTREAM_ERRORS.findIndex((known) => known === code)
    if (at === -1) return
    add(this.#slots, SLOT.upstreamErrors + at, 1)
    if (this.#upstreams === null) return
    add(this.#upstreams.values, this.#upstreams.place(key) + UPSTREAM_SLOT.errors + at, 1)
  }

  /** Adds to a counter without labels. Every metrics level counts these. */
  count(counter: Counter, by = 1): void {
    add(this.#slots, SLOT[counter], by)
  }

  /** Counts a path that a target could read as that of this stricter route. */
  pathWasAmbiguous(route: string): void {
    this.count('ambiguousPaths')
    if (this.#routes === null) return
    add(this.#routes.values, this.#routes.place(route) + ROUTE_SLOT.ambiguousPaths, 1)
  }

  /** Counts charges that found a table of counters full. They were counted in shared counters or not at all. */
  noRoom(table: CounterTable, count: number): void {
    add(this.#slots, SLOT.noRoom + COUNTER_TABLES.indexOf(table), count)
  }

  /** The config changed. When no series is free, drops those of deleted names. */
  configChanged(nowMs: number, names: Names): void {
    if (nowMs - this.#forgotAtMs < SERIES_FORGET_MS) return
    this.#forgotAtMs = nowMs
    if (this.#routes?.isFull === true) this.#routes.forget(isRouteOf(names))
    if (this.#upstreams?.isFull === true) this.#upstreams.forget((key) => names.hasUpstream(key))
  }

  /** Runs every SERIES_LOOK_MS. Drops series whose name was deleted some time ago. */
  look(names: Names): void {
    this.#routes?.look(isRouteOf(names))
    this.#mcp?.look((series) => names.hasRoute(routeOfMcpSeries(series)))
    this.#upstreams?.look((key) => names.hasUpstream(key))
  }
}

function isRouteOf(names: Names): (id: string) => boolean {
  return (id) => id === NO_ROUTE || names.hasRoute(id)
}

function add(slots: Float64Array, slot: number, amount: number): void {
  slots[slot] = (slots[slot] ?? 0) + amount
}

/** Returns the offset from a histogram's sum to the bucket of a duration. */
function bucketOf(ms: number): number {
  let bucket = 0
  while (ms > (DURATION_BUCKETS_MS[bucket] ?? Number.POSITIVE_INFINITY)) bucket++
  return bucket + 1
}
