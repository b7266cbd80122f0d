import { GATEWAYS_MAX, QUOTA_PERIOD_MS_MAX } from '#shared/base/bounds.ts'
import { countOwner } from '#shared/callers/quota-count.ts'
import { isFuture, samePeriodAt } from '#shared/callers/quota-period.ts'
import type { UsageCount, UsageTotal } from '#shared/protocols/usage-protocol.ts'
import type {
  ConsumerUsage,
  CountName,
  KeptCount,
  PeriodUsage,
  QuotaUsage,
  UsageAdjustment,
  UsageCommand,
  UsageRecord,
  UsageSource,
  UsageStep,
} from '../ports.ts'

/**
 * Gateway processes whose last usage report is remembered, so that a repeated report counts once. Each start of a
 * gateway is a new process.
 */
export const USAGE_SOURCES_MAX = 2 * GATEWAYS_MAX

/** The effect of a usage command. */
export type UsageApplied = {
  readonly totals: readonly UsageTotal[]
  readonly grown: readonly UsageStep[]
  /** The records for the disk. */
  readonly records: readonly UsageRecord[]
}

/**
 * The usage of Consumers, individual and shared. Depends only on the commands, so it is the same on every node. A count is kept until
 * its period ends, even after its Consumer is deleted.
 */
export class Usage {
  /** A shared count is its own holder, so it stays when one of its Consumers is deleted. */
  readonly #byHolder = new Map<string, Record<string, QuotaUsage>>()
  /** The source with the oldest report comes first. */
  readonly #sources = new Map<string, UsageSource>()
  /** Time of the latest report. */
  #lastMs = 0

  constructor(stored: {
    readonly usageCounts?: readonly KeptCount[] | undefined
    readonly usageSources?: readonly UsageSource[] | undefined
  }) {
    for (const { holder, quota, usage } of stored.usageCounts ?? []) this.#set(holder, quota, usage)
    const sources = stored.usageSources?.toSorted((a, b) => a.atMs - b.atMs) ?? []
    for (const source of sources) this.#sources.set(source.source, source)
    this.#lastMs = sources.at(-1)?.atMs ?? 0
  }

  /** The usage of a Consumer, or of a shared count by its name. Null if there is none. */
  of(consumer: string): ConsumerUsage | null {
    const quotas = this.#byHolder.get(consumer)
    return quotas === undefined ? null : { consumer, quotas }
  }

  /**
   * The totals of the counts in a report at the leader's time `atMs`. Omits unknown ones. A gateway gets each total under the period
   * that it requested, so it enforces the quota even while its clock is ahead.
   */
  totalsFor(counts: readonly UsageCount[], atMs: number): UsageTotal[] {
    return counts.flatMap((count) => {
      const { consumer, quota } = count
      const usage = this.#usageOf(consumer, quota)
      if (usage === undefined) return []
      const { startMs, periodMs, used } = periodFor(count, usage, atMs)
      // A period outside the calendar begins with its first use. Until then, gateways get one that has ended.
      const hasBegun = startMs !== atMs || startMs === usage.startMs
      const beganMs = hasBegun ? startMs : Math.max(0, atMs - periodMs)
      return [{ consumer, quota, startMs: count.startMs ?? beganMs, used }]
    })
  }

  /** The totals of the current periods. Omits unknown counts. */
  computeTotals(counts: readonly Pick<UsageCount, 'consumer' | 'quota'>[]): UsageTotal[] {
    return counts.flatMap(({ consumer, quota }) => {
      const usage = this.#usageOf(consumer, quota)
      return usage === undefined
        ? []
        : [{ consumer, quota, startMs: usage.startMs, used: usage.used }]
    })
  }

  /** All holders. Counts may change during the iteration. */
  holders(): IterableIterator<string> {
    return this.#byHolder.keys()
  }

