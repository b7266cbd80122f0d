import type { Issue } from '../errors.ts'

/** Steps that the validation of one value may take. @limit Request validation */
const SCHEMA_STEPS_MAX = 300_000
/** Nesting depth of schemas during one validation. @limit Request validation */
const SCHEMA_DEPTH_MAX = 1_000

/** The check of a value takes more steps than SCHEMA_STEPS_MAX, or goes deeper than SCHEMA_DEPTH_MAX. */
export class TooMuchToCheck extends Error {
  override readonly name = 'TooMuchToCheck'
}

/** Matches of regular expressions may take long together. Run the check again, and end it when its time is up. */
export class NeedsDeadline extends Error {
  override readonly name = 'NeedsDeadline'
}

/** Characters times size of the expression. The slowest one takes 11 ns for each. */
const MATCHING_MAX = 1_000_000

/** An issue whose path is not a text yet: most issues of attempts are dropped. */
export type Finding = {
  readonly path: readonly (string | number)[]
  readonly message: string
  /** If `const` or `enum` failed: how many values it permits. */
  readonly choices?: number | undefined
}

/** Some things cost as much as several simple checks. */
const FAILURE_STEPS = 4
const ATTEMPT_STEPS = 3

/** Names come from clients. A response must not repeat a long one for each issue. */
const STEP_CHARS_MAX = 100

function shortened(step: string | number): string | number {
  return typeof step === 'number' || step.length <= STEP_CHARS_MAX
    ? step
    : `${step.slice(0, STEP_CHARS_MAX)}…`
}

/**
 * One check of one value: where it is, what was found, and how much it may still cost. Every loop pays a step for each
 * round, so no schema and no value can hold the thread up.
 */
export class Run {
  readonly #issuesMax: number
  readonly #path: (string | number)[]
  #issues: Finding[] | null = []
  #steps = SCHEMA_STEPS_MAX
  #depth = 0
  #matching = 0
  readonly #hasDeadline: boolean
  /** Whether `format` is checked. */
  checksFormats = true
  /** Whether the literals that became 2^63 fit into an int64. Null: there were none. See `readNumbers`. */
  #isInt64: boolean | null = null
  /** The resources (schemas with an `$id`) that the check has entered, for `$dynamicRef`. */
  readonly scopes: unknown[] = []

  /** `path` is where the value stands, such as `body`. With `hasDeadline`, the caller ends a check that takes too long. */
  constructor(path: readonly string[], issuesMax: number, hasDeadline = false) {
    this.#hasDeadline = hasDeadline
    this.#path = [...path]
    this.#issuesMax = issuesMax
  }

  /** The issues so far. Empty if there are none, or if nobody wants them. */
  get issues(): readonly Issue[] {
    return (this.#issues ?? []).map(({ path, message }) => ({
      path: path.map(shortened).join('.'),
      message,
    }))
  }

  /** Whether a failure needs no further looks: nobody wants issues, or there are enough. */
  get isDone(): boolean {
    return this.#issues === null || this.#issues.length >= this.#issuesMax
  }

  /** Pays for some steps. Throws TooMuchToCheck. */
  spend(steps: number): void {
    this.#steps -= steps
    if (this.#steps < 0) throw new TooMuchToCheck()
  }

  /**
   * Pays for a match of a regular expression. Most take a fraction of the longest time, which is the product of both
   * sizes. So matches that could take long together need a deadline. Throws NeedsDeadline.
   */
  spendOnMatch(size: number, chars: number): void {
    this.spend(5 + (chars >> 4))
    this.#matching += size * chars
    if (this.#matching > MATCHING_MAX && !this.#hasDeadline) throw new NeedsDeadline()
  }

  /** Begins the check of a schema. `leave` follows. Throws TooMuchToCheck. */
  enter(): void {
    this.#depth += 1
    if (this.#depth > SCHEMA_DEPTH_MAX) throw new TooMuchToCheck()
    this.spend(1)
  }

  leave(): void {
    this.#depth -= 1
  }

  /** Goes to a member or element. `up` follows. */
  down(step: string | number): void {
    this.#path.push(step)
  }

  up(): void {
    this.#path.pop()
  }

  /** Records an issue about the current value, or about one of its members. Returns false, as the failed check does. */
  fail(message: string, member?: string, choices?: number): false {
    const issues = this.#issues
    if (issues === null || issues.length >= this.#issuesMax) return false
    this.spend(FAILURE_STEPS)
    issues.push({
      path: member === undefined ? [...this.#path] : [...this.#path, member],
      message,
      choices,
    })
    return false
  }

  /** Adds issues of an attempt. Returns false. */
  failWith(found: readonly Finding[]): false {
    this.#issues?.push(...found.slice(0, this.#issuesMax - this.#issues.length))
    return false
  }

  /** Runs a check whose failure is no issue yet. Returns null if it succeeds, otherwise its issues. */
  attempt(check: () => boolean, wantsIssues = true): readonly Finding[] | null {
    this.spend(ATTEMPT_STEPS)
    const outer = this.#issues
    const own: Finding[] = []
    this.#issues = wantsIssues && outer !== null ? own : null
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

  /** Whether the number 2^63 stands for a smaller one in this run. */
  get hasRoundedInt64(): boolean {
    return this.#isInt64 === true
  }

  /** Whether an issue is about a member of the current value. */
  isOfMember({ path }: Finding): boolean {
    return path.length === this.#path.length + 1
  }

  /** Where the current value stands. */
  get place(): string {
    return this.#path.join('.')
  }

  /** Whether an issue is about the current value as a whole. */
  isHere({ path }: Finding): boolean {
    return path.length === this.#path.length
  }
}
