import { without } from '../../../gateway/plugin.ts'
import type { FieldReader, StoredResponse } from './types.ts'

const CONDITIONS: readonly string[] = [
  'if-match',
  'if-modified-since',
  'if-none-match',
  'if-range',
  'if-unmodified-since',
  'range',
]

/**
 * The field lines of a request that asks whether a stored response is still good (RFC 9111 4.3.1). The client's own conditions are
 * left out: a 304 must be about the stored response. Without a validator there, the target sends the whole.
 */
export function validationLines(request: string, { get }: Pick<StoredResponse, 'get'>): string {
  const tag = get('etag')
  const modified = get('last-modified')
  const byTag = tag === undefined ? '' : `If-None-Match: ${tag}\r\n`
  const byDate = modified === undefined ? '' : `If-Modified-Since: ${modified}\r\n`
  return without(request, CONDITIONS) + byTag + byDate
}

/** Whether a 304 is about this stored response: it names no other one (RFC 9111 4.3.4). */
export function isValidated({ get }: Pick<StoredResponse, 'get'>, said: FieldReader): boolean {
  const tag = said('etag')
  if (tag !== undefined) return opaqueTag(tag) === opaqueTag(get('etag') ?? '')
  const modified = said('last-modified')
  return modified === undefined || modified === get('last-modified')
}

/** What stands between the quotation marks of an ETag: two are the same by a weak comparison if it is (RFC 9110 8.8.3.2). */
export function opaqueTag(tag: string): string {
  return tag.startsWith('W/') ? tag.slice(2) : tag
}

/** Fields that describe the stored body. A 304 has none, so that it cannot change them. */
const OF_BODY: readonly string[] = [
  'content-encoding',
  'content-length',
  'content-md5',
  'content-range',
  'etag',
]

/** The field lines of a stored response after a 304: those of the 304 take the place of old ones (RFC 9111 3.2). */
export function updatedLines(stored: string, given: string): string {
  const lines = without(given, OF_BODY)
  const names = lines
    .split('\r\n')
    .flatMap((line) => (line === '' ? [] : [line.slice(0, line.indexOf(':')).toLowerCase()]))
  return without(stored, names) + lines
}
