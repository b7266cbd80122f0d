import { identityOf } from './identity.ts'
import type { Run } from './run.ts'
import type { Checker, CompileKeyword, Site } from './types.ts'
import { isCount } from './value-keywords.ts'

function checkElement(value: readonly unknown[], at: number, checker: Checker, run: Run): boolean {
  run.down(at)
  const isGood =
    checker.schema === false
      ? run.fail('is one element too many')
      : checker.check(value[at], run, null)
  run.up()
  return isGood
}

/** Checks the elements for which no other schema counts. */
function checkRest(
  value: readonly unknown[],
  rest: Checker,
  run: Run,
  isOther: (at: number) => boolean,
): boolean {
  let isValid = true
  for (let at = 0; at < value.length; at++) {
    if (!isOther(at)) continue
    const isGood = checkElement(value, at, rest, run)
    isValid &&= isGood
    if (!isValid && run.isDone) return false
  }
  return isValid
}

const ITEM_LIST_WORDS = 'must be a schema: a list of schemas is `prefixItems`'

const items: CompileKeyword = (given, site) => {
  const { schema, dialect, partOfValue, flaw } = site
  if (!Array.isArray(given)) {
    const from = Array.isArray(schema['prefixItems']) ? schema['prefixItems'].length : 0
    return restOf(partOfValue('items'), from)
  }
  // A list of one schema is often meant for all elements.
  if (!dialect.hasItemLists && given.length < 2) return site.issue(ITEM_LIST_WORDS, 'items')
  if (!dialect.hasItemLists) flaw(ITEM_LIST_WORDS, 'it is read as that', 'items')
  const first = firstOf(given.length, 'items', site)
  if (schema['additionalItems'] === undefined) return first
  const rest = restOf(partOfValue('additionalItems'), given.length)
  return (value, run, seen) => first(value, run, seen) && rest(value, run, seen)
}

function restOf(rest: Checker, from: number): Checker['check'] {
  return (value, run, seen) => {
    if (!Array.isArray(value)) return true
    if (seen !== null) seen.items = null
    return checkRest(value, rest, run, (at) => at >= from)
  }
}

const prefixItems: CompileKeyword = (given, site) =>
  Array.isArray(given)
    ? firstOf(given.length, 'prefixItems', site)
    : site.issue('must be a list of schemas', 'prefixItems')

function firstOf(count: number, keyword: string, { partOfValue }: Site): Checker['check'] {
  const checkers = Array.from({ length: count }, (_, at) => partOfValue(keyword, String(at)))
  return (value, run, seen) => {
    if (!Array.isArray(value)) return true
    let isValid = true
    for (const [at, checker] of checkers.entries()) {
      if (at >= value.length) break
      const isGood = checkElement(value, at, checker, run)
      seen?.items?.add(at)
      isValid &&= isGood
    }
    return isValid
  }
}

const contains: CompileKeyword = (_, { schema, partOfValue, issue }) => {
  const { minContains: min = 1, maxContains: max = Infinity } = schema
  if (!isCount(min)) return issue('must be a whole number from 0', 'minContains')
  if (max !== Infinity && !isCount(max))
    return issue('must be a whole number from 0', 'maxContains')
  const wanted = partOfValue('contains')
  const words = `must have ${min === 1 ? 'an element' : `${min} elements`} of a certain form`
  return (value, run, seen) => {
    if (!Array.isArray(value)) return true
    const places = placesOf(value, wanted, run)
    for (const at of places) seen?.items?.add(at)
    if (places.length < min) return run.fail(words)
    return places.length <= max || run.fail(`must have at most ${max} elements of a certain form`)
  }
}

function placesOf(value: readonly unknown[], wanted: Checker, run: Run): readonly number[] {
  const places: number[] = []
  for (const [at, element] of value.entries()) {
    if (run.attempt(() => wanted.check(element, run, null), false) === null) places.push(at)
  }
  return places
}

function size(name: 'minItems' | 'maxItems'): CompileKeyword {
  return (bound, { issue }) => {
    if (!isCount(bound)) return issue('must be a whole number from 0', name)
    const isMin = name === 'minItems'
    const message = `must have ${isMin ? 'at least' : 'at most'} ${bound} element${bound === 1 ? '' : 's'}`
    return (value, run) => {
      if (!Array.isArray(value)) return true
      return (isMin ? value.length >= bound : value.length <= bound) || run.fail(message)
    }
  }
}

const uniqueItems: CompileKeyword = (given, { issue }) => {
  if (typeof given !== 'boolean') return issue('must be true or false', 'uniqueItems')
  if (!given) return null
  return (value, run) => {
    if (!Array.isArray(value)) return true
    const known = new Set<string>()
    for (const element of value) {
      run.spend(8)
      const identity = identityOf(element, run)
      if (known.has(identity)) return run.fail('must not have equal elements')
      known.add(identity)
    }
    return true
  }
}

const unevaluatedItems: CompileKeyword = (_, { partOfValue }) => {
  const rest = partOfValue('unevaluatedItems')
  return (value, run, seen) => {
    if (!Array.isArray(value) || seen === null || seen.items === null) return true
    const { items: known } = seen
    const isValid = checkRest(value, rest, run, (at) => !known.has(at))
    seen.items = null
    return isValid
  }
}

export const LIST_KEYWORDS: readonly (readonly [string, CompileKeyword])[] = [
  ['minItems', size('minItems')],
  ['maxItems', size('maxItems')],
  ['prefixItems', prefixItems],
  ['items', items],
  ['contains', contains],
  ['uniqueItems', uniqueItems],
]

/** Runs after all other keywords. */
export const REST_OF_LISTS: readonly (readonly [string, CompileKeyword])[] = [
  ['unevaluatedItems', unevaluatedItems],
]
