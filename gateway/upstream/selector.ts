import { backoffMs } from '#shared/backoff.ts'
import type { Balance } from '#shared/definitions/upstreams/upstream.ts'
import type { Random } from '#shared/random.ts'
import type { CompiledHealth } from '#shared/routing/types.ts'
import { selectTarget, type Candidate, type Selection } from './balance.ts'
import { largeSet, type Picker } from './large-set.ts'

/** Steps in which a slow-starting target reaches its full share. */
const SLOW_START_STEPS = 10
/** With up to this many targets, each request scans all of them. Larger groups are kept sorted. */
const TARGETS_SCANNED_MAX = 16

/** A target whose weight follows its health. */
export type HealthCandidate = Candidate & {
  /** The configured weight. 0 takes the target out of service. */
  readonly fullWeight: number
  weight: number
}

/**
 * Chooses the target of each request by balance, active checks, ejection and slow start. Requests only read the set of available
 * targets. The set is rebuilt when a target changes or when an ejection or slow-start step ends. If too few targets are healthy, all
 * of them receive requests (panic).
 */
export class Selector<T extends HealthCandidate> {
  readonly #balance: Balance
  readonly #health: CompiledHealth
  readonly #targets: readonly T[]
  /** One object, reused for all requests. */
  readonly #selection: Selection<T>
  #choosable: readonly T[] = []
  #large: Picker<T> | null = null
  /** When the set must be rebuilt. 0: at the next request. */
  #dueAtMs = 0
  #isPanic = false
  #isRetired = false

  constructor(
    options: { readonly balance: Balance; readonly health: CompiledHealth },
    targets: readonly T[],
    random: Random,
  ) {
    this.#balance = options.balance
    this.#health = options.health
    this.#targets = targets
    this.#selection = { key: '', tried: [], random }
  }

  /** Too few targets are healthy, so health is ignored. As of the last choice. */
  get isPanic(): boolean {
    return this.#isPanic
  }

  /**
   * Returns the target for a request, or null if no target is available. The first attempt of a request costs O(1) or
   * O(log n) in large sets.
   */
  choose(key: string, tried: readonly T[], nowMs: number): T | null {
    if (nowMs >= this.#dueAtMs) this.#settle(nowMs)
    if (this.#choosable.length < 2) return this.#choosable[0] ?? null
    const selection = this.#selection
    selection.key = key
    if (this.#large !== null && tried.length === 0) return this.#large.pick(selection)
    selection.tried = tried
    return selectTarget(this.#balance, this.#choosable, selection)
  }

  /** Whether this target accepts requests. Used by sticky sessions. */
  mayChoose(target: T, nowMs: number): boolean {
    if (nowMs >= this.#dueAtMs) this.#settle(nowMs)
    return target.weight > 0
  }

  /** Records a successful call. */
  succeeded({ state }: T): void {
    state.failuresInRow = 0
  }

  /** Records a failed call. Enough failures in a row eject the target. */
  failed(target: T, nowMs: number): void {
    const { state } = target
    state.failures += 1
    state.failuresInRow += 1
    const { passive } = this.#health
    if (passive === null || state.failuresInRow < passive.failuresInRow) return
    if (state.ejectedUntilMs > nowMs || !this.#mayEject(passive.ejectPercentMax, nowMs)) return
    // A quiet time as long as the longest ejection resets the count.
    const isLongAgo = nowMs - state.ejectedUntilMs > passive.ejectMsMax
    state.ejections = isLongAgo ? 1 : state.ejections + 1
    const lastsMs = backoffMs(state.ejections - 1, passive.ejectMs, passive.ejectMsMax)
    state.ejectedUntilMs = nowMs + lastsMs
    state.failuresInRow = 0
    this.changed()
  }

  /** The state of a target was changed from outside: rebuild the set at the next request. */
  changed(): void {
    this.#dueAtMs = 0
  }

  /**
   * A newer version replaced the upstream. This selector only serves requests that still hold it. It must not take over
   * `state.order` again.
   */
  retire(): void {
    this.#isRetired = true
    this.#large = null
    for (const { state } of this.#targets) state.order = null
  }

  #mayEject(percentMax: number, nowMs: number): boolean {
    let count = 0
    let ejected = 0
    for (const { fullWeight, state } of this.#targets) {
      if (fullWeight === 0) continue
      count += 1
      if (state.ejectedUntilMs > nowMs) ejected += 1
    }
    if (count < 2) return false
    return ejected < Math.max(1, Math.floor((count * percentMax) / 100))
  }

  #settle(nowMs: number): void {
    const { panicPercent } = this.#health
    this.#dueAtMs = Number.POSITIVE_INFINITY
    const well: T[] = []
    const all: T[] = []
    for (const target of this.#targets) {
      target.weight = 0
      if (!this.#isRetired) target.state.order = null
      if (target.fullWeight === 0) continue
      all.push(target)
      if (!this.#isWell(target, nowMs)) continue
      target.weight = this.#effectiveWeight(target, nowMs)
      well.push(target)
    }
    this.#isPanic = panicPercent > 0 && well.length * 100 < Math.max(1, all.length * panicPercent)
    if (this.#isPanic) for (const target of all) target.weight = target.fullWeight
    this.#choosable = this.#isPanic ? all : well
    const { length } = this.#choosable
    const isLarge = length > TARGETS_SCANNED_MAX && !this.#isRetired
    this.#large = isLarge ? largeSet(this.#balance, this.#choosable, this.#selection.random) : null
  }

  #isWell({ state }: T, nowMs: number): boolean {
    if (state.ejectedUntilMs > nowMs) {
      this.#dueAtMs = Math.min(this.#dueAtMs, state.ejectedUntilMs)
      return false
    }
    const { ejectedUntilMs } = state
    if (ejectedUntilMs !== 0 && ejectedUntilMs > state.upSinceMs)
      state.upSinceMs = state.ejectedUntilMs
    return state.isUp
  }

  /** The weight grows in steps, so the set is rebuilt a few times and not on each request. */
  #effectiveWeight({ fullWeight, state }: T, nowMs: number): number {
    const { slowStartMs } = this.#health
    const stepMs = slowStartMs / SLOW_START_STEPS
    const step =
      stepMs === 0 ? SLOW_START_STEPS : Math.floor((nowMs - state.upSinceMs) / stepMs) + 1
    if (step >= SLOW_START_STEPS) return fullWeight
    this.#dueAtMs = Math.min(this.#dueAtMs, state.upSinceMs + step * stepMs)
    return (fullWeight * Math.max(1, step)) / SLOW_START_STEPS
  }
}
