import type { Alarms } from '#shared/base/alarms.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'

/** The alarms of workers. Each stays raised in the gateway until every worker that raised it has cleared it, or has ended. */
export class WorkerAlarms {
  readonly #alarms: Alarms
  /** The indexes of workers, by the name of the alarm. */
  readonly #raisedBy = new Map<string, Set<number>>()

  constructor(alarms: Alarms) {
    this.#alarms = alarms
  }

  raise(worker: number, name: string, reason: string): void {
    getOrCreate(this.#raisedBy, name, () => new Set<number>()).add(worker)
    this.#alarms.raise(name, reason)
  }

  clear(worker: number, name: string): void {
    const workers = this.#raisedBy.get(name)
    if (workers?.delete(worker) !== true || workers.size > 0) return
    this.#raisedBy.delete(name)
    this.#alarms.clear(name)
  }

  /** Clears the alarms of a worker that has ended. Its successor raises its own. */
  clearAll(worker: number): void {
    for (const name of this.#raisedBy.keys()) this.clear(worker, name)
  }
}
