import { visit } from 'jsonc-parser'

/** The first syntax error in a JSON text: its offset and the reason. */
export type JsonFault = { readonly at: number; readonly message: string }

const VALUE = 'a value'
const NAME = 'a member name in double quotes'
const STRING_PART = /[ !#-[\]-\uffff]+|\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/y
const SCALAR = /true|false|null|-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?/y

/**
 * Returns the first syntax error or repeated member of a JSON text (RFC 8259), or null. Far slower than `JSON.parse`.
 * The text must not nest deeper than the call stack allows. If it continues an earlier text, `isRepeated` reports the members
 * that an object had there. `container` numbers the lists and objects from 0, in the order in which they open.
 */
export function findJsonFault(
  text: string,
  isRepeated: (container: number, name: string) => boolean = () => false,
): JsonFault | null {
  /** The number and the member names of each open object, and null for each open list. */
  const open: ({ readonly container: number; readonly names: Set<string> } | null)[] = []
  let containers = 0
  let expected = VALUE
  let fault: JsonFault | null = null
  const stop = (found: JsonFault): never => {
    fault = found
    throw new Error(found.message) // The parser would recover and continue.
  }
  const afterValue = (): string =>
    open.length === 0 ? 'the end' : `"," or "${open.at(-1) === null ? ']' : '}'}"`
  const begin = (names: Set<string> | null): void => {
    open.push(names === null ? null : { container: containers, names })
    containers++
    expected = names === null ? VALUE : NAME
  }
  const end = (at: number): void => {
    // The parser also closes what is still open when the text ends.
    if (at >= text.length) return
    open.pop()
    expected = afterValue()
  }
  try {
    visit(
      text,
      {
        onObjectBegin: () => begin(new Set()),
        onArrayBegin: () => begin(null),
        onObjectEnd: end,
        onArrayEnd: end,
        onObjectProperty(name, at) {
          const object = open.at(-1)
          if (object && (object.names.has(name) || isRepeated(object.container, name)))
            stop({ at, message: `member ${quote(name)} comes twice` })
          object?.names.add(name)
          expected = '":"'
        },
        onSeparator: (sign) =>
          void (expected = sign === ',' && open.at(-1) !== null ? NAME : VALUE),
        onLiteralValue: () => void (expected = afterValue()),
        onError: (_code, at) => stop(faultInToken(text, at, expected, afterValue())),
      },
      { disallowComments: true },
    )
  } catch (error) {
    if (fault === null) throw error
  }
  return fault
}

/** The parser reports where the offending token starts. This finds the offending character. */
function faultInToken(
  text: string,
  start: number,
  expected: string,
  afterValue: string,
): JsonFault {
  const unexpected = (at: number, wanted: string): JsonFault => {
    const found = at < text.length ? `found ${quote(text.charAt(at))}` : 'the text ends'
    return { at, message: `${wanted} expected, but ${found}` }
  }
  if (text[start] === '"' && (expected === VALUE || expected === NAME)) {
    let at = start + 1
    for (STRING_PART.lastIndex = at; STRING_PART.test(text);) at = STRING_PART.lastIndex
    if (at === text.length) return unexpected(at, 'a closing double quote')
    return {
      at,
      message: text[at] === '\\' ? 'invalid JSON escape' : 'control character inside a string',
    }
  }
  if (expected !== VALUE) return unexpected(start, expected)
  SCALAR.lastIndex = start
  if (SCALAR.test(text)) return unexpected(SCALAR.lastIndex, afterValue)
  if (text[start] === '-') return { at: start, message: 'invalid JSON number' }
  const word = ['true', 'false', 'null'].find((each) => each[0] === text[start])
  const matching = word?.split('').findIndex((letter, at) => letter !== text[start + at]) ?? 0
  return unexpected(start + matching, word ?? VALUE)
}

function quote(text: string): string {
  return JSON.stringify(text.length > 64 ? `${text.slice(0, 64)}…` : text)
}
