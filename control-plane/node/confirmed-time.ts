import type { Clock } from '../clock.ts'

/**
 * The time for decisions that cannot be undone. It follows a jump of the clock backwards at once, but a jump forwards
 * only after the jump has lasted for `confirmMs`. Read it regularly.
 */
export class ConfirmedTime {
  readonly #clock: Pick<Clock, 'now' | 'monotonic'>
  readonly #confirmMs: number
  /** The readings of the last `confirmMs` and one before, oldest first. `offsetMs` is wall minus monotonic time. */
  readonly #readings: { readonly atMs: number; readonly offsetMs: number }[] = []

  constructor(clock: Pick<Clock, 'now' | 'monotonic'>, confirmMs: number) {
    this.#clock = clock
    this.#confirmMs = confirmMs
  }

  /** Milliseconds since 1970. Null for the first `confirmMs`, because the process may have started with a wrong clock. */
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
