import type { Issue } from '../../../shared/errors.ts'

/** Steps that the validation of one value may take. @limit Request validation */
const SCHEMA_STEPS_MAX = 300_000
/** Nesting depth of schemas during one validation. @limit Request validation */
const SCHEMA_DEPTH_MAX = 1_000
/** Characters multiplied by the size of the expression. The slowest expression takes 11 ns for each. */
const MATCHING_MAX = 1_000_000
/** Names come from clients, and a response must not repeat a long one for each issue. */
const NAME_CHARS_MAX = 100

/** The validation exceeds SCHEMA_STEPS_MAX or SCHEMA_DEPTH_MAX. */
export class TooMuchToCheck extends Error {
  override readonly name = 'TooMuchToCheck'
}

/** The matches of regular expressions could take long. Repeat the validation with a deadline. */
export class NeedsDeadline extends Error {
  override readonly name = 'NeedsDeadline'
}

/**
 * The validation of one part of a request: its current path, its issues, and its remaining steps. Every loop spends steps,
 * so no schema and no value can block the thread.
 */
export class Run {
  /** Whether `format` is checked. */
  checksFormats = true
  readonly issuesMax: number
  readonly #path: (string | number)[]
  readonly #hasDeadline: boolean
  #issues: Issue[] = []
  #steps = SCHEMA_STEPS_MAX
  #matching = 0
  /** Whether the literals that were rounded to 2^63 fit into an int64. Null if there were none. */
  #isInt64: boolean | null = null

  /** `path` is the location of the value, such as `body`. With `hasDeadline`, the caller ends a validation that takes too long. */
  constructor(path: readonly string[], issuesMax: number, hasDeadline = false) {
    this.#hasDeadline = hasDeadline
    this.#path = [...path]
    this.issuesMax = issuesMax
  }

  get issues(): readonly Issue[] {
    return this.#issues
  }

  /** Whether the number 2^63 represents a smaller one in this run. */
  get hasRoundedInt64(): boolean {
    return this.#isInt64 === true
  }

  /** Throws TooMuchToCheck if the steps are used up, or if schemas are nested too deeply. */
  spend(steps: number, depth = 0): void {
    this.#steps -= steps
    if (this.#steps < 0 || depth > SCHEMA_DEPTH_MAX) throw new TooMuchToCheck()
  }

  /**
   * Accounts for a match of a regular expression. Most take a fraction of the worst case, which is the product of both sizes.
   * So a large product does not end the run, but throws NeedsDeadline.
   */
  spendOnMatch(size: number, chars: number): void {
    this.spend(5 + (chars >> 4))
    this.#matching += size * chars
    if (this.#matching > MATCHING_MAX && !this.#hasDeadline) throw new NeedsDeadline()
  }

  /** Descends to a member or an element, until `up` is called. */
  down(step: string | number): void {
    this.#path.push(step)
  }

  up(): void {
    this.#path.pop()
  }

  /** Records an issue about the current value, or about something within it. Returns false. */
  fail(message: string, ...below: readonly (string | number)[]): false {
    if (this.#issues.length >= this.issuesMax) return false
    const path = [...this.#path, ...below].map((step) => truncated(String(step)))
    this.#issues.push({ path: path.join('.'), message })
    return false
  }

  /** Records the issues of an attempt. */
  failWith(issues: readonly Issue[]): void {
    this.#issues.push(...issues.slice(0, this.issuesMax - this.#issues.length))
  }

  /** Runs a check without recording its issues. Returns them, or null if the check succeeds. */
  attempt(check: () => boolean): readonly Issue[] | null {
    this.spend(10)
    const [outer, own] = [this.#issues, []]
    this.#issues = own
    const isValid = check()
    this.#issues = outer
    return isValid ? null : own
  }

  /** Call this with the text that a value was parsed from: the largest 512 values of an int64 are rounded to 2^63. */
  readNumbers(text: string | Buffer): void {
    if (!text.includes('922337203685477')) return
    for (const [digits] of text.toString().matchAll(/(?<![\d-])922337203685477\d{4}(?![\d.eE])/g))
      this.#isInt64 = this.#isInt64 !== false && BigInt(digits) < 2n ** 63n
  }
}

function truncated(name: string): string {
  return name.length <= NAME_CHARS_MAX ? name : `${name.slice(0, NAME_CHARS_MAX)}…`
}
