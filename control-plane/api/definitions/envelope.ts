import { unknownField } from '../../../shared/text/suggest.ts'
import { RaftwayError, type Issue } from '../../../shared/errors.ts'
import { MESSAGE_CHARS_MAX } from '../../limits.ts'
import { ISSUES_MAX } from '../../../shared/limits.ts'

/** Reads the members of a request body strictly. Collects all issues; `finish` throws them at once. */
export class Envelope {
  readonly #given: Readonly<Record<string, unknown>>
  readonly #issues: Issue[] = []

  /** Throws INVALID_REQUEST if the body is not an object. A missing body counts as empty. */
  constructor(body: unknown, known: readonly string[]) {
    if (body === null || (body !== undefined && typeof body !== 'object') || Array.isArray(body)) {
      throw new RaftwayError('INVALID_REQUEST', 'The body must be an object.', {
        issues: [{ path: '', message: `must be an object with ${known.join(', ')}` }],
      })
    }
    this.#given = (body ?? {}) as Readonly<Record<string, unknown>>
    this.refuseUnknown(this.#given, known, '')
  }

  /** Whether the maximum number of issues is reached, so that checking can stop. */
  get isFull(): boolean {
    return this.#issues.length >= ISSUES_MAX
  }

  /** Adds an issue for each unknown member. `at`: prefix of their paths. Returns whether there was one. */
  refuseUnknown(given: object, known: readonly string[], at: string): boolean {
    let isAny = false
    for (const member in given) {
      if (known.includes(member)) continue
      isAny = true
      if (this.isFull) break
      this.issue(`${at}${member}`, unknownField(member, known))
    }
    return isAny
  }

  /** Returns the array, or adds an issue and returns an empty one. */
  array(member: string, range: { readonly min: number; readonly max: number }): readonly unknown[] {
    const value = this.#given[member]
    if (!Array.isArray(value)) {
      this.issue(member, value === undefined ? 'is required' : 'must be an array')
      return []
    }
    if (value.length < range.min || value.length > range.max) {
      this.issue(member, `must have ${range.min} to ${range.max} elements, not ${value.length}`)
      return []
    }
    return value
  }

  /** False if it is missing. */
  flag(member: string): boolean {
    const value = this.#given[member] ?? false
    if (typeof value !== 'boolean') this.issue(member, 'must be true or false')
    return value === true
  }

  text(member: string, charsMax: number): string | null {
    const value = this.#given[member]
    if (value === undefined || value === null) return null
    if (typeof value === 'string' && value.length > 0 && value.length <= charsMax) return value
    this.issue(member, `must be a string of 1 to ${charsMax} characters`)
    return null
  }

  requiredText(member: string, charsMax: number): string {
    const value = this.text(member, charsMax)
    if (value === null && this.#given[member] === undefined) this.issue(member, 'is required')
    return value ?? ''
  }

  /** Returns the integer, or adds an issue and returns `min`. */
  requiredInteger(
    member: string,
    { min, max }: { readonly min: number; readonly max: number },
  ): number {
    const value = this.#given[member]
    const isGood = Number.isSafeInteger(value) && Number(value) >= min && Number(value) <= max
    if (isGood) return Number(value)
    this.issue(member, `must be a whole number from ${min} to ${max}`)
    return min
  }

  /** Like `requiredInteger`; null if it is missing. */
  integer(member: string, range: { readonly min: number; readonly max: number }): number | null {
    return this.#given[member] === undefined ? null : this.requiredInteger(member, range)
  }

  revision(member: string): number | null {
    return this.#given[member] === undefined ? null : this.requiredRevision(member)
  }

  requiredRevision(member: string): number {
    const value = this.#given[member]
    if (value === undefined) this.issue(member, 'is required')
    else if (isRevision(value)) return value
    else this.issue(member, 'must be a revision: an integer from 0')
    return 0
  }

  /** The message for the history. */
  message(): string | null {
    const value = this.#given['message']
    return value === '' ? null : this.text('message', MESSAGE_CHARS_MAX)
  }

  issue(path: string, message: string): void {
    if (!this.isFull) this.#issues.push({ path, message })
  }

  /** Throws all issues. `code` depends on whether they concern the request or a definition. */
  finish(code: 'INVALID_REQUEST' | 'INVALID_DEFINITION'): void {
    if (this.#issues.length === 0) return
    const count = this.#issues.length === 1 ? 'one issue' : `${this.#issues.length} issues`
    throw new RaftwayError(code, `The body has ${count}; nothing was changed.`, {
      issues: this.#issues,
    })
  }
}

/** Whether a value is a valid revision number. */
export function isRevision(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0
}
