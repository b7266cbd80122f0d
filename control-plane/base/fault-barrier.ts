import { AsyncLocalStorage } from 'node:async_hooks'
import type { Alarms } from '#shared/base/alarms.ts'
import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { withPrecondition } from '#shared/process/precondition.ts'
import { interceptStrayErrors } from '#shared/process/stray-errors.ts'
import type { Clock } from './clock.ts'

const ALARM = 'internal-error'
/** The alarm is cleared after this long without another exception. */
const QUIET_MS = 3_600_000
/** An exception that repeats is logged once in this time. */
const LOG_AGAIN_MS = 60_000

/** Timers, promises and I/O callbacks inherit the barrier of the code that scheduled them. */
const CURRENT = new AsyncLocalStorage<FaultBarrier | undefined>()

/**
 * Separates consensus from everything that is built on it: the API, listeners of the state, and extensions. An exception behind the
 * barrier raises an alarm. An exception in consensus or storage still stops the node, because its state can no longer be trusted.
 */
export class FaultBarrier {
  readonly #alarms: Alarms
  readonly #logger: Logger
  readonly #clock: Clock
  #logged = { reason: '', atMs: 0 }
  #cancelClearing = (): void => {}

  constructor(alarms: Alarms, logger: Logger, clock: Clock) {
    this.#alarms = alarms
    this.#logger = logger
    this.#clock = clock
  }

  /** Runs `work` behind the barrier, with everything that it schedules. The caller handles what `work` itself throws. */
  enter<T>(work: () => T): T {
    // A listener may be called by the write of a leader task, but is not part of that task.
    return CURRENT.run(this, () => withPrecondition(null, work))
  }

  /** Like `enter`, but also reports what `work` throws. Returns whether it has completed. May be passed on without binding. */
  readonly attempt = (work: () => void): boolean => {
    try {
      this.enter(work)
      return true
    } catch (error) {
      this.report(error)
      return false
    }
  }

  /** Logs an exception that nobody expected, and raises the alarm. */
  report(error: unknown): void {
    const [reason, atMs] = [describeError(error), this.#clock.monotonic()]
    if (reason !== this.#logged.reason || atMs - this.#logged.atMs > LOG_AGAIN_MS) {
      this.#logged = { reason, atMs }
      const stack = error instanceof Error ? error.stack : undefined
      this.#logger.error({ reason, stack }, 'a background task failed')
    }
    const remedy = 'The node keeps running. Report this bug, with the stack trace from its log'
    this.#alarms.raise(ALARM, `A background task failed. ${remedy}: ${reason}`)
    this.#cancelClearing()
    this.#cancelClearing = this.#clock.after(QUIET_MS, () => this.#alarms.clear(ALARM))
  }
}

/** Keeps this process alive when a callback behind a barrier throws, or leaves a rejection unhandled. Returns a function that undoes this. */
export function containBackgroundErrors(): () => void {
  return interceptStrayErrors((error) => {
    const barrier = CURRENT.getStore()
    barrier?.report(error)
    return barrier !== undefined
  })
}

/** Returns the clock for consensus. Its callbacks are never behind a barrier, even if a call of the API has scheduled them. */
export function outsideBarriers(clock: Clock): Clock {
  return {
    ...clock,
    every: (ms, action) => CURRENT.run(undefined, () => clock.every(ms, action)),
    after: (ms, action) => CURRENT.run(undefined, () => clock.after(ms, action)),
    defer: (action) => CURRENT.run(undefined, () => clock.defer(action)),
  }
}
