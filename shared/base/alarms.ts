import type { Logger } from './logger.ts'

/** Maximum number of alarms that one process reports. */
export const ALARMS_MAX = 64
/** Longer names and reasons are truncated. */
export const ALARM_CHARS_MAX = 500

/** A persistent fault of a node or gateway that needs an operator's attention. */
export type Alarm = {
  /** The part that fails, such as `disk` or `analytics`. For a definition: `Certificate/shop`. */
  readonly name: string
  /** The problem, its consequences, and the remedy if there is one. */
  readonly reason: string
  /** When the alarm was raised: ISO 8601, by the clock of that process. */
  readonly since: string
}

/**
 * The current alarms of one process. Status commands show them. An alarm is logged when it is raised and when it is
 * cleared, so callers may call `raise` after every failure and `clear` after every success.
 */
export class Alarms {
  readonly #logger: Logger
  readonly #now: () => number
  readonly #raised = new Map<string, Alarm>()
  readonly #listeners = new Set<() => void>()

  /** `now` returns milliseconds since 1970. */
  constructor(logger: Logger, now: () => number) {
    this.#logger = logger
    this.#now = now
  }

  /** The oldest ALARMS_MAX alarms, oldest first. */
  get list(): Alarm[] {
    return [...this.#raised.values()].slice(0, ALARMS_MAX)
  }

  /** Raises an alarm. If it is already raised, only its reason is updated. */
  raise(name: string, reason: string): void {
    const before = this.#raised.get(name)
    this.#raised.set(name, {
      name: name.slice(0, ALARM_CHARS_MAX),
      reason: reason.slice(0, ALARM_CHARS_MAX),
      since: before?.since ?? new Date(this.#now()).toISOString(),
    })
    if (before !== undefined) return
    this.#logger.warn({ alarm: name, reason }, 'alarm raised')
    for (const listener of this.#listeners) listener()
  }

  /** Does nothing if the alarm is not raised. */
  clear(name: string): void {
    const alarm = this.#raised.get(name)
    if (alarm === undefined) return
    this.#raised.delete(name)
    this.#logger.info({ alarm: name, since: alarm.since }, 'alarm cleared')
    for (const listener of this.#listeners) listener()
  }

  /** Calls `listener` whenever an alarm is raised or cleared. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener)
  }
}
