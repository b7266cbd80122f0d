import { without } from '../../../gateway/plugin.ts'
import { parseDate } from './http-date.ts'
import type { CacheRequest, ClientAnswer, FieldReader, StoredResponse } from './types.ts'
import { opaqueTag } from './validation.ts'

const WHOLE: ClientAnswer = { type: 'whole' }

/** Applies a client's conditions, then its range, to a stored response (RFC 9110 13.2.2). They only apply to a 200 (13.2.1). */
export function answerFor({ method, get }: CacheRequest, stored: StoredResponse): ClientAnswer {
  if (stored.status !== 200) return WHOLE
  if (isUnchanged(get, stored.get)) return { type: 'not-modified' }
  const range = method === 'GET' ? get('range') : undefined
  if (range === undefined || !isSameVersion(get, stored.get)) return WHOLE
  return partOf(range, stored.bodyBytes)
}

/** Whether a request has conditions that only a target may evaluate. */
export function hasDemands({ get }: Pick<CacheRequest, 'get'>): boolean {
  return get('if-match') !== undefined || get('if-unmodified-since') !== undefined
}

/**
 * Whether a stored response passes the conditions that only a target may evaluate. If not, the target decides: a part of another
 * version must not reach a client that asked for this one (RFC 9110 13.1.1, 13.1.4).
 */
export function meetsDemands({ get }: CacheRequest, { get: stored }: StoredResponse): boolean {
  const match = get('if-match')
  if (match !== undefined) {
    const tag = stored('etag')
    return match === '*' || (tag !== undefined && !isWeak(tag) && tagsOf(match).includes(tag))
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
    return tag !== undefined && tagsOf(known).some((each) => opaqueTag(each) === opaqueTag(tag))
  }
  const since = parseDate(get('if-modified-since') ?? '')
  const modified = parseDate(stored('last-modified') ?? stored('date') ?? '')
  return since !== null && modified !== null && modified <= since
}

const TAGS = /(?:W\/)?"[^"]*"/g

function tagsOf(list: string): readonly string[] {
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
function partOf(range: string, bytes: number): ClientAnswer {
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

const OF_BODY: readonly string[] = [
  'accept-ranges',
  'content-encoding',
  'content-language',
  'content-length',
  'content-range',
  'content-type',
]

/** The field lines of a 304 that replaces a 200. Omits those that describe the body, which the client already has (RFC 9110 15.4.5). */
export function notModifiedLines(lines: string): string {
  return without(lines, OF_BODY)
}
