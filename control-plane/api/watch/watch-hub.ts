import { encodeLine } from '#shared/protocols/watch-protocol.ts'
import type { ApiBounds } from '../bounds.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../../base/clock.ts'
import type { ControlPlane, StateReader } from '../../ports.ts'
import type { Metrics } from '../metrics.ts'
import {
  lineInView,
  RecentChanges,
  type EncodedChange,
  encodeChange,
  type WatchStart,
} from './recent-changes.ts'
import { SharedTexts } from './shared-texts.ts'
import type { WatchView } from './snapshot-text.ts'
import { Watcher, type WatcherNeeds, type WatchSink, type WatchSource } from './watcher.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import { type GroupFeed, GroupFeeds } from './group-feeds.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'

export type WatchHubOptions = {
  readonly plane: Pick<ControlPlane, 'state' | 'onApplied' | 'onReset' | 'notReadyReason'>
  readonly clock: Clock
  readonly logger: Logger
  readonly bounds: ApiBounds
  readonly sealKeys: SealKeys
  readonly metrics: Pick<Metrics, 'onWatcherCutOff'>
  /** Resolves after other waiting work has run. Called between two chunks for a watcher that catches up. */
  readonly yieldToEventLoop: () => Promise<void>
}

/** How often a node checks whether it follows the cluster. */
const STALE_CHECK_MS = 250
/** Watchers are notified only after this time, so that an election does not make them reconnect elsewhere. */
const STALE_AFTER_MS = 1_000

/** All watches of a node. Each applied change is encoded once, and sent to all live watchers in the same turn. */
export class WatchHub implements WatchSource {
  readonly recent: RecentChanges
  readonly texts: SharedTexts
  readonly groups: GroupFeeds
  readonly #options: WatchHubOptions
  readonly #watchers = new Set<Watcher>()
  /** The watchers that have caught up, by their group. Null: those of the whole cluster. */
  readonly #live = new Map<GroupFeed | null, Set<Watcher>>()
  /** The watchers that want the URLs of the members, and the line that they have. */
  readonly #members = { watchers: new Set<Watcher>(), line: '' }
  readonly #stops: (() => void)[]
  #unreadySinceMs: number | null = null
  /** The reason why this node does not follow the cluster, as sent to watchers; null if it does. */
  #stale: string | null = null
  /** The last redacted change by view. All live watchers get the same one in one turn. */
  readonly #redacted = new Map<WatchView, { change: EncodedChange; line: Buffer }>()

