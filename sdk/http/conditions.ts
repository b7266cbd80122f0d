import type { FieldReader } from './field-lines.ts'
import { parseDate } from './parse-date.ts'

/** The result of applying a client's conditions and range to a response. */
export type ConditionalResult =
  | { readonly type: 'whole' }
  /** 304, without a body. */
  | { readonly type: 'not-modified' }
  /** 206 with the bytes `[from, to)`. */
  | { readonly type: 'part'; readonly from: number; readonly to: number }
  /** 416. */
  | { readonly type: 'no-such-part' }

const WHOLE: ConditionalResult = { type: 'whole' }

/** Applies a client's conditions, then its range, to a 200 response with these fields (RFC 9110 13.2.2, steps 3 to 5). */
export function evaluateConditions(
  method: string,
  get: FieldReader,
  response: FieldReader,
  bodyBytes: number,
): ConditionalResult {
  if (isUnchanged(get, response)) return { type: 'not-modified' }
  const range = method === 'GET' ? get('range') : undefined
  if (range === undefined || !isSameVersion(get, response)) return WHOLE
  return applyRange(range, bodyBytes)
}

/** Whether a response passes If-Match and If-Unmodified-Since (RFC 9110 13.1.1, 13.1.4). */
export function meetsPreconditions(get: FieldReader, stored: FieldReader): boolean {
  const match = get('if-match')
  if (match !== undefined) {
    const tag = stored('etag')
    return match === '*' || (tag !== undefined && !isWeak(tag) && parseTags(match).includes(tag))
  }
  const since = get('if-unmodified-since')
  const limit = since === undefined ? null : parseDate(since)
  if (limit === null) return true
  const modified = parseDate(stored('last-modified') ?? '')
  return modified !== null && modified <= limit
}

/** RFC 9111 4.3.2 */
function isUnchanged(get: FieldReader, stored: FieldReader): boolean {
  const known = get('if-none-match')
  if (known !== undefined) {
    const tag = stored('etag')
    if (known.trim() === '*') return true
    return tag !== undefined && parseTags(known).some((each) => opaqueTag(each) === opaqueTag(tag))
  }
  const since = parseDate(get('if-modified-since') ?? '')
  const modified = parseDate(stored('last-modified') ?? stored('date') ?? '')
  return since !== null && modified !== null && modified <= since
}

const TAGS = /(?:W\/)?"[^"]*"/g

function parseTags(list: string): readonly string[] {
  return list.match(TAGS) ?? []
}

function isWeak(tag: string): boolean {
  return tag.startsWith('W/')
}

/** Whether the client's If-Range matches exactly this version, or is absent (RFC 9110 13.1.5). */
function isSameVersion(get: FieldReader, stored: FieldReader): boolean {
  const known = get('if-range')
  if (known === undefined) return true
  if (known.endsWith('"')) return !isWeak(known) && known === stored('etag')
  const modified = stored('last-modified')
  const sent = parseDate(stored('date') ?? '')
  const changed = parseDate(modified ?? '')
  // A date is a strong validator only if it is at least one second old (RFC 9110 8.8.2.2).
  return known === modified && sent !== null && changed !== null && sent - changed >= 1_000
}

/** Multiple ranges and non-byte ranges get the full response (RFC 9110 14.2). */
function applyRange(range: string, bytes: number): ConditionalResult {
  const [, first, last] = /^bytes=[ \t]*(\d*)-(\d*)[ \t]*$/i.exec(range) ?? []
  if (first === undefined || last === undefined || (first === '' && last === '')) return WHOLE
  if (first === '') {
    const count = Math.min(Number(last), bytes)
    return count === 0 ? { type: 'no-such-part' } : { type: 'part', from: bytes - count, to: bytes }
  }
  const from = Number(first)
  const to = last === '' ? bytes : Math.min(Number(last) + 1, bytes)
  if (last !== '' && Number(last) < from) return WHOLE
  return from >= bytes ? { type: 'no-such-part' } : { type: 'part', from, to }
}

/** The text between the quotes of an ETag. A weak comparison compares only this part (RFC 9110 8.8.3.2). */
export function opaqueTag(tag: string): string {
  return tag.startsWith('W/') ? tag.slice(2) : tag
}
