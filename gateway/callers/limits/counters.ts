import { isClientChosen } from '#shared/callers/client-chosen-keys.ts'
import {
  HOLDS_PER_WORKER_MAX,
  COUNTERS_PER_PAGE,
  FULL_AT,
  FULL_FOR_CLIENT_CHOSEN_AT,
  holdsOf,
  KEY_A_AT,
  KEY_B_AT,
  CLIENT_CHOSEN_PER_PAGE,
  NUMBERS_AT,
  NUMBERS_PER_PAGE,
  WORDS_PER_PAGE,
  type CounterMemory,
} from './counter-memory.ts'
import type { KeyHash } from './key-hash.ts'
import { PageLocks } from '../../base/page-locks.ts'
import {
  count,
  NUMBERS_PER_COUNTER,
  remaining,
  resetMs,
  uncount,
  waitMs,
  type RuleCharge,
  type CounterRule,
} from './rules.ts'

/** Limits that apply to one request: those of its route, its Consumer and its Plans. */
const LIMITS_PER_REQUEST_MAX = 64
const GIVE_BACK_TRIES_MAX = 10

/** A charge of a request against one counter, and its result. The objects are reused. */
export type Charge = {
  rule: CounterRule
  cost: number
  /** Counted in addition if the request passes, even beyond the limit. `remaining` omits it, and `cancel` reverts it. */
  reserved: number
  /** The request passes if no counter is free. */
  isOpen: boolean
  a: number
  b: number
  page: number
  /** How many slots of the page the key may use. */
  reach: number
  /** Slot of the counter in its page. -1: the page is full. */
  place: number
  /** What is left of the limit. */
  remaining: number
  /** Milliseconds until the counter resets. */
  resetMs: number
  /** Index of the hold that must be released later. -1: none. */
  hold: number
}

/** Nothing was counted. A client-chosen key found no free counter, and must use a shared one. */
export const PAGE_FULL = -2

const NO_RULE: CounterRule = { algorithm: 'fixed-window', limit: 0, windowMs: 1, burst: 0 }

/**
 * Exact counters that all workers of a gateway share. A request's charges are checked together, and counted only if none is refused.
 * Both happen under the locks of their pages. The key selects the page. A page full of active counters accepts no new ones.
 * Client-chosen keys (`isClientChosen`) can fill only half of each page.
 */
export class Counters {
  readonly #words: Int32Array
  readonly #numbers: Float64Array
  readonly #locks: PageLocks
  readonly #pages: number
  /** Index of the worker, at least 0. */
  readonly worker: number
  readonly seed: readonly [number, number]
  readonly #holds: Int32Array
  /** Released holds, and the index of the first hold that was never used. */
  readonly #freeHolds: number[] = []
  #freshHold = 0
  readonly #charges: readonly Charge[]
  /** The pages of all charges, in ascending order, without duplicates. The first `#locked` are locked. */
  readonly #pagesWanted = new Int32Array(LIMITS_PER_REQUEST_MAX)
  #locked = 0
  #count = 0
  #waitMs = 0
  #uncounted = 0

  constructor(memory: CounterMemory, worker: number) {
    this.#words = new Int32Array(memory.buffer)
    this.#numbers = new Float64Array(memory.buffer)
    this.#pages = memory.pages
    this.worker = worker
    this.seed = memory.seed
    this.#locks = new PageLocks(this.#words, worker + 1, WORDS_PER_PAGE)
    this.#holds = holdsOf(memory, worker)
    this.#charges = Array.from({ length: LIMITS_PER_REQUEST_MAX }, noCharge)
  }

  /** Milliseconds until a retry may succeed, after a refusal. Infinity: never. */
  get waitMs(): number {
    return this.#waitMs
  }

  /** How many charges of the last decision found no free counter. */
  get uncounted(): number {
    return this.#uncounted
  }

  get charged(): number {
    return this.#count
  }

  /** Starts the charges of a new request. */
  clear(): void {
    this.#count = 0
  }

