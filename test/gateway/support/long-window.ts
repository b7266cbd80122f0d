const HOUR_MS = 3_600_000

/** Returns a window of at least a day that does not end within the next hour, for limits that use real time. */
export function longWindowMs(): number {
  let windowMs = 24 * HOUR_MS
  while (windowMs - (Date.now() % windowMs) < HOUR_MS) windowMs += HOUR_MS
  return windowMs
}
