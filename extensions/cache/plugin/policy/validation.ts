import { opaqueTag, type FieldReader } from 'raftway/http'
import type { ReadonlyHeaders } from 'raftway/plugin'
import type { StoredResponse } from './types.ts'

const CONDITIONS: readonly string[] = [
  'if-match',
  'if-modified-since',
  'if-none-match',
  'if-range',
  'if-unmodified-since',
  'range',
]

/**
 * The headers of a request that revalidates a stored response (RFC 9111 4.3.1). The client's own conditions are removed, because a
 * 304 must refer to the stored response. If that has no validator, the target sends a full response.
 */
export function validationHeaders(
  request: ReadonlyHeaders,
  { get }: Pick<StoredResponse, 'get'>,
): ReadonlyHeaders {
  return request
    .omit(CONDITIONS)
    .concat({ 'If-None-Match': get('etag'), 'If-Modified-Since': get('last-modified') })
}

/** Whether a 304 applies to this stored response: it does not identify a different one (RFC 9111 4.3.4). */
export function isValidated({ get }: Pick<StoredResponse, 'get'>, said: FieldReader): boolean {
  const tag = said('etag')
  if (tag !== undefined) return opaqueTag(tag) === opaqueTag(get('etag') ?? '')
  const modified = said('last-modified')
  return modified === undefined || modified === get('last-modified')
}

/** Fields that describe the stored body. A 304 has no body, so it cannot change them. */
const OF_BODY: readonly string[] = [
  'content-encoding',
  'content-length',
  'content-md5',
  'content-range',
  'etag',
]

/** The headers of a stored response after a 304: those of the 304 replace the old ones (RFC 9111 3.2). */
export function updatedHeaders(stored: ReadonlyHeaders, given: ReadonlyHeaders): ReadonlyHeaders {
  const headers = given.omit(OF_BODY)
  return stored.omit(headers.rawNames()).concat(headers)
}
