import { unreachable } from '#shared/base/assert.ts'
import type { Balance } from '#shared/definitions/upstreams/upstream.ts'
import type { Random } from '#shared/base/random.ts'
import {
  bySlot,
  draw,
  expectedWait,
  HASH_SLOTS,
  load,
  slotOf,
  type Candidate,
  type Cost,
  type Selection,
} from './balance.ts'
import type { LoadOrder, TargetState } from './target-state.ts'

// The algorithms of balance.ts for sets too large to scan on each request. Targets get the same shares, spread as smoothly, but in a
// different order.

/** Chooses from a fixed set of targets with fixed weights. No target has weight 0. */
export type Picker<T> = {
  pick(selection: Selection<T>): T
}

/**
 * Returns the picker for a set that is not empty. `least-connections` takes over `state.order` of the targets to follow
 * their load.
 */
export function largeSet<T extends Candidate>(
  balance: Balance,
  targets: readonly T[],
  random: Random,
): Picker<T> {
  switch (balance) {
    case 'round-robin':
      return isEven(targets) ? new Turns(targets, random) : new Deadlines(targets, random)
    case 'least-connections':
      return new LeastLoaded(targets)
    case 'ip-hash':
    case 'hash':
      return new Slots(targets)
    case 'random-two-choices':
      return new TwoChoices(targets, load)
    case 'latency':
      return new TwoChoices(targets, expectedWait)
    default:
      return unreachable(balance)
  }
}

function isEven(targets: readonly Candidate[]): boolean {
  const weight = targets[0]?.weight
  return targets.every((target) => target.weight === weight)
}

/** The target at an index that is known to be valid. */
function at<T>(targets: readonly T[], place: number): T {
  return targets[place] as T // 0 ≤ place < length: every call site guarantees this.
}

/** Remembers the choices of `bySlot`. Every size needs that algorithm, or nearly all keys would move when a set crosses the threshold. */
class Slots<T extends Candidate> implements Picker<T> {
  readonly #targets: readonly T[]
  /** For each slot, the index of its target plus 1. 0: not chosen yet. */
  readonly #chosen = new Uint32Array(HASH_SLOTS)

  constructor(targets: readonly T[]) {
    this.#targets = targets
  }

  pick({ key }: Selection<T>): T {
    const targets = this.#targets
    const slot = slotOf(key)
    this.#chosen[slot] ||= targets.indexOf(bySlot(targets, slot) ?? at(targets, 0)) + 1
    return at(targets, (this.#chosen[slot] ?? 1) - 1)
  }
}

/** Equal weights: one target after the other. Starts at a random target, or frequent changes would favour the first. */
class Turns<T extends Candidate> implements Picker<T> {
  readonly #targets: readonly T[]
  #next: number

  constructor(targets: readonly T[], random: Random) {
    this.#targets = targets
    this.#next = random.below(targets.length)
  }

  pick(): T {
    const target = at(this.#targets, this.#next)
    this.#next = this.#next + 1 === this.#targets.length ? 0 : this.#next + 1
    return target
  }
}

/**
 * Weighted round robin by earliest deadline: a target of weight w is due every 1/w. Uses a binary heap, O(log n) per
 * choice. Source: stride scheduling, Waldspurger and Weihl 1995.
 */
class Deadlines<T extends Candidate> implements Picker<T> {
  readonly #targets: T[]
  readonly #due: number[]

  constructor(targets: readonly T[], random: Random) {
    const begun = targets.map((target) => ({ target, due: draw(random, 1) / target.weight }))
    begun.sort((a, b) => a.due - b.due)
    // A sorted list is a heap.
    this.#targets = begun.map(({ target }) => target)
    this.#due = begun.map(({ due }) => due)
  }

  pick(): T {
    const targets = this.#targets
    const due = this.#due
    const target = at(targets, 0)
    const next = at(due, 0) + 1 / target.weight
    let place = 0
    for (;;) {
      let child = 2 * place + 1
      if (child >= due.length) break
      if (child + 1 < due.length && at(due, child + 1) < at(due, child)) child += 1
      if (at(due, child) >= next) break
      due[place] = at(due, child)
      targets[place] = at(targets, child)
      place = child
    }
    due[place] = next
    targets[place] = target
    return target
  }
}

/**
 * The fewest calls in flight per weight. Among equals, the target that was chosen least recently. A heap, updated by
 * every call.
 */
class LeastLoaded<T extends Candidate> implements Picker<T>, LoadOrder {
  readonly #heap: T[]
  #turns = 0

  constructor(targets: readonly T[]) {
    this.#heap = targets.toSorted((a, b) => load(a) - load(b) || a.state.turn - b.state.turn)
    this.#heap.forEach(({ state }, place) => {
      state.order = this
      state.place = place
      this.#turns = Math.max(this.#turns, state.turn)
    })
  }

  pick(): T {
    const target = at(this.#heap, 0)
    this.#turns += 1
    target.state.turn = this.#turns
    this.#sink(target, 0)
    return target
  }

  moved(state: TargetState): void {
    const target = at(this.#heap, state.place)
    const place = this.#rise(target, state.place)
    this.#sink(target, place)
  }

  #rise(target: T, from: number): number {
    let place = from
    while (place > 0) {
      const parent = (place - 1) >> 1
      if (!precedes(target, at(this.#heap, parent))) break
      this.#put(at(this.#heap, parent), place)
      place = parent
    }
    this.#put(target, place)
    return place
  }

  #sink(target: T, from: number): void {
    const heap = this.#heap
    let place = from
    for (;;) {
      let child = 2 * place + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && precedes(at(heap, child + 1), at(heap, child))) child += 1
      if (!precedes(at(heap, child), target)) break
      this.#put(at(heap, child), place)
      place = child
    }
    this.#put(target, place)
  }

  #put(target: T, place: number): void {
    this.#heap[place] = target
    target.state.place = place
  }
}

function precedes(a: Candidate, b: Candidate): boolean {
  const difference = load(a) - load(b)
  return difference < 0 || (difference === 0 && a.state.turn < b.state.turn)
}

/** Draws two targets by weight, with a binary search in the running sums. The second target is never the first. */
class TwoChoices<T extends Candidate> implements Picker<T> {
  readonly #targets: readonly T[]
  /** Running sums: the weights up to and including each target. */
  readonly #sums: Float64Array
  readonly #cost: Cost

  constructor(targets: readonly T[], cost: Cost) {
    this.#cost = cost
    this.#targets = targets
    this.#sums = new Float64Array(targets.length)
    let sum = 0
    targets.forEach(({ weight }, place) => {
      sum += weight
      this.#sums[place] = sum
    })
  }

  pick({ random, nowMs }: Selection<T>): T {
    const total = this.#sums[this.#sums.length - 1] ?? 0
    const place = this.#search(draw(random, total))
    const first = at(this.#targets, place)
    // Skips the share of the first target. Later shares shift down.
    const begin = (this.#sums[place] ?? 0) - first.weight
    const left = draw(random, total - first.weight)
    const second = at(this.#targets, this.#search(left < begin ? left : left + first.weight))
    return this.#cost(second, nowMs) < this.#cost(first, nowMs) ? second : first
  }

  #search(sum: number): number {
    let low = 0
    let high = this.#sums.length - 1
    while (low < high) {
      const middle = (low + high) >> 1
      if (sum < (this.#sums[middle] ?? 0)) high = middle
      else low = middle + 1
    }
    return low
  }
}
