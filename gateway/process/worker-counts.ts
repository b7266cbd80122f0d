import type { CountsResponse } from '#shared/protocols/count-protocol.ts'
import { Counters } from '../callers/limits/counters.ts'
import type { LimitStore } from '../callers/limits/limit-store.ts'
import { decodeRule, SharedCounts } from '../callers/limits/shared-counts.ts'
import { UsageBook } from '../callers/quotas/usage-book.ts'
import { packColumns } from '../callers/quotas/usage-columns.ts'
import { PLUGIN_SCOPE } from '../request/phases/plugin-scope.ts'
import { RequestEvents } from '../request/request-events.ts'
import type { Supervisor } from './supervisor-link.ts'
import type { WorkerStart } from './worker-protocol.ts'
import { QuotaReservations } from '../callers/quotas/quota-reservations.ts'

/** How often a worker reports usage, while there is any. */
export const USAGE_REPORT_MS = 100

type Dependencies = {
  readonly limitStore: LimitStore | null
  readonly steadyMs: () => number
  /** Nothing is reported, so the counts stay in the worker. */
  readonly keepsCounts?: boolean
}

/** What a worker counts: rate limits, quota usage and request events. It reports them in batches. No timer runs while all are unused. */
export class WorkerCounts {
  readonly counters: Counters
  readonly sharedCounts: SharedCounts
  /** Null: there is no external store. */
  readonly limitStore: LimitStore | null
  readonly usage: UsageBook
  readonly events: RequestEvents
  readonly #supervisor: Supervisor
  readonly #steadyMs: () => number
  readonly #keepsCounts: boolean
  #isReportDue = false

  constructor(start: WorkerStart, supervisor: Supervisor, dependencies: Dependencies) {
    const { keepsCounts = false, limitStore, steadyMs } = dependencies
    const reportSoon = (): void => this.#reportSoon()
    this.#supervisor = supervisor
    this.#steadyMs = steadyMs
    this.#keepsCounts = keepsCounts
    this.counters = new Counters(start.counters, start.index)
    this.sharedCounts = new SharedCounts(this.counters.seed, reportSoon)
    this.limitStore = limitStore
    this.usage = new UsageBook(
      this.counters.seed,
      reportSoon,
      new QuotaReservations(this.counters, steadyMs),
    )
    this.events = new RequestEvents(start.events, reportSoon)
  }

  /** Sends everything since the last report to the supervisor. */
  report(): void {
    if (this.#keepsCounts) return
    this.#isReportDue = false
    const events = this.events.drain()
    if (events !== null) this.#supervisor.send('addEvents', events)
    const counts = this.sharedCounts.drain()
    if (counts !== null) this.#supervisor.send('addCounts', counts)
    const usage = this.usage.collect(Date.now())
    if (usage !== null) this.#supervisor.send('addUsage', usage.batch, packColumns(usage.counts))
  }

  /** Adds the counts of other gateways. Calls `onNewSeed` if limits must be compiled again, because the keys of shared ones change. */
  apply({ seed, counts }: CountsResponse, onNewSeed: () => void): void {
    if (seed !== null && this.sharedCounts.setSeed(seed)) onNewSeed()
    for (const counted of counts) {
      const [a, b, , , , , cost] = counted
      this.counters.countElsewhere(decodeRule(counted), cost, { a, b }, this.#steadyMs())
    }
  }

  #reportSoon(): void {
    if (this.#isReportDue) return
    this.#isReportDue = true
    // The timer must not belong to the plugin and the request that happen to start it.
    PLUGIN_SCOPE.exit(() => setTimeout(() => this.report(), USAGE_REPORT_MS).unref())
  }
}
