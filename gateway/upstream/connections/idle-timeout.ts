/** A close after less idle time is a restart or a crash, not a timeout. */
const IDLE_TIMEOUT_MS_MIN = 200
/** The share of the timeout for which a connection is used. Bun 1.5 closes after anything from 10 to 14 s. */
const USABLE_SHARE = 2 / 3
/** A connection that is still open after this many timeouts disproves the timeout. */
const DISPROOF_FACTOR = 2

/**
 * Learns after how much idle time a target closes connections, because few servers announce it. A request that crosses the close is
 * lost, and a POST cannot be repeated.
 *
 * Pools skip connections that are near the timeout, but leave them open. So the target closes them and confirms the timeout, or they
 * outlive it and show that it was wrong, as after a restart of the target.
 */
export class IdleTimeout {
  readonly #now: () => number
  /** The shortest idle time after which the target closed a connection. */
  #timeoutMs = Infinity

  constructor(now: () => number) {
    this.#now = now
  }

  /** The target has closed a connection on which it sent nothing since that became idle. */
  noteClosed(idleSinceMs: number): void {
    const idleMs = this.#now() - idleSinceMs
    if (idleMs >= IDLE_TIMEOUT_MS_MIN) this.#timeoutMs = Math.min(this.#timeoutMs, idleMs)
  }

  /** An idle connection is still open. */
  noteOpen(idleSinceMs: number): void {
    if (this.#isPast(idleSinceMs, DISPROOF_FACTOR)) this.#timeoutMs = Infinity
  }

  /** Whether the target may be about to close an idle connection. */
  isNear(idleSinceMs: number): boolean {
    return this.#isPast(idleSinceMs, USABLE_SHARE)
  }

  #isPast(idleSinceMs: number, factor: number): boolean {
    return this.#timeoutMs !== Infinity && this.#now() - idleSinceMs > factor * this.#timeoutMs
  }
}
