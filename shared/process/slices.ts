import { yieldToEventLoop } from './turns.ts'

/** A call that handles many definitions may run this long before other work. */
const SLICE_MS = 5

/** Yields the items, and lets other work run in between. Checking 20,000 definitions takes longer than an election. */
export async function* sliced<T>(items: Iterable<T>): AsyncGenerator<T> {
  let sliceEnd = performance.now() + SLICE_MS
  for (const item of items) {
    yield item
    if (performance.now() < sliceEnd) continue
    await yieldToEventLoop()
    sliceEnd = performance.now() + SLICE_MS
  }
}

/** Runs a computation in steps, and lets other work run in between. */
export async function runInSlices<T>(steps: Generator<unknown, T>): Promise<T> {
  let sliceEnd = performance.now() + SLICE_MS
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
    if (performance.now() < sliceEnd) continue
    await yieldToEventLoop()
    sliceEnd = performance.now() + SLICE_MS
  }
}
