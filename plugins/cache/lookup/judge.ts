import {
  httpDate,
  namesAddresses,
  requiredUpgrade,
  rewriteResponse,
  without,
  type FetchedHead,
} from '#gateway/plugin.ts'
import { CONSUMED, directivesOf } from '../policy/directives.ts'
import { only, readerOf } from '#shared/http1/field-lines.ts'
import { bornAt } from '../policy/freshness.ts'
import { isErrorStatus, mayAnswerOnError } from '../policy/reuse.ts'
import { mayStore } from '../policy/storage.ts'
import type { FieldReader } from '#shared/http1/field-lines.ts'
import type { StorageDecision, TargetResponse } from '../policy/types.ts'
import { isValidated, updatedLines } from '../policy/validation.ts'
import type { LookupRequest } from './lookup-request.ts'
import type { Reason, StoredHead } from './stored-entry.ts'

/** How a response is handled. */
export type Judged =
  /** `ownLines`: the header lines for the client whose request was sent. */
  | { readonly type: 'store'; readonly head: StoredHead; readonly ownLines: string }
  | {
      readonly type: 'own'
      readonly status: number
      readonly lines: string
      readonly reason: Reason
    }
  /**
   * The stored response is still valid, and has this updated head. `ownLines` are for the client whose request was sent. `refusal`:
   * why it may no longer be stored and is private to that client, or null.
   */
  | {
      readonly type: 'validated'
      readonly head: StoredHead
      readonly ownLines: string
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
  readonly askedAtMs: number
  readonly purge: number
}

/** Fields that are specific to one response, and are generated for each client. */
const OF_ONE_CLIENT = ['age', 'x-request-id', ...CONSUMED]

/** Fields that specify who may receive a response, and for how long. */
const RULES = ['cache-control', 'expires', 'vary', ...CONSUMED, 'cdn-cache-control']

/** Decides how to handle a response once its head has arrived. */
export function judge(question: SentRequest, fetched: FetchedHead, nowMs: number): Judged {
  const { lookup, stale, askedAtMs } = question
  const { status, fields } = fetched
  const { options } = lookup.route
  const get: FieldReader = (name) => fields.get(name)
  const response = {
    status,
    get,
    requestedAtMs: askedAtMs,
    respondedAtMs: nowMs,
    epochMs: Date.now(),
  }
  if (stale !== null) {
    if (status === 304 && isValidated({ get: readerOf(stale.lines) }, get)) {
      return refreshed(stale, question, response, fetched)
    }
    if (isErrorStatus(status) && mayAnswerOnError(stale.rules, options, nowMs)) {
      return { type: 'stale', head: stale }
    }
  }
  if (status === 304) return { type: 'unclear' }
  const lines = rewriteResponse(fields, httpDate)
  const ownLines = without(lines, OF_ONE_CLIENT) + fetched.stickyLine
  const decision = decide(lookup, response)
  // The next cache needs the age of a response that this one does not store.
  const passed = { type: 'own', status, lines: ownLines + only(lines, ['age']) } as const
  if (status === 426) {
    const upgrade = requiredUpgrade(fields, lookup.context.exchange.protocol)
    return { ...passed, lines: passed.lines + upgrade, reason: 'status' }
  }
  if (decision.type === 'pass') return { ...passed, reason: decision.reason }
  const reason = reasonOfBody(lookup, fetched)
  if (reason !== null) return { ...passed, reason }
  const { rules, dropped } = decision
  return {
    type: 'store',
    ownLines,
    head: headOf(question, { status, rules, lines: without(lines, dropped), get }),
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
  { status, fields, length }: FetchedHead,
): Reason | null {
  if (length !== null) return length > bodyBytesMax(lookup) ? 'too-large' : null
  const isHttp1 = fields.text.startsWith('HTTP/')
  const hasEnd = !isHttp1 || status === 204 || fields.get('transfer-encoding') !== undefined
  // The body ends when the connection closes, which also happens when the target crashes.
  return hasEnd ? null : 'no-end'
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
  { fields }: FetchedHead,
): Extract<Judged, { type: 'validated' }> {
  const given = without(rewriteResponse(fields, httpDate), OF_ONE_CLIENT)
  const updated = updatedLines(stale.lines, given)
  // The fields meant for this cache are not in the stored lines.
  const reading = (text: string): FieldReader => {
    const read = readerOf(text)
    return (name) => (CONSUMED.includes(name) ? response.get(name) : read(name))
  }
  // Cookies and private fields are for the client whose request was sent.
  const own = ['set-cookie', ...directivesOf(reading(updated)).directives.privateFields]
  const ownLines = only(given, own)
  const lines = without(updated, own)
  const get = reading(lines)
  const { status } = stale
  const { lookup } = question
  const decision = decide(lookup, { ...response, status, get })
  const hasRules = RULES.some((name) => response.get(name) !== undefined)
  const aged = { ...stale.rules, bornAtMs: bornAt(response) }
  const rules = hasRules && decision.type === 'store' ? decision.rules : aged
  const refusal = hasRules && decision.type === 'pass' ? decision.reason : null
  const head = headOf(question, { status, rules, lines, get })
  return { type: 'validated', head, ownLines, refusal }
}

function headOf(
  { askedAtMs, purge }: SentRequest,
  { get, ...head }: Pick<StoredHead, 'status' | 'rules' | 'lines'> & { readonly get: FieldReader },
): StoredHead {
  const tags = (get('cache-tag') ?? '').split(/[\s,]+/).filter((tag) => tag !== '')
  const hasAddresses = namesAddresses(head.lines)
  return { type: 'response', ...head, hasAddresses, askedAtMs, purge, tags }
}
