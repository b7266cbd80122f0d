import { meetsPreconditions, evaluateConditions, type ConditionalResult } from 'raftway/http'
import type { ReadonlyHeaders } from 'raftway/plugin'
import type { CacheRequest, StoredResponse } from './types.ts'

/** Applies a client's conditions, then its range, to a stored response. They only apply to a 200 (RFC 9110 13.2.1). */
export function applyConditions(
  { method, get }: CacheRequest,
  stored: StoredResponse,
): ConditionalResult {
  return stored.status === 200
    ? evaluateConditions(method, get, stored.get, stored.bodyBytes)
    : { type: 'whole' }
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
  return meetsPreconditions(get, stored)
}

const OF_BODY: readonly string[] = [
  'accept-ranges',
  'content-encoding',
  'content-language',
  'content-length',
  'content-range',
  'content-type',
]

/** The headers of a 304 that replaces a 200. Omits those that describe the body, which the client already has (RFC 9110 15.4.5). */
export function notModifiedHeaders(headers: ReadonlyHeaders): ReadonlyHeaders {
  return headers.omit(OF_BODY)
}
