import { CountSum, type Counted } from '../../shared/protocols/count-sum.ts'

/** Counts of past rounds that a node keeps for gateways that poll. */
const COUNTS_KEPT_MAX = 200_000

/** How far a gateway that polls has read: a round, and the part of it that the gateway knows. */
export type RoundPosition = { readonly round: number; readonly known: readonly Counted[] }

/** The counts of all gateways, summed up by round. A count is added once, however many gateways read it. */
export class CountRounds {
  readonly #open = new CountSum()
  /** Oldest first. The last one directly precedes the open round. */
  readonly #closed: (readonly Counted[])[] = []
  #closedCounts = 0
  #round = 0

  add(counts: readonly Counted[]): void {
    for (const counted of counts) this.#open.add(counted)
  }

  /** The position of a gateway that has received all counts so far. */
  position(): RoundPosition {
    return { round: this.#round, known: this.#open.copy() }
  }

  /** The counts since a position, if they are still stored. */
  since({ round, known }: RoundPosition): CountSum {
    const sum = new CountSum()
    const first = this.#closed.length - (this.#round - round)
    for (const counts of [...this.#closed.slice(Math.max(0, first)), this.#open.copy()])
      for (const counted of counts) sum.add(counted)
    if (first >= 0) for (const counted of known) sum.subtract(counted)
    return sum
  }

  /** Ends the open round and returns its counts. Forgets the rounds before `oldestNeeded`. */
  close(oldestNeeded: number): readonly Counted[] {
    const counts = this.#open.take()
    this.#closed.push(counts)
    this.#closedCounts += counts.length
    this.#round++
    const needed = Math.max(0, this.#round - oldestNeeded)
    while (this.#closed.length > needed || this.#closedCounts > COUNTS_KEPT_MAX)
      this.#closedCounts -= this.#closed.shift()?.length ?? 0
    return counts
  }
}
