import type { Random } from '#shared/random.ts'
import type { ActiveCheck, CompiledTarget } from '#shared/routing/types.ts'
import { recordVerdict } from './health-verdict.ts'
import type { LiveTarget, LiveUpstream, WatchTargets } from '../live-upstreams.ts'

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

/**
 * Active checks. Each target is checked at its interval, counted from its last check, even if the config changes in
 * between.
 */
export function activeChecks(parts: {
  readonly probe: Probe
  readonly now: () => number
  readonly random: Random
}): WatchTargets {
  return (live, onFailure) => {
    const { active } = live.compiled.health
    if (active === null) return () => {}
    const watches = live.targets.map(
      (target) => new TargetWatch(live, { target, active, onFailure }, parts),
    )
    return () => {
      for (const watch of watches) watch.stop()
    }
  }
}

type OnFailure = Parameters<WatchTargets>[1]

class TargetWatch {
  readonly #live: LiveUpstream
  readonly #target: LiveTarget
  readonly #check: ActiveCheck
  readonly #parts: Parameters<typeof activeChecks>[0]
  readonly #onFailure: OnFailure
  readonly #stopped = new AbortController()
  #timer: NodeJS.Timeout | null = null

  constructor(
    live: LiveUpstream,
    asked: {
      readonly target: LiveTarget
      readonly active: ActiveCheck
      readonly onFailure: OnFailure
    },
    parts: Parameters<typeof activeChecks>[0],
  ) {
    this.#live = live
    this.#target = asked.target
    this.#check = asked.active
    this.#parts = parts
    this.#onFailure = asked.onFailure
    const { checkedAtMs } = asked.target.state
    // A config change must not trigger checks immediately: 10,000 changes would flood the target.
    const waitMs = checkedAtMs === null ? 0 : checkedAtMs + asked.active.intervalMs - parts.now()
    this.#after(Math.max(0, waitMs))
  }

  stop(): void {
    this.#stopped.abort()
    if (this.#timer !== null) clearTimeout(this.#timer)
  }

  #after(ms: number): void {
    // `#probe` handles every failure itself.
    this.#timer = setTimeout(() => void this.#probe(), ms)
    this.#timer.unref()
  }

  async #probe(): Promise<void> {
    const { target, state } = this.#target
    const { signal } = this.#stopped
    const limit = AbortSignal.any([signal, AbortSignal.timeout(this.#check.timeoutMs)])
    const failure = await this.#parts.probe(target, this.#check, limit)
    if (signal.aborted) return
    const nowMs = this.#parts.now()
    if (failure !== null) this.#onFailure(this.#target, failure)
    if (recordVerdict(state, this.#check, { failure, nowMs })) this.#live.selector.changed()
    const { intervalMs } = this.#check
    const spread = (this.#parts.random.next() / 0x1_0000_0000 - 0.5) * JITTER
    this.#after(Math.round(intervalMs * (1 + spread)))
  }
}
