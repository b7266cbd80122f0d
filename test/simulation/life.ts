import type { Clock } from '#control-plane/base/clock.ts'
import type { Random } from '#shared/base/random.ts'
import type { Timeline } from './timeline.ts'

/** The clocks of a machine: the rate of its oscillator, and its wall clock. */
export class MachineTime {
  readonly #timeline: Timeline
  /** Local milliseconds per millisecond of the simulation. */
  #rate = 1
  /** Both clocks when the rate last changed. */
  #localMs = 0
  #sinceMs = 0
  #wallOffsetMs = 1_700_000_000_000

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  get localMs(): number {
    return this.#localMs + (this.#timeline.nowMs - this.#sinceMs) * this.#rate
  }

  get wallMs(): number {
    return Math.floor(this.localMs + this.#wallOffsetMs)
  }

  get rate(): number {
    return this.#rate
  }

  drift(rate: number): void {
    this.#localMs = this.localMs
    this.#sinceMs = this.#timeline.nowMs
    this.#rate = rate
  }

  /** The wall clock was set. Durations do not change. */
  jump(byMs: number): void {
    this.#wallOffsetMs += byMs
  }
}

/** The speed of a machine. Milliseconds. */
export type Pace = {
  /** The clock advances by this at each read, so that long work is split into slices. */
  readonly workMs: number
  /** Longest delay of the event loop. Everything that arrives during it is handled in one turn. */
  readonly turnMsMax: number
}

/** One process. Its pending work ends with it, and pauses while it is frozen. */
export class Life implements Clock {
  readonly name: string
  readonly #timeline: Timeline
  readonly #time: MachineTime
  readonly #random: Random
  readonly #pace: Pace
  #workedMs = 0
  readonly #onEnd = new Set<() => void>()
  #isOver = false
  /** Work that became due while the process was frozen, in order; null while it runs. */
  #held: (() => void)[] | null = null

  constructor(options: {
    readonly name: string
    readonly timeline: Timeline
    readonly time: MachineTime
    readonly random: Random
    readonly pace: Pace
  }) {
    this.name = options.name
    this.#timeline = options.timeline
    this.#time = options.time
    this.#random = options.random
    this.#pace = options.pace
  }

  get isOver(): boolean {
    return this.#isOver
  }

  get isHeld(): boolean {
    return this.#held !== null
  }

  /** Ends the process and its connections. */
  end(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#held = null
    for (const hear of this.#onEnd) hear()
  }

  /** Registers a callback for the end of the process. Returns a function that removes it. */
  onEnd(listener: () => void): () => void {
    this.#onEnd.add(listener)
    return () => this.#onEnd.delete(listener)
  }

  /** Freezes the process: none of its code runs. */
  hold(): void {
    if (!this.#isOver) this.#held ??= []
  }

  resume(): void {
    const held = this.#held ?? []
    this.#held = null
    // One after another, as the kernel would deliver them.
    for (const action of held) this.soon('', action)
  }

  /** Runs `action` in this process, now or when it is no longer frozen. Never if the process has ended. */
  enter(action: () => void): void {
    if (this.#isOver) return
    if (this.#held === null) action()
    else this.#held.push(action)
  }

  /** Runs `action` in this process after this many milliseconds of the simulation. */
  in(delayMs: number, label: string, action: () => void): () => void {
    return this.#timeline.after(delayMs, label, () => this.enter(action))
  }

  /** Runs `action` in the next turn of the process. */
  soon(label: string, action: () => void): void {
    this.in(this.#random.below(50) / 1_000, label, action)
  }

  now(): number {
    return this.#time.wallMs
  }

  monotonic(): number {
    this.#workedMs += this.#pace.workMs
    return this.#time.localMs + this.#workedMs
  }

  every(ms: number, action: () => void): () => void {
    let isStopped = false
    let cancel = (): void => {}
    const next = (): void => {
      cancel = this.in(ms / this.#time.rate, '', () => {
        if (isStopped) return
        next()
        action()
      })
    }
    next()
    return () => {
      isStopped = true
      cancel()
    }
  }

  after(ms: number, action: () => void): () => void {
    let isStopped = false
    const cancel = this.in(ms / this.#time.rate, '', () => {
      if (!isStopped) action()
    })
    return () => {
      isStopped = true
      cancel()
    }
  }

  defer(action: () => void): void {
    this.in(this.#random.below(this.#pace.turnMsMax * 1_000) / 1_000, '', action)
  }
}
