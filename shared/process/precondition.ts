import { AsyncLocalStorage } from 'node:async_hooks'

const CURRENT = new AsyncLocalStorage<(() => void) | null>()

/**
 * Runs `work` and everything that it schedules with a check that precedes each of its HTTP requests. If the check throws, the
 * request fails with that error, and nothing is sent. Null removes an inherited check.
 */
export function withPrecondition<T>(check: (() => void) | null, work: () => T): T {
  return CURRENT.run(check, work)
}

/** Throws if the precondition of the current work no longer holds. */
export function assertPrecondition(): void {
  CURRENT.getStore()?.()
}
