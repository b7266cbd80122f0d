/** What decides how long it takes to parse a JSON text. */
export type JsonSize = {
  readonly levels: number
  readonly lists: number
  readonly names: number
  /** Outside of strings. Each value after the first of its list or object has one. */
  readonly commas: number
}

/** Texts that are nested more deeply are not counted to their end. */
const LEVELS_MAX = 100
const QUOTE = 0x22
const BACKSLASH = 0x5c
const COMMA = 0x2c
const COLON = 0x3a
/** The bracket that closes has the next code but one. */
const BRACE = 0x7b
const BRACKET = 0x5b

/** Beyond this length, a native search finds the end of a text faster than a loop. */
const SHORT_TEXT_BYTES = 48

/** Counts in one pass over the bytes of a JSON text, and stops at too many levels. A million bytes take 2 ms. */
export function sizeOfJson(bytes: Uint8Array): JsonSize {
  let [level, levels, lists, names, commas] = [0, 0, 0, 0, 0]
  const { length } = bytes
  for (let at = 0; at < length && level <= LEVELS_MAX; at++) {
    const byte = bytes[at] ?? 0
    if (byte === QUOTE) at = endOfText(bytes, at)
    else if (byte === COMMA) commas++
    else if (byte === COLON) names++
    else if (byte === BRACE || byte === BRACKET) {
      lists++
      level++
      if (level > levels) levels = level
    } else if (byte === BRACE + 2 || byte === BRACKET + 2) level--
  }
  return { levels, lists, names, commas }
}

/** Returns the position of the quotation mark that ends a text. */
function endOfText(bytes: Uint8Array, start: number): number {
  let at = start + 1
  for (;;) {
    for (const end = at + SHORT_TEXT_BYTES; at < end;) {
      const byte = bytes[at] ?? QUOTE
      if (byte === QUOTE) return at
      at += byte === BACKSLASH ? 2 : 1
    }
    const quote = bytes.indexOf(QUOTE, at)
    if (quote < 0) return bytes.length
    let from = quote
    while (from > at && bytes[from - 1] === BACKSLASH) from--
    if ((quote - from) % 2 === 0) return quote
    at = quote + 1
  }
}
