import type { CoreRecord, FieldValues } from '#shared/records/access-record.ts'
import { usualReason } from '#shared/base/traffic-messages.ts'
import type { Exchange, RefusedRequest } from '../../http/exchange.ts'
import type { RequestContext } from '../context.ts'
import { effectiveStatus, statusOfCode } from '../outcome.ts'
import { CLIENT_GONE, classifyOutcome, type Outcome } from '#shared/records/outcome.ts'
import { readTraceParent } from '../trace-parent.ts'
import { RECORD_TEXT_CHARS_MAX } from '#shared/base/bounds.ts'
import type { BlockSettings, QueryForm, RecordOrigin } from './settings.ts'

/** A record as a worker creates it. It contains only those fields of plugins that are set. */
export type NewRecord = CoreRecord & FieldValues

/** When a request started (milliseconds since 1970) and how long it took (milliseconds). */
export type Timing = { readonly startedAtMs: number; readonly durationMs: number }

/** The parts of a request that records use. */
export type RecordedRequest = Pick<RequestContext, 'requestId' | 'code' | 'route'> & {
  readonly access: Pick<RequestContext['access'], 'presented'>
  readonly attempt: Pick<RequestContext['attempt'], 'target' | 'count' | 'upstreamMs'>
  readonly outgoing: { readonly bytes: number }
  readonly response: { readonly status: number; readonly bytes: number }
  readonly internal: Pick<
    RequestContext['internal'],
    'fields' | 'reason' | 'revision' | 'trace' | 'codeStatus' | 'grpcStatus' | 'responseError'
  > &
    Partial<Pick<RequestContext['internal'], 'pendingChecks' | 'upstreamKey'>>
  readonly exchange: Pick<
    Exchange,
    'clientAddress' | 'method' | 'isTls' | 'host' | 'path' | 'query' | 'protocol' | 'header'
  >
}

/** A finished connection of a Stream. The JSON log contains these fields: see docs/guides/tcp.md. */
export type ConnectionRecord = {
  readonly client: string
  readonly stream: string
  readonly port: number
  /** Null if the client sent no SNI, or if the port does not need it. */
  readonly serverName: string | null
  readonly upstream: string
  /** The last target that was called. Null if none was. */
  readonly target: string | null
  readonly attempts: number
  /** Why the connection failed. Null if it succeeded. */
  readonly code: string | null
  readonly reason: string | null
  readonly revision: number
  readonly receivedBytes: number
  readonly sentBytes: number
}

/** Returns the access record of a finished request. */
export function requestRecord(
  context: RecordedRequest,
  { gateway, group, query }: BlockSettings,
  { startedAtMs, durationMs }: Timing,
): NewRecord {
  const {
    exchange,
    route,
    response: { status },
  } = context
  const { fields, revision, trace } = context.internal
  const { presented: shown } = context.access
  const referer = exchange.header('referer')
  const outcome = classifyOutcome(effectiveStatus(context))
  const record: CoreRecord = {
    time: startedAtMs,
    gateway,
    group,
    requestId: context.requestId,
    traceId: trace?.traceId ?? readTraceParent(exchange.header('traceparent'))?.traceId ?? null,
    client: exchange.clientAddress,
    consumer: shown?.consumer?.name ?? null,
    credential: shown?.credential ?? null,
    method: exchange.method,
    scheme: exchange.isTls ? 'https' : 'http',
    host: exchange.host,
    path: exchange.path,
    query: recordedQuery(exchange.query, query),
    protocol: exchange.protocol,
    status: status === 0 ? CLIENT_GONE : status,
    grpcStatus: context.internal.grpcStatus,
    outcome,
    code: context.code,
    reason: context.code === null && outcome === 'ok' ? null : describeReason(context),
    revision,
    api: route?.api ?? null,
    route: route?.name ?? null,
    upstream: route && (context.internal.upstreamKey ?? route.upstreamKey),
    target: context.attempt.target,
    attempts: context.attempt.count,
    requestBytes: context.outgoing.bytes,
    responseBytes: context.response.bytes,
    durationMs,
    upstreamMs: context.attempt.upstreamMs,
    wouldRefuse: null,
    rollout: null,
    referer: referer === undefined ? null : recordedReferer(referer, query),
    userAgent: exchange.header('user-agent') ?? null,
    hop: null,
    stream: null,
  }
  return fields === null ? record : Object.assign(record, fields)
}

