import { describeError } from '#shared/base/errors.ts'
import type { DiscoveryOptions } from '#shared/routing/types.ts'
import type { Reply } from '../../http/reply.ts'
import { KnownEndpoints, type Endpoint, type LookupResult } from './known-endpoints.ts'
import type { CreateSource, PolledSource, TargetSources, WatchedSource } from './target-source.ts'
import { CALLS_WAITING_PER_TARGET_MAX } from '../connections/wait-queue.ts'

/** After a restart, how long requests wait for the first lookup before they use the stored addresses, which may be old. */
const FIRST_LOOKUP_MS = 250

/** Starts a repeated lookup within the `PollingBudget`. */
type Pace = (signal: AbortSignal, start: () => void) => void

/** Follows the endpoints of one upstream, by repeated lookups or by a watch, until `stop`. */
export class Discovery {
  readonly options: DiscoveryOptions
  readonly #now: () => number
  readonly #onChange: () => void
  readonly #pace: Pace
  readonly #known: KnownEndpoints
  readonly #stopped = new AbortController()
  readonly #waiting = new Set<() => void>()
  /** Null: the endpoints are watched, or the source is still loading. */
  #polled: PolledSource | null = null
  #watched: WatchedSource | null = null
  #refusal: Reply | null = null
  #timer: NodeJS.Timeout | null = null
  /** The endpoints from before a restart, until they are used or a lookup has found others. */
  #stored: readonly Endpoint[] | null = null
  #hasResult: boolean
  #queriedAtMs = 0
  #isRefreshing = false
  #stopWatch: (() => void) | null = null

  /** `onChange` is called whenever the endpoints change. They are taken over from `before` if it has the same source. */
  constructor(
    options: DiscoveryOptions,
    parts: {
      readonly sources: readonly TargetSources[]
      readonly now: () => number
      readonly onChange: () => void
      readonly pace: Pace
      readonly before?: Discovery | null
    },
  ) {
    this.options = options
    const before = parts.before?.options.source === options.source ? parts.before : null
    this.#known = before ? before.#known : new KnownEndpoints()
    this.#hasResult = this.#known.endpoints !== null
    if (before && before.#stored) this.restoreIfNeeded(before.#stored)
    this.#now = parts.now
    this.#pace = parts.pace
    this.#onChange = parts.onChange
    // `#start` handles every failure itself.
    void this.#start(parts.sources)
  }

  /** Null before the first result. */
  get endpoints(): readonly Endpoint[] | null {
    return this.#known.endpoints
  }

  /** The endpoints to store for the next start. */
  get lastKnown(): readonly Endpoint[] | null {
    return this.#known.endpoints ?? this.#stored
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

  /** Uses the endpoints of an earlier process, unless there is already a result. */
  restore(endpoints: readonly Endpoint[]): void {
    this.#stored = null
    if (this.#known.endpoints !== null || this.#stopped.signal.aborted) return
    this.#known.restore(endpoints)
    this.#hasResult = true
    this.#onChange()
    if (this.#waiting.size > 0) queueMicrotask(() => this.#wake())
  }

  /** Like `restore`, but only if the first lookup is slow, fails, or finds nothing. */
  restoreIfNeeded(endpoints: readonly Endpoint[]): void {
    if (this.#hasResult) return this.restore(endpoints)
    this.#stored = endpoints
    setTimeout(() => this.restore(endpoints), FIRST_LOOKUP_MS).unref()
  }

  /** See `WatchedSource`. */
  get meshCall(): WatchedSource['meshCall'] {
    return this.#watched?.meshCall
  }

  /** Calls `run` after the next result. Returns a function that cancels this. */
  whenKnown(run: () => void): () => void {
    this.#waiting.add(run)
    return () => void this.#waiting.delete(run)
  }

  /** See `KnownEndpoints.noteDown`. */
  noteDown(address: Pick<Endpoint, 'host' | 'port'>): void {
    this.#known.noteDown(address)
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
    this.#timer = setTimeout(() => {
      this.#timer = null
      this.#pace(this.#stopped.signal, () => void this.#poll(source))
    }, this.#adopt(finding))
    this.#timer.unref()
  }

  /** Returns the time until the next lookup. */
  #adopt(finding: LookupResult): number {
    if (this.#stored !== null && finding.type !== 'found') this.restore(this.#stored)
    const ttlMsMin = this.#polled?.intervalMsMin ?? 0
    const { isChanged, refreshAfterMs } = this.#known.update(finding, {
      nowMs: this.#now(),
      ttlMsMin,
      keepMs: this.#polled?.keepMs ?? 0,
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
