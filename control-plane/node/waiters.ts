import { RaftwayError } from '#shared/base/errors.ts'
import type { Clock } from '../base/clock.ts'

type Waiter = {
  readonly until: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/** Lets callers wait until an increasing number reaches a value. */
export class Waiters {
  readonly #clock: Clock
  readonly #waiting = new Set<Waiter>()
  #reached: number

  constructor(clock: Clock, reached: number) {
    this.#clock = clock
    this.#reached = reached
  }

  /** Resolves when the number is at least `until`. Rejects with TIMEOUT, whose message mentions `what`. */
  wait(until: number, timeoutMs: number, what: string): Promise<void> {
    if (this.#reached >= until) return Promise.resolve()
    return new Promise((resolve, reject) => {
      const waiter = { until, resolve: finish(resolve), reject: finish(reject) }
      const cancel = this.#clock.after(timeoutMs, () =>
        waiter.reject(
          new RaftwayError('TIMEOUT', `${what} was not reached within ${timeoutMs} ms`),
        ),
      )
      this.#waiting.add(waiter)
      const waiting = this.#waiting
      function finish<A extends unknown[]>(settle: (...args: A) => void): (...args: A) => void {
        return (...args) => {
          cancel()
          waiting.delete(waiter)
          settle(...args)
        }
      }
    })
  }

  /** Raises the number to `value`. */
  reach(value: number): void {
    if (value <= this.#reached) return
    this.#reached = value
    if (this.#waiting.size === 0) return
    for (const waiter of this.#waiting) if (waiter.until <= value) waiter.resolve()
  }

  /** Rejects all waiting callers. */
  rejectAll(error: Error): void {
    for (const waiter of this.#waiting) waiter.reject(error)
  }
}
