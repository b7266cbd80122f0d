import { createRequire } from 'node:module'
import type * as StringWidth from 'string-width'
import { printable } from '../command/output.ts'

const GAP = '  '
/** Narrowest column. An HTTP status fits. */
const COLUMN_CHARS_MIN = 3

/**
 * Prints a table without borders or trailing spaces, with a final newline. Numeric columns are right-aligned.
 *
 * Control characters become `?`, so that a definition cannot control the terminal. `width` is that of the terminal: the
 * widest columns are cut to fit, but never a number, a time or a code. Other outputs get the full text.
 */
export function renderTable(
  head: readonly string[],
  rows: readonly (readonly (string | number)[])[],
  width = terminalWidth(),
): string {
  const lines = [head, ...rows.map((row) => head.map((_, at) => printable(String(row[at] ?? ''))))]
  const isRight = head.map((_, at) => isNumeric(rows, at))
  const widths = fitting(
    head.map((_, at) =>
      lines.reduce((most, line) => Math.max(most, measureWidth(line[at] ?? '')), 0),
    ),
    head.map((_, at) =>
      lines.slice(1).reduce((most, line) => Math.max(most, uncutWidth(line[at] ?? '')), 0),
    ),
    width - GAP.length * (head.length - 1),
  )
  return lines
    .map((line) => {
      const cells = line.map((cell, at) => padded(cell, widths[at] ?? 0, isRight[at] === true))
      return `${cells.join(GAP).trimEnd()}\n`
    })
    .join('')
}

/** Returns the number of columns of stdout. Infinity if it is not a terminal. */
export function terminalWidth(): number {
  // Some terminals report 0.
  return (process.stdout.isTTY && process.stdout.columns) || Infinity
}

/** Breaks a text at spaces into lines of at most `width` characters. A longer word stays whole. */
export function wrapped(text: string, width: number): readonly string[] {
  if (text.length <= width) return [text]
  const lines = text.match(new RegExp(`\\S.{0,${width - 1}}(?= |$)|\\S+`, 'g')) ?? []
  return lines.map((line) => line.trimEnd())
}

/** A number, a code such as UPSTREAM_TIMEOUT, limits such as 600/1m, or a time at the start of a cell. */
const UNCUT =
  /^(?:[\d.]+$|[A-Z][A-Z\d_]+$|\d+(?: [\w-]+)?\/\w.*|\d{4}-\d\d-\d\d(?:[T ]\d\d:[\d:.]+Z?)?(?: \([\w ]+\))?|\d\d:\d\d[\d:.]*)/

/** Returns the width that a cell needs to show its number, time or code, with the ellipsis. 0 if it has none. */
function uncutWidth(cell: string): number {
  const text = COLOURED.exec(cell)?.[2] ?? ''
  const kept = UNCUT.exec(text)?.[0].length ?? 0
  return kept === 0 || kept === text.length ? kept : kept + 1
}

/** Shrinks columns to fit in `room` together, the widest first, and none below its floor. If that is not enough, lines wrap. */
function fitting(
  widths: readonly number[],
  floors: readonly number[],
  room: number,
): readonly number[] {
  const limited = (most: number): number[] =>
    widths.map((width, at) => Math.min(width, Math.max(most, floors[at] ?? 0)))
  const spare = (fitted: readonly number[]): number =>
    fitted.reduce((left, each) => left - each, room)
  if (spare(widths) >= 0) return widths
  let most = Math.max(COLUMN_CHARS_MIN, Math.min(room, Math.max(...widths)))
  while (most > COLUMN_CHARS_MIN && spare(limited(most)) < 0) most--
  // The leftmost columns get the characters that remain.
  let left = spare(limited(most))
  return limited(most).map((width, at) =>
    width === most && width < (widths[at] ?? 0) && left-- > 0 ? width + 1 : width,
  )
}

function padded(cell: string, width: number, isRight: boolean): string {
  const room = width - measureWidth(cell)
  if (room < 0) return cut(cell, width)
  return isRight ? ' '.repeat(room) + cell : cell + ' '.repeat(room)
}

// oxlint-disable-next-line no-control-regex -- escape sequences begin with a control character
const COLOURED = /^((?:\u001b\[\d+m)*)(.*?)((?:\u001b\[\d+m)*)$/s

/** Cuts a cell that is too wide, and keeps its colour. */
function cut(cell: string, width: number): string {
  const [, colour = '', text = '', end = ''] = COLOURED.exec(cell) ?? []
  let kept = ''
  let room = width - 1
  for (const character of text) {
    room -= measureWidth(character)
    if (room < 0) break
    kept += character
  }
  return `${colour}${kept}…${end}`
}

let library: typeof StringWidth | null = null

/** Nearly all cells are ASCII, where testing the characters is a hundred times as fast. Loading the library takes 70 ms. */
function measureWidth(text: string): number {
  if (/^[ -~]*$/.test(text)) return text.length
  library ??= createRequire(import.meta.url)('string-width') as typeof StringWidth
  return library.default(text)
}

function isNumeric(rows: readonly (readonly (string | number)[])[], at: number): boolean {
  return rows.length > 0 && rows.every((row) => typeof row[at] === 'number')
}
