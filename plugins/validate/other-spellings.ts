import { getOrCreate } from '../../shared/get-or-create.ts'
import { parameterName } from '../../shared/routing/match/query-parameters.ts'
import { isObject } from '../../shared/text/json.ts'
import { foldCase } from '../../shared/text/name-spellings.ts'
import type { Run } from './json-schema/run.ts'
import type { SchemaNode } from './json-schema/schema.ts'
import { memberNames, partOf, propertyOf } from './json-schema/text-values.ts'
import { stepsAfter } from './openapi/deep-object.ts'

/** Checks the names in a query, a form or the cookies. The keys are decoded, and the values are not. */
export type SpellingCheck = (
  given: Iterable<readonly [string, readonly string[]]>,
  run: Run,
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
  const byNormal = new Map(Array.from(exact, (name) => [readingsOf(name).at(-1), name]))
  const meantBy = (given: string): string | undefined =>
    // Some servers also decode the names of cookies.
    readingsOf(parameterName(given))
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
export function checkMemberCase(schema: SchemaNode | null, value: unknown, run: Run): boolean {
  if (schema === null || typeof value !== 'object' || value === null) return true
  const { exact, byFolded } = membersOf(schema)
  const items = isObject(value) ? null : partOf(schema, 'items')
  for (const [name, member] of Object.entries(value)) {
    const meant = byFolded.size === 0 || exact.has(name) ? undefined : byFolded.get(foldCase(name))
    if (meant !== undefined) return run.fail(otherSpelling(meant), name)
    if (typeof member !== 'object') continue
    const part = isObject(value)
      ? propertyOf(schema, name)
      : (partOf(schema, 'prefixItems', name) ?? items)
    run.down(name)
    const isGood = checkMemberCase(part, member, run)
    run.up()
    if (!isGood) return false
  }
  return true
}

type Members = {
  readonly exact: ReadonlySet<string>
  readonly byFolded: ReadonlyMap<string, string>
}

const MEMBERS = new WeakMap<SchemaNode, Members>()

function membersOf(schema: SchemaNode): Members {
  return getOrCreate(MEMBERS, schema, () => {
    const exact = memberNames(schema)
    return { exact, byFolded: new Map(Array.from(exact, (name) => [foldCase(name), name])) }
  })
}

function otherSpelling(meant: string): string {
  return `could be read as ${meant}: use that exact name`
}

/**
 * Returns the normalized names that a server may read in a name, shortest first: `a` and `a-b-c` for `A[b.c][]`. PHP reads dots, spaces
 * and an unclosed bracket as `_`, and stops at NUL. Rack skips leading brackets. ASP.NET ignores case.
 */
function readingsOf(name: string): readonly string[] {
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
