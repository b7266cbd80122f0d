import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type { FreeSpace } from '../ports.ts'
import { compactionPoint, findSurplus } from '../storage/history/retention.ts'
import type { NodeStore } from '../storage/node-store.ts'
import type { Applier } from './applier.ts'
import { ConfirmedTime } from '../base/confirmed-time.ts'
import type { UsageService } from './usage-service.ts'

/** How often a leader looks for unused counts, and how many owners it checks each time. */
const USAGE_CHECK_MS = 5_000
/** The store frees its buffers after this time without writes. The node waits twice as long before it collects garbage. */
export const STORE_REST_MS = 5_000

/** Runs in the background. Compacts the log and the history, drops unused usage counts, and frees memory while there are no writes. */
export class Housekeeping {
  readonly #store: NodeStore
  readonly #space: FreeSpace
  readonly #applier: Applier
  readonly #historyTime: ConfirmedTime
  readonly #logger: Logger
  readonly #stops: (() => void)[]
  /** The applied index at the previous check for idleness. */
  #seenIndex = 0
  #running: Promise<void> = Promise.resolve()

  constructor(options: {
    readonly store: NodeStore
    readonly space: FreeSpace
    readonly applier: Applier
    readonly usage: Pick<UsageService, 'dropUnused'>
    readonly clock: Clock
    readonly logger: Logger
  }) {
    this.#store = options.store
    this.#space = options.space
    this.#applier = options.applier
    const { confirmMs, historyMs } = options.store.retention
    this.#historyTime = new ConfirmedTime(options.clock, Math.min(confirmMs, historyMs))
    const usageTime = new ConfirmedTime(options.clock, confirmMs)
    this.#logger = options.logger
    this.#stops = [
      options.clock.every(options.store.retention.logCheckMs, () =>
        this.#run('log compaction', () => this.#compactLog()),
      ),
      options.clock.every(options.store.retention.historyCheckMs, () =>
        this.#run('history compaction', () => this.#compactHistory()),
      ),
      options.clock.every(USAGE_CHECK_MS, () => {
        const nowMs = usageTime.read()
        if (nowMs !== null && options.space.level() !== 'none') options.usage.dropUnused(nowMs)
      }),
      options.clock.every(STORE_REST_MS, () => this.#run('releasing memory', () => this.#rest())),
    ]
  }

  /** Stops the timers. Resolves when no task is running. */
  async stop(): Promise<void> {
    for (const stop of this.#stops) stop()
    await this.#running
  }

  #run(what: string, work: () => Promise<void>): void {
    if (this.#space.level() === 'none') return
    this.#running = this.#running.then(work).catch((error: unknown) => {
      this.#logger.warn({ err: error }, `${what} failed; it will be retried`)
    })
  }

  /**
   * Compacts the log to half of its limit, so that compaction is rare, and a follower that is slightly behind needs no snapshot.
   * Entries that a member needs next are kept as well. Otherwise they would be gone each time a snapshot arrives.
   */
  async #compactLog(): Promise<void> {
    const { log, retention, neededFrom } = this.#store
    const first = log.firstIndex()
    const held = log.lastIndex() - first + 1
    if (held <= retention.logEntries && log.bytes <= retention.logBytes) return
    const upTo = Math.min(
      this.#applier.index,
      log.lastIndex() - Math.floor(Math.min(held, retention.logEntries) / 2),
      held > retention.logEntriesForMembers || log.bytes > retention.logBytesForMembers
        ? Infinity
        : neededFrom - 1,
    )
    if (upTo >= first) await this.#store.compactLog(upTo)
  }

  async #rest(): Promise<void> {
    const { index } = this.#applier
    if (index === this.#seenIndex) await this.#store.rest()
    this.#seenIndex = index
  }

  async #compactHistory(): Promise<void> {
    const { state } = this.#applier
    const { past, retention } = this.#store
    const oldUpTo = await compactionPoint(past, {
      revision: state.revision,
      nowMs: this.#historyTime.read() ?? -Infinity,
      keep: retention,
      compactedRevision: state.compactedRevision,
    })
    const surplus = await findSurplus(past, retention.historyBytes)
    const upTo = Math.max(oldUpTo, surplus.upTo, state.compactedRevision)
    if (upTo === state.compactedRevision && surplus.forgetUpTo === 0) return
    const displaced = await past.operatorRevision(retention.historyRevisions)
    const forgetUpTo = Math.max(displaced, surplus.forgetUpTo)
    // Updates the readers first, so that none finds a gap.
    state.compactHistory(upTo)
    await this.#store.compactHistory(upTo, forgetUpTo)
  }
}
