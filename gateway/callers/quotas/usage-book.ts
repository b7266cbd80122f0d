import type { QuotaSpec } from '#shared/schemas/quota.ts'
import { toParts } from '#shared/schemas/model-counts.ts'
import { countOwner } from '#shared/callers/quota-count.ts'
import { calendarStart, periodEnd } from '#shared/callers/quota-period.ts'
import type { UsageCount, UsageTotal } from '#shared/protocols/usage-protocol.ts'
import { KeyHash } from '../limits/key-hash.ts'
import { toMilliseconds } from '#shared/text/duration.ts'
import { EVERY, HANDED, KNOWN, PENDING, START, USED_AT, UsageTable } from './usage-table.ts'
import type { QuotaReservations } from './quota-reservations.ts'

/** How often a worker asks for the total of an active quota. */
export const USAGE_POLL_MS = 500
/** How long a quota stays active after its last request. */
export const USAGE_KEPT_MS = 60_000
/** Active quotas whose totals a worker asks for. With more, it asks for the most recently used. */
const QUOTAS_WATCHED_MAX = 4_096

/** The owner of a quota: a Consumer, one of its keys, or a group that shares it. */
export type QuotaOwner = {
  readonly consumer: string
  /** The name in usage reports. */
  readonly name: string
}

/** A calendar period, in milliseconds since 1970. */
type Period = { readonly startMs: number; readonly endMs: number }

/** Usage that was reported but not yet confirmed by the cluster: the entries, and the amount of each. */
type ReportedBatch = {
  readonly batch: number
  readonly entries: readonly number[]
  readonly used: readonly number[]
}

/** Hash prefix for all owners of one quota in one period. */
type HashPrefix = {
  readonly name: string
  readonly startMs: number
  readonly a: number
  readonly b: number
  /** All owners share one count. */
  readonly isShared: boolean
}

/** An owner whose quota is in use. */
type WatchedOwner = { at: number; owner: QuotaOwner; requestedAtMs: number }

/** An integer even for a period that never ends, because nodes receive it. */
function periodLength({ startMs, endMs }: Period): number {
  return Math.min(endMs - startMs, Number.MAX_SAFE_INTEGER)
}

/**
 * One worker's view of quotas: the cluster's totals, and local usage since then. It decides without waiting, so it misses recent usage
 * by other workers and gateways: reports are exchanged every USAGE_REPORT_MS. Each calendar period has its own entry.
 */
export class UsageBook {
  readonly #table = new UsageTable()
  readonly #hash = new KeyHash()
  readonly #seed: readonly [number, number]
  /** The last hash prefix. The next lookup usually needs the same one. */
  #beginning: HashPrefix = { name: '', startMs: Number.NaN, a: 0, b: 0, isShared: false }
  readonly #periods = new WeakMap<QuotaSpec, Period>()
  /** Entries with unreported use, and their owners. */
  #used: number[] = []
  #owners: QuotaOwner[] = []
  /**
   * The last owners that used a quota or were refused. Their totals are requested regularly. New ones replace the
   * oldest.
   */
  readonly #watched: WatchedOwner[] = []
  #watchedNext = 0
  readonly #handed: ReportedBatch[] = []
  /** Callbacks that wait for totals, with the batch that requests them. */
  readonly #awaitingTotals = new Map<() => void, number>()
  readonly #onDue: () => void
  readonly #reservations: QuotaReservations | null
  #batch = 0

  /** `seed` prevents names that are chosen to collide. `onDue` is called while `collect` may have more to return. */
  constructor(
    seed: readonly [number, number],
    onDue = (): void => {},
    reservations: QuotaReservations | null = null,
  ) {
    this.#reservations = reservations
    this.#onDue = onDue
    this.#seed = seed
  }

