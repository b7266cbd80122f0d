import type { RawFields } from '../../http/http2/frames.ts'

const STATUS = /^[1-9]\d\d$/

/**
 * Returns the status of a response head, 100 to 999. Returns null if the head is malformed: `:status` must be its first
 * field and its only pseudo-field (RFC 9113 8.3 and 8.3.2), and HTTP/2 has no 101 (8.6).
 */
export function parseStatus(head: RawFields): number | null {
  const text = head[1] ?? ''
  if (head[0] !== ':status' || !STATUS.test(text) || text === '101') return null
  for (let i = 2; i < head.length; i += 2) if (head[i]?.startsWith(':')) return null
  return Number(text)
}
