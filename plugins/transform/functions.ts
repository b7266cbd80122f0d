import type { FunctionName } from './template/syntax.ts'
import { entriesOf, fieldOf, isObject, isTrue, RawText, sizeOf, textOf } from './values.ts'
import { jsonOf, xmlOf } from './write-data.ts'

type Call = {
  readonly isXml: boolean
  /** Counts characters that a function reads or produces. Throws if there were too many. */
  readonly spend: (chars: number) => void
}

/** Calls a function of a template. The parser has checked the number of values. */
export function callFunction(name: FunctionName, values: readonly unknown[], call: Call): unknown {
  const [first, second, third] = values
  // Objects are converted to text too, which may be as long as the body.
  const read = (value: unknown): string => {
    const text = textOf(value)
    call.spend(text.length)
    return text
  }
  switch (name) {
    case 'and':
      return values.find((value) => !isTrue(value)) ?? values.at(-1)
    case 'or':
      return values.find((value) => isTrue(value)) ?? values.at(-1)
    case 'not':
      return !isTrue(first)
    case 'eq': {
      const text = read(first)
      return values.slice(1).some((value) => compare(text, read(value)) === 0)
    }
    case 'ne':
      return compare(read(first), read(second)) !== 0
    case 'lt':
      return compare(read(first), read(second)) < 0
    case 'le':
      return compare(read(first), read(second)) <= 0
    case 'gt':
      return compare(read(first), read(second)) > 0
    case 'ge':
      return compare(read(first), read(second)) >= 0
    case 'len':
      return lengthOf(first, call)
    case 'index':
      return values.slice(1).reduce((value, key) => fieldOf(value, read(key), call.isXml), first)
    case 'default':
      return isTrue(second) ? second : first
    case 'join':
      return joined(read(first), second, call)
    case 'lower':
      return read(first).toLowerCase()
    case 'upper':
      return read(first).toUpperCase()
    case 'trim':
      return read(first).trim()
    case 'replace':
      return replaced([read(first), read(second)], read(third), call)
    case 'json':
      return new RawText('json', counted(jsonOf(first), call))
    default:
      return new RawText('xml', counted(xmlOf(first), call, XML_COST))
  }
}

/** Writing XML takes this many times longer than writing JSON. */
export const XML_COST = 4

/** Returns a negative number, 0 or a positive number. Numeric strings compare as numbers, because XML and forms have only strings. */
function compare(a: string, b: string): number {
  if (a === b) return 0
  if (NUMBER.test(a) && NUMBER.test(b)) return Number(a) - Number(b)
  return a < b ? -1 : 1
}

const NUMBER = /^-?\d{1,15}(?:\.\d{1,15})?$/

function lengthOf(value: unknown, { isXml }: Call): number {
  if (Array.isArray(value)) return value.length
  if (isXml) return value === undefined || value === null || value === '' ? 0 : 1
  if (typeof value === 'string') return value.length
  return isObject(value) ? sizeOf(value) : 0
}

/** Each item costs as much as a short text. */
const ITEM_CHARS = 16

function joined(separator: string, value: unknown, { isXml, spend }: Call): string {
  const texts = entriesOf(value, isXml).map(([, item]) => textOf(item))
  const perItem = separator.length + ITEM_CHARS
  spend(texts.reduce((sum, text) => sum + text.length + perItem, 0))
  return texts.join(separator)
}

function replaced([old, by]: readonly [string, string], text: string, { spend }: Call): string {
  if (old === '') return text
  const pieces = text.split(old)
  spend(text.length + pieces.length * by.length)
  return pieces.join(by)
}

function counted(text: string, { spend }: Call, cost = 1): string {
  spend(text.length * cost)
  return text
}
