import type { Remarks } from '../parts/remarks.ts'
import type { Field } from './field.ts'

/** Collects the unsupported settings of an API that may have restricted access. With any of them, it responds with 503. */
export class Refusals {
  readonly all: string[] = []
  readonly #remarks: Remarks

  constructor(remarks: Remarks) {
    this.#remarks = remarks
  }

  /** Reports a setting. */
  add(at: Field, what: string): void {
    const outcome = 'The API responds with 503 until you replace it'
    this.#remarks.lost(at, `${what} may have refused requests or hidden data. ${outcome}`)
    this.all.push(what)
  }

  /** Returns a converted setting. A string describes one that was reported as unsupported, and `fallback` replaces it. */
  or<T extends object | null>(converted: T | string, fallback: T): T {
    if (typeof converted !== 'string') return converted
    this.all.push(converted)
    return fallback
  }
}
