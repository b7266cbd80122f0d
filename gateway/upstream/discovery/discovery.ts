import { CALLS_WAITING_PER_TARGET_MAX } from '../../base/limits.ts'
import { describeError } from '#shared/errors.ts'
import type { DiscoveryOptions } from '#shared/routing/types.ts'
import type { Reply } from '../../http/reply.ts'
import { KnownEndpoints, type Endpoint, type LookupResult } from './known-endpoints.ts'
import type { CreateSource, PolledSource, TargetSources, WatchedSource } from './target-source.ts'

/** Starts discovery for an upstream. `onChange` is called whenever the known endpoints change. */
export type Discover = (options: DiscoveryOptions, onChange: () => void) => Discovery

/** Follows the endpoints of one upstream, by repeated lookups or by a watch, until `stop`. */
export class Discovery {
  readonly options: DiscoveryOptions
  readonly #now: () => number
  readonly #onChange: () => void
  readonly #known = new KnownEndpoints()
  readonly #stopped = new AbortController()
  readonly #waiting = new Set<() => void>()
  /** Null: the endpoints are watched, or the source is still loading. */
  #polled: PolledSource | null = null
  #watched: WatchedSource | null = null
  #refusal: Reply | null = null
  #timer: NodeJS.Timeout | null = null
  #hasResult = false
  #queriedAtMs = 0
  #isRefreshing = false
  #stopWatch: (() => void) | null = null

  constructor(
    options: DiscoveryOptions,
    parts: {
      readonly sources: readonly TargetSources[]
      readonly now: () => number
      readonly onChange: () => void
    },
  ) {
    this.options = options
    this.#now = parts.now
    this.#onChange = parts.onChange
    // `#start` handles every failure itself.
    void this.#start(parts.sources)
  }

  /** Null before the first result. */
  get endpoints(): readonly Endpoint[] | null {
    return this.#known.endpoints
  }

  /** Whether a call may wait for the first lookup: it is still in progress, and the queue is not full. */
  get mayWait(): boolean {
    return !this.#hasResult && this.#waiting.size < CALLS_WAITING_PER_TARGET_MAX
  }

  /** Whether a lookup that a failed connection caused is in progress. */
  get isRefreshing(): boolean {
    return this.#isRefreshing
  }

  /** When the endpoints were last confirmed, and why the last lookup failed. */
  get standing(): { readonly foundAtMs: number | null; readonly failure: string | null } {
    const { foundAtMs, failure } = this.#known
    // A working watch is always up to date.
    const isCurrent = this.#polled === null && foundAtMs !== null && failure === null
    return { foundAtMs: isCurrent ? this.#now() : foundAtMs, failure }
  }

  /** The reply that the source has given for requests without a target. Null: the usual one. */
  get refusal(): Reply | null {
    return this.#refusal
  }

  /** See `WatchedSource`. */
  onFailedRequest(status: number): void {
    this.#watched?.onFailedRequest?.(status)
  }

  /** Calls `run` after the next result. Returns a function that cancels this. */
  whenKnown(run: () => void): () => void {
    this.#waiting.add(run)
    return () => void this.#waiting.delete(run)
  }

  /** A connection failed, so its address may be outdated: queries the source again, without waiting for the TTL. */
  refresh(): void {
    const source = this.#polled
    // A source that fails keeps its backoff.
    if (source?.refreshMsMin === undefined || this.#timer === null || this.#known.failure !== null)
      return
    if (this.#now() - this.#queriedAtMs < source.refreshMsMin) return
    clearTimeout(this.#timer)
    this.#isRefreshing = true
    // `#poll` never rejects.
    void this.#poll(source)
  }

  stop(): void {
    this.#stopped.abort()
    this.#stopWatch?.()
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    // Waiting calls continue with the upstream that replaces this one.
    this.#hasResult = true
    this.#isRefreshing = false
    if (this.#waiting.size > 0) queueMicrotask(() => this.#wake())
  }

  async #start(sources: readonly TargetSources[]): Promise<void> {
    const { provider, options, portDefault } = this.options
    const byName: Partial<Record<string, CreateSource<unknown>>> = Object.assign({}, ...sources)
    try {
      const source = await byName[provider]?.(options, portDefault)
      if (this.#stopped.signal.aborted) return
      if (source === undefined) throw new Error('this gateway lacks the provider in `discover`')
      if (source.type === 'poll') return await this.#poll((this.#polled = source))
      this.#watched = source
      this.#stopWatch = source.watch((each) => void this.#adopt(each))
    } catch (error) {
      this.#adopt({ type: 'failed', reason: describeError(error) })
    }
  }

  async #poll(source: PolledSource): Promise<void> {
    this.#timer = null
    this.#queriedAtMs = this.#now()
    const finding = await source.query(this.#stopped.signal)
    if (this.#stopped.signal.aborted) return
    this.#timer = setTimeout(() => void this.#poll(source), this.#adopt(finding))
    this.#timer.unref()
  }

  /** Returns the time until the next lookup. */
  #adopt(finding: LookupResult): number {
    const ttlMsMin = this.#polled?.intervalMsMin ?? 0
    const { isChanged, refreshAfterMs } = this.#known.update(finding, {
      nowMs: this.#now(),
      ttlMsMin,
    })
    this.#refusal = (finding.type === 'failed' && finding.refusal) || null
    this.#hasResult = true
    this.#isRefreshing = false
    if (isChanged) this.#onChange()
    // A watch may report a failure right after its endpoints, and the waiting calls should see both.
    if (this.#waiting.size > 0) queueMicrotask(() => this.#wake())
    return refreshAfterMs
  }

  #wake(): void {
    // A call that waits again belongs to the next result.
    for (const run of Array.from(this.#waiting)) if (this.#waiting.delete(run)) run()
  }
}
