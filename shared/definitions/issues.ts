import { z } from 'zod'
import type { Issue } from '../base/errors.ts'
import { ISSUES_MAX } from '../base/bounds.ts'
import { suggest } from '../text/suggest.ts'
import { placeOfField } from './field-paths.ts'
import { isSecretSchema, SECRET_MESSAGE, secretSchema } from './secrets/secret.ts'
import { formWords, unwrap, formatIssue, respellDuration } from './wording.ts'
import { type JsonObject, isObject } from '../text/json.ts'

/** Above this many members and elements, zod does not check a value as a whole, because it records every fault. */
const PARTS_MAX = 1_000

export type CheckResult<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly issues: readonly Issue[] }

/**
 * Validates a value. On failure returns issues with dotted paths below `at`, and suggests a name for each unknown
 * field. Stops at ISSUES_MAX issues. Zod alone would first record each of a million faults.
 */
export function check<T>(schema: z.ZodType<T>, value: unknown, at = ''): CheckResult<T> {
  const large = new Set<unknown>()
  if (countParts(value, large) <= PARTS_MAX) {
    const parsed = schema.safeParse(value)
    if (parsed.success) return { ok: true, value: parsed.data }
  }
  const finder = new Finder(at, schema, large)
  finder.check(schema, value, at)
  if (finder.issues.length > 0) return { ok: false, issues: finder.issues }
  const parsed = schema.safeParse(value)
  if (parsed.success) return { ok: true, value: parsed.data }
  // The finder checks every part that zod checks. This is a fallback for schema types that it does not know.
  const issues = parsed.error.issues
    .slice(0, ISSUES_MAX)
    .map((issue) => issueBelow(at, issue, { schema, value }))
  return { ok: false, issues }
}

/** Counts all members and elements of a value. Adds parts with more than PARTS_MAX to `large`. */
function countParts(value: unknown, large: Set<unknown>): number {
  if (typeof value !== 'object' || value === null) return 1
  let count = 1
  // `for … in` converts each array index to a string.
  if (Array.isArray(value)) for (const each of value) count += countParts(each, large)
  else for (const name in value) count += countParts((value as JsonObject)[name], large)
  if (count > PARTS_MAX) large.add(value)
  return count
}

/** Descends to the invalid parts, and lets zod explain only those. */
class Finder {
  readonly issues: Issue[] = []
  /** The path at which the search began. */
  readonly #root: string
  readonly #whole: z.ZodType
  /** Parts that are too large for zod to check as a whole. */
  readonly #large: ReadonlySet<unknown>
  #isOtherType = false

  constructor(root: string, whole: z.ZodType, large: ReadonlySet<unknown>) {
    this.#root = root
    this.#whole = whole
    this.#large = large
  }

  /** Whether the value's type differs from the schema's. */
  get isOtherType(): boolean {
    return this.#isOtherType
  }

  get #isFull(): boolean {
    return this.issues.length >= ISSUES_MAX
  }

  /** Records the issues of a value. */
  check(given: z.ZodType, value: unknown, at: string): void {
    if (this.#isFull || (!this.#large.has(value) && given.safeParse(value).success)) return
    if (value === undefined && given instanceof z.ZodOptional) return
    const schema = unwrap(given)
    const before = this.issues.length
    if (isSecretSchema(schema)) return this.#checkSecret(value, at)
    if (schema instanceof z.ZodUnion) this.#checkUnion(schema, value, at)
    else if (schema instanceof z.ZodObject && isObject(value)) this.#checkObject(schema, value, at)
    else if (schema instanceof z.ZodRecord && isObject(value)) this.#checkRecord(schema, value, at)
    else if (schema instanceof z.ZodArray && Array.isArray(value) && !isTooLong(schema, value)) {
      for (const [place, element] of value.entries()) {
        if (this.#isFull) return
        this.check(schema.element as z.ZodType, element, join(at, String(place)))
      }
    } else return this.#checkWithZod(given, value, at)
    // Checks of the whole value run only if all parts are valid.
    if (this.issues.length === before) this.#checkWithZod(withoutMemberChecks(schema), value, at)
  }

  #checkObject(schema: z.ZodObject, value: JsonObject, at: string): void {
    const { shape } = schema
    const isStrict = schema.def.catchall?._zod.def.type === 'never'
    const strange = isStrict ? unknownFields(value, schema) : NONE
    const misspelt = new Set([...strange.values()].map((each) => each?.meant))
    for (const [name, member] of Object.entries(shape)) {
      // The field exists under a misspelt name.
      if (value[name] === undefined && misspelt.has(name)) continue
      this.check(member as z.ZodType, value[name], join(at, name))
    }
    for (const [name, correction] of strange)
      this.#note(join(at, name), correction?.message ?? this.#placeWords(name, schema, at))
  }

  #placeWords(name: string, schema: z.ZodObject, at: string): string {
    const place = placeOfField(schema, name) ?? placeOfField(this.#whole, name)
    if (place === null) {
      const isPlugin = /(^|\.)plugins$/.test(at)
      return isPlugin ? 'unknown plugin: custom plugins need --plugins' : 'unknown field'
    }
    // The enclosing object has a field of this name. Used here, it means a different one: `path` in `rewrite` means `to`.
    const above = at.replaceAll(/\.\d+(?=\.|$)/g, '')
    if (place !== '' && above.startsWith(`${this.#root}.${place}.`))
      return `unknown field: expected one of ${Object.keys(schema.shape).join(', ')}`
    return `belongs in "${place === '' ? this.#root.replace(/^.*\./, '') : place}"`
  }

  #checkRecord(schema: z.ZodRecord, value: JsonObject, at: string): void {
    for (const name in value) {
      if (this.#isFull) return
      this.check(schema.keyType as z.ZodType, name, join(at, name))
      this.check(schema.valueType as z.ZodType, value[name], join(at, name))
    }
  }

  /** Reports the issues of the closest option: one of the same type, with the fewest issues. */
  #checkUnion(schema: z.ZodUnion, value: unknown, at: string): void {
    let best: readonly Issue[] | null = null
    for (const option of schema.options) {
      const finder = new Finder(at, this.#whole, this.#large)
      finder.check(option as z.ZodType, value, at)
      const { issues, isOtherType } = finder
      if (issues.length === 0) return
      if (!isOtherType && (best === null || issues.length < best.length)) best = issues
    }
    if (best === null) this.#note(at, formWords(schema, value))
    for (const { path, message } of best ?? []) this.#note(path, message)
  }

  /** Zod's issues could quote the secret, so we use a message of our own. */
  #checkSecret(value: unknown, at: string): void {
    if (secretSchema.safeParse(value).success) return
    this.#note(at, secretWords(value))
  }

  #checkWithZod(schema: z.ZodType, value: unknown, at: string): void {
    const { error } = schema.safeParse(value)
    for (const issue of error?.issues ?? []) {
      const { path, message } = issueBelow(at, issue, { schema, value })
      this.#isOtherType ||= path === this.#root && isAboutType(issue, value)
      this.#note(path, message)
    }
  }

  #note(path: string, message: string): void {
    if (!this.#isFull) this.issues.push({ path, message })
  }
}

