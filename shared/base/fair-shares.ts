/** An owner may hold this many times what is still free, so a single one can get 80 % of the capacity. */
const FREE_FACTOR = 4

/**
 * Divides a bounded resource among owners that do not trust each other. The share of each shrinks as the resource fills up, so there is
 * always room for another owner (Choudhury and Hahne 1998, dynamic queue length thresholds).
 */
export class FairShares {
  readonly #capacity: number
  readonly #held = new Map<string, number>()
  #total = 0

  constructor(capacity: number) {
    this.#capacity = capacity
  }

  /** Whether an owner may hold `amount` more. */
  hasRoom(owner: string, amount: number): boolean {
    const free = this.#capacity - this.#total - amount
    return (this.#held.get(owner) ?? 0) + amount <= FREE_FACTOR * free
  }

  /** Records that an owner holds `amount` more, or less if it is negative. */
  add(owner: string, amount: number): void {
    const held = (this.#held.get(owner) ?? 0) + amount
    if (held > 0) this.#held.set(owner, held)
    else this.#held.delete(owner)
    this.#total += amount
  }
}
