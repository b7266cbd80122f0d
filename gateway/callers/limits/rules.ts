import { unreachable } from '#shared/base/assert.ts'

/** How a limit counts. */
export type CounterRule = {
  readonly algorithm: 'sliding-window' | 'fixed-window' | 'token-bucket' | 'concurrency'
  readonly limit: number
  /** 1 for concurrency, which has no window. */
  readonly windowMs: number
  /** Size of a token bucket. */
  readonly burst: number
}

/** A charge: the rule, and how much to count. A cost of 0 passes as a cost of 1 would, and counts nothing. */
export type RuleCharge = { readonly rule: CounterRule; readonly cost: number }

/**
 * Numbers of one counter. All 0: nothing was counted.
 *
 *     expires │ sliding-window: window, count, count of the previous window │ fixed-window: window, count
 *             │ token-bucket: missing tokens, time of the last update │ concurrency: requests in progress
 *
 * An expired counter means the same as none.
 */
export const NUMBERS_PER_COUNTER = 4

const EXPIRES = 0
const A = 1
const B = 2
const C = 3

/** Tolerance for rounding errors when counting fractions of tokens. */
const ALMOST = 1e-6

/** A counter survives if the clock is set back by one window and this much. */
export const SET_BACK_MS_MAX = 5_000

/**
 * Milliseconds until the charge may pass, if nothing else is counted. 0: now. Infinity: never, because it exceeds the limit on its
 * own. Moves the counter into the current window.
 */
export function waitMs(
  charge: RuleCharge,
  counter: Float64Array,
  at: number,
  nowMs: number,
): number {
  const { rule } = charge
  const cost = charge.cost === 0 ? 1 : charge.cost
  const { algorithm, limit, windowMs, burst } = rule
  switch (algorithm) {
    case 'sliding-window':
      return slidingWaitMs(cost === charge.cost ? charge : { rule, cost }, counter, at, nowMs)
    case 'fixed-window': {
      roll(counter, at, windowMs, nowMs)
      if (get(counter, at + B) + cost <= limit) return 0
      return cost > limit ? Infinity : windowMs - elapsedMs(counter, at, windowMs, nowMs)
    }
    case 'token-bucket': {
      drip(rule, counter, at, nowMs)
      const lacking = get(counter, at + A) + cost - burst
      if (lacking <= ALMOST) return 0
      return cost > burst ? Infinity : Math.ceil((lacking * windowMs) / limit)
    }
    case 'concurrency':
      return get(counter, at + A) + cost <= limit ? 0 : 1
    default:
      return unreachable(algorithm)
  }
}

/** Counts a charge that may pass. Call it right after `waitMs`. */
export function count({ rule, cost }: RuleCharge, counter: Float64Array, at: number): void {
  const { algorithm, limit, windowMs } = rule
  switch (algorithm) {
    case 'sliding-window':
      counter[at + B] = get(counter, at + B) + cost
      counter[at + EXPIRES] = (get(counter, at + A) + 2) * windowMs
      return
    case 'fixed-window':
      counter[at + B] = get(counter, at + B) + cost
      counter[at + EXPIRES] = (get(counter, at + A) + 1) * windowMs
      return
    case 'token-bucket': {
      const missing = get(counter, at + A) + cost
      counter[at + A] = missing
      counter[at + EXPIRES] = get(counter, at + B) + (missing * windowMs) / limit
      return
    }
    case 'concurrency':
      counter[at + A] = get(counter, at + A) + cost
      counter[at + EXPIRES] = Infinity
      return
    default:
      unreachable(algorithm)
  }
}

/**
 * Reverts a charge that was counted at `countedAtMs`, if it still matters. For window limits, call it right after
 * `waitMs`.
 */
export function uncount(
  { rule: { algorithm, windowMs }, cost }: RuleCharge,
  counter: Float64Array,
  at: number,
  countedAtMs: number,
): void {
  const isWindow = algorithm === 'sliding-window' || algorithm === 'fixed-window'
  const ago = isWindow ? get(counter, at + A) - Math.floor(countedAtMs / windowMs) : 0
  if (ago > 1) return
  const place = isWindow ? (ago === 1 ? at + C : at + B) : at + A
  const left = Math.max(0, get(counter, place) - cost)
  counter[place] = left
  if (algorithm === 'concurrency' && left === 0) counter[at + EXPIRES] = 0
}

