import type { Alarms } from '#shared/alarms.ts'

/** Raises the alarm `redis` while any worker of a gateway cannot use Redis. */
export class RedisTroubles {
  readonly #alarms: Alarms
  readonly #workers = new Set<number>()

  constructor(alarms: Alarms) {
    this.#alarms = alarms
  }

  /** Records a worker's report. Null: its Redis connection works again. */
  heard(worker: number, trouble: string | null): void {
    if (trouble === null) return this.forget(worker)
    this.#workers.add(worker)
    const effect =
      'some or all cluster-wide limits cannot be counted: those that fail open allow requests, those that fail closed reject them'
    this.#alarms.raise('redis', `${effect} (${trouble})`)
  }

  /** Forgets a dead worker. Its successor sends its own reports. */
  forget(worker: number): void {
    this.#workers.delete(worker)
    if (this.#workers.size === 0) this.#alarms.clear('redis')
  }
}
