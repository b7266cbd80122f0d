import type { ErrorCode } from '#shared/base/errors.ts'
import type { Lines } from './lines.ts'
import { SERIES_FORGET_MS, SeriesTable, sumSeries } from './series.ts'
import { STREAM_ERRORS, STREAM_SERIES, STREAM_SLOT, type MetricsMemory } from './slots.ts'

/** For connections without a Stream. Prometheus treats an empty label as missing. */
const NO_STREAM = ''

type HasStream = (name: string) => boolean

/** The Stream counters of one worker, in memory that the supervisor reads. */
export class StreamMetrics {
  readonly #series: SeriesTable | null
  #forgotAtMs = Number.NEGATIVE_INFINITY

  /** Continues the counts of a dead worker. Its connections are closed. */
  constructor(memory: MetricsMemory, worker: number) {
    const isFull = memory.level === 'full'
    this.#series = isFull ? new SeriesTable(memory.streams, worker, STREAM_SERIES) : null
    const { values } = this.#series ?? { values: NO_VALUES }
    for (let at = STREAM_SLOT.active; at < values.length; at += STREAM_SERIES.slots) values[at] = 0
  }

  began(stream: string): void {
    this.#add(stream, STREAM_SLOT.connections, 1)
    this.#add(stream, STREAM_SLOT.active, 1)
  }

  ended(stream: string): void {
    this.#add(stream, STREAM_SLOT.active, -1)
  }

  carried(stream: string, from: 'client' | 'target', bytes: number): void {
    this.#add(stream, from === 'client' ? STREAM_SLOT.received : STREAM_SLOT.sent, bytes)
  }

  /** Counts a failed attempt or a refused connection. `stream` is null if no Stream was chosen yet. */
  failed(stream: string | null, code: ErrorCode): void {
    const at = STREAM_ERRORS.findIndex((known) => known === code)
    if (at !== -1) this.#add(stream ?? NO_STREAM, STREAM_SLOT.errors + at, 1)
  }

  /** When no series is free, drops those of deleted Streams. */
  forgetRemovedSeries(nowMs: number, hasStream: HasStream): void {
    if (this.#series?.isFull !== true || nowMs - this.#forgotAtMs < SERIES_FORGET_MS) return
    this.#forgotAtMs = nowMs
    this.#series.forget(this.#isLive(hasStream))
  }

  /** Runs every SERIES_PRUNE_MS. Drops series whose Stream was deleted some time ago. */
  prune(hasStream: HasStream): void {
    this.#series?.prune(this.#isLive(hasStream))
  }

  /** A connection may outlive its Stream and counts until it ends. */
  #isLive(hasStream: HasStream): (name: string, place: number) => boolean {
    return (name, place) =>
      name === NO_STREAM ||
      hasStream(name) ||
      this.#series?.values[place + STREAM_SLOT.active] !== 0
  }

  #add(stream: string, slot: number, amount: number): void {
    const series = this.#series
    if (series === null) return
    const at = series.place(stream) + slot
    series.values[at] = (series.values[at] ?? 0) + amount
  }
}

const NO_VALUES = new Float64Array(0)

/** Adds the metrics by Stream. */
export function streamLines(memory: MetricsMemory, lines: Lines): void {
  const all = [...sumSeries(memory.streams, STREAM_SERIES)].filter(([, values]) =>
    values.some((value) => value !== 0),
  )
  if (all.length === 0) return
  const families = [
    ['stream_connections_total', 'counter', 'Connections by Stream.', STREAM_SLOT.connections],
    ['stream_active_connections', 'gauge', 'Connections that are open.', STREAM_SLOT.active],
    ['stream_received_bytes_total', 'counter', 'Bytes from clients.', STREAM_SLOT.received],
    ['stream_sent_bytes_total', 'counter', 'Bytes to clients.', STREAM_SLOT.sent],
  ] as const
  for (const [name, type, help, slot] of families) {
    lines.family(name, type, help)
    for (const [stream, values] of all) {
      lines.value(name, { stream }, values[slot] ?? 0)
    }
  }
  const help = 'Failed attempts to reach a target, and refused connections, by Stream and code.'
  lines.family('stream_errors_total', 'counter', help)
  for (const [stream, values] of all) {
    STREAM_ERRORS.forEach((code, i) => {
      const count = values[STREAM_SLOT.errors + i] ?? 0
      if (count > 0) lines.value('stream_errors_total', { stream, code }, count)
    })
  }
}
