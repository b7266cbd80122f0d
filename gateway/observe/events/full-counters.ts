import type { COUNTERS_EVENT } from '#shared/definitions/events.ts'
import type { Logger } from '#shared/base/logger.ts'
import {
  COUNTER_TABLES,
  SLOT,
  sumSlots,
  type CounterTable,
  type MetricsMemory,
} from '../../base/metrics/slots.ts'

/** How long a table must have had free space before we warn again. */
const COUNTERS_QUIET_MS = 60_000

/** A counter table is full. */
export type CountersEvent = { readonly event: typeof COUNTERS_EVENT; readonly table: CounterTable }

const WARNINGS: Readonly<Record<CounterTable, string>> = {
  limits:
    'the rate limit counters are full: client-chosen values are counted in groups, others not at all (--limit-counters)',
  attempts:
    'invalid credentials come from more addresses than there are counters: they are counted in groups',
}

/** Checks whether workers find counter tables full. Logs and reports this once, and again after a pause of COUNTERS_QUIET_MS. */
export class FullCounters {
  readonly #metrics: MetricsMemory
  readonly #logger: Logger
  readonly #onFull: (event: CountersEvent) => void
  readonly #seen = COUNTER_TABLES.map(() => ({ count: 0, atMs: -Infinity }))

  constructor(metrics: MetricsMemory, logger: Logger, onFull: (event: CountersEvent) => void) {
    this.#metrics = metrics
    this.#logger = logger
    this.#onFull = onFull
  }

  /** Call it regularly. */
  poll(): void {
    const slots = sumSlots(this.#metrics)
    const nowMs = performance.now()
    COUNTER_TABLES.forEach((table, i) => {
      const count = slots[SLOT.noRoom + i] ?? 0
      const seen = this.#seen[i]
      if (seen === undefined || count === seen.count) return
      if (nowMs - seen.atMs > COUNTERS_QUIET_MS) {
        this.#logger.warn({ table }, WARNINGS[table])
        this.#onFull({ event: 'counters-full', table })
      }
      this.#seen[i] = { count, atMs: nowMs }
    })
  }
}
