// @internal For built-in plugins. It may change in any release.
// General helpers: bounded collections, errors, threads, and work that must not block other requests.

// Collections
export { DecisionCache } from './util/decision-cache.ts'
export { BoundedMap } from '#shared/base/bounded-map.ts'
export { FairShares } from '#shared/base/fair-shares.ts'
export { KeptList } from '#shared/process/kept-list.ts'
export { detachBytes, detachText } from '#shared/base/detach.ts'
export { getOrCreate } from '#shared/base/get-or-create.ts'

// Errors
export { ISSUES_MAX } from '#shared/base/bounds.ts'
export { VERSION } from '#shared/base/version.ts'
export { assert, unreachable } from '#shared/base/assert.ts'
export { backoffMs } from '#shared/base/backoff.ts'
export { describeError, ERROR_CODES, type ErrorCode } from '#shared/base/errors.ts'
export { suggest } from '#shared/text/suggest.ts'

// Threads and long work
export { FairQueue, type SchedulingKey } from '#gateway/request/scheduling/fair-queue.ts'
export { getSchedulingKey } from '#gateway/request/scheduling/scheduler.ts'
export { Preparation, whenReady } from './util/preparation.ts'
export { startThread } from './util/start-thread.ts'
export { WORKERS_MAX } from '#shared/base/bounds.ts'
export { PageLocks } from '#gateway/base/page-locks.ts'
export { collectGarbage } from '#shared/process/settle-heap.ts'
export { sliced, yieldToEventLoop } from '#shared/process/slices.ts'
export { steadyMs } from '#gateway/base/steady-clock.ts'
export { mapInSteps, runToEnd } from '#shared/base/steps.ts'
