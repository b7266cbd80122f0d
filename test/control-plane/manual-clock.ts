import type { Clock } from '#control-plane/base/clock.ts'

/** Manual time for tests. Timers fire in the order of their time, then of their creation. */
export class ManualClock implements Clock {
  #nowMs = 0
  #sequence = 0
  /** How far the wall clock is ahead. Timers and monotonic time ignore it. */
  aheadMs = 0
  readonly #timers = new Map<number, { at: number; everyMs: number | null; action: () => void }>()

  now(): number {
    return 1_700_000_000_000 + this.#nowMs + this.aheadMs
  }

  monotonic(): number {
    return this.#nowMs
  }

  every(ms: number, action: () => void): () => void {
    return this.#add(ms, ms, action)
  }

  after(ms: number, action: () => void): () => void {
    return this.#add(ms, null, action)
  }

  defer(action: () => void): void {
    this.#add(0, null, action)
  }

  /** Number of pending timers. */
  get pending(): number {
    return this.#timers.size
  }

  /** Advances the time by `ms` and fires due timers. */
  pass(ms: number): void {
    const until = this.#nowMs + ms
    for (;;) {
      const due = [...this.#timers]
        .filter(([, { at }]) => at <= until)
        .toSorted(([a, x], [b, y]) => x.at - y.at || a - b)[0]
      if (due === undefined) break
      const [id, timer] = due
      this.#nowMs = Math.max(this.#nowMs, timer.at)
      if (timer.everyMs === null) this.#timers.delete(id)
      else timer.at += timer.everyMs
      timer.action()
    }
    this.#nowMs = until
  }

  #add(ms: number, everyMs: number | null, action: () => void): () => void {
    const id = ++this.#sequence
    this.#timers.set(id, { at: this.#nowMs + ms, everyMs, action })
    return () => this.#timers.delete(id)
  }
}
