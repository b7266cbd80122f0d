import type { ErrorCode } from '#shared/base/errors.ts'
import type { PluginFacts } from '#shared/registry/plugin.ts'
import type { Counter } from './counters.ts'
import { MetricHandle, pluginMetrics, type MetricHandles } from './plugin-metrics.ts'
import { makeSeries, SeriesTable, SERIES_FORGET_MS } from './series.ts'
import {
  COUNTER_TABLES,
  add,
  bucketOffset,
  classifyStatus,
  counterSlots,
  slotsPerWorker,
  STREAM_SERIES,
  type MetricsLevel,
  PLUGIN_TIME_SERIES,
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

/** For requests that matched no route. No name of a route looks like this. */
const NO_ROUTE = 'none'

/** The data of a finished request that is counted. */
export type RequestEnd = {
  /** Name of the route. Null if none matched. */
  readonly route: string | null
  /** The effective status. */
  readonly status: number
  readonly grpcStatus?: number | null
  readonly durationMs: number
  readonly requestBytes: number
  readonly responseBytes: number
}

/** The existing APIs, routes and upstreams. */
type Names = {
  apiOf(name: string): object | undefined
  hasRoute(name: string): boolean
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
  readonly #pluginTimes: SeriesTable | null
  /** By the name of the metric. */
  readonly #handles: ReadonlyMap<string, MetricHandle>
  readonly #counterSlots = counterSlots()
  readonly #ofPlugins = new WeakMap<object, object>()
  #forgotAtMs = Number.NEGATIVE_INFINITY

  /** Continues the counts of a dead worker. Its requests have ended. */
  constructor(memory: MetricsMemory, worker: number) {
    const isFull = memory.level === 'full'
    this.#isCounting = memory.level !== 'off'
    this.#slots = slotsOf(memory, worker)
    this.#routes = isFull ? new SeriesTable(memory.routes, worker, ROUTE_SERIES) : null
    this.#upstreams = isFull ? new SeriesTable(memory.upstreams, worker, UPSTREAM_SERIES) : null
    this.#pluginTimes = isFull
      ? new SeriesTable(memory.pluginTimes, worker, PLUGIN_TIME_SERIES)
      : null
    this.#handles = new Map(
      pluginMetrics().map((metric) => [metric.name, new MetricHandle(metric, memory, worker)]),
    )
    this.#slots[SLOT.active] = 0
  }

  requestBegan(): void {
    if (this.#isCounting) add(this.#slots, SLOT.active, 1)
  }

  requestEnded(end: RequestEnd): void {
    if (!this.#isCounting) return
    const { status, grpcStatus = null, durationMs, requestBytes, responseBytes } = end
    const slots = this.#slots
    const statusClass = classifyStatus(status)
    const bucket = bucketOffset(durationMs)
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
    if (grpcStatus !== null) add(values, place + ROUTE_SLOT.grpcStatus + grpcStatus, 1)
    add(values, place + ROUTE_SLOT.requestBytes, requestBytes)
    add(values, place + ROUTE_SLOT.responseBytes, responseBytes)
    add(values, place + ROUTE_SLOT.duration, durationMs)
    add(values, place + ROUTE_SLOT.duration + bucket, 1)
  }

  /** Returns the handles for the metrics of a plugin. Throws for a metric that no registered plugin declares. */
  of<Own extends Pick<PluginFacts, 'metrics'>>(plugin: Own): MetricHandles<Own> {
    let handles = this.#ofPlugins.get(plugin)
    if (handles === undefined) {
      const entries = Object.entries(plugin.metrics ?? {}).map(([key, { name }]) => {
        const handle = this.#handles.get(name)
        if (handle === undefined)
          throw new Error(`no registered plugin declares the metric ${name}`)
        return [key, handle] as const
      })
      handles = Object.fromEntries(entries)
      this.#ofPlugins.set(plugin, handles)
    }
    return handles as MetricHandles<Own> // Has a handle for each key of `metrics`.
  }

  /** Adds to the time of a plugin. `series` is `API PLUGIN`. */
  pluginRan(series: string, ms: number): void {
    const times = this.#pluginTimes
    if (times !== null) add(times.values, times.place(series), ms)
  }

  /** Counts the response head of a target, and the time it took. */
  upstreamResponded(key: string, status: number, firstByteMs: number): void {
    if (!this.#isCounting) return
    const bucket = bucketOffset(firstByteMs)
    add(this.#slots, SLOT.firstByte, firstByteMs)
    add(this.#slots, SLOT.firstByte + bucket, 1)
    if (this.#upstreams === null) return
    const place = this.#upstreams.place(key)
    const { values } = this.#upstreams
    add(values, place + UPSTREAM_SLOT.statusClass + classifyStatus(status), 1)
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
    add(this.#slots, this.#counterSlots[counter], by)
  }

  /** Counts a path that a target could interpret as belonging to this stricter route. */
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
  forgetRemovedSeries(nowMs: number, names: Names): void {
    if (nowMs - this.#forgotAtMs < SERIES_FORGET_MS) return
    this.#forgotAtMs = nowMs
    if (this.#routes?.isFull === true) this.#routes.forget(createRouteFilter(names))
    if (this.#upstreams?.isFull === true) this.#upstreams.forget((key) => names.hasUpstream(key))
  }

  /** Runs every SERIES_PRUNE_MS. Drops series whose name was deleted some time ago. */
  prune(names: Names): void {
    this.#routes?.prune(createRouteFilter(names))
    this.#pluginTimes?.prune(
      (series) =>
        series.startsWith(`${NO_ROUTE} `) || names.apiOf(series.replace(/ .*/, '')) !== undefined,
    )
    for (const handle of this.#handles.values()) handle.prune(createRouteFilter(names))
    this.#upstreams?.prune((key) => names.hasUpstream(key))
  }
}

function createRouteFilter(names: Names): (name: string) => boolean {
  return (name) => name === NO_ROUTE || names.hasRoute(name)
}

/** Allocates zeroed counters for the given number of workers. */
export function makeMetrics(workers: number, level: MetricsLevel): MetricsMemory {
  const bytes = slotsPerWorker() * Float64Array.BYTES_PER_ELEMENT
  return {
    workers,
    level,
    slots: new SharedArrayBuffer(workers * bytes),
    routes: makeSeries(level === 'full' ? workers : 0, ROUTE_SERIES),
    upstreams: makeSeries(level === 'full' ? workers : 0, UPSTREAM_SERIES),
    plugins: Object.fromEntries(
      pluginMetrics().map(({ name, shape }) => [name, makeSeries(workers, shape)]),
    ),
    pluginTimes: makeSeries(level === 'full' ? workers : 0, PLUGIN_TIME_SERIES),
    streams: makeSeries(level === 'full' ? workers : 0, STREAM_SERIES),
  }
}
