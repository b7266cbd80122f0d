import type { Alarms } from '#shared/base/alarms.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { AWAY_MS_MAX } from '#shared/base/bounds.ts'
import type { KeptList } from '#shared/process/kept-list.ts'
import type { Clock } from '../base/clock.ts'
import type { ControlPlane } from '../ports.ts'

const ALARM = 'no-leader'
const CHECK_MS = 1_000
/** How often the time of the last leader is written. After a crash, the period is shorter by up to that much. */
const SAVE_MS = 60_000

type LeaderlessPeriodOptions = {
  readonly plane: Pick<ControlPlane, 'identity' | 'leader' | 'self' | 'node'>
  readonly clock: Pick<Clock, 'every' | 'monotonic' | 'now'>
  readonly alarms: Alarms
  /** The length of the period. */
  readonly graceMs: number
  /** How long an election may take. */
  readonly leaderWaitMs: number
  readonly file: KeptList<number>
}

/**
 * The time during which a node without a leader still serves gateways and other callers. Such a node has a whole config, but may have missed that a token
 * or a key was revoked. The period counts from its last contact with a leader, so a restart does not extend it.
 */
export class LeaderlessPeriod {
  readonly #options: LeaderlessPeriodOptions
  /** When this node last knew a leader, in milliseconds since 1970. */
  #ledAtMs: number
  /** The same by the monotonic clock, or the start of this process. */
  #ledAt: number
  #savedAt = Number.NEGATIVE_INFINITY
  #stop = (): void => {}

  constructor(options: LeaderlessPeriodOptions) {
    this.#options = options
    this.#ledAtMs = options.clock.now()
    this.#ledAt = options.clock.monotonic()
  }

  async open(): Promise<void> {
    const { file, clock } = this.#options
    const [savedMs = Infinity] = await file.read()
    this.#ledAtMs = Math.min(this.#ledAtMs, savedMs)
    this.#stop = clock.every(CHECK_MS, () => this.#check())
  }

  /** Resolves when the time of the last leader is on disk. */
  async close(): Promise<void> {
    this.#stop()
    if (this.#options.plane.identity !== null) await this.#options.file.write([this.#ledAtMs])
  }

  /** Whether this node has no leader, and the period has ended. */
  get isOver(): boolean {
    return this.#isLeaderless && this.#options.clock.now() >= this.#endMs
  }

  /**
   * Waits for an election in progress. Resolves with null if there is a leader, and otherwise with the end of the period, in
   * milliseconds since 1970. Rejects with NO_LEADER if it has ended.
   */
  async admit(): Promise<number | null> {
    const { plane, clock, leaderWaitMs } = this.#options
    const leftMs = this.#ledAt + CHECK_MS + leaderWaitMs - clock.monotonic()
    if (this.#isLeaderless && leftMs > 0) {
      await plane.node.waitForLeader(Math.min(leftMs, leaderWaitMs)).catch((error: unknown) => {
        if (!isRaftwayError(error, 'NO_LEADER', 'TIMEOUT')) throw error
      })
    }
    if (!this.#isLeaderless) return null
    this.#options.alarms.raise(ALARM, this.#describe())
    if (clock.now() < this.#endMs) return this.#endMs
    throw new RaftwayError('NO_LEADER', this.#describe())
  }

  get #isLeaderless(): boolean {
    const { plane } = this.#options
    return plane.identity !== null && plane.leader() === null
  }

  get #endMs(): number {
    return this.#ledAtMs + this.#options.graceMs
  }

  #check(): void {
    const { plane, clock, alarms, file } = this.#options
    if (this.#isLeaderless) {
      if (clock.monotonic() - this.#ledAt >= AWAY_MS_MAX) alarms.raise(ALARM, this.#describe())
      return
    }
    this.#ledAt = clock.monotonic()
    // A node that is still starting has no identity yet.
    if (plane.identity === null) return
    this.#ledAtMs = clock.now()
    alarms.clear(ALARM)
    if (this.#ledAt - this.#savedAt < SAVE_MS) return
    this.#savedAt = this.#ledAt
    // It never rejects.
    void file.write([this.#ledAtMs])
  }

  #describe(): string {
    const { plane, clock } = this.#options
    const [since, end] = [this.#ledAtMs, this.#endMs].map((ms) => new Date(ms).toISOString())
    const effect =
      clock.now() < this.#endMs
        ? `Until ${end} (--leaderless-grace), it accepts enrolled gateways and reusable tokens`
        : 'It accepts no gateways and serves no data, because --leaderless-grace has ended'
    return (
      `${plane.self.name} has had no leader since ${since}, and may have missed revocations. ${effect}. Reconnect it to a majority ` +
      'of the voters. If they are permanently lost, use "raftway server recover".'
    )
  }
}
