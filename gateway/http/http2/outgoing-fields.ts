/** Fields that are not allowed in HTTP/2, because they concern one connection or were replaced (RFC 9113 8.2.2, RFC 7540 3.2.1). */
const LEFT_OUT: ReadonlySet<string> = new Set([
  'connection',
  'http2-settings',
  'keep-alive',
  'proxy-connection',
  'te',
  'transfer-encoding',
  'upgrade',
])

/** Adds header lines, each with its CRLF, to a list of names and values for HTTP/2. */
export function addLines(into: string[], lines: string): void {
  for (let at = 0; at < lines.length;) {
    const end = lines.indexOf('\r\n', at)
    const colon = lines.indexOf(':', at)
    const name = lines.slice(at, colon).toLowerCase()
    if (!LEFT_OUT.has(name)) into.push(name, valueIn(lines, colon + 1, end))
    at = end + 2
  }
}

function valueIn(lines: string, from: number, to: number): string {
  let start = from
  let end = to
  while (start < end && isBlank(lines.charCodeAt(start))) start++
  while (end > start && isBlank(lines.charCodeAt(end - 1))) end--
  return lines.slice(start, end)
}

function isBlank(code: number): boolean {
  return code === 32 || code === 9
}
