import { isObject, memberOf, type Members } from '../openapi/json.ts'
import type { Run } from './run.ts'
import type { Seen } from './seen.ts'
import type { Checker, CompileKeyword, Site } from './types.ts'
import { isCount } from './value-keywords.ts'

/** Patterns in one `patternProperties`. */
const SCHEMA_NAME_PATTERNS_MAX = 250

/** Checks the members of an object by name. Null: no schema counts for the name. */
type MemberCheckers = (name: string, run: Run) => readonly Checker[] | null

/** `properties`, `patternProperties` and `additionalProperties` decide together, so they are one check. */
const properties: CompileKeyword = (_, site) => {
  const byName = new Map(
    [...named(site, 'properties')].map(([name, checker]) => [name, [checker]] as const),
  )
  const byPattern = patterned(site)
  const { additionalProperties: others } = site.schema
  const rest = others === undefined ? null : site.partOfValue('additionalProperties')
  const restOnly = rest === null ? null : [rest]
  const checkersOf: MemberCheckers = (name, run) => {
    const own = byName.get(name) ?? null
    // Most schemas have no patterns.
    if (byPattern.length === 0) return own ?? restOnly
    const matching = byPattern
      .filter(({ matches }) => matches(name, run))
      .map(({ checker }) => checker)
    return matching.length === 0 ? (own ?? restOnly) : [...(own ?? []), ...matching]
  }
  return (value, run, seen) => !isObject(value) || checkMembers(value, checkersOf, run, seen)
}

function checkMembers(
  value: Members,
  checkersOf: MemberCheckers,
  run: Run,
  seen: Seen | null,
): boolean {
  let isValid = true
  for (const name in value) {
    run.spend(seen === null ? 1 : 5)
    const checkers = checkersOf(name, run)
    if (checkers === null) continue
    seen?.names?.add(name)
    run.down(name)
    for (const checker of checkers) {
      // What an object may not have is best said so.
      const isGood =
        checker.schema === false
          ? run.fail('is not a known name here')
          : checker.check(value[name], run, null)
      isValid &&= isGood
    }
    run.up()
    if (!isValid && run.isDone) return false
  }
  return isValid
}

function named(
  { schema, issue, partOfValue }: Site,
  keyword: string,
): ReadonlyMap<string, Checker> {
  const given = schema[keyword]
  if (given === undefined) return new Map()
  if (!isObject(given)) {
    issue('must be an object with names and schemas', keyword)
    return new Map()
  }
  return new Map(Object.keys(given).map((name) => [name, partOfValue(keyword, name)]))
}

type Patterned = {
  readonly matches: (name: string, run: Run) => boolean
  readonly checker: Checker
}

function patterned(site: Site): readonly Patterned[] {
  if (Object.keys(site.schema['patternProperties'] ?? {}).length > SCHEMA_NAME_PATTERNS_MAX) {
    const bound = `${SCHEMA_NAME_PATTERNS_MAX} (SCHEMA_NAME_PATTERNS_MAX)`
    site.issue(`has more than ${bound} patterns`, 'patternProperties')
    return []
  }
  return [...named(site, 'patternProperties')].flatMap(([source, checker]) => {
    const compiled = site.patternOf(source)
    if (compiled.ok) return { matches: compiled.pattern.test, checker }
    site.issue(compiled.reason, 'patternProperties', source)
    return []
  })
}

/** Runs in `properties` if that is there. */
function unlessBefore(...names: readonly string[]): CompileKeyword {
  return (value, site) =>
    names.some((name) => site.schema[name] !== undefined) ? null : properties(value, site)
}

const propertyNames: CompileKeyword = (_, { partOfValue }) => {
  const names = partOfValue('propertyNames')
  return (value, run) => {
    if (!isObject(value)) return true
    for (const name in value) {
      run.spend(1)
      const issues = run.attempt(() => names.check(name, run, null))
      if (issues === null) continue
      return run.fail(
        `has a name that is not permitted: it ${issues[0]?.message ?? 'must be another'}`,
        name,
      )
    }
    return true
  }
}

