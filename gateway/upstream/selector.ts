import { backoffMs } from '#shared/base/backoff.ts'
import type { Balance } from '#shared/definitions/upstreams/upstream.ts'
import type { Random } from '#shared/base/random.ts'
import type { CompiledHealth } from '#shared/routing/types.ts'
import { draw, type Candidate, type Selection } from './balance.ts'
import { penalizeLatency, recordLatency } from './latency.ts'
import { TargetSet } from './target-set.ts'
import { isRemoteFaster, localShare } from './zones.ts'

/** Steps in which a slow-starting target reaches its full share. */
const SLOW_START_STEPS = 10

/** A target whose weight follows its health. */
export type HealthCandidate = Candidate & {
  /** The configured weight. 0 takes the target out of service. */
  readonly fullWeight: number
  weight: number
  /** It gets requests only when the other targets fail. */
  readonly isBackup: boolean
  readonly zone: string | null
}

/** How a selector chooses. */
type SelectorOptions = {
  readonly balance: Balance
  readonly health: CompiledHealth
  /** The zone whose targets are preferred. Null or omitted: zones are ignored. */
  readonly zone?: string | null
}

/**
 * Chooses the target of each request by balance, zone, active checks, ejection and slow start. Requests only read three sets of available
 * targets: the preferred ones, those in other zones, and the backups. The sets are rebuilt when a target changes or when an ejection or
 * slow-start step ends. If too few targets are healthy, the backups help out. Without those, all targets receive requests (panic).
 */
export class Selector<T extends HealthCandidate> {
  readonly #balance: Balance
  readonly #health: CompiledHealth
  readonly #targets: readonly T[]
  /** One object, reused for all requests. */
  readonly #selection: Selection<T>
  readonly #zone: string | null
  #preferred: TargetSet<T>
  #remote: TargetSet<T>
  #standby: TargetSet<T>
  /** The share of first attempts that goes to `#preferred`. The rest goes to `#remote`. */
  #localShare = 1
  /** When the set must be rebuilt. 0: at the next request. */
  #dueAtMs = 0
  #isPanic = false
  #isRetired = false

  constructor(options: SelectorOptions, targets: readonly T[], random: Random) {
    this.#balance = options.balance
    this.#health = options.health
    this.#targets = targets
    this.#selection = { key: '', tried: [], nowMs: 0, random }
    // A hash must lead to the same target from every zone.
    this.#zone = options.balance.endsWith('hash') ? null : (options.zone ?? null)
    this.#preferred = this.#remote = this.#standby = new TargetSet<T>(options.balance, [])
  }

  /** Too few targets are healthy, so health is ignored. As of the last choice. */
  get isPanic(): boolean {
    return this.#isPanic
  }

