import { VERSION } from '../../../shared/version.ts'
import type { RequestContext } from '../context.ts'
import type { Trace } from './trace-parent.ts'

type Value = { readonly stringValue: string } | { readonly intValue: string }
type Attribute = { readonly key: string; readonly value: Value }

/** A span in OTLP/JSON: ids in hex, times as decimal nanoseconds. */
export type OtlpSpan = {
  readonly traceId: string
  readonly spanId: string
  readonly parentSpanId?: string
  readonly traceState?: string
  readonly name: string
  /** 2: server, 3: client. */
  readonly kind: 2 | 3
  readonly startTimeUnixNano: string
  readonly endTimeUnixNano: string
  readonly attributes: readonly Attribute[]
  readonly status: { readonly code?: 2; readonly message?: string }
}

/** Times of a request, in milliseconds since 1970. */
export type SpanTimes = {
  readonly startedAtMs: number
  readonly attemptedAtMs: number
  readonly endedAtMs: number
}

/** Returns the spans of a finished request: the gateway's, and that of the target call if there was one. */
export function spansOf(
  context: RequestContext,
  trace: Trace,
  times: SpanTimes,
): readonly OtlpSpan[] {
  const { exchange, route, status, code } = context
  const { target, count: attempts } = context.attempt
  const { traceId, parentId, serverId, clientId, state } = trace
  const method = exchange.method
  const isFailed = status === 0 || status >= 500
  const shared = {
    traceId,
    ...(state === '' ? {} : { traceState: state }),
    endTimeUnixNano: nanos(times.endedAtMs),
    status: isFailed ? { code: 2 as const, message: code ?? `status ${status}` } : {},
  }
  const server: OtlpSpan = {
    ...shared,
    spanId: serverId,
    ...(parentId === null ? {} : { parentSpanId: parentId }),
    name: route === null ? method : `${method} ${route.path}`,
    kind: 2,
    startTimeUnixNano: nanos(times.startedAtMs),
    attributes: [
      text('http.request.method', method),
      text('url.scheme', exchange.isTls ? 'https' : 'http'),
      text('url.path', exchange.path),
      text('server.address', exchange.host),
      int('server.port', exchange.localPort),
      text('client.address', exchange.clientAddress),
      int('http.response.status_code', status),
      ...(route === null ? [] : [text('http.route', route.path), text('raftway.route', route.id)]),
      ...(context.requestId === null ? [] : [text('raftway.request_id', context.requestId)]),
      ...(code === null ? [] : [text('error.type', code)]),
    ],
  }
  if (target === null) return [server]
  const client: OtlpSpan = {
    ...shared,
    spanId: clientId,
    parentSpanId: serverId,
    name: method,
    kind: 3,
    startTimeUnixNano: nanos(times.attemptedAtMs),
    attributes: [
      text('http.request.method', method),
      text('url.full', `${target}${context.outgoing.path.split('?', 1)[0] ?? ''}`),
      int('http.response.status_code', status),
      ...(route === null ? [] : [text('raftway.upstream', route.upstreamKey)]),
      ...(attempts > 1 ? [int('http.request.resend_count', attempts - 1)] : []),
    ],
  }
  return [server, client]
}

/** Returns the body of one export. `gateway` is the instance name. */
export function otlpBody(gateway: string, spans: readonly OtlpSpan[]): string {
  const attributes = [
    text('service.name', 'raftway'),
    text('service.version', VERSION),
    text('service.instance.id', gateway),
  ]
  const scope = { name: 'raftway', version: VERSION }
  return JSON.stringify({
    resourceSpans: [{ resource: { attributes }, scopeSpans: [{ scope, spans }] }],
  })
}

/** A number cannot hold that many digits. So whole microseconds are followed by three zeros. */
function nanos(ms: number): string {
  return `${Math.round(ms * 1_000)}000`
}

function text(key: string, value: string): Attribute {
  return { key, value: { stringValue: value } }
}

function int(key: string, value: number): Attribute {
  return { key, value: { intValue: String(value) } }
}
