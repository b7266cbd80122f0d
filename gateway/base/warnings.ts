import { BoundedMap } from '#shared/base/bounded-map.ts'
import type { Logger } from '#shared/base/logger.ts'

/** The same warning is not logged again within this time. */
const QUIET_MS = 3_600_000
const KEPT_MAX = 1_000

/** Logs the warnings of workers. Each worker notices the same problem, so it is logged once an hour. */
export class Warnings {
  readonly #logger: Logger
  readonly #loggedAtMs = new BoundedMap<string, number>(KEPT_MAX)

  constructor(logger: Logger) {
    this.#logger = logger
  }

  log(fields: object, message: string): void {
    const text = JSON.stringify([message, fields])
    const nowMs = performance.now()
    if (nowMs - (this.#loggedAtMs.get(text) ?? -Infinity) < QUIET_MS) return
    this.#loggedAtMs.set(text, nowMs)
    this.#logger.warn(fields, message)
  }
}
