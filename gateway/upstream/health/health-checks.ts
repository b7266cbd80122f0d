import type { Random } from '#shared/base/random.ts'
import type { ActiveCheck, CompiledTarget } from '#shared/routing/types.ts'
import { recordVerdict } from './health-verdict.ts'
import type { PollingBudget } from '../polling-budget.ts'
import type { TargetState } from '../target-state.ts'

/**
 * Checks a target once. Returns null if it is healthy, or else the reason. Ends with `signal`. Never rejects because of
 * the target.
 */
export type Probe = (
  target: CompiledTarget,
  check: ActiveCheck,
  signal: AbortSignal,
) => Promise<string | null>

/** Share of the interval by which checks vary, so that many upstreams and workers do not check simultaneously. */
const JITTER = 0.1

/** What checks use of a live upstream. */
type CheckedUpstream = {
  readonly compiled: { readonly key: string }
  readonly targets: readonly { readonly target: CompiledTarget; readonly state: TargetState }[]
  readonly selector: { changed(): void }
}

/** The dependencies of active checks. */
export type CheckDependencies<Live extends CheckedUpstream> = {
  readonly probe: Probe
  readonly budget: PollingBudget
  readonly now: () => number
  readonly random: Random
  readonly onFailure: (live: Live, target: Live['targets'][number], reason: string) => void
}

/** The checks of one target. The other members are those of the newest version of its upstream. */
type Watch<Live extends CheckedUpstream> = {
  readonly stopped: AbortController
  /** Null while a check waits for its turn, or is under way. */
  timer: NodeJS.Timeout | null
  live: Live
  target: Live['targets'][number]
  check: ActiveCheck
}

/** Identifies what a check asks of a target. Its results stay valid while this is the same, whatever its times and thresholds. */
export function probeKey(check: ActiveCheck | null): string | null {
  const timing = { intervalMs: 0, timeoutMs: 0, unhealthyAfter: 0, healthyAfter: 0 }
  return check && JSON.stringify({ ...check, ...timing })
}

/** The active checks of one upstream. They outlive its versions, so a change neither causes a check nor aborts one. */
export class ActiveChecks<Live extends CheckedUpstream> {
  readonly #dependencies: CheckDependencies<Live>
  readonly #watches = new Map<TargetState, Watch<Live>>()

  constructor(dependencies: CheckDependencies<Live>) {
    this.#dependencies = dependencies
  }

  /** Checks the targets of this version from now on. New ones are checked at once. */
  follow(live: Live, check: ActiveCheck): void {
    this.#stopAllBut(new Set(live.targets.map(({ state }) => state)))
    for (const target of live.targets) {
      const known = this.#watches.get(target.state)
      const isDue =
        known === undefined || (known.timer !== null && known.check.intervalMs !== check.intervalMs)
      const watch = Object.assign(known ?? { stopped: new AbortController(), timer: null }, {
        live,
        target,
        check,
      })
      this.#watches.set(target.state, watch)
      if (isDue) this.#schedule(watch, check.intervalMs)
    }
  }

  stop(): void {
    this.#stopAllBut(new Set())
  }

  #stopAllBut(kept: ReadonlySet<TargetState>): void {
    for (const [state, { stopped, timer }] of this.#watches) {
      if (kept.has(state)) continue
      stopped.abort()
      clearTimeout(timer ?? undefined)
      this.#watches.delete(state)
    }
  }

  /** The interval counts from the last check. */
  #schedule(watch: Watch<Live>, intervalMs: number): void {
    const { checkedAtMs } = watch.target.state
    const waitMs = checkedAtMs === null ? 0 : checkedAtMs + intervalMs - this.#dependencies.now()
    clearTimeout(watch.timer ?? undefined)
    const onDue = (): void => {
      const { live, stopped } = watch
      watch.timer = null
      // `#probe` handles every failure itself.
      this.#dependencies.budget.run(
        live.compiled.key,
        stopped.signal,
        () => void this.#probe(watch),
      )
    }
    watch.timer = setTimeout(onDue, Math.max(0, Math.round(waitMs))).unref()
  }

  async #probe(watch: Watch<Live>): Promise<void> {
    const { now, onFailure, probe, random } = this.#dependencies
    const { signal } = watch.stopped
    const limit = AbortSignal.any([signal, AbortSignal.timeout(watch.check.timeoutMs)])
    const failure = await probe(watch.target.target, watch.check, limit)
    if (signal.aborted) return
    const { check, live, target } = watch
    const { isUnproven } = target.state
    if (failure !== null) onFailure(live, target, failure)
    if (recordVerdict(target.state, check, { failure, nowMs: now() }) || isUnproven)
      live.selector.changed()
    this.#schedule(watch, check.intervalMs * (1 + (random.fraction() - 0.5) * JITTER))
  }
}
