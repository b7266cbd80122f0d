import { nextTurn, type Clock } from '../base/clock.ts'

/** Longest work between two turns of the event loop. A fraction of a heartbeat, so that none is late. */
const SLICE_MS = 8

/** Writes with at most this many operations and routes are processed in one step, which takes a few milliseconds. */
export const SMALL_WRITE_OPERATIONS = 128
/** The same for the size of a write, and of the entries that are applied in one step. */
export const SMALL_WRITE_BYTES = 256 * 1024

/**
 * Runs a computation in steps, and yields to the event loop after each slice. Rejects with the error that it throws.
 */
export async function inSlices<T>(clock: Clock, steps: Generator<undefined, T>): Promise<T> {
  let beganMs = clock.monotonic()
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
    if (clock.monotonic() - beganMs < SLICE_MS) continue
    await nextTurn(clock)
    beganMs = clock.monotonic()
  }
}