  /** Returns the entry of a quota for the period at `nowMs`, in milliseconds since 1970. Valid only for that moment. */
  entry(owner: QuotaOwner, quota: QuotaSpec, nowMs: number): number {
    const period = quota.period === undefined ? null : this.#periodOf(quota, nowMs)
    const startMs = period?.startMs ?? -1
    const everyMs = toMilliseconds(quota.every)
    const table = this.#table
    this.#computeHash(owner.consumer, owner.name, startMs)
    const known = table.find(this.#hash)
    if (known >= 0) {
      if (everyMs === undefined || this.#isCurrent(known, everyMs, nowMs)) {
        table.set(known, USED_AT, nowMs)
        // This makes a watched quota active again.
        this.#onDue()
        return known
      }
      this.#reservations?.updateTotal(this.#hash, () => 0)
      table.leave(known)
    }
    const at = table.make(this.#hash, nowMs)
    table.set(at, START, startMs)
    table.set(at, EVERY, period === null ? (everyMs ?? 0) : -periodLength(period))
    return at
  }

  /** What is left of a quota, in parts of its unit (`toParts`), like all amounts here. Negative if more was used. */
  left(at: number, { limit, count }: QuotaSpec): number {
    return toParts(limit, count) - this.#total(at)
  }

  /** Like `left`, and includes what other workers have just counted with `settle`. */
  leftOnGateway(at: number, quota: QuotaSpec): number {
    const shared = this.#reservations?.updateTotal(this.#table.keyOf(at), (total) => total) ?? 0
    return Math.min(this.left(at, quota), toParts(quota.limit, quota.count) - shared)
  }

  /**
   * Reserves an amount in all workers, for a request that is counted when it ends. Returns a function that cancels the reservation, or
   * null if other requests have reserved all that is `left`.
   */
  reserveOnGateway(at: number, amount: number, left: number): (() => void) | null {
    if (this.#reservations === null) return () => {}
    return this.#reservations.reserve(this.#table.keyOf(at), amount, left)
  }

  /** Like `use`, for a request that has ended. Other workers see it at once. */
  settle(at: number, cost: number, owner: QuotaOwner): void {
    const own = this.#total(at)
    this.#reservations?.updateTotal(this.#table.keyOf(at), (total) => Math.max(total, own) + cost)
    this.use(at, cost, owner)
  }

  /** When the period of an entry ends. Infinity while that is unknown. */
  endMs(at: number, quota: QuotaSpec): number {
    if (quota.period !== undefined) return this.#periods.get(quota)?.endMs ?? Infinity
    const startMs = this.#table.get(at, START)
    return startMs < 0 ? Infinity : startMs + this.#table.get(at, EVERY)
  }

  /** Counts the use of a quota. */
  use(at: number, cost: number, owner: QuotaOwner): void {
    if (cost === 0) {
      this.#watch(at, owner)
      return
    }
    if (this.#table.get(at, PENDING) === 0) {
      this.#used.push(at)
      this.#owners.push(owner)
      this.#onDue()
    }
    this.#table.add(at, PENDING, cost)
  }

  /** Reserves a part of the quota for a request that may still be refused. A negative `cost` returns it. */
  reserve(at: number, cost: number): void {
    this.#table.add(at, HANDED, cost)
  }

  /** Requests the totals of an entry regularly from now on, while it is in use. */
  watch(at: number, owner: QuotaOwner): void {
    this.#watch(at, owner)
  }

  /**
   * Returns the use since the last call, and a request for the totals of active quotas. Null if there is nothing to
   * report.
   */
  collect(
    nowMs: number,
  ): { readonly batch: number; readonly counts: readonly UsageCount[] } | null {
    const counts: UsageCount[] = []
    const entries = this.#used
    const used = entries.map((at, i) => {
      const owner = this.#owners[i] as QuotaOwner // Every entry was added with an owner.
      const pending = this.#table.get(at, PENDING)
      counts.push(this.#buildCount(at, owner, pending))
      this.#table.set(at, PENDING, 0)
      this.#table.add(at, HANDED, pending)
      this.#watch(at, owner).requestedAtMs = nowMs
      return pending
    })
    this.#used = []
    this.#owners = []
    this.#addTotalsRequests(counts, nowMs)
    if (counts.length === 0) return null
    this.#batch += 1
    this.#handed.push({ batch: this.#batch, entries, used })
    return { batch: this.#batch, counts }
  }

  /**
   * Requests current totals. `heard` is called when they arrive, which may be never. Call the returned function to stop
   * waiting.
   */
  requestTotals(
    owned: readonly { readonly owner: QuotaOwner; readonly quota: QuotaSpec }[],
    nowMs: number,
    heard: () => void,
  ): () => void {
    for (const { owner, quota } of owned) {
      this.#watch(this.entry(owner, quota, nowMs), owner).requestedAtMs = -Infinity
    }
    this.#awaitingTotals.set(heard, this.#batch + 1)
    return () => this.#awaitingTotals.delete(heard)
  }

  /** Applies the cluster's totals. They include all batches up to `through`. */
  applyTotals(totals: readonly UsageTotal[], through: number): void {
    const table = this.#table
    while ((this.#handed[0]?.batch ?? Infinity) <= through) {
      const { entries, used } = this.#handed.shift() as ReportedBatch // Checked by the condition.
      entries.forEach((at, i) => table.add(at, HANDED, -(used[i] ?? 0)))
    }
    for (const { consumer, quota, startMs, used } of totals) {
      this.#computeHash(consumer, quota, startMs)
      let at = table.find(this.#hash)
      if (at < 0) {
        this.#computeHash(consumer, quota, -1)
        at = table.find(this.#hash)
        if (at < 0) continue
        table.set(at, START, startMs)
      }
      // After a reset or a top-up, the shared total is too high.
      if (used < table.get(at, KNOWN)) this.#reservations?.updateTotal(table.keyOf(at), () => 0)
      table.set(at, KNOWN, used)
    }
    for (const [heard, batch] of this.#awaitingTotals) if (batch <= through) heard()
  }

  #total(at: number): number {
    const table = this.#table
    return table.get(at, KNOWN) + table.get(at, PENDING) + table.get(at, HANDED)
  }

  #watch(at: number, owner: QuotaOwner): WatchedOwner {
    this.#onDue()
    const place = this.#table.watchedAt(at)
    const known = place === 0 ? undefined : this.#watched[place - 1]
    if (known?.at === at) return known
    const next = this.#watchedNext
    this.#watchedNext = (next + 1) % QUOTAS_WATCHED_MAX
    this.#table.setWatchedAt(at, next + 1)
    // The next report requests its total.
    const watched = this.#watched[next] ?? { at, owner, requestedAtMs: 0 }
    watched.at = at
    watched.owner = owner
    watched.requestedAtMs = -Infinity
    this.#watched[next] = watched
    return watched
  }

  #addTotalsRequests(counts: UsageCount[], nowMs: number): void {
    for (let place = 0; place < this.#watched.length; place++) {
      const watched = this.#watched[place] as WatchedOwner // `place` is within bounds.
      if (!this.#isActive(watched, place, nowMs)) continue
      this.#onDue()
      if (Math.abs(nowMs - watched.requestedAtMs) < USAGE_POLL_MS) continue
      watched.requestedAtMs = nowMs
      counts.push(this.#buildCount(watched.at, watched.owner, 0))
    }
  }

  /** Separate from its loop, which runs too rarely for V8 to optimise it well. */
  #isActive({ at }: WatchedOwner, place: number, nowMs: number): boolean {
    if (this.#table.watchedAt(at) !== place + 1) return false
    // Times are in the future if the clock was set back.
    return Math.abs(nowMs - this.#table.get(at, USED_AT)) < USAGE_KEPT_MS
  }

  #buildCount(at: number, { consumer, name }: QuotaOwner, used: number): UsageCount {
    const everyMs = this.#table.get(at, EVERY)
    // A non-calendar period starts when the cluster first counts it.
    if (everyMs > 0) return { consumer, quota: name, used, startMs: null, periodMs: everyMs }
    const startMs = this.#table.get(at, START)
    return { consumer, quota: name, used, startMs, periodMs: -everyMs }
  }

  /** For non-calendar periods: whether the entry's period is still running. */
  #isCurrent(at: number, everyMs: number, nowMs: number): boolean {
    const startMs = this.#table.get(at, START)
    return this.#table.get(at, EVERY) === everyMs && (startMs < 0 || nowMs < startMs + everyMs)
  }

  #periodOf(quota: QuotaSpec, nowMs: number): Period {
    const known = this.#periods.get(quota)
    if (known !== undefined && nowMs >= known.startMs && nowMs < known.endMs) return known
    const startMs = calendarStart(quota, nowMs) ?? 0
    const period = { startMs, endMs: periodEnd(quota, startMs) }
    this.#periods.set(quota, period)
    return period
  }

  /** `startMs` is -1 for non-calendar periods. */
  #computeHash(consumer: string, name: string, startMs: number): void {
    let beginning = this.#beginning
    if (beginning.name !== name || beginning.startMs !== startMs) {
      beginning = this.#hashPrefix(name, startMs)
      this.#beginning = beginning
    }
    this.#hash.start(beginning.a, beginning.b)
    if (!beginning.isShared) this.#hash.text(consumer)
  }

  #hashPrefix(name: string, startMs: number): HashPrefix {
    const hash = this.#hash
    hash.start(...this.#seed)
    hash.text(name)
    hash.number(startMs < 0 ? -1 : startMs / 60_000)
    return { name, startMs, a: hash.a, b: hash.b, isShared: countOwner('', name) !== '' }
  }
}