  /**
   * Returns the target for a request, or null if no target is available. The first attempt of a request costs O(1) or
   * O(log n) in large sets, and O(n) with a hash.
   */
  choose(key: string, tried: readonly T[], nowMs: number): T | null {
    if (nowMs >= this.#dueAtMs) this.#settle(nowMs)
    const selection = this.#selection
    selection.key = key
    selection.tried = tried
    selection.nowMs = nowMs
    if (tried.length > 0) return this.#chooseForRetry(selection)
    if (this.#remote.targets.length > 0) return this.#chooseByZone(selection)
    return this.#preferred.pick(selection)
  }

  /** Whether this target accepts requests. Used by sticky sessions. */
  mayChoose(target: T, nowMs: number): boolean {
    if (nowMs >= this.#dueAtMs) this.#settle(nowMs)
    const { checkFailure, isUnproven } = target.state
    // Another gateway, whose check it has already passed, may have begun the session.
    if (isUnproven && checkFailure === null && !target.isBackup) return target.fullWeight > 0
    return target.weight > 0 && !(target.isBackup && this.#standby.targets.includes(target))
  }

  /** Records how long a call took until the head of its response, which has this effective status. Refusals are fast, and do not count. */
  responded({ state }: T, status: number, startedAtMs: number, nowMs: number): void {
    if (this.#balance === 'latency' && status < 500 && status !== 429)
      recordLatency(state, nowMs - startedAtMs, nowMs)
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
    if (this.#balance === 'latency') penalizeLatency(state, nowMs)
    const { passive } = this.#health
    // An outdated version must not decide what later requests get.
    if (passive === null || this.#isRetired || state.failuresInRow < passive.failuresInRow) return
    if (state.ejectedUntilMs > nowMs || !this.#mayEject(target, passive.ejectPercentMax, nowMs))
      return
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
    this.changed()
    for (const { targets } of [this.#preferred, this.#remote, this.#standby])
      for (const { state } of targets) state.order = null
  }

  #chooseByZone(selection: Selection<T>): T | null {
    if (draw(selection.random, 1) >= this.#localShare) return this.#remote.pick(selection)
    const local = this.#preferred.pick(selection)
    if (local === null || this.#balance !== 'latency') return local
    const remote = this.#remote.pick(selection) ?? local
    return isRemoteFaster(local.state, remote.state, selection.nowMs) ? remote : local
  }

  #chooseForRetry(selection: Selection<T>): T | null {
    const sets = [this.#preferred, this.#remote, this.#standby]
    return (sets.find((set) => set.hasUntried(selection.tried)) ?? this.#preferred).pick(selection)
  }

  #mayEject(target: T, percentMax: number, nowMs: number): boolean {
    const canReplace = ({ isBackup, fullWeight, state }: T): boolean =>
      isBackup && fullWeight > 0 && state.isUp && state.ejectedUntilMs <= nowMs
    if (!target.isBackup && this.#targets.some(canReplace)) return true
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
    this.#dueAtMs = Number.POSITIVE_INFINITY
    const well: T[] = []
    const all: T[] = []
    const mustWait = this.#findWaiting(nowMs)
    for (const target of this.#targets) {
      target.weight = 0
      if (!this.#isRetired) target.state.order = null
      if (target.fullWeight === 0 || mustWait(target)) continue
      all.push(target)
      if (!this.#isWell(target, nowMs)) continue
      target.weight = this.#effectiveWeight(target, nowMs)
      well.push(target)
    }
    const isPrimary = ({ isBackup }: T): boolean => !isBackup
    const [primaries, wellPrimaries] = [all.filter(isPrimary), well.filter(isPrimary)]
    const isShort =
      wellPrimaries.length * 100 < Math.max(1, primaries.length * this.#health.panicPercent)
    const hasBackup = well.length > wellPrimaries.length
    this.#isPanic = isShort && !hasBackup && this.#health.panicPercent > 0
    if (this.#isPanic) for (const target of all) target.weight = target.fullWeight
    const available = this.#isPanic ? all : well
    if (isShort) this.#arrange(available, [], all)
    else
      this.#arrange(
        wellPrimaries,
        well.filter(({ isBackup }) => isBackup),
        primaries,
      )
  }

  /** Returns whether a target must pass its first check before it gets requests. Backups take over only from one that has failed it. */
  #findWaiting(nowMs: number): (target: T) => boolean {
    const proven = this.#targets.filter(
      (target) => target.fullWeight > 0 && !target.state.isUnproven && this.#isWell(target, nowMs),
    )
    const hasPrimary = proven.some(({ isBackup }) => !isBackup)
    return ({ isBackup, state }) =>
      state.isUnproven &&
      (hasPrimary || (proven.length > 0 && (isBackup || state.checkFailure !== null)))
  }

  /** Builds the sets. `configured` are the targets that `inService` would have if all were healthy. */
  #arrange(inService: readonly T[], standby: readonly T[], configured: readonly T[]): void {
    const zone = this.#zone
    const share = zone === null ? 0 : localShare(zone, inService, configured)
    const isPreferred = (target: T): boolean => share === 0 || target.zone === zone
    const toSet = (targets: readonly T[]): TargetSet<T> => {
      const set = new TargetSet(this.#balance, targets)
      if (!this.#isRetired) set.index(this.#selection.random)
      return set
    }
    this.#localShare = share
    this.#preferred = toSet(inService.filter(isPreferred))
    this.#remote = toSet(inService.filter((target) => !isPreferred(target)))
    this.#standby = toSet(standby)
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
