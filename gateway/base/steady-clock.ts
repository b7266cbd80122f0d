const ORIGIN_MS = performance.timeOrigin

/**
 * Whole milliseconds since 1970 on a clock that never jumps: the system clock at the start of the process, plus the
 * monotonic time since. All threads of a process read the same value. Use it for times that stay in the process.
 */
export function steadyMs(): number {
  return Math.floor(ORIGIN_MS + performance.now())
}

const OFFSET_MS = Number(process.hrtime.bigint()) / 1e6 - performance.now()

/** Fractional milliseconds on a monotonic clock that all threads share. */
export function sharedClockMs(): number {
  return performance.now() + OFFSET_MS
}
