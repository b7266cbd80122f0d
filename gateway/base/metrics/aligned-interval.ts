/** Timers and the clock may differ by a millisecond. This margin prevents a double call. */
const NOT_EARLY_MS = 10

/**
 * Calls `run` at every full `everyMs` of the clock, so that all workers do it at the same moment. Otherwise a sum over
 * workers would briefly lack the share of one. Returns a function that stops the calls.
 */
export function alignedInterval(everyMs: number, run: () => void): () => void {
  let timer: NodeJS.Timeout
  const wait = (): void => {
    const untilNextMs = everyMs - (Date.now() % everyMs)
    timer = setTimeout(() => {
      run()
      wait()
    }, untilNextMs + NOT_EARLY_MS).unref()
  }
  wait()
  return () => clearTimeout(timer)
}