  constructor(options: WatchHubOptions) {
    const { plane, clock, bounds } = options
    this.#options = options
    const { revision, hash } = plane.state
    this.recent = new RecentChanges({ revision, hash }, bounds.recentChangesBytesMax)
    this.texts = new SharedTexts(plane, clock, bounds)
    this.groups = new GroupFeeds({
      ...options,
      bytesMax: bounds.groupChangesBytesMax,
      onChange: (feed, change) => this.#deliver(feed, change),
      onReset: (feed) => this.#resetWatchers(feed),
      // In a cluster that does not use groups, gateways then show every revision immediately.
      onUnused: () => this.#bookmark((feed) => feed?.group === DEFAULT_GROUP),
    })
    this.#stops = [
      plane.onApplied((change) => {
        const encoded = encodeChange(change)
        this.recent.push(encoded)
        this.#deliver(null, encoded)
        this.groups.push(change)
      }),
      plane.onReset(() => this.#reset()),
      // Twice as often as guaranteed, so that a late timer does not break the guarantee.
      clock.every(Math.ceil(bounds.bookmarkMs / 2), () => this.#bookmark()),
      clock.every(STALE_CHECK_MS, () => {
        this.#checkStaleness()
        if (this.#members.watchers.size > 0) this.#announceMembers()
      }),
    ]
  }

  get state(): StateReader {
    return this.#options.plane.state
  }

  get clock(): Clock {
    return this.#options.clock
  }

  get queueBytesMax(): number {
    return this.#options.bounds.watcherQueueBytesMax
  }

  get stallMs(): number {
    return this.#options.bounds.watcherStallMs
  }

  get yieldToEventLoop(): () => Promise<void> {
    return this.#options.yieldToEventLoop
  }

  get count(): number {
    return this.#watchers.size
  }

  get bytesQueued(): number {
    let bytes = 0
    for (const watcher of this.#watchers) bytes += watcher.bytesQueued
    return bytes
  }

  /** Throws OVERLOADED if the maximum number of watches is open. */
  assertRoom(): void {
    const { watchersMax } = this.#options.bounds
    if (this.#watchers.size < watchersMax) return
    const detail = `This node already serves ${watchersMax} watches (WATCHERS_MAX).`
    throw new RaftwayError('OVERLOADED', detail)
  }

  /** Starts a watch on a response whose headers were sent. It lasts until either side ends it. */
  open(
    sink: WatchSink,
    from: WatchStart,
    needs: WatcherNeeds,
  ): Pick<Watcher, 'end' | 'reset' | 'mark'> {
    const watcher = new Watcher(sink, this, needs)
    this.#watchers.add(watcher)
    sink.once('close', () => {
      this.#watchers.delete(watcher)
      this.#members.watchers.delete(watcher)
      this.#endLive(watcher)
    })
    if (needs.wantsMembers === true) {
      this.#announceMembers()
      this.#members.watchers.add(watcher)
      watcher.mark(Buffer.from(this.#members.line))
    }
    // The watcher handles its own errors.
    void watcher.start(from)
    return watcher
  }

  encodeLine(change: EncodedChange, view: WatchView): Buffer {
    if (view === 'sealed' || !change.holdsSecrets) return change.line
    const known = this.#redacted.get(view)
    if (known?.change === change) return known.line
    const line = lineInView(change, view, this.state)
    this.#redacted.set(view, { change, line })
    return line
  }

  /** Keeps the recent changes of these groups, and of those that are watched here. */
  keepFeeds(groups: readonly string[]): void {
    const watched = [...this.#watchers].flatMap(({ feed }) => feed?.group ?? [])
    this.groups.keepOnly(new Set([...groups, ...watched]))
  }

  startLiveDelivery(watcher: Watcher, revision: number): void {
    const { feed } = watcher
    this.#live.set(feed, (this.#live.get(feed) ?? new Set<Watcher>()).add(watcher))
    // A returning gateway holds requests until it knows that the remaining revisions do not concern it.
    if (this.#stale !== null || revision < this.#revisionOf(feed))
      watcher.bookmark(this.#bookmarkLine(feed))
  }

  onFailure(error: unknown): void {
    this.#options.logger.error({ error: describeError(error) }, 'a watch failed')
  }

  onCutOff(watcher: Watcher): void {
    this.#endLive(watcher)
    this.#options.metrics.onWatcherCutOff()
    const fields = { bytesQueued: watcher.bytesQueued }
    this.#options.logger.warn(fields, 'a watcher was too slow and was disconnected')
  }

  /** Notifies all watchers that the node is stopping. */
  close(): void {
    for (const stop of this.#stops) stop()
    // A node that was removed may be the only one that a watcher knows.
    this.#announceMembers()
    for (const watcher of this.#watchers) watcher.end('STOPPING', 'this node is stopping')
    this.#live.clear()
    this.texts.forget()
  }

  #reset(): void {
    const { revision, hash } = this.state
    this.recent.restart({ revision, hash })
    this.texts.forget()
    this.#resetWatchers(null)
    this.groups.reload()
  }

  #resetWatchers(feed: GroupFeed | null): void {
    this.#live.delete(feed)
    for (const watcher of this.#watchers) if (watcher.feed === feed) watcher.reset()
  }

  #deliver(feed: GroupFeed | null, change: EncodedChange): void {
    for (const watcher of this.#live.get(feed) ?? []) watcher.deliver(change)
  }

  #endLive(watcher: Watcher): void {
    const live = this.#live.get(watcher.feed)
    live?.delete(watcher)
    if (live?.size === 0) this.#live.delete(watcher.feed)
  }

  #revisionOf(feed: GroupFeed | null): number {
    return feed === null ? this.recent.newest.revision : this.groups.revision
  }

  /** Live watchers have received all changes, so a bookmark is never ahead of them. */
  #bookmark(isDue = (_feed: GroupFeed | null) => true): void {
    for (const [feed, watchers] of this.#live) {
      if (!isDue(feed)) continue
      const line = this.#bookmarkLine(feed)
      for (const watcher of watchers) watcher.bookmark(line)
    }
  }

  #bookmarkLine(feed: GroupFeed | null): Buffer {
    const revision = this.#revisionOf(feed)
    const stale = this.#stale
    return encodeLine({ type: 'bookmark', revision, ...(stale !== null && { stale }) })
  }

  /** Does nothing unless the members have changed. */
  #announceMembers(): void {
    const urls = Array.from(this.state.members.values(), ({ api }) => api).toSorted()
    const line = encodeLine({ type: 'members', urls })
    if (line.toString() === this.#members.line) return
    this.#members.line = line.toString()
    for (const watcher of this.#members.watchers) watcher.mark(line)
  }

  /** Notifies watchers when this node stops or resumes following the cluster. */
  #checkStaleness(): void {
    const { plane, clock } = this.#options
    const reason = plane.notReadyReason()
    const nowMs = clock.monotonic()
    this.#unreadySinceMs = reason === null ? null : (this.#unreadySinceMs ?? nowMs)
    const isStale = this.#unreadySinceMs !== null && nowMs - this.#unreadySinceMs >= STALE_AFTER_MS
    const before = this.#stale
    this.#stale = isStale ? reason : null
    if (this.#stale !== before) this.#bookmark()
  }
}
