/** Connection deadlines fire up to this late. */
export const DEADLINE_STEP_MS = 20

/** Called when a deadline has passed. */
type DeadlineOwner = { onDeadline(): void }

/** Longest timer delay that Node supports. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** Creates the deadlines of a worker's connections. */
export class Deadlines {
  /** Milliseconds from any fixed moment. */
  readonly now: () => number
  #isClosed = false

  constructor(now: () => number) {
    this.now = now
  }

  /** After `close`, no deadline fires. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Creates a deadline that is not set. */
  create(owner: DeadlineOwner): Deadline {
    return new Deadline(this, owner)
  }

  close(): void {
    this.#isClosed = true
  }
}

/**
 * A reusable deadline. Nearly every request extends one, which only writes a number that the timer checks when it fires. Expires up to
 * DEADLINE_STEP_MS late, never early.
 */
export class Deadline {
  /** When `set` was last called. Saves its owner a reading of the clock. */
  setAtMs = 0
  readonly #deadlines: Deadlines
  readonly #owner: DeadlineOwner
  /** Expiry time. Infinity while it is not set. */
  #at = Number.POSITIVE_INFINITY
  #timer: NodeJS.Timeout | null = null
  #firesAt = Number.POSITIVE_INFINITY

  constructor(deadlines: Deadlines, owner: DeadlineOwner) {
    this.#deadlines = deadlines
    this.#owner = owner
  }

  get isSet(): boolean {
    return this.#at !== Number.POSITIVE_INFINITY
  }

  /** Expires in `ms`, unless it is reset or cleared first. */
  set(ms: number): void {
    this.setAtMs = this.#deadlines.now()
    this.#at = this.setAtMs + ms
    if (this.#at < this.#firesAt) this.#start(ms)
  }

  clear(): void {
    this.#at = Number.POSITIVE_INFINITY
  }

  /** Clears the deadline and stops its timer. */
  remove(): void {
    this.clear()
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    this.#firesAt = Number.POSITIVE_INFINITY
  }

  #start(ms: number): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#firesAt = this.#at
    // Node keeps a list for each duration, so few durations are cheaper.
    const steps = Math.ceil(ms / DEADLINE_STEP_MS)
    this.#timer = setTimeout(
      () => this.#onTimer(),
      Math.min(steps * DEADLINE_STEP_MS, TIMER_MS_MAX),
    )
    this.#timer.unref()
  }

  #onTimer(): void {
    this.#timer = null
    this.#firesAt = Number.POSITIVE_INFINITY
    if (!this.isSet || this.#deadlines.isClosed) return
    const leftMs = this.#at - this.#deadlines.now()
    if (leftMs > 0) {
      this.#start(leftMs)
      return
    }
    this.clear()
    this.#owner.onDeadline()
  }
}
