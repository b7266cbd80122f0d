import { isObject, memberOf } from '../openapi/json.ts'
import type { Finding, Run } from './run.ts'
import { Seen } from './seen.ts'
import type { Checker, CompileKeyword, Site } from './types.ts'

const reference: CompileKeyword = (given, { refer, issue }) => {
  if (typeof given !== 'string') return issue('must be text', '$ref')
  const target = refer(given)
  if (target === null) return issue(referenceWords(given), '$ref')
  return (value, run, seen) => target.check(value, run, seen)
}

function referenceWords(reference: string): string {
  return reference.startsWith('#')
    ? `names ${reference.slice(0, 200)}, which is not there`
    : 'names another document: put everything into one, for example with `redocly bundle`'
}

/** JSON Schema 2020-12, Core 8.2.3.2: the outermost schema with an `$id` that has the anchor wins. */
const lateReference: CompileKeyword = (given, site) => {
  const usual = typeof given === 'string' ? site.refer(given) : null
  if (usual === null || typeof given !== 'string')
    return site.issue('names a schema that is not there', '$dynamicRef')
  const name = given.slice(given.indexOf('#') + 1)
  const isLate = memberOf(usual.schema, '$dynamicAnchor') === name
  return (value, run, seen) => {
    const late = isLate ? site.referLate(name, run.scopes) : null
    return (late ?? usual).check(value, run, seen)
  }
}

const recursiveReference: CompileKeyword = (given, { flaw, issue, referAround }) => {
  const message = 'is not supported: use $dynamicRef of JSON Schema 2020-12'
  const target = given === '#' ? referAround() : null
  if (target === null) return issue(message, '$recursiveRef')
  flaw(message, 'it is read as a $ref to the enclosing $recursiveAnchor', '$recursiveRef')
  return (value, run, seen) => target.check(value, run, seen)
}

function partsOf(given: unknown, keyword: string, { sameValue, issue }: Site): readonly Checker[] {
  if (Array.isArray(given) && given.length > 0) {
    return given.map((_, at) => sameValue(keyword, String(at)))
  }
  issue('must be a list of schemas', keyword)
  return []
}

const allOf: CompileKeyword = (given, site) => {
  const parts = partsOf(given, 'allOf', site)
  return (value, run, seen) => {
    let isValid = true
    for (const part of parts) {
      const isGood = part.check(value, run, seen)
      isValid &&= isGood
      if (!isValid && run.isDone) return false
    }
    return isValid
  }
}

/** Checks a value against one of several schemas. Returns its issues, or null. Adds to `seen` on success. */
function attempt(
  part: Checker,
  value: unknown,
  run: Run,
  seen: Seen | null,
): readonly Finding[] | null {
  const own = seen === null ? null : new Seen()
  const issues = run.attempt(() => part.check(value, run, own))
  if (issues === null && own !== null) seen?.add(own, run)
  return issues
}

const anyOf: CompileKeyword = (given, site) => {
  const parts = partsOf(given, 'anyOf', site)
  const chosen = discriminated(parts, site)
  return (value, run, seen) => {
    const choice = chosen(value)
    if (choice !== null) return choice.check(value, run, seen)
    const failed: (readonly Finding[])[] = []
    for (const part of parts) {
      const issues = attempt(part, value, run, seen)
      if (issues !== null) failed.push(issues)
      // The others matter only for what they have seen.
      else if (seen === null) return true
    }
    return failed.length < parts.length || failWithClosest(failed, run)
  }
}

const oneOf: CompileKeyword = (given, site) => {
  const parts = partsOf(given, 'oneOf', site)
  const chosen = discriminated(parts, site)
  return (value, run, seen) => {
    const choice = chosen(value)
    if (choice !== null) return choice.check(value, run, seen)
    const failed: (readonly Finding[])[] = []
    const good: number[] = []
    for (const [at, part] of parts.entries()) {
      const issues = attempt(part, value, run, seen)
      if (issues === null) good.push(at + 1)
      else failed.push(issues)
    }
    if (good.length === 1) return true
    if (good.length === 0) return failWithClosest(failed, run)
    return run.fail(
      `has more than one of the forms that exclude each other: ${good.slice(0, 10).join(' and ')}`,
    )
  }
}

