import type { TargetGuard } from '#shared/net/target-guard.ts'
import { CALLS_WAITING_PER_TARGET_MAX } from '../../base/limits.ts'
import { describeError } from '#shared/errors.ts'
import type { DiscoveryOptions, ServiceOptions } from '#shared/routing/types.ts'
import { KnownEndpoints, type Endpoint, type Finding } from './known-endpoints.ts'
import type * as watches from './namespace-watch.ts'
import { sourceOf, type Ask } from './sources.ts'

/** Shortest time between a DNS lookup and one that a failed connection causes. @limit Upstreams */
const DNS_REFRESH_MS_MIN = 250

/** Kept, because thousands of upstreams may start at once, and each `import` resolves the path again. */
let namespaceWatch: Promise<typeof watches> | undefined

/** Starts discovery for an upstream. `onChange` is called whenever the known endpoints change. */
export type Discover = (options: DiscoveryOptions, onChange: () => void) => Discovery

/** Follows the endpoints of one upstream, by repeated lookups or by a watch, until `stop`. */
export class Discovery {
  readonly options: DiscoveryOptions
  /** Null: the endpoints are watched. */
  readonly #ask: Ask | null
  readonly #now: () => number
  readonly #onChange: () => void
  readonly #known = new KnownEndpoints()
  readonly #stopped = new AbortController()
  readonly #waiting = new Set<() => void>()
  #timer: NodeJS.Timeout | null = null
  #hasAsked = false
  #askedAtMs = 0
  #isRefreshing = false
  #stopWatch: (() => void) | null = null

  constructor(
    options: DiscoveryOptions,
    parts: {
      readonly guard: TargetGuard
      readonly now: () => number
      readonly onChange: () => void
      /** Default: the service account of the pod. */
      readonly kubeconfig?: string | null
    },
  ) {
    this.options = options
    this.#ask = options.type === 'kubernetes' ? null : sourceOf(options, parts.guard)
    this.#now = parts.now
    this.#onChange = parts.onChange
    // Both handle every failure themselves.
    if (options.type === 'kubernetes') void this.#watch(options, parts.kubeconfig ?? null)
    else void this.#look()
  }

  /** Null before the first result. */
  get endpoints(): readonly Endpoint[] | null {
    return this.#known.endpoints
  }

  /** Whether a call may wait for the first lookup: it is still in progress, and the queue is not full. */
  get mayWait(): boolean {
    return !this.#hasAsked && this.#waiting.size < CALLS_WAITING_PER_TARGET_MAX
  }

  /** Whether a lookup that a failed connection caused is in progress. */
  get isRefreshing(): boolean {
    return this.#isRefreshing
  }

  /** When the endpoints were last confirmed, and why the last lookup failed. */
  get standing(): { readonly foundAtMs: number | null; readonly failure: string | null } {
    const { foundAtMs, failure } = this.#known
    // A working watch is always up to date.
    const isCurrent = this.#ask === null && foundAtMs !== null && failure === null
    return { foundAtMs: isCurrent ? this.#now() : foundAtMs, failure }
  }

  /** Calls `run` after the next result. Returns a function that cancels this. */
  whenKnown(run: () => void): () => void {
    this.#waiting.add(run)
    return () => void this.#waiting.delete(run)
  }

  /** A connection failed, so its address may be outdated: queries DNS again, without waiting for the TTL. */
  refresh(): void {
    // A DNS server that fails keeps its backoff.
    if (this.options.type !== 'dns' || this.#timer === null || this.#known.failure !== null) return
    if (this.#now() - this.#askedAtMs < DNS_REFRESH_MS_MIN) return
    clearTimeout(this.#timer)
    this.#isRefreshing = true
    // `#look` handles every failure itself.
    void this.#look()
  }

  stop(): void {
    this.#stopped.abort()
    this.#stopWatch?.()
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    // Waiting calls continue with the upstream that replaces this one.
    this.#hasAsked = true
    this.#isRefreshing = false
    if (this.#waiting.size > 0) queueMicrotask(() => this.#wake())
  }

  async #look(): Promise<void> {
    this.#timer = null
    this.#askedAtMs = this.#now()
    const finding = await this.#ask?.(this.#stopped.signal)
    if (finding === undefined || this.#stopped.signal.aborted) return
    this.#timer = setTimeout(() => void this.#look(), this.#take(finding))
    this.#timer.unref()
  }

  async #watch(service: ServiceOptions, kubeconfig: string | null): Promise<void> {
    try {
      const { watchService } = await (namespaceWatch ??= import('./namespace-watch.ts'))
      if (this.#stopped.signal.aborted) return
      this.#stopWatch = watchService(service, kubeconfig, (finding) => void this.#take(finding))
    } catch (error) {
      this.#take({ type: 'failed', reason: describeError(error) })
    }
  }

  /** Returns the time until the next lookup. */
  #take(finding: Finding): number {
    const ttlMsMin = this.options.type === 'kubernetes' ? 0 : this.options.ttlMsMin
    const { isChanged, askAfterMs } = this.#known.take(finding, { nowMs: this.#now(), ttlMsMin })
    this.#hasAsked = true
    this.#isRefreshing = false
    if (isChanged) this.#onChange()
    // A watch may report a failure right after its endpoints, and the waiting calls should see both.
    if (this.#waiting.size > 0) queueMicrotask(() => this.#wake())
    return askAfterMs
  }

  #wake(): void {
    // A call that waits again belongs to the next result.
    for (const run of Array.from(this.#waiting)) if (this.#waiting.delete(run)) run()
  }
}
