import { equalsLower } from './bytes.ts'

/** Connection options, as bits. OTHER: the name of a hop-by-hop field. */
export const OPTION = { CLOSE: 1, KEEP_ALIVE: 2, UPGRADE: 4, OTHER: 8 } as const

/** Whether a connection may be used again after a message with these options. */
export function staysOpen(options: number, minor: number): boolean {
  if ((options & OPTION.CLOSE) !== 0) return false
  return minor === 1 || (options & OPTION.KEEP_ALIVE) !== 0
}

const COMMA = 44

/** Reads one Connection value. Returns the bits of its options (RFC 9110 7.6.1). */
export function connectionOptions(bytes: Uint8Array, from: number, to: number): number {
  let options = 0
  for (let at = from; at < to;) {
    let end = at
    while (end < to && bytes[end] !== COMMA) end++
    options |= identifyOption(bytes, at, end)
    at = end + 1
  }
  return options
}

function identifyOption(bytes: Uint8Array, from: number, to: number): number {
  let start = from
  let end = to
  while (start < end && isBlank(bytes[start])) start++
  while (end > start && isBlank(bytes[end - 1])) end--
  if (equalsLower(bytes, start, end, 'close')) return OPTION.CLOSE
  if (equalsLower(bytes, start, end, 'keep-alive')) return OPTION.KEEP_ALIVE
  if (equalsLower(bytes, start, end, 'upgrade')) return OPTION.UPGRADE
  return start === end ? 0 : OPTION.OTHER
}

function isBlank(byte: number | undefined): boolean {
  return byte === 32 || byte === 9
}
