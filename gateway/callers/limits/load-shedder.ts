/** The share of requests to shed changes in steps: their number, and how many each check goes up or down. */
const SHED_STEPS = 40
const SHED_STEP_UP = 4
const SHED_STEP_DOWN = 1

/**
 * Decides how many requests to refuse while a worker is overloaded. A timer that fires too late raises the share of refused requests.
 * Each timer that fires on time lowers it, but more slowly. So the share settles where the worker keeps up.
 *
 *     priority of the client   below 0   0 (unknown, or no Plan sets it)   above 0
 *     share that is refused    2 × s     s                                 2 × s − 1
 */
export class LoadShedder {
  readonly #lateMsMax: number
  /** In steps, from 0 to SHED_STEPS. */
  #level = 0

  /** `lateMsMax`: more than this delay is overload. */
  constructor(lateMsMax: number) {
    this.#lateMsMax = lateMsMax
  }

  /** Share of requests with priority 0 that are refused. */
  get share(): number {
    return this.#level / SHED_STEPS
  }

  /** Reports how late the timer fired. */
  recordLag(lateMs: number): void {
    const step = lateMs > this.#lateMsMax ? SHED_STEP_UP : -SHED_STEP_DOWN
    this.#level = Math.min(SHED_STEPS, Math.max(0, this.#level + step))
  }

  /** Whether to refuse a request. `draw` is a uniform random number, 0 ≤ draw < 1. */
  sheds(priority: number, draw: number): boolean {
    if (this.#level === 0) return false
    const { share } = this
    if (priority === 0) return draw < share
    return draw < (priority < 0 ? 2 * share : 2 * share - 1)
  }
}
