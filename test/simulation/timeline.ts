import { createHash, type Hash } from 'node:crypto'

/** An event at a moment of the simulation. */
type ScheduledEvent = {
  readonly atMs: number
  /** Events at the same moment happen in the order in which they were scheduled. */
  readonly sequence: number
  readonly label: string
  readonly run: () => void
  isCalledOff: boolean
}

/** Number of steps after which the real event loop runs, because it reports unhandled rejections. */
const STEPS_PER_REAL_TURN = 512

/**
 * Simulated time: events in the order of their time. Between two events all promises that can settle do so. So only the
 * scheduled events decide a run.
 */
export class Timeline {
  readonly #heap: ScheduledEvent[] = []
  readonly #trace: Hash = createHash('sha256')
  readonly #onLine: ((line: string) => void) | null
  #nowMs = 0
  #sequence = 0
  #steps = 0

  /** `onLine` receives every line of the trace. */
  constructor(onLine: ((line: string) => void) | null) {
    this.#onLine = onLine
  }

  get nowMs(): number {
    return this.#nowMs
  }

  /** Number of past events. */
  get steps(): number {
    return this.#steps
  }

  /** Hash of all past events, in 16 hex digits. */
  get digest(): string {
    return this.#trace.copy().digest('hex').slice(0, 16)
  }

  /** Schedules `run` after `delayMs`. Returns a function that cancels it. */
  after(delayMs: number, label: string, run: () => void): () => void {
    const atMs = this.#nowMs + Math.max(0, delayMs)
    const happening = { atMs, sequence: ++this.#sequence, label, run, isCalledOff: false }
    this.#push(happening)
    return () => {
      happening.isCalledOff = true
    }
  }

  /** Adds a line to the trace. */
  note(text: string): void {
    const line = `${this.#nowMs.toFixed(3)} ${text}\n`
    this.#trace.update(line)
    this.#onLine?.(line)
  }

  /**
   * Runs until `isOver` returns true, or until `untilMs`. Calls `afterEach` after each step. Throws errors of steps.
   */
  async run(until: {
    readonly untilMs: number
    readonly isOver: () => boolean
    readonly afterEach: () => void
  }): Promise<void> {
    while (!until.isOver()) {
      const next = this.#heap[0]
      if (next === undefined || next.atMs > until.untilMs) break
      this.#pop()
      if (next.isCalledOff) continue
      this.#nowMs = next.atMs
      this.#steps++
      if (next.label !== '') this.note(next.label)
      next.run()
      await everySettled()
      if (this.#steps % STEPS_PER_REAL_TURN === 0) await realTurn()
      until.afterEach()
    }
    await realTurn()
  }

  #push(happening: ScheduledEvent): void {
    const heap = this.#heap
    let at = heap.length
    heap.push(happening)
    while (at > 0) {
      const parent = (at - 1) >> 1
      const above = heap[parent]
      if (above === undefined || isBefore(above, happening)) break
      heap[at] = above
      at = parent
    }
    heap[at] = happening
  }

  #pop(): void {
    const heap = this.#heap
    const last = heap.pop()
    if (last === undefined || heap.length === 0) return
    let at = 0
    for (;;) {
      const left = heap[2 * at + 1]
      const right = heap[2 * at + 2]
      if (left === undefined) break
      const isRight = right !== undefined && isBefore(right, left)
      const child = isRight ? right : left
      if (isBefore(last, child)) break
      heap[at] = child
      at = 2 * at + (isRight ? 2 : 1)
    }
    heap[at] = last
  }
}

function isBefore(a: ScheduledEvent, b: ScheduledEvent): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.sequence < b.sequence)
}

/** Resolves when no more promises can settle: Node runs a tick only after the microtask queue is empty. */
function everySettled(): Promise<void> {
  return new Promise((resolve) => {
    process.nextTick(resolve)
  })
}

function realTurn(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve)
  })
}
