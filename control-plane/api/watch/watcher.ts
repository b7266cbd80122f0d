import { encodeLine } from '#shared/protocols/watch-protocol.ts'
import { isRaftwayError, type ErrorCode } from '#shared/base/errors.ts'
import type { Clock } from '../../base/clock.ts'
import type { EncodedChange, RecentChanges, WatchStart } from './recent-changes.ts'
import type { ReplayText } from './replay-text.ts'
import type { SharedTexts } from './shared-texts.ts'
import { type PieceForm, type WatchView } from './snapshot-text.ts'
import type { StateReader } from '../../ports.ts'
import type { GroupFeed, GroupFeeds } from './group-feeds.ts'

/** How long a disconnected watcher may still read the pending data, including the reason. */
const LINGER_MS = 1_000

/** With this many definitions or more, encoding a snapshot takes several milliseconds. */
const LARGE_SNAPSHOT_COUNT = 1_000

/** The output of a watch: a response whose headers were sent. `close` always follows `error`. */
export type WatchSink = {
  /** Bytes that are buffered and not sent yet. */
  readonly writableLength: number
  /** False: wait for `drain` before writing more. */
  write(bytes: Buffer): boolean
  end(bytes: Buffer): void
  destroy(): void
  on(event: 'error', listener: () => void): void
  once(event: 'drain' | 'close', listener: () => void): void
  off(event: 'drain' | 'close', listener: () => void): void
}

/** The data source of a watcher: its hub. */
export type WatchSource = {
  readonly clock: Clock
  readonly state: StateReader
  readonly recent: RecentChanges
  readonly texts: SharedTexts
  readonly queueBytesMax: number
  readonly stallMs: number
  readonly groups: Pick<GroupFeeds, 'pending'>
  readonly yieldToEventLoop: () => Promise<void>
  /** The line of a change in a view. */
  encodeLine(change: EncodedChange, view: WatchView): Buffer
  /** From now on, `deliver` is called for every change, in the turn in which it is applied. */
  startLiveDelivery(watcher: Watcher, revision: number): void
  onFailure(error: unknown): void
  onCutOff(watcher: Watcher): void
}

/** The options of a watcher. */
export type WatcherNeeds = {
  readonly view: WatchView
  /** The group that a gateway watches. It gets a snapshot in place of changes that are no longer in memory. Null: the whole cluster. */
  readonly feed: GroupFeed | null
  /** How a snapshot is written. */
  readonly form: PieceForm
  /** Whether it gets the lines `members`. */
  readonly wantsMembers?: boolean
}

/**
 * An open watch. It first catches up at the client's pace, from a snapshot, the history and recent changes. When
 * nothing is missing, it goes live in the same turn. So no change is lost or repeated.
 */
export class Watcher {
  readonly #sink: WatchSink
  readonly #source: WatchSource
  readonly #needs: WatcherNeeds
  /** Revision of the last change or snapshot that was sent. */
  #at = 0
  #isLive = false
  #mustReset = false
  #isOver = false

  constructor(sink: WatchSink, source: WatchSource, needs: WatcherNeeds) {
    this.#sink = sink
    this.#source = source
    this.#needs = needs
    // Writing to a disconnected client causes an error. The `close` event that follows is handled.
    sink.on('error', () => sink.destroy())
    sink.once('close', () => {
      this.#isOver = true
    })
  }

  get feed(): GroupFeed | null {
    return this.#needs.feed
  }

  get bytesQueued(): number {
    return this.#sink.writableLength
  }

  /** Starts the watch. Never rejects: an error ends this watch, and its client reconnects. */
  async start(from: WatchStart): Promise<void> {
    if (from.type === 'after') this.#at = from.revision
    if (from.type === 'reset') this.#mustReset = true
    try {
      if (from.type === 'snapshot') await this.#sendSnapshot()
      await this.#catchUp()
    } catch (error) {
      this.#source.onFailure(error)
      this.end('INTERNAL', 'the watch failed with an internal error')
    }
  }

