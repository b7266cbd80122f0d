const QUOTE = 34
const COMMA = 44
const BACKSLASH = 92

/**
 * Splits a list (RFC 9110 5.6.1) into its elements and trims them. A comma between quotation marks does not separate.
 *
 * Parses from the end, where proxies add their elements, so that a client's unclosed quotation mark cannot swallow them.
 */
export function listElements(text: string): readonly string[] {
  const elements: string[] = []
  let end = text.length
  let isQuoted = false
  for (let at = text.length - 1; at >= 0; at--) {
    const code = text.charCodeAt(at)
    if (code === QUOTE && !(isQuoted && isEscaped(text, at))) isQuoted = !isQuoted
    if (code !== COMMA || isQuoted) continue
    elements.push(text.slice(at + 1, end).trim())
    end = at
  }
  elements.push(text.slice(0, end).trim())
  return elements.reverse()
}

/** Whether an odd number of backslashes precedes a character. */
function isEscaped(text: string, at: number): boolean {
  let before = at - 1
  while (text.charCodeAt(before) === BACKSLASH) before -= 1
  return (at - before) % 2 === 0
}
