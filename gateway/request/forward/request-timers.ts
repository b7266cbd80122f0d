import { unreachable } from '#shared/base/assert.ts'

/** `request`: until the response begins. `call`: the deadline of a gRPC call. `attempt`: of one attempt. */
export type TimerName = 'request' | 'call' | 'attempt'

/** The timers of one request, as functions that stop them. Stopping an expired timer does nothing. */
export class RequestTimers {
  #stopRequest: (() => void) | null = null
  #stopCall: (() => void) | null = null
  #stopAttempt: (() => void) | null = null

  set(name: TimerName, stop: () => void): void {
    switch (name) {
      case 'request':
        this.#stopRequest = stop
        break
      case 'call':
        this.#stopCall = stop
        break
      case 'attempt':
        this.#stopAttempt = stop
        break
      default:
        unreachable(name)
    }
  }

  /** Stops the timer of the current attempt. */
  stopAttempt(): void {
    this.#stopAttempt?.()
    this.#stopAttempt = null
  }

  /** Stops all timers that matter only until the response begins. */
  stopWaiting(): void {
    this.stopAttempt()
    this.#stopRequest?.()
    this.#stopRequest = null
  }

  stopAll(): void {
    this.stopWaiting()
    this.#stopCall?.()
    this.#stopCall = null
  }
}
