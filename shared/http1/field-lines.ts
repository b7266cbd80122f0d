import { fieldSeparator } from '../text/cookies.ts'

/** Returns a field by its lower-case name, or undefined. Repeated fields are joined by `, `. */
export type FieldReader = (name: string) => string | undefined

const COLON = 58

/** Reads fields from CRLF-terminated lines. */
export function readerOf(lines: string): FieldReader {
  return (name) => {
    let found: string | undefined
    for (let at = 0; at < lines.length;) {
      const end = lines.indexOf('\r\n', at)
      if (isNamed(lines, at, name)) {
        const value = lines.slice(at + name.length + 1, end).trim()
        found = found === undefined ? value : found + fieldSeparator(name) + value
      }
      at = end + 2
    }
    return found
  }
}

/** Nearly all lines differ in the length of their name. */
function isNamed(lines: string, at: number, name: string): boolean {
  const end = at + name.length
  return lines.charCodeAt(end) === COLON && lines.slice(at, end).toLowerCase() === name
}

/** The lines of fields with these lower-case names. */
export function only(lines: string, names: readonly string[]): string {
  const each = lines.split(/(?<=\r\n)/)
  return each.filter((line) => names.some((name) => isNamed(line, 0, name))).join('')
}