  charge(rule: CounterRule, cost: number, key: Pick<KeyHash, 'a' | 'b'>, isOpen: boolean): void {
    const charge = this.at(this.#count)
    this.#count += 1
    charge.rule = rule
    charge.cost = cost
    charge.reserved = 0
    charge.isOpen = isOpen
    this.#name(charge, key)
  }

  /** Whether a charge found no free counter, after PAGE_FULL. */
  hasNoRoom(at: number): boolean {
    const { place, reach } = this.at(at)
    return place < 0 && reach < COUNTERS_PER_PAGE
  }

  /** Gives a charge another key. */
  rename(at: number, key: Pick<KeyHash, 'a' | 'b'>): void {
    this.#name(this.at(at), key)
  }

  #name(charge: Charge, { a, b }: Pick<KeyHash, 'a' | 'b'>): void {
    // 0 marks slots that were never used.
    charge.a = a === 0 ? 1 : a
    charge.b = b
    charge.page = (b >>> 6) & (this.#pages - 1)
    charge.reach = isClientChosen(charge.a, b) ? CLIENT_CHOSEN_PER_PAGE : COUNTERS_PER_PAGE
    charge.hold = -1
  }

  /** Returns a charge by its index. Valid until the next `clear`. */
  at(at: number): Charge {
    const charge = this.#charges[at]
    if (charge === undefined) throw new RangeError('more limits than a request may have')
    return charge
  }

  /** Whether the counter of a charge may exist. Reads without locks. */
  mayCount(at: number): boolean {
    const { page, reach, a, b } = this.at(at)
    const keysA = page * WORDS_PER_PAGE + KEY_A_AT
    const keysB = page * WORDS_PER_PAGE + KEY_B_AT
    for (let i = 0; i < reach; i++) {
      const place = probeSlot(b, i)
      const known = this.#words[keysA + place] ?? 0
      // All slots after an unused one are unused too.
      if (known === 0) return false
      if (known === a && this.#words[keysB + place] === b) return true
    }
    return false
  }

  /** Whether the page was recently full for keys like this one. Reads without locks. */
  wasFull(at: number, nowMs: number): boolean {
    return (this.#numbers[fullAt(this.at(at))] ?? 0) > nowMs
  }

  /** Counts all charges and returns -1. Or counts none, and returns the index of the refused charge, or PAGE_FULL. */
  decide(nowMs: number): number {
    this.#uncounted = 0
    this.#waitMs = 0
    if (!this.#lockAll()) return this.#withoutLocks()
    const refusing = this.#findCounters(nowMs)
    for (let i = 0; i < this.#count; i++) this.#settle(this.at(i), refusing === -1, nowMs)
    this.#unlockAll()
    return refusing
  }

  /** Like `decide`, but counts nothing. Each charge then reports the remainder. */
  peek(nowMs: number): number {
    this.#uncounted = 0
    this.#waitMs = 0
    if (!this.#lockAll()) return this.#withoutLocks()
    const refusing = this.#findCounters(nowMs)
    for (let i = 0; i < this.#count; i++) this.#settle(this.at(i), false, nowMs)
    this.#unlockAll()
    return refusing
  }

  /** Adds what was counted elsewhere, even beyond the limit. Does nothing if the page is full or its lock is busy. */
  countElsewhere(
    rule: CounterRule,
    cost: number,
    key: Pick<KeyHash, 'a' | 'b'>,
    nowMs: number,
  ): void {
    this.clear()
    this.charge(rule, cost, key, true)
    if (!this.#lockAll()) return
    const charge = this.at(0)
    charge.place = this.#find(charge, nowMs)
    if (charge.place >= 0) {
      const at = numberAt(charge.page, charge.place)
      // Moves the counter into the current window.
      waitMs(charge, this.#numbers, at, nowMs)
      count(charge, this.#numbers, at)
    }
    this.#unlockAll()
  }

  /** Returns a copy of the last decision's charges, for `refund`. */
  counted(): readonly Charge[] {
    return this.#charges.slice(0, this.#count).map((charge) => ({ ...charge }))
  }

  /**
   * Reverts the charges of an earlier decision, because another check refused the request. Each one then reports the remainder after
   * the refund.
   */
  refund(counted: readonly Charge[], countedAtMs: number, nowMs: number): void {
    this.clear()
    for (const { rule, cost, isOpen, a, b } of counted) this.charge(rule, cost, { a, b }, isOpen)
    // If the lock is busy, window counters expire automatically. The supervisor releases holds when the worker exits.
    if (!this.#lockAll()) return
    counted.forEach((each, i) => {
      const charge = this.at(i)
      charge.place = each.place < 0 ? -1 : this.#find(charge, nowMs)
      if (charge.place < 0) return
      const at = numberAt(charge.page, charge.place)
      // Moves the counter into the current window.
      waitMs(charge, this.#numbers, at, nowMs)
      uncount(charge, this.#numbers, at, countedAtMs)
      if (each.hold >= 0) this.#dropHold(each.hold)
      each.remaining = remaining(charge.rule, this.#numbers, at, nowMs)
      each.resetMs = resetMs(charge.rule, this.#numbers, at, nowMs)
    })
    this.#unlockAll()
  }

  /** Reverts what a charge of an earlier decision has reserved. */
  cancel(counted: Charge, countedAtMs: number, nowMs: number): void {
    if (counted.reserved > 0)
      this.refund([{ ...counted, cost: counted.reserved }], countedAtMs, nowMs)
  }

  /**
   * Replaces a number that the workers share, and returns the result. It is 0 at first, and again `keptMs` after its last change. If the
   * page is full or its lock is busy, the result is not stored.
   */
  update(
    key: Pick<KeyHash, 'a' | 'b'>,
    change: (value: number) => number,
    { nowMs, keptMs }: { readonly nowMs: number; readonly keptMs: number },
  ): number {
    this.clear()
    this.charge(NO_RULE, 0, key, true)
    if (!this.#lockAll()) return change(0)
    const charge = this.at(0)
    const place = this.#find(charge, nowMs)
    const at = numberAt(charge.page, place)
    const before = place < 0 ? 0 : (this.#numbers[at + 1] ?? 0)
    const value = change(before)
    if (place >= 0 && value !== before) this.#numbers.set([nowMs + keptMs, value], at)
    this.#unlockAll()
    return value
  }

  /** Releases the hold of a finished request. Call it once for each hold. */
  release(hold: number): void {
    const held = this.#holds[hold] ?? 0
    if (held === 0) return
    // If the lock is busy, the supervisor releases the hold when the worker exits.
    if (tryRelease(this.#locks, this.#numbers, held - 1)) this.#dropHold(hold)
  }

  #dropHold(hold: number): void {
    this.#holds[hold] = 0
    this.#freeHolds.push(hold)
  }

  /** Finds all counters. Returns the index of the first refused charge, -1 if none is, or PAGE_FULL. Needs all locks. */
  #findCounters(nowMs: number): number {
    let refusing = -1
    let isPageFull = false
    let holds = this.#freeHolds.length + HOLDS_PER_WORKER_MAX - this.#freshHold
    for (let i = 0; i < this.#count; i++) {
      const charge = this.at(i)
      if (charge.rule.algorithm === 'concurrency') holds -= 1
      charge.place = holds < 0 ? -1 : this.#find(charge, nowMs)
      if (holds >= 0 && this.hasNoRoom(i)) isPageFull = true
      const wait =
        charge.place < 0
          ? this.#noRoom(charge)
          : waitMs(charge, this.#numbers, numberAt(charge.page, charge.place), nowMs)
      if (wait === 0) continue
      if (refusing < 0) refusing = i
      // A retry can succeed when no limit refuses any more.
      this.#waitMs = Math.max(this.#waitMs, wait)
    }
    return isPageFull ? PAGE_FULL : refusing
  }

  #settle(charge: Charge, isCounted: boolean, nowMs: number): void {
    const { rule, page, place } = charge
    if (place < 0) return
    const at = numberAt(page, place)
    if (isCounted) {
      count(charge, this.#numbers, at)
      if (rule.algorithm === 'concurrency') charge.hold = this.#hold(page, place)
    }
    charge.remaining = remaining(rule, this.#numbers, at, nowMs)
    charge.resetMs = resetMs(rule, this.#numbers, at, nowMs)
    if (isCounted && charge.reserved > 0) count({ rule, cost: charge.reserved }, this.#numbers, at)
  }

  #hold(page: number, place: number): number {
    const hold = this.#freeHolds.pop() ?? this.#freshHold++
    this.#holds[hold] = page * COUNTERS_PER_PAGE + place + 1
    return hold
  }

  /** Returns the slot of a counter in its page, and creates the counter if necessary. -1: the page is full. */
  #find(charge: Charge, nowMs: number): number {
    const { page, reach, a, b } = charge
    const words = page * WORDS_PER_PAGE
    const keysA = words + KEY_A_AT
    const keysB = words + KEY_B_AT
    const full = fullAt(charge)
    // With more clients than counters, many lookups fail. So when the page is full, compare only keys and skip the expiry times.
    const isFull = (this.#numbers[full] ?? 0) > nowMs
    let firstMs = Infinity
    let free = -1
    for (let i = 0; i < reach; i++) {
      const place = probeSlot(b, i)
      const known = this.#words[keysA + place] ?? 0
      const isSame = known === a && this.#words[keysB + place] === b
      if (!isSame && known !== 0) {
        if (free >= 0 || isFull) continue
        const expiresMs = this.#expires(page, place)
        if (expiresMs <= nowMs) free = place
        // A concurrency counter may become free at any time.
        firstMs = Math.min(firstMs, expiresMs === Infinity ? 0 : expiresMs)
        continue
      }
      // All slots after an unused one are unused too.
      if (isSame && this.#expires(page, place) > nowMs) return place
      if (!isSame && free >= 0) break
      free = place
      break
    }
    if (free < 0) {
      if (!isFull) this.#numbers[full] = firstMs
      return -1
    }
    this.#words[keysA + free] = a
    this.#words[keysB + free] = b
    const at = numberAt(page, free)
    // Reserves the slot for this decision, until the charge is counted.
    this.#numbers[at] = nowMs + 1
    // A loop is faster than `fill` for so few numbers.
    for (let i = 1; i < NUMBERS_PER_COUNTER; i++) this.#numbers[at + i] = 0
    return free
  }

  #expires(page: number, place: number): number {
    return this.#numbers[numberAt(page, place)] ?? 0
  }

  #lockAll(): boolean {
    const pages = this.#pagesWanted
    let count = 0
    for (let i = 0; i < this.#count; i++) {
      const { page } = this.at(i)
      let at = count
      while (at > 0 && (pages[at - 1] ?? 0) > page) at -= 1
      if (at > 0 && pages[at - 1] === page) continue
      for (let to = count; to > at; to--) pages[to] = pages[to - 1] ?? 0
      pages[at] = page
      count += 1
    }
    for (this.#locked = 0; this.#locked < count; this.#locked++) {
      if (this.#locks.acquire(pages[this.#locked] ?? 0)) continue
      this.#unlockAll()
      return false
    }
    return true
  }

  #unlockAll(): void {
    for (let i = 0; i < this.#locked; i++) this.#locks.release(this.#pagesWanted[i] ?? 0)
  }

  /** Without locks nothing can be counted. Refuses with the first limit that must not fail open. */
  #withoutLocks(): number {
    let refusing = -1
    for (let i = 0; i < this.#count; i++) {
      if (this.#noRoom(this.at(i)) > 0 && refusing < 0) refusing = i
    }
    this.#waitMs = refusing < 0 ? 0 : 1
    return refusing
  }

  /** Marks a charge that cannot be counted. Returns how long it must wait, or 0 if it may pass. */
  #noRoom(charge: Charge): number {
    charge.place = -1
    charge.remaining = charge.rule.limit
    charge.resetMs = 0
    this.#uncounted += 1
    return charge.isOpen ? 0 : 1
  }
}

/** Releases the holds and locks of a dead worker. The supervisor calls this before it starts a new one. */
export function releaseWorker(memory: CounterMemory, worker: number, workers: number): void {
  const words = new Int32Array(memory.buffer)
  const locks = new PageLocks(words, workers + 1, WORDS_PER_PAGE)
  for (let page = 0; page < memory.pages; page++) locks.free(page, worker + 1)
  const numbers = new Float64Array(memory.buffer)
  const holds = holdsOf(memory, worker)
  for (let at = 0; at < holds.length; at++) {
    const held = holds[at] ?? 0
    if (held !== 0) tryRelease(locks, numbers, held - 1)
    holds[at] = 0
  }
}

const HELD: RuleCharge = {
  rule: { algorithm: 'concurrency', limit: 0, windowMs: 1, burst: 0 },
  cost: 1,
}

/** Returns false if the page's lock is busy. */
function tryRelease(locks: PageLocks, numbers: Float64Array, counter: number): boolean {
  const page = Math.floor(counter / COUNTERS_PER_PAGE)
  // The supervisor soon frees the locks of a dead thread.
  for (let tries = 0; tries < GIVE_BACK_TRIES_MAX; tries++) {
    if (!locks.acquire(page)) continue
    uncount(HELD, numbers, numberAt(page, counter % COUNTERS_PER_PAGE), 0)
    locks.release(page)
    return true
  }
  return false
}

/** Returns the `i`th slot for a key in its page, from 0. The half that all keys may use comes first. */
function probeSlot(b: number, i: number): number {
  return (i & CLIENT_CHOSEN_PER_PAGE) | ((b + i) & (CLIENT_CHOSEN_PER_PAGE - 1))
}

function fullAt({ page, reach }: Charge): number {
  return page * NUMBERS_PER_PAGE + (reach < COUNTERS_PER_PAGE ? FULL_FOR_CLIENT_CHOSEN_AT : FULL_AT)
}

function numberAt(page: number, place: number): number {
  return page * NUMBERS_PER_PAGE + NUMBERS_AT + place * NUMBERS_PER_COUNTER
}

function noCharge(): Charge {
  return {
    rule: NO_RULE,
    cost: 1,
    reserved: 0,
    isOpen: true,
    a: 1,
    b: 0,
    page: 0,
    reach: COUNTERS_PER_PAGE,
    place: -1,
    remaining: 0,
    resetMs: 0,
    hold: -1,
  }
}
