import type { TargetGuard } from '../../../shared/net/target-guard.ts'
import { CALLS_WAITING_PER_TARGET_MAX } from '../../base/limits.ts'
import type { DiscoveryOptions } from '../../../shared/routing/types.ts'
import { KnownEndpoints, type Endpoint } from './known-endpoints.ts'
import { sourceOf, type Ask } from './sources.ts'

/** Starts discovery for an upstream. `onChange` is called whenever the known endpoints change. */
export type Discover = (options: DiscoveryOptions, onChange: () => void) => Discovery

/** Looks up the endpoints of one upstream repeatedly, until `stop`. */
export class Discovery {
  readonly options: DiscoveryOptions
  readonly #ask: Ask
  readonly #now: () => number
  readonly #onChange: () => void
  readonly #known = new KnownEndpoints()
  readonly #stopped = new AbortController()
  readonly #waiting = new Set<() => void>()
  #timer: NodeJS.Timeout | null = null
  #hasAsked = false

  constructor(
    options: DiscoveryOptions,
    parts: {
      readonly guard: TargetGuard
      readonly now: () => number
      readonly onChange: () => void
    },
  ) {
    this.options = options
    this.#ask = sourceOf(options, parts.guard)
    this.#now = parts.now
    this.#onChange = parts.onChange
    // `#look` handles every failure itself.
    void this.#look()
  }

  /** Null before the first result. */
  get endpoints(): readonly Endpoint[] | null {
    return this.#known.endpoints
  }

  /** Whether a call may wait for the first lookup: it is still in progress, and the queue is not full. */
  get mayWait(): boolean {
    return !this.#hasAsked && this.#waiting.size < CALLS_WAITING_PER_TARGET_MAX
  }

  /** When the endpoints were last confirmed, and why the last lookup failed. */
  get standing(): { readonly foundAtMs: number | null; readonly failure: string | null } {
    return { foundAtMs: this.#known.foundAtMs, failure: this.#known.failure }
  }

  /** Calls `run` after the first lookup. Returns a function that cancels this. */
  whenKnown(run: () => void): () => void {
    this.#waiting.add(run)
    return () => void this.#waiting.delete(run)
  }

  stop(): void {
    this.#stopped.abort()
    if (this.#timer !== null) clearTimeout(this.#timer)
  }

  async #look(): Promise<void> {
    const finding = await this.#ask(this.#stopped.signal)
    if (this.#stopped.signal.aborted) return
    const moment = { nowMs: this.#now(), ttlMsMin: this.options.ttlMsMin }
    const { isChanged, askAfterMs } = this.#known.take(finding, moment)
    this.#hasAsked = true
    if (isChanged) this.#onChange()
    for (const run of this.#waiting) run()
    this.#waiting.clear()
    this.#timer = setTimeout(() => void this.#look(), askAfterMs)
    this.#timer.unref()
  }
}
