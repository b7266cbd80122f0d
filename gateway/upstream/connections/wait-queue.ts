import type { Deadline, Deadlines } from '../../base/deadlines.ts'
import type { UpstreamFailure } from './upstream-connection.ts'

/**
 * Requests of one worker that wait for a connection to a target, or for its discovery. Further requests get 503 UPSTREAM_BUSY.
 * @limit Upstreams
 */
export const CALLS_WAITING_PER_TARGET_MAX = 1_024
/** Time that a request waits for a connection to its target before it gets 503 UPSTREAM_BUSY. @limit Upstreams */
export const CALL_WAIT_MS_MAX = 10_000

/** A call that can wait for a connection. */
type WaitingCall = {
  /** When the call began to wait, by the worker's clock. */
  waitingSince: number
  onError(failure: UpstreamFailure): void
}

/**
 * Calls that wait for a connection to one target, first in, first out, each for a bounded time. The owner bounds the
 * length. One deadline is enough: the first call has always waited longest.
 */
export class WaitQueue<T extends WaitingCall> {
  readonly #deadlines: Deadlines
  readonly #deadline: Deadline
  readonly #limitMs: number
  readonly #onLate: () => void
  #calls: T[] = []

  constructor(parts: {
    readonly deadlines: Deadlines
    readonly connectMs: number
    /** Called after calls timed out in the queue. */
    readonly onLate: () => void
  }) {
    this.#deadlines = parts.deadlines
    this.#deadline = parts.deadlines.create(this)
    // Longer than the connect timeout, because the error of a failed connect is more informative.
    this.#limitMs = Math.max(CALL_WAIT_MS_MAX, 2 * parts.connectMs)
    this.#onLate = parts.onLate
  }

  get length(): number {
    return this.#calls.length
  }

  add(call: T): void {
    this.#begin(call)
    this.#calls.push(call)
  }

  /** Adds a call at the front: it has already waited once. */
  addFirst(call: T): void {
    this.#begin(call)
    this.#calls.unshift(call)
  }

  /** Removes the first call and returns it. */
  dequeue(): T | undefined {
    return this.#calls.shift()
  }

  dequeueAll(): T[] {
    return this.#calls.splice(0)
  }

  /** Removes a call that was cancelled. */
  forget(call: T): void {
    const at = this.#calls.indexOf(call)
    if (at !== -1) this.#calls.splice(at, 1)
  }

  /** Removes the deadline. The queue cannot be used again. */
  close(): void {
    this.#deadline.remove()
  }

  onDeadline(): void {
    const now = this.#deadlines.now()
    for (;;) {
      const first = this.#calls[0]
      if (first === undefined) break
      const leftMs = first.waitingSince + this.#limitMs - now
      if (leftMs > 0) {
        this.#deadline.set(leftMs)
        break
      }
      this.#calls.shift()
      first.onError({ code: 'UPSTREAM_BUSY', detail: 'no connection became available in time' })
    }
    this.#onLate()
  }

  #begin(call: T): void {
    call.waitingSince = this.#deadlines.now()
    if (this.#calls.length === 0) this.#deadline.set(this.#limitMs)
  }
}