/** Reports the issues of the form that the value probably was to have: one of its type and tag, with the fewest issues. */
function failWithClosest(failed: readonly (readonly Finding[])[], run: Run): false {
  const isOtherType = (issues: readonly Finding[]): boolean =>
    issues.length === 1 &&
    issues[0] !== undefined &&
    run.isHere(issues[0]) &&
    issues[0].message.startsWith('must be ')
  const close = failed.filter((issues) => !isOtherType(issues))
  const [closest] = withMatchingTag(close, run).toSorted((a, b) => a.length - b.length)
  if (closest !== undefined && closest.length > 0) return run.failWith(closest)
  const words = new Set(
    failed.flatMap((issues) => issues.map(({ message }) => message.slice('must be '.length))),
  )
  return run.fail(
    words.size === 0 ? 'has none of the permitted forms' : `must be ${[...words].join(', or ')}`,
  )
}

/**
 * Drops the forms that expect another value of the tag. The tag is the member whose `const` or `enum` fails in most forms.
 * Constants count double, because other members have an `enum` too.
 */
function withMatchingTag(
  failed: readonly (readonly Finding[])[],
  run: Run,
): readonly (readonly Finding[])[] {
  const tagOf = (issue: Finding): unknown =>
    issue.choices !== undefined && run.isOfMember(issue) ? issue.path.at(-1) : undefined
  const weights = new Map<unknown, number>()
  for (const issue of failed.flat()) {
    const name = tagOf(issue)
    if (name !== undefined)
      weights.set(name, (weights.get(name) ?? 0) + (issue.choices === 1 ? 2 : 1))
  }
  for (const [name] of [...weights].toSorted(([, a], [, b]) => b - a).slice(0, TAGS_TRIED_MAX)) {
    const matching = failed.filter((issues) => !issues.some((issue) => tagOf(issue) === name))
    if (matching.length > 0) return matching
  }
  return failed
}

/** A member that fails in every form is an ordinary mistake, and may outweigh the tag. */
const TAGS_TRIED_MAX = 3

type Choose = (value: unknown) => Checker | null

const NO_CHOICE: Choose = () => null

/**
 * `discriminator` of OpenAPI: a property of the value names its schema. So forms that overlap do no harm, and the issues are
 * those of the form that was meant.
 */
function discriminated(parts: readonly Checker[], { schema }: Site): Choose {
  const { discriminator } = schema
  const name = memberOf(discriminator, 'propertyName')
  if (typeof name !== 'string') return NO_CHOICE
  const byName = new Map<string, Checker>()
  for (const part of parts) {
    const ref = memberOf(part.schema, '$ref')
    if (typeof ref === 'string') byName.set(nameOf(ref), part)
  }
  const mapping = memberOf(discriminator, 'mapping')
  const byValue = new Map(byName)
  for (const [value, ref] of Object.entries(isObject(mapping) ? mapping : {})) {
    const part = byName.get(nameOf(String(ref)))
    if (part !== undefined) byValue.set(value, part)
  }
  return (value) => byValue.get(String(memberOf(value, name))) ?? null
}

/** The name of a schema: the end of a reference, or a name alone. */
function nameOf(reference: string): string {
  return reference.slice(reference.lastIndexOf('/') + 1)
}

const not: CompileKeyword = (_, { sameValue }) => {
  const unwanted = sameValue('not')
  return (value, run) =>
    run.attempt(() => unwanted.check(value, run, null), false) !== null ||
    run.fail('has a form that is not permitted')
}

const condition: CompileKeyword = (_, site) => {
  const asked = site.sameValue('if')
  const [then, otherwise] = ['then', 'else'].map((name) =>
    site.schema[name] === undefined ? null : site.sameValue(name),
  )
  return (value, run, seen) => {
    const next = attempt(asked, value, run, seen) === null ? then : otherwise
    return !next || next.check(value, run, seen)
  }
}

export const COMBINING_KEYWORDS: readonly (readonly [string, CompileKeyword])[] = [
  ['$ref', reference],
  ['$dynamicRef', lateReference],
  ['$recursiveRef', recursiveReference],
  ['allOf', allOf],
  ['anyOf', anyOf],
  ['oneOf', oneOf],
  ['not', not],
  ['if', condition],
]