  /** Counts all new reports in order, and drops unused counts. */
  apply(command: UsageCommand): UsageApplied {
    const changed = new ChangedCounts()
    const grown: UsageStep[] = []
    const records: UsageRecord[] = []
    for (const { source, sequence, counts } of command.reports) {
      if ((this.#sources.get(source)?.sequence ?? 0) >= sequence) continue
      records.push(this.#remember(source, sequence, command.atMs))
      for (const count of counts) {
        if (count.used === 0 || !hasPossiblePeriod(count)) continue
        const step = this.#count(count, command.atMs)
        changed.add(countOwner(count.consumer, count.quota), count.quota)
        if (step !== null) grown.push(step)
      }
    }
    for (const adjustment of command.adjustments) {
      const { consumer, quota } = adjustment
      if (this.#adjust(adjustment, command.atMs)) changed.add(countOwner(consumer, quota), quota)
    }
    for (const name of command.unused ?? []) {
      if (this.#release(name, command.atMs)) changed.add(name.holder, name.quota)
    }
    for (const [holder, quotas] of changed.byHolder)
      records.push(...this.#buildRecords(holder, quotas))
    records.push(...this.#forgetSources())
    const counts = command.reports.flatMap((report) => report.counts)
    const totals = [
      ...this.totalsFor(counts, command.atMs),
      ...this.computeTotals(command.adjustments),
    ]
    return { totals, grown, records }
  }

  /** One record per changed count. */
  *#buildRecords(holder: string, changed: ReadonlySet<string>): Generator<UsageRecord> {
    let isLess = false
    for (const quota of changed) {
      const usage = this.#usageOf(holder, quota)
      isLess ||= usage === undefined
      yield usage === undefined
        ? { type: 'usage-count-forgotten', count: { holder, quota } }
        : { type: 'usage-count', count: { holder, quota, usage } }
    }
    if (isLess && Object.keys(this.#byHolder.get(holder) ?? {}).length === 0)
      this.#byHolder.delete(holder)
  }

  /**
   * Drops a count whose period has ended. Returns whether anything changed. An endless count is not dropped immediately, because its
   * key may be created again. It expires after the longest possible period.
   */
  #release({ holder, quota }: CountName, atMs: number): boolean {
    const usage = this.#usageOf(holder, quota)
    if (usage === undefined) return false
    const { endMs } = usage
    const latestMs = atMs + QUOTA_PERIOD_MS_MAX
    if (endMs > latestMs) {
      this.#set(holder, quota, { ...usage, endMs: latestMs })
      return true
    }
    if (endMs > atMs) return false
    return Reflect.deleteProperty(this.#byHolder.get(holder) ?? {}, quota)
  }

  #usageOf(consumer: string, quota: string): QuotaUsage | undefined {
    const quotas = this.#byHolder.get(countOwner(consumer, quota))
    return quotas !== undefined && Object.hasOwn(quotas, quota) ? quotas[quota] : undefined
  }

  #set(consumer: string, quota: string, usage: QuotaUsage): void {
    const holder = countOwner(consumer, quota)
    const quotas = this.#byHolder.get(holder)
    if (quotas === undefined) this.#byHolder.set(holder, { [quota]: usage })
    else quotas[quota] = usage
  }

  /** Returns null if the count belongs to an earlier period. */
  #count(count: UsageCount, atMs: number): UsageStep | null {
    const { consumer, quota } = count
    const current = this.#usageOf(consumer, quota)
    const before = periodFor(count, current, atMs)
    const period = { ...before, used: Math.min(before.used + count.used, Number.MAX_SAFE_INTEGER) }
    if (current !== undefined && isLate(count, current, atMs)) {
      // The period ended between the requests and their report.
      this.#set(consumer, quota, withEarlier(current, period))
      return null
    }
    this.#set(consumer, quota, withCurrent(current, period))
    return { consumer, quota, startMs: period.startMs, used: period.used, before: before.used }
  }

  /** Returns whether the count exists. */
  #adjust({ consumer, quota, amount }: UsageAdjustment, atMs: number): boolean {
    const current = this.#usageOf(consumer, quota)
    if (current === undefined) return false
    const period = periodToAdjust(current, atMs)
    const next = withCurrent(current, {
      ...period,
      used: amount === null ? 0 : Math.max(period.used - amount, -Number.MAX_SAFE_INTEGER),
    })
    this.#set(consumer, quota, amount === null ? withoutFuture(next, atMs) : next)
    return true
  }

  /**
   * The clocks of leaders differ, and may be wrong by years. So each report gets a later time than the previous one.
   */
  #remember(source: string, sequence: number, atMs: number): UsageRecord {
    this.#lastMs = Math.max(atMs, this.#lastMs + 1)
    const known = { source, sequence, atMs: this.#lastMs }
    this.#sources.delete(source)
    this.#sources.set(source, known)
    return { type: 'usage-source', source: known }
  }

  /** The limit exceeds the number of running gateways, so the sources with the oldest reports have stopped and will not repeat a report. */
  #forgetSources(): UsageRecord[] {
    const more = Math.max(0, this.#sources.size - USAGE_SOURCES_MAX)
    const old = [...this.#sources.keys().take(more)]
    for (const source of old) this.#sources.delete(source)
    return old.map((source) => ({ type: 'usage-source-forgotten', source }))
  }
}

/** The names of the counts that a command changed, without duplicates. */
class ChangedCounts {
  readonly byHolder = new Map<string, Set<string>>()

  add(holder: string, quota: string): void {
    const known = this.byHolder.get(holder)
    if (known === undefined) this.byHolder.set(holder, new Set([quota]))
    else known.add(quota)
  }
}

/** Nodes check each report before they propose it. But an entry stays in the log, so its effect must be harmless whatever it contains. */
function hasPossiblePeriod({ startMs, periodMs }: UsageCount): boolean {
  const isForever = startMs === 0 && periodMs === Number.MAX_SAFE_INTEGER
  return isForever || periodMs <= QUOTA_PERIOD_MS_MAX
}

/**
 * Whether the count's period ended before the current one began. A longer period that contains the current one is new: the quota has
 * changed. A current period from the future yields to any other.
 */
function isLate({ startMs, periodMs }: UsageCount, current: QuotaUsage, atMs: number): boolean {
  if (startMs === null || isFuture(current.startMs, atMs)) return false
  return startMs + periodMs <= current.startMs
}

/** Periods that are kept in addition to the current one. A clock may jump this often before the right period is lost. */
const PERIODS_KEPT = 3

type RequestedPeriod = Pick<UsageCount, 'startMs' | 'periodMs'>

/** A period with its usage so far. */
type Period = PeriodUsage & { readonly periodMs: number }

/**
 * Returns the period in which a count belongs when the leader's clock shows `atMs`. Either clock may be wrong, so a
 * period that was left can be resumed.
 */
function periodFor(
  { startMs, periodMs }: RequestedPeriod,
  usage: QuotaUsage | undefined,
  atMs: number,
): Period {
  const known = listPeriods(usage)
  if (startMs === null) {
    // A period that a wrong clock started may overlap the right one, which has had more use.
    const [running] = known
      .filter((each) => contains(each.startMs, periodMs, atMs))
      .toSorted((a, b) => b.used - a.used)
    return { startMs: atMs, used: 0, ...running, periodMs }
  }
  let period = { startMs, periodMs }
  if (startMs !== usage?.startMs && isFuture(startMs, atMs)) {
    // If the leader is the one that is wrong, the current period is a better guess than one from its clock.
    period =
      usage !== undefined && usage.endMs > atMs ? currentPeriod(usage) : samePeriodAt(period, atMs)
  }
  return { ...period, used: known.find((each) => each.startMs === period.startMs)?.used ?? 0 }
}

/** The period that an operator's adjustment applies to: the current one, unless a wrong clock started it. */
function periodToAdjust(usage: QuotaUsage, atMs: number): Period {
  const current = currentPeriod(usage)
  if (!isFuture(usage.startMs, atMs)) return current
  const present = samePeriodAt(current, atMs)
  const known = listPeriods(usage)
  const found =
    known.find(({ startMs }) => startMs === present.startMs) ??
    known.find(({ startMs }) => contains(startMs, present.periodMs, atMs))
  return { ...present, used: 0, ...found }
}

/** Makes a period the current one, and keeps the most recently used others. */
function withCurrent(
  usage: QuotaUsage | undefined,
  { startMs, periodMs, used }: Period,
): QuotaUsage {
  const current = { startMs, used, endMs: startMs + periodMs }
  if (usage?.startMs === startMs) return { ...usage, ...current }
  const rest = listPeriods(usage).filter((each) => each.startMs !== startMs)
  const kept = rest.slice(0, PERIODS_KEPT)
  const earlier = kept.filter((each) => each.startMs < current.endMs)
  const previous = earlier.toSorted((a, b) => b.startMs - a.startMs)[0] ?? null
  const others = kept.filter((each) => each !== previous)
  return { ...current, previous, ...(others.length > 0 && { others }) }
}

/** Updates a period that has ended, if it is still kept. */
function withEarlier(usage: QuotaUsage, { startMs, used }: Period): QuotaUsage {
  const update = (each: PeriodUsage) => (each.startMs === startMs ? { startMs, used } : each)
  const { previous, others } = usage
  return {
    ...usage,
    previous: previous && update(previous),
    ...(others && { others: others.map(update) }),
  }
}

/** Drops the periods that a wrong clock has started. */
function withoutFuture({ others = [], ...usage }: QuotaUsage, atMs: number): QuotaUsage {
  const past = others.filter(({ startMs }) => !isFuture(startMs, atMs))
  return past.length > 0 ? { ...usage, others: past } : usage
}

function listPeriods(usage: QuotaUsage | undefined): readonly PeriodUsage[] {
  if (usage === undefined) return []
  const { startMs, used, previous, others = [] } = usage
  return [{ startMs, used }, ...(previous === null ? [] : [previous]), ...others]
}

function currentPeriod({ startMs, endMs, used }: QuotaUsage): Period {
  return { startMs, periodMs: endMs - startMs, used }
}

function contains(startMs: number, periodMs: number, atMs: number): boolean {
  return !isFuture(startMs, atMs) && atMs < startMs + periodMs
}
