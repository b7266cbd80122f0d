import type { Issue } from 'raftway/plugin'
import { PatternRunner } from './pattern-runner.ts'

/** Steps that the validation of one value may take, for each MiB of `bodyBytesMax`. Most keywords take a fraction of a step. @limit Request validation */
export const SCHEMA_STEPS_MAX = 300_000
/** A step takes about 100 ns. This is the cost of a comparison or a lookup. */
export const LIGHT_STEP = 1 / 8
/** Nesting depth of schemas during one validation. @limit Request validation */
const SCHEMA_DEPTH_MAX = 1_000
/** V8 stores larger objects as dictionaries, whose names it must sort to list them. */
const FAST_NAMES_MAX = 127
/** Names come from clients, and a response must not repeat a long one for each issue. */
const NAME_CHARS_MAX = 100

/** What keywords need to know about an enclosing `SchemaNode`. */
type OpenSchema = {
  readonly location: { readonly resource: unknown }
  parse(): { readonly keywords: ReadonlyMap<string, unknown> }
}

/** The validation exceeds SCHEMA_STEPS_MAX or SCHEMA_DEPTH_MAX. */
export class TooMuchToCheck extends Error {
  override readonly name = 'TooMuchToCheck'
}

/**
 * The validation of one part of a request: its current path, its issues, and its remaining steps. Every loop spends steps,
 * so no schema and no value can block the thread.
 */
export class ValidationRun {
  /** Whether `format` is checked: for all formats, or by name. A format that is not listed is checked. */
  formats: boolean | Readonly<Record<string, boolean>> = true
  /** Whether a `time` may lack its offset, as generators of OpenAPI documents assume. */
  allowsLocalTime = false
  /** Whether the values were sent as text: in a URL, a header or a form. */
  isFromText = false
  readonly issuesMax: number
  /** The schemas that are being evaluated, outermost first. Verdicts add only those that `$dynamicRef` may need. */
  readonly stack: OpenSchema[] = []
  readonly matching: PatternRunner
  readonly #path: (string | number)[]
  #issues: Issue[] = []
  // Not a small integer at first, so that V8 stores the field as a double.
  #steps = 0.5
  #names: Map<object, readonly string[]> | null = null
  readonly #numberTexts: (string | Buffer)[] = []
  /** Whether the literals that were rounded to 2^63 fit into an int64. Null if there were none. */
  #isInt64: boolean | null = null

  /** `path` is the location of the value, such as `body`. */
  constructor(
    path: readonly string[],
    issuesMax: number,
    stepsMax = SCHEMA_STEPS_MAX,
    matching = new PatternRunner(),
  ) {
    this.#steps = stepsMax
    this.matching = matching
    this.#path = [...path]
    this.issuesMax = issuesMax
  }

  get issues(): readonly Issue[] {
    return this.#issues
  }

  /** Whether the number 2^63 represents a smaller one in this run. */
  hasRoundedInt64(): boolean {
    for (const text of this.#numberTexts.splice(0)) {
      for (const [digits] of text.toString().matchAll(/(?<![\d-])922337203685477\d{4}(?![\d.eE])/g))
        this.#isInt64 = this.#isInt64 !== false && BigInt(digits) < 2n ** 63n
    }
    return this.#isInt64 === true
  }

  /** Throws TooMuchToCheck if the steps are used up, or if schemas are nested too deeply. */
  spend(steps: number, depth = 0): void {
    this.#steps -= steps
    if (this.#steps < 0 || depth > SCHEMA_DEPTH_MAX) throw new TooMuchToCheck()
  }

  /** Returns the names of an object's members, and spends the steps for one loop over them. */
  listNames(object: object): readonly string[] {
    const known = this.#names?.get(object)
    const names = known ?? Object.keys(object)
    const isSlow = isSlowToList(names.length, names[0] ?? '')
    if (isSlow && known === undefined) {
      this.spend(1 + names.length)
      ;(this.#names ??= new Map()).set(object, names)
    }
    this.spend(names.length * (isSlow ? 2 * LIGHT_STEP : LIGHT_STEP))
    return names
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
    this.#numberTexts.push(text)
  }
}

/** Whether V8 takes long to list the names of an object. Names that are numbers come first, and are converted to text each time. */
export function isSlowToList(count: number, firstName: string): boolean {
  const code = firstName === '' ? 0 : firstName.charCodeAt(0)
  return count > FAST_NAMES_MAX || (code >= 0x30 && code <= 0x39)
}

function truncated(name: string): string {
  return name.length <= NAME_CHARS_MAX ? name : `${name.slice(0, NAME_CHARS_MAX)}…`
}
