/** In any spelling: servers read `_`, `.` and other marks in a name as `-`. */
const NAME = /^x[^a-z\d:]consumer[^a-z\d:]/i
const LINES = new RegExp(`${NAME.source}.*\r\n`, 'gim')

/** Whether a header is among `X-Consumer-*`. Between services, only gateways may send these. */
export function isConsumerField(name: string): boolean {
  return NAME.test(name)
}

/** Returns only the `X-Consumer-*` among header lines. */
export function pickConsumerLines(lines: string): string {
  return lines.match(LINES)?.join('') ?? ''
}

/** Returns header lines without `X-Consumer-*`. */
export function omitConsumerLines(lines: string): string {
  return lines.replaceAll(LINES, '')
}