function describeReason({
  attempt,
  code,
  internal,
  response: { status },
}: RecordedRequest): string {
  const { reason, responseError } = internal
  if (code !== null) return reason ?? usualReason(code)
  if (responseError !== null) return responseError.reason
  if (status === 0) return 'the client disconnected before the response was complete'
  if (attempt.upstreamMs !== null) return `the target responded with ${status}`
  return reason ?? `a plugin of the route responded with ${status}`
}

/** Returns the available facts about a request that was rejected before it became an exchange. */
export function recordedRefusal(refused: RefusedRequest, revision: number): RecordedRequest {
  const { requestId, code, reason, status, responseBytes, target } = refused
  const { clientAddress, isTls, protocol, method } = refused
  const question = target.indexOf('?')
  const path = question === -1 ? target : target.slice(0, question)
  const query = question === -1 ? '' : target.slice(question + 1)
  const header = (): undefined => undefined
  return {
    exchange: { clientAddress, isTls, protocol, method, host: '', path, query, header },
    requestId,
    code,
    route: null,
    access: { presented: null },
    attempt: { target: null, count: 0, upstreamMs: null },
    outgoing: { bytes: 0 },
    response: { status, bytes: responseBytes },
    internal: {
      trace: null,
      fields: null,
      reason,
      revision,
      codeStatus: status,
      grpcStatus: null,
      responseError: null,
    },
  }
}

/** Returns the record of a connection for delivery. */
export function connectionRecord(
  { port, serverName, receivedBytes, sentBytes, ...same }: ConnectionRecord,
  { gateway, group }: RecordOrigin,
  { startedAtMs, durationMs }: Timing,
): FieldValues {
  return {
    ...same,
    time: startedAtMs,
    gateway,
    group,
    protocol: 'TCP',
    outcome: connectionOutcome(same.code),
    route: `${same.stream}/${port}`,
    host: serverName ?? '',
    requestBytes: receivedBytes,
    responseBytes: sentBytes,
    durationMs,
  }
}

/** Returns the outcome of a connection that has ended with this code. */
export function connectionOutcome(code: string | null): Outcome {
  return code === null ? 'ok' : classifyOutcome(statusOfCode(code) ?? 502)
}

/**
 * Returns a query string for the access record. Values may be keys or tokens, and so may parameters without `=`. With
 * `mask`, only names remain.
 */
export function recordedQuery(query: string, form: QueryForm): string {
  if (query === '' || form === 'none') return ''
  const cut = query.length > RECORD_TEXT_CHARS_MAX ? query.slice(0, RECORD_TEXT_CHARS_MAX) : query
  return form === 'all' ? cut : masked(cut)
}

const AMPERSAND = 38
const EQUALS = 61

function masked(query: string): string {
  let text = ''
  let nameFrom = 0
  let nameEnd = -1
  for (let at = 0; at <= query.length; at++) {
    const code = at === query.length ? AMPERSAND : query.charCodeAt(at)
    if (code === EQUALS && nameEnd === -1) nameEnd = at
    if (code !== AMPERSAND) continue
    if (nameFrom > 0) text += '&'
    text += nameEnd === -1 ? '*' : `${query.slice(nameFrom, nameEnd)}=*`
    nameFrom = at + 1
    nameEnd = -1
  }
  return text
}

/**
 * Returns a Referer for the access record. Its query follows the same rule. A user name and password are always
 * removed.
 */
export function recordedReferer(referer: string, form: QueryForm): string {
  const question = referer.indexOf('?')
  const whole = question === -1 ? referer : referer.slice(0, question)
  const hash = whole.indexOf('#')
  const bare = (hash === -1 ? whole : whole.slice(0, hash))
    .replace(/^([a-z]+:\/\/)[^/]*@/i, '$1')
    .slice(0, RECORD_TEXT_CHARS_MAX)
  if (question === -1 || form === 'none') return bare
  return `${bare}?${recordedQuery(referer.slice(question + 1).split('#', 1)[0] ?? '', form)}`
}
