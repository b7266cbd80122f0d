import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type { ScrubReport } from '../ports.ts'
import type { Pace } from './table-check.ts'

/** Pause between two passes while there is damage that could not be healed. */
const SCRUB_RETRY_MS = 60_000
/** Size of one read. */
const SCRUB_PIECE_BYTES = 256 * 1024

/** A check for one kind of stored data. */
export type ScrubCheck = {
  /** Its name in log messages. */
  readonly what: string
  /** Describes the damage, or returns null. */
  find(pace: Pace): Promise<string | null>
  /** Tries to repair the damage. The next pass shows whether that worked. */
  heal(detail: string): Promise<void>
}

/** Ends a running check. */
class ScrubAborted extends Error {}

/**
 * Reads all stored data repeatedly and slowly, so that damage is found while other members still have intact copies. Each pass reads
 * at a limited rate, followed by a pause.
 */
export class Scrub {
  readonly #checks: readonly ScrubCheck[]
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #bytesPerSecond: number
  readonly #restMs: number
  readonly #running: Promise<void>
  /** Bytes read since the last pause. */
  #unpacedBytes = 0
  #bytes = 0
  #passes = 0
  #damages = 0
  /** Checks whose latest run found damage that is not repaired. */
  readonly #damaged = new Set<string>()
  #isStopped = false
  #wake: () => void = () => {}

  /** The first pass starts after `restMs`, because startup has just verified the data. */
  constructor(options: {
    readonly checks: readonly ScrubCheck[]
    readonly bytesPerSecond: number
    readonly restMs: number
    readonly clock: Clock
    readonly logger: Logger
  }) {
    this.#checks = options.checks
    this.#bytesPerSecond = options.bytesPerSecond
    this.#restMs = options.restMs
    this.#clock = options.clock
    this.#logger = options.logger
    this.#running = this.#run()
  }

  get report(): ScrubReport {
    const isDamaged = this.#damaged.size > 0
    return { bytes: this.#bytes, passes: this.#passes, damages: this.#damages, isDamaged }
  }

  /** Resolves when nothing is being read. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#wake()
    await this.#running
  }

  async #run(): Promise<void> {
    for (;;) {
      const restMs =
        this.#damaged.size === 0 ? this.#restMs : Math.min(this.#restMs, SCRUB_RETRY_MS)
      await this.#pause(restMs)
      if (this.#isStopped) return
      for (const check of this.#checks) await this.#carryOut(check)
      if (this.#isStopped) return
      this.#passes++
    }
  }

  /** Never rejects. */
  async #carryOut(check: ScrubCheck): Promise<void> {
    const { what } = check
    try {
      const detail = await check.find((bytes) => this.#pace(bytes))
      if (detail === null) {
        if (this.#damaged.delete(what))
          this.#logger.warn({ audit: true, what }, 'damaged data on disk was repaired')
        return
      }
      if (!this.#damaged.has(what)) this.#damages++
      this.#damaged.add(what)
      this.#logger.error({ audit: true, what, detail }, 'data on disk is DAMAGED')
      await check.heal(detail)
    } catch (error) {
      if (error instanceof ScrubAborted) return
      this.#logger.warn(
        { what, reason: describeError(error) },
        'data on disk could not be checked; it will be retried',
      )
    }
  }

  async #pace(bytes: number): Promise<void> {
    this.#bytes += bytes
    this.#unpacedBytes += bytes
    if (this.#unpacedBytes >= SCRUB_PIECE_BYTES) {
      const owedMs = (this.#unpacedBytes * 1_000) / this.#bytesPerSecond
      this.#unpacedBytes = 0
      await this.#pause(owedMs)
    }
    if (this.#isStopped) throw new ScrubAborted()
  }

  /** `stop` ends it early. */
  #pause(ms: number): Promise<void> {
    if (this.#isStopped) return Promise.resolve()
    return new Promise((resolve) => {
      const over = (): void => {
        cancel()
        this.#wake = () => {}
        resolve()
      }
      const cancel = this.#clock.after(ms, over)
      this.#wake = over
    })
  }
}
