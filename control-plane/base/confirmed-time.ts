/** Wall time and monotonic time, in milliseconds. */
type Clocks = { readonly now: () => number; readonly monotonic: () => number }

/**
 * The time for irreversible decisions. It follows a backward clock jump immediately, but a forward jump only after it has persisted
 * for `confirmMs`. Read it regularly.
 */
export class ConfirmedTime {
  readonly #clock: Clocks
  readonly #confirmMs: number
  /** The readings of the last `confirmMs` and one before, oldest first. `offsetMs` is wall minus monotonic time. */
  readonly #readings: { readonly atMs: number; readonly offsetMs: number }[] = []

  /** `startMs` is a time that is trusted from the start, such as the last one that an earlier process confirmed. */
  constructor(clock: Clocks, confirmMs: number, startMs?: number) {
    this.#clock = clock
    this.#confirmMs = confirmMs
    if (startMs === undefined) return
    this.#readings.push({ atMs: -Infinity, offsetMs: startMs - clock.monotonic() })
  }

  /** Milliseconds since 1970. Without `startMs`, null for the first `confirmMs`, because the process may have started with a wrong clock. */
  read(): number | null {
    const readings = this.#readings
    const atMs = this.#clock.monotonic()
    readings.push({ atMs, offsetMs: this.#clock.now() - atMs })
    const old = readings.findLastIndex((reading) => reading.atMs <= atMs - this.#confirmMs)
    if (old < 0) return null
    readings.splice(0, old)
    return Math.round(atMs + Math.min(...readings.map(({ offsetMs }) => offsetMs)))
  }
}
