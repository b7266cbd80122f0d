import { Script } from 'node:vm'

/** Returns a script's syntax error and its location, or null. Does not run the script. */
export function syntaxFault(source: string): string | null {
  try {
    // oxlint-disable-next-line no-new -- it only parses
    new Script(STRICT + source, { filename: 'script' })
    return null
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    return `${placeIn(error.stack ?? '', source)}${error.message}`
  }
}

/** The sandbox runs scripts in strict mode. */
const STRICT = "'use strict';"

/** V8 begins the stack with `script:LINE`, the line itself, and `^` below the column. */
function placeIn(stack: string, source: string): string {
  const [place = '', , mark = ''] = stack.split('\n')
  const line = Number(/^script:(\d+)$/.exec(place)?.[1] ?? 0)
  if (line === 0) return ''
  const marked = mark.indexOf('^') - (line === 1 ? STRICT.length : 0)
  // There is no marker for an unexpected end of input.
  const at = marked < 0 ? (source.split('\n')[line - 1] ?? '').length : marked
  return `line ${line}, column ${at + 1}: `
}
