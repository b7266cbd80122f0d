import { isObject } from '../openapi/json.ts'
import { identityOf } from './identity.ts'
import { compileFormat } from './formats.ts'
import { hasChars } from './text-length.ts'
import type { Check, CompileKeyword } from './types.ts'

const TYPES: Readonly<Record<string, (value: unknown) => boolean>> = {
  string: (value) => typeof value === 'string',
  number: (value) => typeof value === 'number',
  integer: Number.isInteger,
  boolean: (value) => typeof value === 'boolean',
  object: isObject,
  array: Array.isArray,
  null: (value) => value === null,
}

const TYPE_WORDS: Readonly<Record<string, string>> = {
  string: 'text',
  number: 'a number',
  integer: 'a whole number',
  boolean: 'true or false',
  object: 'an object',
  array: 'a list',
  null: 'null',
}

const type: CompileKeyword = (given, { issue }) => {
  const names: readonly unknown[] = Array.isArray(given) ? given : [given]
  const known = names.filter(
    (name): name is string => typeof name === 'string' && Object.hasOwn(TYPES, name),
  )
  if (known.length < names.length)
    return issue(`must be one of ${Object.keys(TYPES).join(', ')}`, 'type')
  const tests = known.map((name) => TYPES[name]).filter((test) => test !== undefined)
  const message = `must be ${known.map((name) => TYPE_WORDS[name]).join(' or ')}`
  return (value, run) => tests.some((test) => test(value)) || run.fail(message)
}

/** Values named in a message. */
const NAMED_MAX = 10
const NAMED_CHARS_MAX = 200

const oneOfValues: CompileKeyword = (given, { issue }) => {
  if (!Array.isArray(given) || given.length === 0) return issue('must be a list of values', 'enum')
  const known = new Set(given.map((value) => identityOf(value, null)))
  const shown = [...known].slice(0, NAMED_MAX).join(', ').slice(0, NAMED_CHARS_MAX)
  const more = known.size > NAMED_MAX || shown.length === NAMED_CHARS_MAX ? ' …' : ''
  const message = known.size === 1 ? `must be ${shown}${more}` : `must be one of ${shown}${more}`
  return (value, run) =>
    known.has(identityOf(value, run)) || run.fail(message, undefined, known.size)
}

const constant: CompileKeyword = (given, site) => oneOfValues([given], site)

type Bound = (value: number, bound: number) => boolean

const atLeast: Bound = (value, bound) => value >= bound
const moreThan: Bound = (value, bound) => value > bound
const atMost: Bound = (value, bound) => value <= bound
const lessThan: Bound = (value, bound) => value < bound

function numberCheck(isGood: Bound, bound: number, words: string): Check {
  const message = `must be ${words} ${bound}`
  return (value, run) => typeof value !== 'number' || isGood(value, bound) || run.fail(message)
}

function limit(name: 'minimum' | 'maximum'): CompileKeyword {
  const [wide, strict, wideWords, strictWords] =
    name === 'minimum'
      ? ([atLeast, moreThan, 'at least', 'more than'] as const)
      : ([atMost, lessThan, 'at most', 'less than'] as const)
  const flag = `exclusive${name === 'minimum' ? 'Minimum' : 'Maximum'}`
  return (bound, { schema, issue }) => {
    if (typeof bound !== 'number') return issue('must be a number', name)
    const isStrict = schema[flag] === true
    return numberCheck(isStrict ? strict : wide, bound, isStrict ? strictWords : wideWords)
  }
}

function exclusive(name: string, isGood: Bound, words: string): CompileKeyword {
  const beside = name === 'exclusiveMinimum' ? 'minimum' : 'maximum'
  return (bound, { dialect, flaw, issue, schema }) => {
    const message = dialect.hasExclusiveFlags
      ? 'must be true or false here, beside `minimum` or `maximum`'
      : 'must be a number: the bound itself'
    if (typeof bound === 'number') {
      if (dialect.hasExclusiveFlags) flaw(message, `it is read as "${words} ${bound}"`, name)
      return numberCheck(isGood, bound, words)
    }
    if (typeof bound !== 'boolean') return issue(message, name)
    if (dialect.hasExclusiveFlags) return null
    if (bound && schema[beside] === undefined) return issue(message, name)
    flaw(message, bound ? `it is read as making \`${beside}\` exclusive` : 'it is ignored', name)
    return null
  }
}

const multipleOf: CompileKeyword = (given, { issue }) => {
  if (typeof given !== 'number' || given <= 0)
    return issue('must be a number above 0', 'multipleOf')
  const message = `must be a multiple of ${given}`
  return (value, run) => typeof value !== 'number' || isMultiple(value, given) || run.fail(message)
}

/** 0.07 is a multiple of 0.01, though their quotient is 7.000000000000001. */
function isMultiple(value: number, step: number): boolean {
  if (Number.isInteger(value) && Number.isInteger(step)) return value % step === 0
  const quotient = value / step
  return Math.abs(quotient - Math.round(quotient)) <= Math.abs(quotient) * 2 ** -50
}

function length(name: 'minLength' | 'maxLength'): CompileKeyword {
  return (bound, { issue }) => {
    if (!isCount(bound)) return issue('must be a whole number from 0', name)
    const isMin = name === 'minLength'
    const message = `must have ${isMin ? 'at least' : 'at most'} ${bound} character${bound === 1 ? '' : 's'}`
    return (value, run) => {
      if (typeof value !== 'string') return true
      const isGood = isMin ? hasChars(value, bound) : !hasChars(value, bound + 1)
      run.spend(value.length >> 4)
      return isGood || run.fail(message)
    }
  }
}

/** Whether a value is a number of things. */
export function isCount(value: unknown): value is number {
  return Number.isInteger(value) && Number(value) >= 0
}

const pattern: CompileKeyword = (given, { issue, patternOf }) => {
  if (typeof given !== 'string') return issue('must be a regular expression', 'pattern')
  const compiled = patternOf(given)
  if (!compiled.ok) return issue(compiled.reason, 'pattern')
  const message = `must match ${given.slice(0, NAMED_CHARS_MAX)}`
  return (value, run) =>
    typeof value !== 'string' || compiled.pattern.test(value, run) || run.fail(message)
}

const format: CompileKeyword = (given, { issue }) => {
  const check = typeof given === 'string' ? compileFormat(given) : issue('must be text', 'format')
  return check && ((value, run, seen) => !run.checksFormats || check(value, run, seen))
}

export const VALUE_KEYWORDS: readonly (readonly [string, CompileKeyword])[] = [
  ['type', type],
  ['enum', oneOfValues],
  ['const', constant],
  ['minimum', limit('minimum')],
  ['maximum', limit('maximum')],
  ['exclusiveMinimum', exclusive('exclusiveMinimum', moreThan, 'more than')],
  ['exclusiveMaximum', exclusive('exclusiveMaximum', lessThan, 'less than')],
  ['multipleOf', multipleOf],
  ['minLength', length('minLength')],
  ['maxLength', length('maxLength')],
  ['pattern', pattern],
  ['format', format],
]