/** The known field that was probably meant, or null. */
type Correction = { readonly meant: string; readonly message: string } | null

const NONE: ReadonlyMap<string, Correction> = new Map()

/** Returns up to ISSUES_MAX unknown fields. */
function unknownFields(value: JsonObject, schema: z.ZodObject): ReadonlyMap<string, Correction> {
  const strange = new Map<string, Correction>()
  for (const name in value) {
    if (strange.size >= ISSUES_MAX) break
    if (Object.hasOwn(schema.shape, name)) continue
    const meant = suggest(name, Object.keys(schema.shape))
    const typo =
      meant === null ? null : { meant, message: `unknown field, did you mean "${meant}"?` }
    strange.set(name, respellDuration(name, value[name], schema) ?? typo)
  }
  return strange
}

/** Never quotes the value. */
function secretWords(value: unknown): string {
  if (value === undefined) return 'is required'
  if (value === null || value === '') return 'is empty: provide the secret as text'
  if (typeof value === 'number' || typeof value === 'boolean')
    return `must be text: put the ${typeof value} in quotation marks`
  if (Array.isArray(value)) return 'must be text, not a list: put it in quotation marks'
  return SECRET_MESSAGE
}

function isAboutType(issue: z.core.$ZodIssue, value: unknown): boolean {
  if (issue.code === 'invalid_type') return true
  // A string is never a typo for a literal such as `false`, and `true` is its opposite.
  return (
    issue.code === 'invalid_value' &&
    (value === true || issue.values.every((each) => typeof each !== typeof value))
  )
}

/**
 * Converts an issue of zod. `asked` holds the schema and value that zod checked; issues without a path concern that
 * value.
 */
function issueBelow(
  at: string,
  issue: z.core.$ZodIssue,
  asked: { readonly schema: z.ZodType; readonly value: unknown },
): Issue {
  const path = issue.path.reduce<string>((above, step) => join(above, String(step)), at)
  if (issue.code === 'invalid_type' && issue.message.endsWith(' received undefined'))
    return { path, message: 'is required' }
  const isWhole = issue.path.length === 0
  return { path, message: formatIssue(issue, asked.schema, isWhole ? asked.value : undefined) }
}

/** Zod reports a list that is too long without checking its elements. */
function isTooLong({ _zod: { bag } }: z.ZodArray, { length }: readonly unknown[]): boolean {
  return length > Number(bag['maximum'] ?? Infinity)
}

const wholes = new WeakMap<z.ZodType, z.ZodType>()

/** Returns a schema with only the checks on the value as a whole, such as its number of members. */
function withoutMemberChecks(schema: z.ZodType): z.ZodType {
  let whole = wholes.get(schema)
  if (whole === undefined)
    wholes.set(schema, (whole = z.custom<never>().check(...(schema.def.checks ?? []))))
  return whole
}

function join(at: string, member: string): string {
  return at === '' ? member : `${at}.${member}`
}