  /** Sends a change to a live watcher. Disconnects it if too much data is pending. */
  deliver(change: EncodedChange): void {
    if (!this.#isLive || change.revision <= this.#at) return
    this.#at = change.revision
    this.mark(this.#source.encodeLine(change, this.#needs.view))
  }

  /** Sends a bookmark, unless the watcher is catching up again: a gateway would take it for the revision of its config. */
  bookmark(line: Buffer): void {
    if (this.#isLive) this.mark(line)
  }

  /** Sends a line that is not a change. */
  mark(line: Buffer): void {
    if (this.#isOver) return
    this.#sink.write(line)
    if (this.#sink.writableLength > this.#source.queueBytesMax) this.#cutOff()
  }

  /** The state was replaced, so the watch continues with a snapshot. */
  reset(): void {
    this.#mustReset = true
    if (!this.#isLive) return
    this.#isLive = false
    // `start` handles its own errors.
    void this.start({ type: 'reset' })
  }

  /** Ends the watch with a reason. */
  end(code: ErrorCode, reason: string): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#isLive = false
    this.#sink.end(encodeLine({ type: 'closed', code, reason }))
    this.#sink.once(
      'close',
      this.#source.clock.after(LINGER_MS, () => this.#sink.destroy()),
    )
  }

  async #catchUp(): Promise<void> {
    const { recent } = this.feed ?? this.#source
    while (!this.#isOver) {
      if (this.#mustReset) {
        await this.#startOver(this.#source.state.revision)
        continue
      }
      const missing = recent.since(this.#at)
      if (missing === null) {
        await (this.feed === null ? this.#replay() : this.#startOver(recent.floor.revision))
        continue
      }
      if (missing.length === 0) {
        this.#isLive = true
        this.#source.startLiveDelivery(this, this.#at)
        return
      }
      for (const change of missing) {
        if (this.#isOver || this.#mustReset) break
        this.#at = change.revision
        await this.#send(this.#source.encodeLine(change, this.#needs.view))
      }
    }
  }

  /** Sends changes that are no longer in memory. */
  async #replay(): Promise<void> {
    const { state, texts } = this.#source
    const replay = texts.acquireReplay(this.#needs.view)
    try {
      await this.#sendReplay(replay.text)
    } catch (error) {
      if (!isRaftwayError(error, 'REVISION_COMPACTED')) throw error
      await this.#startOver(state.compactedRevision)
    } finally {
      replay.release()
    }
  }

  async #sendReplay(replay: ReplayText): Promise<void> {
    const { recent, yieldToEventLoop } = this.#source
    while (this.#at < recent.floor.revision) {
      const lines = await replay.after(this.#at, recent.floor)
      if (this.#isOver || this.#mustReset) return
      // Changes are announced before they are on disk, so this replay is retried.
      if (lines === null) return yieldToEventLoop()
      this.#at = lines.until
      await this.#send(lines.text)
      await yieldToEventLoop()
    }
  }

  async #startOver(compacted: number): Promise<void> {
    this.#mustReset = false
    await this.#send(encodeLine({ type: 'compacted', revision: compacted }))
    await this.#sendSnapshot()
  }

  async #sendSnapshot(): Promise<void> {
    const { groups, texts, yieldToEventLoop } = this.#source
    while (this.feed !== null && groups.pending !== null) await groups.pending
    const lent = texts.acquireSnapshot(this.#needs.view, this.#oldestSnapshot(), this.feed?.config)
    const { revision, hash, count } = lent.text
    try {
      await this.#send(encodeLine({ type: 'snapshot', revision, count }))
      for (let at = 0; !this.#isOver; at++) {
        const piece = lent.text.piece(at, this.#needs.form)
        if (piece === null) break
        await this.#send(piece)
        await yieldToEventLoop()
      }
      await this.#send(encodeLine({ type: 'snapshot-end', revision, hash }))
      this.#at = revision
    } finally {
      lent.release()
    }
  }

  /**
   * The oldest revision that a snapshot may have. Gateways that reconnect during writes can share a large snapshot,
   * because later changes are still in memory. They accept no new requests before they have those too. A gateway
   * without a config serves the first one that it gets, so it needs the latest.
   */
  #oldestSnapshot(): number {
    const { state } = this.#source
    const mayShare = this.feed !== null && this.#at > 0 && state.count >= LARGE_SNAPSHOT_COUNT
    return mayShare ? this.feed.recent.floor.revision : state.revision
  }

  /** Sends data at the client's pace. Disconnects a client that reads nothing for too long. */
  async #send(bytes: Buffer): Promise<void> {
    if (this.#isOver || this.#sink.write(bytes)) return
    const { promise, resolve } = Promise.withResolvers<void>()
    const cancel = this.#source.clock.after(this.#source.stallMs, () => this.#cutOff())
    this.#sink.once('drain', resolve)
    this.#sink.once('close', resolve)
    await promise
    cancel()
    this.#sink.off('drain', resolve)
    this.#sink.off('close', resolve)
  }

  #cutOff(): void {
    this.#source.onCutOff(this)
    this.end('WATCHER_TOO_SLOW', 'the watcher did not keep up')
  }
}
