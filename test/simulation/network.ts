import type { Random } from '#shared/base/random.ts'
import type { Timeline } from './timeline.ts'

/** The current faults of the network. The weather changes them. */
export type NetworkWeather = {
  /** Percentage of lost messages between nodes. */
  lossPercent: number
  /** Percentage of duplicated messages between nodes. */
  repeatPercent: number
  /** Longest usual delay of a message. Milliseconds. */
  delayMsMax: number
  /** Percentage of connections that break during a request. */
  breakPercent: number
}

/** What happens to messages between partitioned machines. */
export type CutKind = 'drop' | 'hold'

/** A message in flight. */
type Parcel = {
  readonly from: string
  readonly to: string
  readonly label: string
  readonly arrive: () => void
}

/** Held messages are lost after this time, because the connection is dropped. Same as PEER_SILENT_MS_MAX. */
const HELD_MS_MAX = 5_000

/**
 * The network between machines, by name. A link keeps its order, and may lose or repeat messages. Different links and
 * requests have no common order. A cut has one direction, so a full partition of two machines needs two cuts.
 */
export class Network {
  readonly weather: NetworkWeather = {
    lossPercent: 0,
    repeatPercent: 0,
    delayMsMax: 2,
    breakPercent: 0,
  }
  readonly #timeline: Timeline
  readonly #random: Random
  readonly #cuts = new Map<string, CutKind>()
  readonly #held = new Map<string, { readonly parcel: Parcel; readonly atMs: number }[]>()
  /** Arrival time of the last message on each link. */
  readonly #arrivals = new Map<string, number>()

  constructor(timeline: Timeline, random: Random) {
    this.#timeline = timeline
    this.#random = random
  }

  get cuts(): number {
    return this.#cuts.size
  }

  isCut(from: string, to: string): boolean {
    return this.#cuts.has(pair(from, to))
  }

  cut(from: string, to: string, kind: CutKind): void {
    this.#cuts.set(pair(from, to), kind)
  }

  /** Removes all cuts. Held messages that are not too old arrive now. */
  heal(): void {
    this.#cuts.clear()
    const held = [...this.#held.values()].flat()
    this.#held.clear()
    for (const { parcel, atMs } of held) {
      if (this.#timeline.nowMs - atMs > HELD_MS_MAX) continue
      this.#carry(parcel, true)
    }
  }

  /** The delay of one message: usually short, sometimes ten times as long. */
  delayMs(): number {
    const max = this.weather.delayMsMax * (this.#random.below(20) === 0 ? 10 : 1)
    return 0.05 + this.#random.below(Math.round(max * 1_000)) / 1_000
  }

  /** Sends a message on the link between two machines. */
  post(parcel: Parcel): void {
    const { lossPercent, repeatPercent } = this.weather
    if (this.#random.below(100) < lossPercent) return
    this.#carry(parcel, true)
    if (this.#random.below(100) < repeatPercent) this.#carry(parcel, true)
  }

  /** Sends one part of a request. It arrives late or never, independent of other messages. */
  send(parcel: Parcel): void {
    this.#carry(parcel, false)
  }

  /** Whether the connection of a request breaks now. */
  breaks(): boolean {
    return this.weather.breakPercent > 0 && this.#random.below(100) < this.weather.breakPercent
  }

  #carry(parcel: Parcel, isOrdered: boolean): void {
    const { from, to } = parcel
    const kind = this.#cuts.get(pair(from, to))
    if (kind === 'drop') return
    if (kind === 'hold') {
      const held = this.#held.get(pair(from, to)) ?? []
      held.push({ parcel, atMs: this.#timeline.nowMs })
      this.#held.set(pair(from, to), held)
      return
    }
    let delayMs = this.delayMs()
    if (isOrdered) {
      const { nowMs } = this.#timeline
      const atMs = Math.max(nowMs + delayMs, this.#arrivals.get(pair(from, to)) ?? 0)
      this.#arrivals.set(pair(from, to), atMs)
      delayMs = atMs - nowMs
    }
    this.#timeline.after(delayMs, parcel.label, parcel.arrive)
  }
}

function pair(from: string, to: string): string {
  return `${from}>${to}`
}
