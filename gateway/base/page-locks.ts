/** How long to wait for a lock: first this many spins, then this many milliseconds. */
const LOCK_SPINS_MAX = 1_000
const LOCK_WAITS_MAX = 100
/** Wait between two attempts, if the thread that holds the lock is not running. */
const WAIT_MS = 1

/**
 * Locks for pages of counters. A lock contains the number of its owner, so that the locks of a dead thread can be found
 * and freed. To avoid deadlocks, take several locks in ascending order.
 */
export class PageLocks {
  readonly #wordsPerPage: number
  readonly #words: Int32Array
  /** At least 1. */
  readonly #owner: number

  constructor(words: Int32Array, owner: number, wordsPerPage = 0) {
    this.#wordsPerPage = wordsPerPage
    this.#words = words
    this.#owner = owner
  }

  /** Takes a lock. Returns false if another thread holds it for longer than any operation takes. */
  acquire(page: number): boolean {
    const at = page * this.#wordsPerPage
    for (let spins = 0; spins < LOCK_SPINS_MAX; spins++) {
      if (Atomics.compareExchange(this.#words, at, 0, this.#owner) === 0) return true
    }
    for (let waits = 0; waits < LOCK_WAITS_MAX; waits++) {
      const holder = Atomics.load(this.#words, at)
      // Owners do not wake waiters. A running owner is done within a microsecond, so a wake-up would only add cost.
      if (holder !== 0) Atomics.wait(this.#words, at, holder, WAIT_MS)
      if (Atomics.compareExchange(this.#words, at, 0, this.#owner) === 0) return true
    }
    return false
  }

  release(page: number): void {
    Atomics.store(this.#words, page * this.#wordsPerPage, 0)
  }

  /** Frees the lock if the given owner holds it. Call this only for a dead owner. */
  free(page: number, owner: number): void {
    const at = page * this.#wordsPerPage
    // Even a failed exchange is a write, for which the system would allocate every unused page.
    if (Atomics.load(this.#words, at) === owner) Atomics.compareExchange(this.#words, at, owner, 0)
  }
}
