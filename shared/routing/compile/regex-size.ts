import { tokenizeRegex } from '../../text/regex-syntax.ts'

/** A class such as `\pL` has hundreds of ranges. */
const UNICODE = /\\[pP]/
const UNICODE_SIZE = 10

/**
 * Returns the size of an expression with its repetitions expanded: `a{30}` is 30. Its program's memory use and run time grow with this
 * size. Never too small, sometimes a little too large.
 */
export function sizeOfRegex(source: string): number {
  /** For each open group, the size of what precedes it. */
  const before: number[] = []
  let sum = 0
  let last = 0
  for (const token of tokenizeRegex(source)) {
    const { type, source: text } = token
    if (type === 'quantifier' && text.startsWith('{')) {
      last *= Math.max(1, token.min, token.max === Infinity ? 0 : token.max)
    } else if (type === 'open') {
      before.push(sum + last)
      sum = 0
      last = text.length - 1
    } else if (type === 'close') {
      last += sum
      sum = before.pop() ?? 0
    } else {
      sum += last
      last = UNICODE.test(text) ? UNICODE_SIZE : type === 'flags' ? text.length - 2 : 1
    }
  }
  return before.reduce((all, each) => all + each, sum + last)
}

/** Returns the total size of all expressions within a part of a definition. */
export function sizeOfRegexesIn(part: unknown): number {
  if (part === null || typeof part !== 'object') return 0
  let sum = 0
  for (const [name, value] of Object.entries(part) as [string, unknown][]) {
    const isRegex = name === 'regex' && typeof value === 'string'
    sum += isRegex ? sizeOfRegex(value) : sizeOfRegexesIn(value)
  }
  return sum
}
