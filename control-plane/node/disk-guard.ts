import { describeError, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type { FreeSpace, NodeId } from '../ports.ts'
import { assertRoom } from '../storage/disk-space.ts'
import type { Leadership } from './leadership.ts'

/** How often a leader without disk space looks for a successor. */
const HANDOVER_CHECK_MS = 250

export type DiskGuardOptions = {
  readonly space: FreeSpace
  readonly clock: Clock
  readonly logger: Logger
  readonly electionMs: number
  readonly leadership: Leadership
  /** Other voters that recently reported enough disk space. */
  withRoom(): ReadonlySet<NodeId>
  /** Fails all pending writes with this error. */
  failWaiting(error: RaftwayError): void
}

/**
 * Prevents a full disk. Below the reserve, the node accepts no new writes, and a leader hands over to a voter with
 * space. At the hard limit nothing is written until space is free again. A follower stops acknowledging entries. A
 * leader without a successor answers unfinished writes with WRITE_UNCERTAIN.
 */
export class DiskGuard {
  readonly #options: DiskGuardOptions
  readonly #stops: readonly (() => void)[]
  readonly #waiting = new Set<() => void>()
  #handover: Promise<void> | null = null
  #isStopped = false

  constructor(options: DiskGuardOptions) {
    this.#options = options
    this.#stops = [
      options.space.onRoom((room) => {
        if (room !== 'none') this.#wake()
        if (room !== 'plenty') this.#handOver()
      }),
      options.clock.every(HANDOVER_CHECK_MS, () => {
        const room = options.space.level()
        if (room !== 'plenty') this.#handOver()
        if (room === 'none' && this.#handover === null) this.#failWaiting()
      }),
    ]
  }

  /** Call it before a write is admitted. Throws STORAGE_FULL, or NOT_LEADER if a voter with space took over. */
  async admitWrite(): Promise<void> {
    const { space, leadership } = this.#options
    if (space.level() === 'plenty') return
    this.#handOver()
    await this.#handover
    leadership.assertLeading()
    assertRoom(space)
  }

  /** Returns null if log and state may be written now, otherwise a promise that resolves when there is space. */
  untilRoom(): Promise<void> | null {
    if (this.#isStopped || this.#options.space.level() !== 'none') return null
    return new Promise((resolve) => this.#waiting.add(resolve))
  }

  stop(): void {
    this.#isStopped = true
    for (const stop of this.#stops) stop()
    this.#wake()
  }

  /**
   * Pending writes were accepted before the disk was full. They stay in memory, and are written when there is space.
   */
  #failWaiting(): void {
    const detail = 'the disk of the leader is full, and no other voter can lead'
    this.#options.failWaiting(new RaftwayError('WRITE_UNCERTAIN', detail))
  }

  #wake(): void {
    for (const resolve of this.#waiting) resolve()
    this.#waiting.clear()
  }

  #handOver(): void {
    const { leadership, logger, electionMs } = this.#options
    if (this.#handover !== null || !leadership.isLeading) return
    const fit = this.#options.withRoom()
    if (fit.size === 0) return
    this.#handover = leadership
      .transfer(null, 2 * electionMs, fit)
      .then(
        ({ name }) => logger.warn({ to: name }, 'the disk is full: transferred leadership'),
        (error: unknown) =>
          logger.warn({ reason: describeError(error) }, 'leadership could not be transferred'),
      )
      .finally(() => {
        this.#handover = null
      })
  }
}
