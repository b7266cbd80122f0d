/**
 * How long API calls may occupy the event loop before consensus, timers and the disk get a turn. A fraction of a
 * heartbeat, because the last call may take as long again.
 */
const TURN_MS = 10

/** Oldest first. */
const waiting = new Set<() => void>()
/** When the first work of this event-loop turn began, or null. */
let beganMs: number | null = null

/**
 * Runs `work` immediately if this event-loop turn has time left. Otherwise queues it for a later turn, oldest first, so that hundreds
 * of concurrent large calls never delay a leader's heartbeats.
 */
export function runInTurn(work: () => void): void {
  if (hasTime() && waiting.size === 0) work()
  else waiting.add(work)
}

/** Resolves after other work had its turn. Call it between two pieces of long work. */
export function yieldToEventLoop(): Promise<void> {
  return new Promise((resolve) => {
    waiting.add(resolve)
    // Schedules the end of this turn, which runs the queue.
    hasTime()
  })
}

function hasTime(): boolean {
  const nowMs = performance.now()
  if (beganMs !== null) return nowMs - beganMs < TURN_MS
  beganMs = nowMs
  setImmediate(() => {
    beganMs = null
    workOn()
  })
  return true
}

function workOn(): void {
  const [oldest] = waiting
  if (oldest === undefined || !hasTime()) return
  waiting.delete(oldest)
  oldest()
  // Runs after the promises that this work resolved, because their callbacks belong to it.
  queueMicrotask(() => process.nextTick(workOn))
}
