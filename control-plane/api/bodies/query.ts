import { unknownField } from '../../../shared/text/suggest.ts'
import { RaftwayError, type Issue } from '../../../shared/errors.ts'
import { ISSUES_MAX } from '../../../shared/limits.ts'

/** For URLs without a query. Must not be modified. */
const NO_PARAMETERS = new URLSearchParams()

/**
 * The query parameters of a request. Code that decides which right a call needs must use this function too: parsers may
 * differ, for example for a second question mark.
 */
export function parametersOf(url: string): URLSearchParams {
  const at = url.indexOf('?')
  return at === -1 ? NO_PARAMETERS : new URLSearchParams(url.slice(at))
}

export type IntegerRange = { readonly min: number; readonly max: number }

/**
 * Reads the query of a request strictly. Unknown, repeated and invalid parameters are issues. `finish` throws all of
 * them at once.
 */
export class Query {
  readonly #parameters: URLSearchParams
  readonly #issues: Issue[] = []

  /** `known`: all parameters of the call. A name that ends with `.*` matches every name with that prefix. */
  constructor(url: string, known: readonly string[]) {
    this.#parameters = parametersOf(url)
    if (this.#parameters === NO_PARAMETERS) return
    for (const name of new Set(this.#parameters.keys())) {
      if (known.includes(name) || known.some((pattern) => isBelow(name, pattern))) continue
      if (this.#issues.length >= ISSUES_MAX) break
      this.issue(name, unknownField(name, known).replace('field', 'parameter'))
    }
  }

  /** The value of a parameter; undefined if it is missing. */
  text(name: string, charsMax = 1_024): string | undefined {
    const values = this.#parameters.getAll(name)
    const value = values[0]
    if (value === undefined) return undefined
    if (values.length > 1) this.issue(name, 'is given more than once')
    if (value.length > charsMax) this.issue(name, `is longer than ${charsMax} characters`)
    return value
  }

  integer(name: string, range: IntegerRange): number | undefined {
    const text = this.text(name)
    if (text === undefined) return undefined
    const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN
    if (value >= range.min && value <= range.max) return value
    this.issue(name, `must be an integer from ${range.min} to ${range.max}`)
    return undefined
  }

  flag(name: string): boolean {
    const text = this.text(name)
    if (text === undefined || text === 'false') return false
    if (text === 'true') return true
    this.issue(name, 'must be true or false')
    return false
  }

  oneOf<const T extends string>(name: string, values: readonly T[]): T | undefined {
    const text = this.text(name)
    if (text === undefined) return undefined
    const value = values.find((known) => known === text)
    if (value === undefined) this.issue(name, `must be ${values.join(' or ')}`)
    return value
  }

  /** All values of a parameter that may be repeated. */
  all(name: string, valuesMax: number): readonly string[] {
    const values = this.#parameters.getAll(name)
    if (values.length > valuesMax) this.issue(name, `is given more than ${valuesMax} times`)
    return values.slice(0, valuesMax)
  }

  /** All parameters with a prefix, by the rest of their names. */
  below(prefix: string): Record<string, string> {
    const found: [string, string][] = []
    for (const [name, value] of this.#parameters) {
      if (name.startsWith(prefix)) found.push([name.slice(prefix.length), value])
    }
    return Object.fromEntries(found)
  }

  issue(path: string, message: string): void {
    if (this.#issues.length < ISSUES_MAX) this.#issues.push({ path, message })
  }

  /** Throws INVALID_REQUEST if there were issues. */
  finish(): void {
    if (this.#issues.length === 0) return
    const named = this.#issues.map((issue) => `${issue.path} ${issue.message}`).join('; ')
    throw new RaftwayError('INVALID_REQUEST', `The query is not valid: ${named}.`, {
      issues: this.#issues,
    })
  }
}

function isBelow(name: string, pattern: string): boolean {
  return pattern.endsWith('.*') && name.startsWith(pattern.slice(0, -1))
}
