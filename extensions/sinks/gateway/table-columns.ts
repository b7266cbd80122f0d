import { describeError } from '#shared/base/errors.ts'
import { withoutBody } from '#gateway/observe/delivery/delivery-alarm.ts'
import type { SinkRecord } from './sink.ts'

/** Pause after a failed attempt to add columns. Each attempt may wait for a lock on the table. */
const ADD_RETRY_MS = 60_000
/** Columns that a warning lists. */
const LISTED_MAX = 8

type Table = {
  readonly name: string
  /** Returns the table's column names. */
  readonly read: (signal: AbortSignal) => Promise<readonly string[]>
  /** Adds columns. Null if the Sink may not change the table. */
  readonly add: ((columns: readonly string[], signal: AbortSignal) => Promise<unknown>) | null
}

/**
 * Compares the table of a Sink with its records before each insert: an upgrade may add a field, and an operator may alter the table at
 * any time.
 */
export class TableColumns {
  /** Lists the columns that were missing at the last `prepare`, with the remedy. */
  warning: string | null = null
  readonly #table: Table
  #failure: { readonly reason: string; readonly untilMs: number } | null = null

  constructor(table: Table) {
    this.#table = table
  }

  /** Adds the missing columns if it can. Returns those of `wanted` that exist. Throws the errors of `read`. */
  async prepare(wanted: readonly string[], signal: AbortSignal): Promise<readonly string[]> {
    const found = await this.#table.read(signal)
    const missing = wanted.filter((column) => !found.includes(column))
    const isComplete = missing.length === 0 || (await this.#add(missing, signal))
    this.warning = isComplete ? null : this.#describe(missing)
    return isComplete ? wanted : wanted.filter((column) => found.includes(column))
  }

  async #add(missing: readonly string[], signal: AbortSignal): Promise<boolean> {
    const { add } = this.#table
    if (add === null || performance.now() < (this.#failure?.untilMs ?? 0)) return false
    try {
      await add(missing, signal)
      return true
    } catch (error) {
      const reason = withoutBody(describeError(error))
      this.#failure = { reason, untilMs: performance.now() + ADD_RETRY_MS }
      return false
    }
  }

  #describe(missing: readonly string[]): string {
    const more = missing.length > LISTED_MAX ? ` and ${missing.length - LISTED_MAX} more` : ''
    const remedy =
      this.#failure === null
        ? 'Add them, set `createTable: true`, or list the fields in `without`.'
        : `Adding them failed: ${this.#failure.reason}.`
    const columns = `${missing.slice(0, LISTED_MAX).join(', ')}${more}`
    return `Records are written without the columns that the table ${this.#table.name} lacks: ${columns}. ${remedy}`
  }
}

/** The fields that the Sink sends. All of its records have the same ones. */
export function selectFields([first]: readonly SinkRecord[]): readonly string[] {
  return Object.keys(JSON.parse(first?.text ?? '{}') as object) // See `SinkRecord`.
}
