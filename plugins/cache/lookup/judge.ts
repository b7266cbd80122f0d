import {
  httpDate,
  namesAddresses,
  requiredUpgrade,
  rewriteResponse,
  without,
  type FetchedHead,
} from '../../../gateway/plugin.ts'
import { CONSUMED, directivesOf } from '../policy/directives.ts'
import { only, readerOf } from '../policy/field-lines.ts'
import { bornAt } from '../policy/freshness.ts'
import { isErrorStatus, mayAnswerOnError } from '../policy/reuse.ts'
import { mayStore } from '../policy/storage.ts'
import type { FieldReader, StorageDecision, TargetResponse } from '../policy/types.ts'
import { isValidated, updatedLines } from '../policy/validation.ts'
import type { Asked } from './asked.ts'
import type { Reason, StoredHead } from './stored-entry.ts'

/** What becomes of a response. */
export type Judged =
  /** `ownLines`: what the client gets whose request was sent. */
  | { readonly type: 'store'; readonly head: StoredHead; readonly ownLines: string }
  | {
      readonly type: 'own'
      readonly status: number
      readonly lines: string
      readonly reason: Reason
    }
  /**
   * The stored response is still good, and has this head now. `ownLines` are for the client whose request was sent. `refusal`: why
   * it must not be stored any more, and is for that client only; null: it may.
   */
  | {
      readonly type: 'validated'
      readonly head: StoredHead
      readonly ownLines: string
      readonly refusal: Reason | null
    }
  /** The target fails, and the stored response may go out in its place. */
  | { readonly type: 'stale'; readonly head: StoredHead }
  /** It is about something that is not here: each client must ask by itself. */
  | { readonly type: 'unclear' }

/** What was asked, and when. */
type Question = {
  readonly asked: Asked
  readonly stale: StoredHead | null
  readonly askedAtMs: number
  readonly purge: number
}

/** Fields that belong to one response, and are said anew for each client. */
const OF_ONE_CLIENT = ['age', 'x-request-id', ...CONSUMED]

/** Say for whom a response is, and how long. */
const RULES = ['cache-control', 'expires', 'vary', ...CONSUMED, 'cdn-cache-control']

/** Decides what becomes of a response when its head is there. */
export function judge(question: Question, fetched: FetchedHead, nowMs: number): Judged {
  const { asked, stale, askedAtMs } = question
  const { status, fields } = fetched
  const { options } = asked.route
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
  const decision = decide(asked, response)
  // The next cache needs the age of a response that this one does not store.
  const passed = { type: 'own', status, lines: ownLines + only(lines, ['age']) } as const
  if (status === 426) {
    const upgrade = requiredUpgrade(fields, asked.context.exchange.protocol)
    return { ...passed, lines: passed.lines + upgrade, reason: 'status' }
  }
  if (decision.type === 'pass') return { ...passed, reason: decision.reason }
  const reason = reasonOfBody(asked, fetched)
  if (reason !== null) return { ...passed, reason }
  const { rules, dropped } = decision
  return {
    type: 'store',
    ownLines,
    head: headOf(question, { status, rules, lines: without(lines, dropped), get }),
  }
}

/** An internal Api may have answered by credentials that nobody has checked here: only what is for all is stored then. */
function decide({ context, request, route }: Asked, response: TargetResponse): StorageDecision {
  const decision = mayStore(request, response, route.options)
  const isForAll = decision.type === 'store' && decision.rules.owner === null
  if (decision.type === 'pass' || isForAll || !context.response.isPersonal) return decision
  return { type: 'pass', reason: 'authorization' }
}

/** Why a response with such a body cannot be stored; null: it can. */
function reasonOfBody(asked: Asked, { status, fields, length }: FetchedHead): Reason | null {
  if (length !== null) return length > bodyBytesMax(asked) ? 'too-large' : null
  const isHttp1 = fields.text.startsWith('HTTP/')
  const hasEnd = !isHttp1 || status === 204 || fields.get('transfer-encoding') !== undefined
  // It ends with the connection, which also closes when the target dies.
  return hasEnd ? null : 'no-end'
}

/** The largest body that is stored for a request. */
function bodyBytesMax({ route }: Asked): number {
  return route.options.bodyBytesMax
}

/** What a 304 makes of the stored response (RFC 9111 3.2). What the 304 does not say stays as it was. */
function refreshed(
  stale: StoredHead,
  question: Question,
  response: TargetResponse,
  { fields }: FetchedHead,
): Extract<Judged, { type: 'validated' }> {
  const given = without(rewriteResponse(fields, httpDate), OF_ONE_CLIENT)
  const updated = updatedLines(stale.lines, given)
  // What is meant for this cache is not in the lines.
  const reading = (text: string): FieldReader => {
    const read = readerOf(text)
    return (name) => (CONSUMED.includes(name) ? response.get(name) : read(name))
  }
  // Cookies and private fields are for the client that asked.
  const own = ['set-cookie', ...directivesOf(reading(updated)).directives.privateFields]
  const ownLines = only(given, own)
  const lines = without(updated, own)
  const get = reading(lines)
  const { status } = stale
  const { asked } = question
  const decision = decide(asked, { ...response, status, get })
  const hasRules = RULES.some((name) => response.get(name) !== undefined)
  const aged = { ...stale.rules, bornAtMs: bornAt(response) }
  const rules = hasRules && decision.type === 'store' ? decision.rules : aged
  const refusal = hasRules && decision.type === 'pass' ? decision.reason : null
  const head = headOf(question, { status, rules, lines, get })
  return { type: 'validated', head, ownLines, refusal }
}

function headOf(
  { askedAtMs, purge }: Question,
  { get, ...head }: Pick<StoredHead, 'status' | 'rules' | 'lines'> & { readonly get: FieldReader },
): StoredHead {
  const tags = (get('cache-tag') ?? '').split(/[\s,]+/).filter((tag) => tag !== '')
  const hasAddresses = namesAddresses(head.lines)
  return { type: 'response', ...head, hasAddresses, askedAtMs, purge, tags }
}
