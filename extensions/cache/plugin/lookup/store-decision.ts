import { headerReader, type FieldReader } from 'raftway/http'
import type { ReadonlyHeaders } from 'raftway/plugin'
import { containsAddresses, type FetchedHead } from 'raftway/routing'
import { CONSUMED, parseDirectives } from '../policy/directives.ts'
import { bornAt } from '../policy/freshness.ts'
import { isErrorStatus, mayServeOnError } from '../policy/reuse.ts'
import { mayStore } from '../policy/storage.ts'
import type { StorageDecision, TargetResponse } from '../policy/types.ts'
import { isValidated, updatedHeaders } from '../policy/validation.ts'
import { listsTarget, type LookupRequest } from './lookup-request.ts'
import type { Reason, StoredHead } from './stored-entry.ts'

/** How a response is handled. */
export type StoreDecision =
  /** `ownHeaders`: the headers for the client whose request was sent. */
  | { readonly type: 'store'; readonly head: StoredHead; readonly ownHeaders: ReadonlyHeaders }
  | {
      readonly type: 'own'
      readonly status: number
      readonly headers: ReadonlyHeaders
      readonly reason: Reason
    }
  /**
   * The stored response is still valid, and has this updated head. `ownHeaders` are for the client whose request was sent. `refusal`:
   * why it may no longer be stored and is private to that client, or null.
   */
  | {
      readonly type: 'validated'
      readonly head: StoredHead
      readonly ownHeaders: ReadonlyHeaders
      readonly refusal: Reason | null
    }
  /** The target failed, and the stored response may be served instead. */
  | { readonly type: 'stale'; readonly head: StoredHead }
  /** The response refers to something that is not stored, so each client must send its own request. */
  | { readonly type: 'unclear' }

/** The request that was sent, and when. */
type SentRequest = {
  readonly lookup: LookupRequest
  readonly stale: StoredHead | null
  readonly requestedAtMs: number
  readonly purge: number
  /** The origin of the target that has responded. */
  readonly target: string | null
}

/** Fields that are specific to one response, and are generated for each client. */
const OF_ONE_CLIENT = ['age', 'x-request-id', ...CONSUMED]

/** Fields that specify who may receive a response, and for how long. */
const RULES = ['cache-control', 'expires', 'vary', ...CONSUMED, 'cdn-cache-control']

/** Decides how to handle a response once its head has arrived. */
export function decideStorage(
  question: SentRequest,
  fetched: FetchedHead,
  nowMs: number,
): StoreDecision {
  const { lookup, stale, requestedAtMs } = question
  const { status, headers } = fetched
  const { options } = lookup.route
  const get = headerReader(fetched.receivedHeaders)
  const response = {
    status,
    get,
    requestedAtMs: requestedAtMs,
    respondedAtMs: nowMs,
    epochMs: Date.now(),
  }
  if (stale !== null) {
    if (status === 304 && isValidated({ get: headerReader(stale.headers) }, get)) {
      return refreshed(stale, question, response, fetched)
    }
    if (isErrorStatus(status) && mayServeOnError(stale.rules, options, nowMs)) {
      return { type: 'stale', head: stale }
    }
  }
  if (status === 304) return { type: 'unclear' }
  const ownHeaders = headers.omit(OF_ONE_CLIENT).concat(fetched.clientHeaders)
  const decision = decide(lookup, response)
  // The next cache needs the age of a response that this one does not store.
  const passed = { type: 'own', status, headers: ownHeaders.concat(headers.pick(['age'])) } as const
  if (status === 426) return { ...passed, reason: 'status' }
  if (decision.type === 'pass') return { ...passed, reason: decision.reason }
  const reason = reasonOfBody(lookup, fetched)
  if (reason !== null) return { ...passed, reason }
  const { rules, dropped } = decision
  return {
    type: 'store',
    ownHeaders,
    head: buildHead(question, { status, rules, headers: headers.omit(dropped), get }),
  }
}

/** An internal API may have used credentials that were not checked here. In that case only public responses are stored. */
function decide(
  { context, request, route }: LookupRequest,
  response: TargetResponse,
): StorageDecision {
  const decision = mayStore(request, response, route.options)
  const isForAll = decision.type === 'store' && decision.rules.owner === null
  if (decision.type === 'pass' || isForAll || !context.response.isPersonal) return decision
  return { type: 'pass', reason: 'authorization' }
}

/** Why a response with this body cannot be stored, or null if it can. */
function reasonOfBody(
  lookup: LookupRequest,
  { endsWithConnection, length }: FetchedHead,
): Reason | null {
  if (length !== null) return length > bodyBytesMax(lookup) ? 'too-large' : null
  return endsWithConnection ? 'no-end' : null
}

/** The largest body that is stored for a request. */
function bodyBytesMax({ route }: LookupRequest): number {
  return route.options.bodyBytesMax
}

/** Updates the stored response from a 304 (RFC 9111 3.2). Fields that the 304 omits stay unchanged. */
function refreshed(
  stale: StoredHead,
  question: SentRequest,
  response: TargetResponse,
  fetched: FetchedHead,
): Extract<StoreDecision, { type: 'validated' }> {
  const given = fetched.headers.omit(OF_ONE_CLIENT)
  const updated = updatedHeaders(stale.headers, given)
  // The fields meant for this cache are not in the stored headers.
  const reading = (stored: ReadonlyHeaders): FieldReader => {
    const read = headerReader(stored)
    return (name) => (CONSUMED.includes(name) ? response.get(name) : read(name))
  }
  // Cookies and private fields are for the client whose request was sent.
  const own = ['set-cookie', ...parseDirectives(reading(updated)).directives.privateFields]
  const ownHeaders = given.pick(own)
  const headers = updated.omit(own)
  const get = reading(headers)
  const { status } = stale
  const { lookup } = question
  const decision = decide(lookup, { ...response, status, get })
  const hasRules = RULES.some((name) => response.get(name) !== undefined)
  const aged = { ...stale.rules, bornAtMs: bornAt(response) }
  const rules = hasRules && decision.type === 'store' ? decision.rules : aged
  const refusal = hasRules && decision.type === 'pass' ? decision.reason : null
  const head = buildHead(question, { status, rules, headers, get })
  return { type: 'validated', head, ownHeaders, refusal }
}

function buildHead(
  { lookup, requestedAtMs, purge, target: origin }: SentRequest,
  {
    get,
    ...head
  }: Pick<StoredHead, 'status' | 'rules' | 'headers'> & { readonly get: FieldReader },
): StoredHead {
  const tags = (get('cache-tag') ?? '').split(/[\s,]+/).filter((tag) => tag !== '')
  const hasAddresses = containsAddresses(head.headers)
  const target = origin !== null && listsTarget(lookup, origin) ? origin : ''
  return { type: 'response', ...head, hasAddresses, requestedAtMs, purge, target, tags }
}