const required: CompileKeyword = (given, { schema, isOfRequests, flaw, issue }) => {
  const message = 'must be a list of names, beside `properties`'
  if (given === false) flaw(message, 'it is ignored', 'required')
  if (!isNames(given)) return given === false ? null : issue(message, 'required')
  const { properties: known } = schema
  // OpenAPI 3.0.4, 4.7.24: such a property belongs to responses.
  const names = given.filter(
    (name) => !isOfRequests || memberOf(memberOf(known, name), 'readOnly') !== true,
  )
  return (value, run) => !isObject(value) || hasAll(value, names, run)
}

function hasAll(value: Members, names: readonly string[], run: Run): boolean {
  let isValid = true
  for (const name of names) {
    if (Object.hasOwn(value, name)) continue
    isValid = run.fail('is required', name)
    if (run.isDone) return false
  }
  run.spend(names.length >> 3)
  return isValid
}

function isNames(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((name) => typeof name === 'string')
}

function size(name: 'minProperties' | 'maxProperties'): CompileKeyword {
  return (bound, { issue }) => {
    if (!isCount(bound)) return issue('must be a whole number from 0', name)
    const isMin = name === 'minProperties'
    const message = `must have ${isMin ? 'at least' : 'at most'} ${bound} member${bound === 1 ? '' : 's'}`
    return (value, run) => {
      if (!isObject(value)) return true
      const { length } = Object.keys(value)
      run.spend(length >> 3)
      return (isMin ? length >= bound : length <= bound) || run.fail(message)
    }
  }
}

const dependentRequired: CompileKeyword = (given, { issue }) => {
  if (!isObject(given) || !Object.values(given).every(isNames))
    return issue('must be an object with lists of names', 'dependentRequired')
  const needs = Object.entries(given as Readonly<Record<string, readonly string[]>>)
  return (value, run) => {
    run.spend(needs.length >> 1)
    return (
      !isObject(value) ||
      needs.every(([name, names]) => !Object.hasOwn(value, name) || hasAll(value, names, run))
    )
  }
}

const dependentSchemas: CompileKeyword = (given, site) => {
  if (!isObject(given))
    return site.issue('must be an object with names and schemas', 'dependentSchemas')
  return dependents(
    Object.keys(given).map((name) => [name, site.sameValue('dependentSchemas', name)]),
  )
}

/** Until 2019-09, both forms of dependencies were one keyword. */
const dependencies: CompileKeyword = (given, site) => {
  if (!isObject(given)) return site.issue('must be an object', 'dependencies')
  const lists = Object.entries(given).filter(([, need]) => Array.isArray(need))
  const others = Object.keys(given).filter((name) => !Array.isArray(given[name]))
  const byList = dependentRequired(Object.fromEntries(lists), site)
  const bySchema = dependents(others.map((name) => [name, site.sameValue('dependencies', name)]))
  return (value, run, seen) =>
    (byList === null || byList(value, run, seen)) && bySchema(value, run, seen)
}

function dependents(needs: readonly (readonly [string, Checker])[]): Checker['check'] {
  return (value, run, seen) => {
    run.spend(needs.length >> 2)
    return (
      !isObject(value) ||
      needs.every(
        ([name, checker]) => !Object.hasOwn(value, name) || checker.check(value, run, seen),
      )
    )
  }
}

const unevaluatedProperties: CompileKeyword = (given, { partOfValue }) => {
  const rest = [partOfValue('unevaluatedProperties')]
  return (value, run, seen) => {
    if (!isObject(value) || seen === null || seen.names === null) return true
    const { names } = seen
    // The check adds names while it runs, but never one that it still has to look at.
    const isValid = checkMembers(value, (name) => (names.has(name) ? null : rest), run, seen)
    if (given !== false) seen.names = null
    return isValid
  }
}

export const OBJECT_KEYWORDS: readonly (readonly [string, CompileKeyword])[] = [
  ['required', required],
  ['properties', properties],
  ['patternProperties', unlessBefore('properties')],
  ['additionalProperties', unlessBefore('properties', 'patternProperties')],
  ['propertyNames', propertyNames],
  ['minProperties', size('minProperties')],
  ['maxProperties', size('maxProperties')],
  ['dependentRequired', dependentRequired],
  ['dependentSchemas', dependentSchemas],
  ['dependencies', dependencies],
]

/** Runs after all other keywords. */
export const REST_OF_OBJECTS: readonly (readonly [string, CompileKeyword])[] = [
  ['unevaluatedProperties', unevaluatedProperties],
]
