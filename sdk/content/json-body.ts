import { isUtf8 } from 'node:buffer'
import { sizeOfJson } from './json-size.ts'
import { tryParseJson } from '#shared/text/json.ts'
import { setOwn } from '#shared/text/canonical-json.ts'

/** Nesting depth of a JSON body. @limit Request validation */
const VALIDATED_DEPTH_MAX = 100

/** A JSON text as targets may interpret it, or why it is invalid. */
export type JsonBody =
  | {
      /** One value. Two, if some object has a name twice: parsers take either the last value or the first. */
      readonly values: readonly [unknown, ...unknown[]]
    }
  /** `isLimit`: the text may be valid, but exceeds a limit. */
  | { readonly fault: string; readonly isLimit?: true }

/** The second reading takes twenty times as long. Hardly any client repeats a name. */
const REPEATING_BYTES_MAX = 128 * 1024
/** Larger bodies are scanned before they are parsed, because deep nesting makes the parser slow. */
const UNSCANNED_BYTES_MAX = 128 * 1024
const TOO_DEEP: JsonBody = {
  fault: `has more than ${VALIDATED_DEPTH_MAX} levels (VALIDATED_DEPTH_MAX)`,
  isLimit: true,
}
/** Lists and objects are slow to parse. Only a text of nothing but brackets has fewer bytes for each. */
const BYTES_PER_LIST_MIN = 3
const TOO_DENSE: JsonBody = {
  fault: `has more than one list or object for every ${BYTES_PER_LIST_MIN} bytes`,
  isLimit: true,
}

/** Parses a body, in time that is linear in its size. */
export function parseJsonBody(bytes: Buffer): JsonBody {
  const scanned = bytes.length > UNSCANNED_BYTES_MAX ? sizeOfJson(bytes) : null
  if (scanned !== null && scanned.levels > VALIDATED_DEPTH_MAX) return TOO_DEEP
  if (scanned !== null && scanned.lists > bytes.length / BYTES_PER_LIST_MIN) return TOO_DENSE
  if (!isUtf8(bytes)) return { fault: 'is not UTF-8' }
  const text = bytes.toString('utf8')
  const value = tryParseJson(text)
  const known = value === undefined ? Infinity : countNames(value, 1)
  // The scan takes a third as long as parsing, and most bodies need none.
  if (scanned === null && known === countNamesAtMost(text)) return { values: [value] }
  const { levels, names } = scanned ?? sizeOfJson(bytes)
  if (levels > VALIDATED_DEPTH_MAX) return TOO_DEEP
  if (value === undefined) return { fault: 'is not well-formed JSON' }
  // `1e999` would pass as a number, but be a different value for the target.
  if (!Number.isFinite(known)) return { fault: 'has a number that is too large' }
  if (known === names) return { values: [value] }
  if (bytes.length > REPEATING_BYTES_MAX) return { fault: 'has a duplicate name in an object' }
  return { values: [value, new FirstWins(text).value()] }
}

/** Counts the colons after a quotation mark or white space. Each name has one, and a string may contain more. */
function countNamesAtMost(text: string): number {
  let count = 0
  for (let at = text.indexOf(':'); at > 0; at = text.indexOf(':', at + 1))
    if (text.charCodeAt(at - 1) <= 0x22) count++
  return count
}

/** Counts the names in a value. Infinity if a number in it is infinite, or if it has too many levels. */
function countNames(value: unknown, level: number): number {
  if (typeof value === 'number') return Number.isFinite(value) ? 0 : Infinity
  if (value === null || typeof value !== 'object') return 0
  if (level > VALIDATED_DEPTH_MAX) return Infinity
  let count = 0
  if (!Array.isArray(value)) {
    for (const name in value) {
      const member = (value as Record<string, unknown>)[name]
      count += isPlain(member) ? 1 : 1 + countNames(member, level + 1)
    }
    return count
  }
  for (let at = 0; at < value.length; at++) {
    const element: unknown = value[at]
    if (!isPlain(element)) count += countNames(element, level + 1)
  }
  return count
}

/** Saves the recursive call for most values. */
function isPlain(value: unknown): boolean {
  return typeof value === 'number' ? Number.isFinite(value) : typeof value !== 'object'
}

/** A bracket, comma or colon, or a text, number or word. */
const TOKEN = /\s*([[\]{},:]|"[^"\\]*(?:\\.[^"\\]*)*"|[^\s[\]{},:"]+)/y

/** Parses well-formed JSON, keeping the first value of a repeated name. */
class FirstWins {
  readonly #text: string
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  value(token = this.#next()): unknown {
    if (token === '[') return this.#list()
    if (token === '{') return this.#object()
    return JSON.parse(token)
  }

  #list(): readonly unknown[] {
    const list: unknown[] = []
    for (let token = this.#next(); token !== ']'; token = this.#next()) {
      if (token !== ',') list.push(this.value(token))
    }
    return list
  }

  #object(): object {
    const members = {}
    for (let token = this.#next(); token !== '}'; token = this.#next()) {
      if (token === ',') continue
      const name = String(JSON.parse(token))
      this.#next()
      const value = this.value()
      if (!Object.hasOwn(members, name)) setOwn(members, name, value)
    }
    return members
  }

  #next(): string {
    TOKEN.lastIndex = this.#at
    const token = TOKEN.exec(this.#text)?.[1] ?? ''
    this.#at = TOKEN.lastIndex
    return token
  }
}
