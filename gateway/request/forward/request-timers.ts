import { unreachable } from '#shared/assert.ts'

/** `request`: until the response begins. `call`: the deadline of a gRPC call. `attempt`: of one attempt. `hedge`: until a hedge starts. */
export type TimerName = 'request' | 'call' | 'attempt' | 'hedge'

/** The timers of one request, as functions that stop them. Stopping an expired timer does nothing. */
export class RequestTimers {
  #stopRequest: (() => void) | null = null
  #stopCall: (() => void) | null = null
  #stopAttempt: (() => void) | null = null
  #stopHedge: (() => void) | null = null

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
      case 'hedge':
        this.#stopHedge = stop
        break
      default:
        unreachable(name)
    }
  }

  /** Stops the timers of the current attempt and of its hedge. */
  stopAttempt(): void {
    this.#stopAttempt?.()
    this.#stopAttempt = null
    this.#stopHedge?.()
    this.#stopHedge = null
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
