// @internal For built-in plugins. It may change in any release.
// General helpers: bounded collections, errors, threads, and work that must not block other requests.

// Collections
export { DecisionCache } from './util/decision-cache.ts'
export { BoundedMap } from '#shared/bounded-map.ts'
export { FairShares } from '#shared/fair-shares.ts'
export { KeptList } from '#shared/process/kept-list.ts'
export { detachBytes, detachText } from '#shared/detach.ts'
export { getOrCreate } from '#shared/get-or-create.ts'

// Errors
export { ISSUES_MAX } from '#shared/limits.ts'
export { VERSION } from '#shared/version.ts'
export { assert, unreachable } from '#shared/assert.ts'
export { backoffMs } from '#shared/backoff.ts'
export { describeError, ERROR_CODES, type ErrorCode } from '#shared/errors.ts'
export { suggest } from '#shared/text/suggest.ts'

// Threads and long work
export { FairQueue } from '#gateway/request/scheduling/fair-queue.ts'
export { getSchedulingKey } from '#gateway/request/scheduling/scheduler.ts'
export { Preparation, whenReady } from './util/preparation.ts'
export { startThread } from './util/start-thread.ts'
export { WORKERS_MAX } from '#shared/limits.ts'
export { PageLocks } from '#shared/process/page-locks.ts'
export { collectGarbage } from '#shared/process/settle-heap.ts'
export { sliced, yieldToEventLoop } from '#shared/process/slices.ts'
export { steadyMs } from '#shared/process/steady-clock.ts'
export { mapInSteps, runToEnd } from '#shared/steps.ts'