/** Returns what is left of the limit. Call it right after `waitMs` or `count`. */
export function remaining(
  rule: CounterRule,
  counter: Float64Array,
  at: number,
  nowMs: number,
): number {
  const { algorithm, limit, windowMs, burst } = rule
  switch (algorithm) {
    case 'sliding-window': {
      const before = overlapping(counter, at, windowMs, nowMs)
      return Math.max(0, limit - get(counter, at + B) - before)
    }
    case 'fixed-window':
      return Math.max(0, limit - get(counter, at + B))
    case 'token-bucket':
      return Math.max(0, Math.floor(burst - get(counter, at + A) + ALMOST))
    case 'concurrency':
      return Math.max(0, limit - get(counter, at + A))
    default:
      return unreachable(algorithm)
  }
}

/**
 * Milliseconds until the window ends or the bucket is full. If nothing is left: until a request passes. 0 for concurrency.
 * Call it right after `waitMs` or `count`.
 */
export function resetMs(
  rule: CounterRule,
  counter: Float64Array,
  at: number,
  nowMs: number,
): number {
  const { algorithm, limit, windowMs } = rule
  if (algorithm === 'concurrency') return 0
  if (limit > 0 && remaining(rule, counter, at, nowMs) === 0)
    return waitMs({ rule, cost: 1 }, counter, at, nowMs)
  if (algorithm !== 'token-bucket') return windowMs - elapsedMs(counter, at, windowMs, nowMs)
  return limit === 0 ? windowMs : (get(counter, at + A) * windowMs) / limit
}

function slidingWaitMs(
  { rule: { limit, windowMs }, cost }: RuleCharge,
  counter: Float64Array,
  at: number,
  nowMs: number,
): number {
  roll(counter, at, windowMs, nowMs)
  const current = get(counter, at + B)
  const left = limit - current - cost
  if (left >= 0) {
    if (overlapping(counter, at, windowMs, nowMs) <= left) return 0
    const freeAtMs = overlapsAtMost(left, get(counter, at + C), windowMs)
    return freeAtMs - elapsedMs(counter, at, windowMs, nowMs)
  }
  if (cost > limit) return Infinity
  // Not before the next window, where the current one is the previous one.
  const restMs = windowMs - elapsedMs(counter, at, windowMs, nowMs)
  return restMs + overlapsAtMost(limit - cost, current, windowMs)
}

/** Returns the first millisecond of a window at which at most `most` of the previous window still count. */
function overlapsAtMost(most: number, before: number, windowMs: number): number {
  if (before <= most) return 0
  return Math.floor((windowMs * (before - most - 1)) / before) + 1
}

/** The share of the previous window that still counts, as if its requests had been spread evenly. */
function overlapping(counter: Float64Array, at: number, windowMs: number, nowMs: number): number {
  const before = get(counter, at + C)
  if (before === 0) return 0
  const restMs = windowMs - elapsedMs(counter, at, windowMs, nowMs)
  return Math.floor((before * restMs) / windowMs)
}

/**
 * Empties a counter that was written while the clock was far ahead, because it would not refill until then. A `LimitStore` whose clock can
 * jump needs the same rule.
 */
function dropIfFuture(counter: Float64Array, at: number, aheadMs: number, windowMs: number): void {
  if (aheadMs > windowMs + SET_BACK_MS_MAX) counter.fill(0, at + A, at + NUMBERS_PER_COUNTER)
}

/** Moves a counter to the current window. If the clock was set back a little, the last window stays. */
function roll(counter: Float64Array, at: number, windowMs: number, nowMs: number): void {
  dropIfFuture(counter, at, get(counter, at + A) * windowMs - nowMs, windowMs)
  const window = Math.floor(nowMs / windowMs)
  const last = get(counter, at + A)
  if (window <= last) return
  counter[at + C] = window === last + 1 ? get(counter, at + B) : 0
  counter[at + B] = 0
  counter[at + A] = window
}

function elapsedMs(counter: Float64Array, at: number, windowMs: number, nowMs: number): number {
  return Math.max(0, nowMs - get(counter, at + A) * windowMs)
}

/** Refills a token bucket for the time since the last call. */
function drip(
  { limit, windowMs }: CounterRule,
  counter: Float64Array,
  at: number,
  nowMs: number,
): void {
  dropIfFuture(counter, at, get(counter, at + B) - nowMs, windowMs)
  const sinceMs = nowMs - get(counter, at + B)
  if (sinceMs <= 0) return
  counter[at + A] = Math.max(0, get(counter, at + A) - (sinceMs * limit) / windowMs)
  counter[at + B] = nowMs
}

function get(counter: Float64Array, at: number): number {
  return counter[at] ?? 0
}
