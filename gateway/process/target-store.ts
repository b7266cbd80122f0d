import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Logger } from '#shared/base/logger.ts'
import { KeptList } from '#shared/process/kept-list.ts'
import type { SavedEndpoints, SavedHealth, SavedTargets } from '../upstream/saved-targets.ts'
import type { WorkerLink } from './worker-link.ts'

/** The shortest time between two writes of the file. */
const SAVE_MS_MIN = 1_000

/** Calls every worker. The result of one that does not respond in time is null. */
type Workers = {
  askAll<T>(ask: (worker: WorkerLink['calls']) => Promise<T>): Promise<readonly (T | null)[]>
}

/** What a reload passes on. `health` has one list for each worker. */
export type InheritedTargets = {
  readonly discovered: readonly SavedEndpoints[]
  readonly health: readonly (readonly SavedHealth[])[]
}

/** Keeps what the workers know about targets: discovered addresses in the data directory, and health for a reload. */
export class TargetStore {
  readonly #file: KeptList<SavedEndpoints>
  readonly #pool: () => Workers
  #discovered: readonly SavedEndpoints[] = []
  /** For the workers that have not started yet. */
  #health = new Map<number, readonly SavedHealth[]>()
  #isOutdated = false
  #isSaving = false
  #isSuspended = false
  #written = Promise.resolve()

  constructor(dataDir: string, logger: Logger, pool: () => Workers) {
    this.#file = new KeptList(join(dataDir, 'discovered-targets'), 'discovered targets', logger)
    this.#pool = pool
  }

  /** Reads what the last process has left. Call it before the workers start. */
  async open(workers: number, inherited?: InheritedTargets): Promise<void> {
    this.#discovered = inherited?.discovered ?? (await this.#file.read())
    const health = inherited?.health ?? []
    for (let worker = 0; worker < workers && health.length > 0; worker++)
      this.#health.set(worker, health[worker % health.length] ?? [])
  }

  /** Returns what a new worker begins with. The replacement of a dead worker checks health anew. */
  claim(worker: number): SavedTargets {
    const health = this.#health.get(worker) ?? null
    this.#health.delete(worker)
    return { discovered: this.#discovered, health }
  }

  /** The discovered addresses of a worker have changed. */
  onChange(): void {
    this.#isOutdated = true
    // It never rejects.
    if (!this.#isSaving) void this.#saveUntilCurrent()
  }

  /** Writes the last changes, and then leaves the file alone until `resume`. */
  async suspend(): Promise<void> {
    if (this.#isOutdated && !this.#isSuspended) this.#save()
    this.#isSuspended = true
    await this.#written
  }

  resume(): void {
    this.#isSuspended = false
    if (this.#isOutdated) this.onChange()
  }

  /** Suspends the store, and returns what the next process needs. */
  async handOver(): Promise<InheritedTargets> {
    await this.suspend()
    const health = await this.#pool().askAll((worker) => worker.saveHealth())
    return { discovered: this.#discovered, health: health.filter((each) => each !== null) }
  }

  async #saveUntilCurrent(): Promise<void> {
    this.#isSaving = true
    while (this.#isOutdated && !this.#isSuspended) {
      this.#save()
      await Promise.all([this.#written, sleep(SAVE_MS_MIN, null, { ref: false })])
    }
    this.#isSaving = false
  }

  #save(): void {
    this.#isOutdated = false
    this.#written = this.#written.then(async () => {
      const lists = await this.#pool().askAll((worker) => worker.saveEndpoints())
      const known = lists.filter((list) => list !== null)
      // A worker that is busy or starting is asked again.
      if (known.length < lists.length) this.#isOutdated = true
      const discovered = [...new Map(known.flat().map((each) => [each.source, each])).values()]
      if (known.length === 0 || JSON.stringify(discovered) === JSON.stringify(this.#discovered))
        return undefined
      this.#discovered = discovered
      return this.#file.write(discovered)
    })
  }
}
