import { fieldIdOfName } from './field-names.ts'
import { Fields } from './fields.ts'

/** Reads header lines that the gateway has written, each with its CRLF, back into fields. Checks nothing. */
export function readLines(lines: string): Fields {
  const fields = new Fields()
  for (let line = 0; line < lines.length;) {
    const end = lines.indexOf('\r\n', line)
    const colon = lines.indexOf(':', line)
    let from = colon + 1
    let to = end
    while (from < to && isBlank(lines.charCodeAt(from))) from++
    while (to > from && isBlank(lines.charCodeAt(to - 1))) to--
    fields.add(line, colon, from, to, fieldIdOfName(lines.slice(line, colon).toLowerCase()))
    line = end + 2
  }
  fields.text = `${lines}\r\n`
  return fields
}

function isBlank(code: number): boolean {
  return code === 32 || code === 9
}
