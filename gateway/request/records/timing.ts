import { partOf, type RecordLines } from './record-lines.ts'

/** When a request started (milliseconds since 1970) and how long it took (milliseconds). */
export type Timing = { readonly startedAtMs: number; readonly durationMs: number }

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']

/** Formats times. The part that all requests of a second share is formatted once. */
export class Moments {
  #second = Number.NaN
  #iso = partOf('')
  #clf = partOf('')

  /** Writes `2026-01-31T12:00:00.123` in UTC. The caller adds the `Z`. */
  iso(lines: RecordLines, ms: number): void {
    this.#toSecond(ms)
    lines.fixed(this.#iso)
    lines.digits(Math.trunc(ms) - this.#second * 1_000, 3)
  }

  /** Writes a time in the Common Log Format, in UTC: `31/Jan/2026:12:00:00 +0000`. */
  clf(lines: RecordLines, ms: number): void {
    this.#toSecond(ms)
    lines.fixed(this.#clf)
  }

  #toSecond(ms: number): void {
    const second = Math.floor(ms / 1_000)
    if (second === this.#second) return
    this.#second = second
    const iso = new Date(second * 1_000).toISOString()
    this.#iso = partOf(iso.slice(0, 20))
    const [year = '', month = '', day = ''] = iso.slice(0, 10).split('-')
    const time = iso.slice(11, 19)
    this.#clf = partOf(`${day}/${MONTHS[Number(month) - 1]}/${year}:${time} +0000`)
  }
}
