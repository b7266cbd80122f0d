import type { Balance } from '#shared/definitions/upstreams/upstream.ts'
import type { Random } from '#shared/base/random.ts'
import { selectTarget, type Candidate, type Selection } from './balance.ts'
import { largeSet, type Picker } from './large-set.ts'

/** With up to this many targets, each request scans all of them. Larger sets are kept sorted. */
const TARGETS_SCANNED_MAX = 16

/** Targets that share requests by one algorithm. None has weight 0. */
export class TargetSet<T extends Candidate> {
  readonly targets: readonly T[]
  readonly #balance: Balance
  #large: Picker<T> | null = null

  constructor(balance: Balance, targets: readonly T[]) {
    this.#balance = balance
    this.targets = targets
  }

  /** Makes first attempts cost O(1) or O(log n) in a large set. It takes over `state.order` of the targets. */
  index(random: Random): void {
    if (this.targets.length > TARGETS_SCANNED_MAX)
      this.#large = largeSet(this.#balance, this.targets, random)
  }

  /** Returns a target, preferably one that was not tried. Null: the set is empty. */
  pick(selection: Selection<T>): T | null {
    if (this.targets.length < 2) return this.targets[0] ?? null
    if (this.#large !== null && selection.tried.length === 0) return this.#large.pick(selection)
    return selectTarget(this.#balance, this.targets, selection)
  }

  hasUntried(tried: readonly T[]): boolean {
    return this.targets.some((target) => !tried.includes(target))
  }
}
