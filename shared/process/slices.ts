// Long work runs in slices, so that heartbeats, timers and other calls are never late. Checking 20,000 definitions in one piece takes
// longer than an election.

/** How long one piece of work may run before it yields. */
const SLICE_MS = 5
/**
 * How long queued work may occupy the event loop before consensus, timers and the disk get a turn. A fraction of a
 * heartbeat, because the last call may take as long again.
 */
const TURN_MS = 10

/**
 * Measures a slice and schedules the next one. The default is the queue of `runInTurn`. Consensus and storage pass the node's clock
 * instead: they must not wait behind API calls, and the simulation replaces it.
 */
type SliceClock = {
  /** Milliseconds. */
  monotonic(): number
  defer(action: () => void): void
}

/** Oldest first. */
const waiting = new Set<() => void>()
/** When the first work of this event-loop turn began, or null. */
let beganMs: number | null = null

const QUEUE: SliceClock = {
  monotonic: () => performance.now(),
  defer(action) {
    waiting.add(action)
    // Schedules the end of this turn, which runs the queue.
    hasTime()
  },
}

/** Resolves after other work had its turn. Call it between two pieces of long work. */
export function yieldToEventLoop(clock: Pick<SliceClock, 'defer'> = QUEUE): Promise<void> {
  return new Promise((resolve) => clock.defer(resolve))
}

/** Runs a computation in steps, and yields to the event loop after each slice. Rejects with the error that it throws. */
export async function runInSlices<T>(steps: Generator<unknown, T>, clock = QUEUE): Promise<T> {
  let sliceEndMs = clock.monotonic() + SLICE_MS
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
    if (clock.monotonic() < sliceEndMs) continue
    await yieldToEventLoop(clock)
    sliceEndMs = clock.monotonic() + SLICE_MS
  }
}

/** Returns the items for a `for await` loop, and yields to the event loop after each slice. */
export async function* sliced<T>(items: Iterable<T>): AsyncGenerator<T> {
  let sliceEndMs = performance.now() + SLICE_MS
  for (const item of items) {
    yield item
    if (performance.now() < sliceEndMs) continue
    await yieldToEventLoop()
    sliceEndMs = performance.now() + SLICE_MS
  }
}

/**
 * Runs `work` immediately if this event-loop turn has time left. Otherwise queues it for a later turn, oldest first, so that hundreds
 * of concurrent large calls never delay a leader's heartbeats.
 */
export function runInTurn(work: () => void): void {
  if (hasTime() && waiting.size === 0) work()
  else waiting.add(work)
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
