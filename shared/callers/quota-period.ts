import { unreachable } from '../base/assert.ts'
import type { CalendarPeriod, QuotaSpec } from '../schemas/quota.ts'
import { CLOCK_SKEW_MS_MAX } from '../base/bounds.ts'
import { toMilliseconds } from '../text/duration.ts'

type Span = { readonly startMs: number; readonly periodMs: number }

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS
/** 1970 began on a Thursday. */
const FIRST_MONDAY_MS = 4 * DAY_MS

/**
 * Returns when the calendar period that contains `atMs` began, in milliseconds since 1970. `forever` began at 0.
 * Returns null for periods that do not follow the calendar.
 */
export function calendarStart(
  { period, utcOffsetMinutes = 0 }: Pick<QuotaSpec, 'period' | 'utcOffsetMinutes'>,
  atMs: number,
): number | null {
  if (period === undefined) return null
  if (period === 'forever') return 0
  const shiftMs = utcOffsetMinutes * MINUTE_MS
  return periodStart(period, atMs + shiftMs) - shiftMs
}

/** Returns when the period that began at `startMs` ends. Infinity for `forever`. */
export function periodEnd(
  {
    period,
    utcOffsetMinutes = 0,
    every = '0s',
  }: Pick<QuotaSpec, 'period' | 'utcOffsetMinutes' | 'every'>,
  startMs: number,
): number {
  if (period === undefined) return startMs + toMilliseconds(every)
  if (period === 'forever') return Infinity
  const shiftMs = utcOffsetMinutes * MINUTE_MS
  const local = new Date(startMs + shiftMs)
  switch (period) {
    case 'hour':
      return startMs + HOUR_MS
    case 'day':
      return startMs + DAY_MS
    case 'week':
      return startMs + 7 * DAY_MS
    case 'month':
      return Date.UTC(local.getUTCFullYear(), local.getUTCMonth() + 1) - shiftMs
    case 'year':
      return Date.UTC(local.getUTCFullYear() + 1, 0) - shiftMs
    default:
      return unreachable(period)
  }
}

/** Whether a period starts so far after `nowMs` that one of the two clocks must be wrong. */
export function isFuture(startMs: number, nowMs: number): boolean {
  return startMs > nowMs + CLOCK_SKEW_MS_MAX
}

/** Returns the calendar period of the same kind and time zone that contains `atMs`. */
export function samePeriodAt({ startMs, periodMs }: Span, atMs: number): Span {
  const local = new Date(startMs + DAY_MS)
  const shiftMs = Date.UTC(local.getUTCFullYear(), local.getUTCMonth()) - startMs
  const isMonthOrYear = periodMs >= 28 * DAY_MS && Math.abs(shiftMs) <= DAY_MS
  if (!isMonthOrYear) return { startMs: atMs - mod(atMs - startMs, periodMs), periodMs }
  const period = periodMs > 31 * DAY_MS ? 'year' : 'month'
  const beganMs = periodStart(period, atMs + shiftMs) - shiftMs
  const endMs = periodEnd({ period, utcOffsetMinutes: shiftMs / MINUTE_MS }, beganMs)
  return { startMs: beganMs, periodMs: endMs - beganMs }
}

function periodStart(period: CalendarPeriod, localMs: number): number {
  const local = new Date(localMs)
  switch (period) {
    case 'hour':
      return localMs - mod(localMs, HOUR_MS)
    case 'day':
      return localMs - mod(localMs, DAY_MS)
    case 'week':
      return localMs - mod(localMs - FIRST_MONDAY_MS, 7 * DAY_MS)
    case 'month':
      return Date.UTC(local.getUTCFullYear(), local.getUTCMonth())
    case 'year':
      return Date.UTC(local.getUTCFullYear(), 0)
    default:
      return unreachable(period)
  }
}

function mod(value: number, by: number): number {
  return ((value % by) + by) % by
}
