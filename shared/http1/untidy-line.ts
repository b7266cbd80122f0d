import { COLON, CR, FIELD_TEXT, SPACE, TAB, TOKEN } from './bytes.ts'

/** Positions within a field line. */
export type LineOffsets = {
  readonly nameEnd: number
  readonly valueStart: number
  readonly valueEnd: number
}

/**
 * Reads a malformed field line of a response, `bytes[line, lf)`, where RFC 9112 lets recipients accept it: it ends in LF alone or has
 * a CR within (2.2), has whitespace before the colon (5.1), or continues the previous line (5.2). `nameEnd` is `line` for a
 * continuation.
 *
 * Returns null if the line cannot be parsed, and `empty` for the line that ends a head.
 */
export function readUntidyLine(
  bytes: Uint8Array,
  line: number,
  lf: number,
): LineOffsets | 'empty' | null {
  const end = bytes[lf - 1] === CR && lf > line ? lf - 1 : lf
  if (end === line) return 'empty'
  let nameEnd = line
  while (nameEnd < end && TOKEN[bytes[nameEnd] ?? 0] === 1) nameEnd++
  let valueStart = afterBlanks(bytes, nameEnd, end)
  if (nameEnd > line) {
    if (bytes[valueStart] !== COLON) return null
    valueStart = afterBlanks(bytes, valueStart + 1, end)
  } else if (valueStart === line) {
    return null
  }
  for (let at = valueStart; at < end; at++) {
    if (FIELD_TEXT[bytes[at] ?? 0] !== 1 && bytes[at] !== CR) return null
  }
  let valueEnd = end
  while (valueEnd > valueStart && isBlank(bytes[valueEnd - 1])) valueEnd--
  return { nameEnd, valueStart, valueEnd }
}

function afterBlanks(bytes: Uint8Array, from: number, end: number): number {
  let at = from
  while (at < end && isBlank(bytes[at])) at++
  return at
}

function isBlank(byte: number | undefined): boolean {
  return byte === SPACE || byte === TAB
}
