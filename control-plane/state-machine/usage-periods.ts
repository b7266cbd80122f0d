import { isFuture, samePeriodAt } from '../../shared/callers/quota-period.ts'
import type { UsageCount } from '../../shared/protocols/usage-protocol.ts'
import type { PeriodUsage, QuotaUsage } from '../ports.ts'

/** Periods that are kept in addition to the current one. A clock may jump this often before the right period is lost. */
const PERIODS_KEPT = 3

type RequestedPeriod = Pick<UsageCount, 'startMs' | 'periodMs'>

/** A period with its usage so far. */
export type Period = PeriodUsage & { readonly periodMs: number }

/**
 * Returns the period in which a count belongs when the leader's clock shows `atMs`. Either clock may be wrong, so a
 * period that was left can be resumed.
 */
export function periodFor(
  { startMs, periodMs }: RequestedPeriod,
  usage: QuotaUsage | undefined,
  atMs: number,
): Period {
  const known = periodsOf(usage)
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
      usage !== undefined && usage.endMs > atMs ? currentOf(usage) : samePeriodAt(period, atMs)
  }
  return { ...period, used: known.find((each) => each.startMs === period.startMs)?.used ?? 0 }
}

/** The period that an operator's adjustment applies to: the current one, unless a wrong clock started it. */
export function periodToAdjust(usage: QuotaUsage, atMs: number): Period {
  const current = currentOf(usage)
  if (!isFuture(usage.startMs, atMs)) return current
  const present = samePeriodAt(current, atMs)
  const known = periodsOf(usage)
  const found =
    known.find(({ startMs }) => startMs === present.startMs) ??
    known.find(({ startMs }) => contains(startMs, present.periodMs, atMs))
  return { ...present, used: 0, ...found }
}

/** Makes a period the current one, and keeps the most recently used others. */
export function withCurrent(
  usage: QuotaUsage | undefined,
  { startMs, periodMs, used }: Period,
): QuotaUsage {
  const current = { startMs, used, endMs: startMs + periodMs }
  if (usage?.startMs === startMs) return { ...usage, ...current }
  const rest = periodsOf(usage).filter((each) => each.startMs !== startMs)
  const kept = rest.slice(0, PERIODS_KEPT)
  const earlier = kept.filter((each) => each.startMs < current.endMs)
  const previous = earlier.toSorted((a, b) => b.startMs - a.startMs)[0] ?? null
  const others = kept.filter((each) => each !== previous)
  return { ...current, previous, ...(others.length > 0 && { others }) }
}

/** Updates a period that has ended, if it is still kept. */
export function withEarlier(usage: QuotaUsage, { startMs, used }: Period): QuotaUsage {
  const update = (each: PeriodUsage) => (each.startMs === startMs ? { startMs, used } : each)
  const { previous, others } = usage
  return {
    ...usage,
    previous: previous && update(previous),
    ...(others && { others: others.map(update) }),
  }
}

/** Drops the periods that a wrong clock has started. */
export function withoutFuture({ others = [], ...usage }: QuotaUsage, atMs: number): QuotaUsage {
  const past = others.filter(({ startMs }) => !isFuture(startMs, atMs))
  return past.length > 0 ? { ...usage, others: past } : usage
}

function periodsOf(usage: QuotaUsage | undefined): readonly PeriodUsage[] {
  if (usage === undefined) return []
  const { startMs, used, previous, others = [] } = usage
  return [{ startMs, used }, ...(previous === null ? [] : [previous]), ...others]
}

function currentOf({ startMs, endMs, used }: QuotaUsage): Period {
  return { startMs, periodMs: endMs - startMs, used }
}

function contains(startMs: number, periodMs: number, atMs: number): boolean {
  return !isFuture(startMs, atMs) && atMs < startMs + periodMs
}
