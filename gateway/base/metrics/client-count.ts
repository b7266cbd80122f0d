import { slotsOf, SLOT, type MetricsMemory } from './slots.ts'

/**
 * Counts open client connections, in memory that all workers share. Each worker writes its own number and reads all. So
 * a limit on all connections is exact to one connection per worker, without a lock.
 */
export class ClientCount {
  readonly #own: Float64Array
  readonly #all: readonly Float64Array[]

  /** Resets the count of a dead worker, whose connections are closed. */
  constructor(memory: MetricsMemory, worker: number) {
    this.#all = Array.from({ length: memory.workers }, (_, at) => slotsOf(memory, at))
    this.#own = slotsOf(memory, worker)
    this.#own[SLOT.clients] = 0
  }

  opened(): void {
    this.#own[SLOT.clients] = (this.#own[SLOT.clients] ?? 0) + 1
  }

  closed(): void {
    this.#own[SLOT.clients] = (this.#own[SLOT.clients] ?? 0) - 1
  }

  /** The sum over all workers. */
  get inAll(): number {
    let sum = 0
    for (const slots of this.#all) sum += slots[SLOT.clients] ?? 0
    return sum
  }
}
