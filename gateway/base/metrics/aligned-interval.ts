/** Timers and the clock may differ by a millisecond. This margin prevents a double call. */
const NOT_EARLY_MS = 10

/**
 * Calls `look` at every full `everyMs` of the clock, so that all workers do it at the same moment. Otherwise a sum over
 * workers would briefly lack the share of one.
 */
export function alignedInterval(everyMs: number, look: () => void): void {
  const wait = (): void => {
    const untilNextMs = everyMs - (Date.now() % everyMs)
    setTimeout(() => {
      look()
      wait()
    }, untilNextMs + NOT_EARLY_MS).unref()
  }
  wait()
}
