import { unreachable } from '../../base/assert.ts'
import type { PatternSpec } from '../../schemas/pattern.ts'
import { compileRegex, type Regex } from '../compile/regex.ts'

/** A condition on one header, query parameter or cookie. */
export type Pattern =
  | { readonly type: 'exact'; readonly text: string }
  | { readonly type: 'prefix'; readonly text: string }
  | { readonly type: 'regex'; readonly regex: Regex }
  | { readonly type: 'present' }
  | { readonly type: 'absent' }
  /** The version of an API that also receives requests without a version. */
  | { readonly type: 'default'; readonly text: string }

export type Predicate = {
  /** Lower case for a header, unchanged otherwise. */
  readonly name: string
  readonly pattern: Pattern
}

/** Compiles a condition, or returns what is wrong with its regular expression. */
function compilePattern(
  spec: PatternSpec,
):
  | { readonly ok: true; readonly pattern: Pattern }
  | { readonly ok: false; readonly reason: string } {
  if (typeof spec === 'string') return { ok: true, pattern: { type: 'exact', text: spec } }
  if ('prefix' in spec) return { ok: true, pattern: { type: 'prefix', text: spec.prefix } }
  if ('present' in spec) {
    return { ok: true, pattern: { type: spec.present ? 'present' : 'absent' } }
  }
  const compiled = compileRegex(spec.regex)
  return compiled.ok ? { ok: true, pattern: { type: 'regex', regex: compiled.regex } } : compiled
}

/** Whether a value matches. `undefined` stands for a missing value. */
export function matchesPattern(pattern: Pattern, value: string | undefined): boolean {
  if (value === undefined) return pattern.type === 'absent' || pattern.type === 'default'
  switch (pattern.type) {
    case 'exact':
    case 'default':
      return value === pattern.text
    case 'prefix':
      return value.startsWith(pattern.text)
    case 'regex':
      return pattern.regex.test(value)
    case 'present':
      return true
    case 'absent':
      return false
    default:
      return unreachable(pattern)
  }
}

/** Whether any of several values matches. `absent` matches if there is none. */
export function matchesAnyValue(pattern: Pattern, values: readonly string[]): boolean {
  if (values.length === 0) return matchesPattern(pattern, undefined)
  for (const value of values) if (matchesPattern(pattern, value)) return true
  return false
}

/**
 * Whether `wide` certainly matches every value that `narrow` matches. Returns false if that would require analysing regular expressions.
 */
export function coversPattern(wide: Pattern, narrow: Pattern): boolean {
  if (narrow.type === 'absent') return wide.type === 'absent' || wide.type === 'default'
  if (narrow.type === 'default') return wide.type === 'default' && wide.text === narrow.text
  switch (wide.type) {
    case 'absent':
      return false
    case 'present':
      return true
    case 'exact':
    case 'default':
      return narrow.type === 'exact' && narrow.text === wide.text
    case 'prefix':
      return 'text' in narrow && narrow.text.startsWith(wide.text)
    case 'regex':
      if (narrow.type === 'exact') return wide.regex.test(narrow.text)
      return narrow.type === 'regex' && narrow.regex.source === wide.regex.source
    default:
      return unreachable(wide)
  }
}

/** Explains why a value does not match. The text follows the name: `is "a", not "b"`. */
export function explainPattern(pattern: Pattern, values: readonly string[]): string {
  if (pattern.type === 'absent') return 'is present'
  if (values.length === 0) return 'is missing'
  const given = values.map((value) => JSON.stringify(value)).join(', ')
  if (pattern.type === 'exact' || pattern.type === 'default')
    return `is ${given}, not ${JSON.stringify(pattern.text)}`
  if (pattern.type === 'prefix') {
    return `is ${given}, which does not begin with ${JSON.stringify(pattern.text)}`
  }
  return `is ${given}, which does not match ${describePattern(pattern)}`
}

/** Returns the text or expression of a pattern, for messages. */
export function describePattern(pattern: Pattern): string {
  return pattern.type === 'regex' ? `/${pattern.regex.source}/` : pattern.type
}

/**
 * Compiles conditions on headers, query parameters or cookies. The last word of `field` selects which. Returns null if it has reported
 * issues.
 */
export function compilePredicates(
  specs: Readonly<Record<string, PatternSpec>> | undefined,
  field: string,
  report: (path: string, message: string) => void,
): readonly Predicate[] | null {
  if (specs === undefined) return NO_PREDICATES
  const predicates: Predicate[] = []
  const names = new Set<string>()
  let isGood = true
  const refuse = (path: string, message: string): void => {
    report(`${field}.${path}`, message)
    isGood = false
  }
  for (const [given, spec] of Object.entries(specs)) {
    const name = field.endsWith('headers') ? given.toLowerCase() : given
    if (names.has(name)) refuse(given, 'repeats a header name in a different letter case')
    names.add(name)
    const compiled = compilePattern(spec)
    if (compiled.ok) predicates.push({ name, pattern: compiled.pattern })
    else refuse(`${given}.regex`, compiled.reason)
  }
  return isGood ? predicates : null
}

const NO_PREDICATES: readonly Predicate[] = []
