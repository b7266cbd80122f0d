import { isObject } from 'raftway/content'
import { foldCase, parameterName } from 'raftway/http'
import { getOrCreate } from 'raftway/util'
import type { ValidationRun } from './json-schema/run.ts'
import type { SchemaNode } from './json-schema/schema.ts'
import { memberNames, findSubschema, findPropertySchema } from './json-schema/text-values.ts'
import { stepsAfter } from './openapi/deep-object.ts'

/** Checks the names in a query, a form or the cookies. The keys are decoded, and the values are not. */
export type SpellingCheck = (
  given: Iterable<readonly [string, readonly string[]]>,
  run: ValidationRun,
) => boolean

/** Names in brackets that are compared. */
const BRACKETS_MAX = 32
/** Normalizing a name takes about as long as this many steps of a schema. */
const STEPS_PER_NAME = 10

/**
 * Returns the check that refuses a name which is not described, and which some server reads as one that is: `limit[]`, `Limit` or
 * `a=1;limit` for `limit`. Its value would reach the target unchecked. The names in `deep` have members in brackets.
 */
export function spellingCheck(
  names: Iterable<string>,
  deep: readonly string[] = [],
): SpellingCheck {
  const exact = new Set(names)
  const byNormal = new Map(Array.from(exact, (name) => [listReadings(name).at(-1), name]))
  const meantBy = (given: string): string | undefined =>
    // Some servers also decode the names of cookies.
    listReadings(parameterName(given))
      .map((reading) => byNormal.get(reading))
      .findLast((name) => name !== undefined)
  return (given, run) => {
    for (const [name, values] of exact.size === 0 ? [] : given) {
      const isDescribed = exact.has(name) || deep.some((each) => stepsAfter(each, name) !== null)
      if (!isDescribed) run.spend(STEPS_PER_NAME)
      const meant = isDescribed ? undefined : meantBy(name)
      if (meant !== undefined) return run.fail(otherSpelling(meant), name)
      for (const hidden of afterSemicolons(name, values)) {
        run.spend(STEPS_PER_NAME)
        const other = meantBy(hidden)
        if (other !== undefined)
          return run.fail(`could be read as ${other}: encode the semicolon as %3B`, name)
      }
    }
    return true
  }
}

/** Refuses members, at any depth, that differ from a described one only in case. Go and .NET read `Limit` as `limit`. */
export function checkMemberCase(
  schema: SchemaNode | null,
  value: unknown,
  run: ValidationRun,
): boolean {
  const found = schema === null ? null : findOtherCase(collectMembers(schema), value)
  return found === null || run.fail(otherSpelling(found.meant), ...found.path)
}

type OtherCase = { readonly meant: string; readonly path: (string | number)[] }

function findOtherCase(members: Members | null, value: unknown): OtherCase | null {
  if (members === null) return null
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) {
      const element: unknown = value[at]
      const found = typeof element === 'object' ? findOtherCase(members.element(at), element) : null
      if (found !== null) return { ...found, path: [at, ...found.path] }
    }
  }
  if (!isObject(value)) return null
  const { exact, byFolded, recent } = members
  let at = 0
  for (const name in value) {
    if (recent[at] !== name && byFolded.size > 0) {
      const isExact = exact.has(name)
      const meant = isExact ? undefined : byFolded.get(foldCase(name))
      if (meant !== undefined) return { meant, path: [name] }
      if (at < recent.length && isExact) recent[at] = name
    }
    at++
    const member = value[name]
    const found = typeof member === 'object' ? findOtherCase(members.member(name), member) : null
    if (found !== null) return { ...found, path: [name, ...found.path] }
  }
  return null
}

/** The names that a schema describes, and the same for the parts of its value. Null: no schema describes that part. */
type Members = {
  readonly exact: ReadonlySet<string>
  readonly byFolded: ReadonlyMap<string, string>
  /** Described names by their position in the latest object. The next one usually has the same, which saves the lookups. */
  readonly recent: (string | null)[]
  readonly member: (name: string) => Members | null
  readonly element: (at: number) => Members | null
}

const MEMBERS = new WeakMap<SchemaNode, Members>()

function collectMembers(schema: SchemaNode): Members {
  return getOrCreate(MEMBERS, schema, () => {
    const exact = memberNames(schema)
    const [additional, items] = [
      findSubschema(schema, 'additionalProperties'),
      findSubschema(schema, 'items'),
    ]
    const named = new Map(Array.from(exact, (name) => [name, findPropertySchema(schema, name)]))
    const prefix: SchemaNode[] = []
    for (let part; (part = findSubschema(schema, 'prefixItems', String(prefix.length)));)
      prefix.push(part)
    const within = (part: SchemaNode | null): Members | null => part && collectMembers(part)
    return {
      exact,
      recent: Array.from(exact, () => null),
      byFolded: new Map(Array.from(exact, (name) => [foldCase(name), name])),
      member: (name) => within(named.get(name) ?? additional),
      element: (at) => within(prefix[at] ?? items),
    }
  })
}

function otherSpelling(meant: string): string {
  return `could be read as ${meant}: use that exact name`
}

/**
 * Returns the normalized names that a server may read in a name, shortest first: `a` and `a-b-c` for `A[b.c][]`. PHP reads dots, spaces
 * and an unclosed bracket as `_`, and stops at NUL. Rack skips leading brackets. ASP.NET ignores case.
 */
function listReadings(name: string): readonly string[] {
  const [text = ''] = foldCase(name).split('\0', 1)
  const steps = text
    .split(/[[\]][[\]\s]*/, BRACKETS_MAX)
    .map((step) => step.trim().replaceAll(/[_. ]/g, '-'))
    .filter((step) => step !== '')
  return steps.map((_step, at) => steps.slice(0, at + 1).join('-'))
}

/** Older servers in Python, Ruby and Go also split a query at semicolons. */
function afterSemicolons(name: string, values: readonly string[]): readonly string[] {
  const pairs = values
    .flatMap((raw) => raw.split(';').slice(1))
    .filter((pair) => pair.includes('='))
  return [...name.split(';').slice(1), ...pairs]
}
