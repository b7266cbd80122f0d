import type { Logger } from '#shared/base/logger.ts'

/** At start with a saved config: how long to wait for a node's first response. */
const FIRST_RESPONSE_MS_MAX = 1_000
/** Total time that requests may wait for a missed config, until the gateway has caught up once. */
const CATCH_UP_MS_MAX = 5_000

export type CatchUpDependencies = {
  /** Holds new requests back, or releases them. */
  hold(isHeld: boolean): void
  /** The workers serve the config of the node. Optional. */
  onCaughtUp?(): void
  readonly logger: Logger
}

/**
 * Decides when new requests must wait for a newer config. A gateway that was cut off may have missed that a key was
 * revoked. So when a node responds, the gateway first loads what it missed. Without a node it keeps serving. A node
 * that never sends its newer config delays requests only once.
 */
export class CatchUp {
  readonly #dependencies: CatchUpDependencies
  /** The revision that every worker serves. Null before the first one. */
  #served: number | null = null
  /** The missing config: at least this revision, and different from `from`. */
  #missing: { readonly revision: number; readonly from: number | null } | null = null
  #isHeld = false
  /** Runs while requests are held and clients can connect. */
  #timer: NodeJS.Timeout | null = null
  #isListening = false
  /** The rest of CATCH_UP_MS_MAX, and the time of that value. */
  #leftMs = CATCH_UP_MS_MAX
  #countedAtMs = 0

  constructor(dependencies: CatchUpDependencies) {
    this.#dependencies = dependencies
  }

  /** The gateway starts, with the revision of a saved config or without one (null). */
  started(revision: number | null): void {
    this.#served = revision
    if (revision !== null) this.#hold(FIRST_RESPONSE_MS_MAX)
  }

  /** Clients can connect. From now on the time that requests wait is limited. */
  listening(): void {
    this.#isListening = true
    if (this.#isHeld) this.#hold(this.#missing === null ? FIRST_RESPONSE_MS_MAX : CATCH_UP_MS_MAX)
  }

  /**
   * A node responded. `revision` is its newest one, or null if it reports none. `isAstray`: the gateway's config does not exist in the
   * cluster.
   */
  onResponse(revision: number | null, isAstray: boolean): void {
    const served = this.#served
    if (served === null) return
    if (revision === null || (revision === served && !isAstray)) {
      this.#caughtUp()
      return
    }
    // A cluster restored from a backup has a lower revision.
    this.#missing = { revision, from: isAstray ? null : served }
    this.#hold(CATCH_UP_MS_MAX)
  }

  /** Every worker serves this revision. */
  applied(revision: number): void {
    this.#served = revision
    const missing = this.#missing
    if (missing === null || revision < missing.revision || revision === missing.from) return
    this.#caughtUp()
  }

  /** No node responds, or the gateway stops. */
  alone(): void {
    this.#missing = null
    this.#release()
  }

  #caughtUp(): void {
    this.#dependencies.onCaughtUp?.()
    this.#missing = null
    this.#release()
    this.#leftMs = CATCH_UP_MS_MAX
  }

  #hold(longestMs: number): void {
    this.#count()
    const forMs = Math.min(this.#leftMs, longestMs)
    if (forMs <= 0) return this.#abandon()
    if (this.#isListening) this.#timer = setTimeout(() => this.#abandon(), forMs)
    if (!this.#isHeld) this.#dependencies.hold(true)
    this.#isHeld = true
  }

  #abandon(): void {
    const wasHeld = this.#isHeld
    this.#release()
    if (!wasHeld || this.#missing === null) return
    const fields = { revision: this.#served, newest: this.#missing.revision }
    const text = 'a node has a newer config, but has not sent it: serving the previous one'
    this.#dependencies.logger.warn(fields, text)
  }

  #release(): void {
    if (!this.#isHeld) return
    this.#count()
    this.#isHeld = false
    this.#dependencies.hold(false)
  }

  /** Stops the timer and subtracts the time that requests have waited. */
  #count(): void {
    const nowMs = performance.now()
    if (this.#timer !== null) {
      clearTimeout(this.#timer)
      this.#timer = null
      this.#leftMs -= nowMs - this.#countedAtMs
    }
    this.#countedAtMs = nowMs
  }
}
