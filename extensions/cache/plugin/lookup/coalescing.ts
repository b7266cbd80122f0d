import { isFor } from '../policy/reuse.ts'
import { responseOwner } from '../policy/storage.ts'
import type { LookupRequest } from './lookup-request.ts'
import type { LookupResult } from './responses.ts'

/** Names of headers by which a target may recognize a user. */
const CREDENTIAL = /auth|cookie|key|session|token/i

/** Which requests may wait for the same response. */
export type Coalescing = {
  /** They have the same key. Null: none. */
  readonly key: string | null
  /** The last response was valid for all of them. Otherwise the next may be private, or the end of a long poll. */
  readonly isProven: boolean
}

/** Decides by the last response for the URL. Without one, a request waits only for those of its own caller, and only if it has no credentials. */
export function chooseCoalescing(
  { context, request, route }: LookupRequest,
  { key, last }: LookupResult,
): Coalescing {
  if (last?.type === 'response' && isFor(last.rules, request, route.options))
    return { key, isProven: true }
  const { headers, addedHeaders } = context.request
  const isPersonal =
    last?.type === 'not-stored' ||
    request.get('cookie') !== undefined ||
    headers.rawNames().some((name) => CREDENTIAL.test(name) && !addedHeaders.has(name))
  return {
    key: isPersonal ? null : `${key}\n\n${responseOwner(request, route.options)}`,
    isProven: false,
  }
}
