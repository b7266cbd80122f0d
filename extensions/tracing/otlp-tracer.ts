import { randomBytes } from 'node:crypto'
import { closePool, httpRequest } from '#shared/net/http-client.ts'
import type { CounterSink } from '#gateway/base/metrics/counters.ts'
import { classifyOutcome } from '#shared/records/outcome.ts'
import type { RequestContext } from '#gateway/request/context.ts'
import { effectiveStatus } from '#gateway/request/outcome.ts'
import { without } from '#gateway/http/hop-by-hop.ts'
import { encodeOtlp, type OtlpEncoding } from '#sdk/extension/otlp.ts'
import type { Tracer } from '#gateway/request/tracer.ts'
import {
  readTraceParent,
  traceParentText,
  type TraceParent,
} from '#gateway/request/trace-parent.ts'

type TraceSettings = {
  /** Name of the gateway, part of every export. */
  readonly gateway: string
  /** Where to send spans. */
  readonly url: string
  readonly encoding: OtlpEncoding
  /** Share of new traces that are recorded, 0 to 1. */
  readonly sample: number
}

/** The position of a request in its trace. `spanId` is the gateway's span, from the request head to the end of the response. */
type Trace = TraceParent & {
  /** The client's span. Null if the trace begins here. */
  readonly parentId: string | null
  /** The span of the target call. */
  readonly clientId: string
  /** `tracestate`, forwarded unchanged. Empty if there is none. */
  readonly state: string
}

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

/** Spans of one worker that wait for export. Further spans are dropped and counted. @limit Access records and metrics */
const SPANS_WAITING_MAX = 4_096
const SPANS_PER_EXPORT_MAX = 512
/** How long spans are gathered before an export, and how long the collector may take to respond. */
const TRACE_EXPORT_MS = 1_000
const TRACE_EXPORT_MS_MAX = 5_000

/**
 * Collects the spans of one worker and sends them to a collector in batches. Requests never wait for this. Spans that
 * the collector does not accept in time are dropped and counted. Loaded only if tracing is on.
 */
export class OtlpTracer implements Tracer {
  readonly #settings: TraceSettings
  readonly #counts: CounterSink
  #waiting: OtlpSpan[] = []
  #timer: NodeJS.Timeout | null = null
  #exporting: Promise<void> | null = null
  #isClosing = false
  /** Random bytes, taken from the system in larger blocks. */
  #chance = Buffer.alloc(0)
  #chanceAt = 0

  constructor(settings: TraceSettings, counts: CounterSink) {
    this.#settings = settings
    this.#counts = counts
  }

  propagate(context: RequestContext, lines: string): string {
    const trace = this.#begin(context)
    context.internal.trace = trace
    const { traceId, clientId, isSampled, isRandom, parentId } = trace
    // The client's `tracestate` does not apply to a new trace (W3C Trace Context 3.3).
    const dropped = parentId === null ? ['traceparent', 'tracestate'] : ['traceparent']
    const own = traceParentText({ traceId, spanId: clientId, isSampled, isRandom })
    return `${without(lines, dropped)}traceparent: ${own}\r\n`
  }

  record(context: RequestContext, durationMs: number): void {
    const trace = (context.internal.trace as Trace | null) ?? this.#begin(context) // Only `propagate` sets it.
    if (!trace.isSampled) return
    const endedAtMs = Date.now()
    const startedAtMs = endedAtMs - durationMs
    const attemptedAtMs =
      startedAtMs + Math.max(0, context.attempt.startedAtMs - context.startedAtMs)
    const spans = buildSpans(context, trace, { startedAtMs, attemptedAtMs, endedAtMs })
    if (this.#waiting.length + spans.length > SPANS_WAITING_MAX) {
      this.#counts.count('spansDropped', spans.length)
      return
    }
    this.#counts.count('spans', spans.length)
    this.#waiting.push(...spans)
    if (this.#waiting.length >= SPANS_PER_EXPORT_MAX) this.#export()
    else this.#timer ??= setTimeout(() => this.#export(), TRACE_EXPORT_MS)
  }

  /** Sends the remaining spans, within the time of one export. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosing = true
    await this.#exporting
    this.#export()
    await this.#exporting
    this.#counts.count('spansDropped', this.#waiting.length)
    this.#waiting = []
    await closePool(this)
  }

  #begin({ exchange }: RequestContext): Trace {
    const parent = readTraceParent(exchange.header('traceparent'))
    return {
      traceId: parent?.traceId ?? this.#hex(16),
      parentId: parent?.spanId ?? null,
      spanId: this.#hex(8),
      clientId: this.#hex(8),
      isSampled: parent?.isSampled ?? this.#isTaken(),
      isRandom: parent?.isRandom ?? false,
      state: parent === null ? '' : (exchange.header('tracestate') ?? ''),
    }
  }

  #isTaken(): boolean {
    const { sample } = this.#settings
    return sample >= 1 || Number.parseInt(this.#hex(4), 16) < sample * 2 ** 32
  }

  #hex(bytes: number): string {
    if (this.#chanceAt + bytes > this.#chance.length) {
      this.#chance = randomBytes(4_096)
      this.#chanceAt = 0
    }
    const from = this.#chanceAt
    this.#chanceAt += bytes
    return this.#chance.toString('hex', from, from + bytes)
  }

  /** Runs one export at a time. */
  #export(): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    if (this.#exporting !== null || this.#waiting.length === 0) return
    this.#exporting = this.#post(this.#waiting.splice(0, SPANS_PER_EXPORT_MAX)).finally(() => {
      this.#exporting = null
      if (this.#waiting.length === 0 || this.#isClosing) return
      if (this.#waiting.length >= SPANS_PER_EXPORT_MAX) this.#export()
      else this.#timer ??= setTimeout(() => this.#export(), TRACE_EXPORT_MS)
    })
  }

  /** Never rejects. Spans that were not accepted are counted. */
  async #post(spans: readonly OtlpSpan[]): Promise<void> {
    const { url } = this.#settings
    try {
      const { type, body } = encodeOtlp('spans', spans, this.#settings)
      const { status } = await httpRequest({
        url,
        guard: null,
        pool: this,
        followsRedirects: true,
        method: 'POST',
        headers: { 'Content-Type': type },
        body,
        timeoutMs: TRACE_EXPORT_MS_MAX,
      })
      if (status >= 300) this.#counts.count('spansDropped', spans.length)
    } catch {
      this.#counts.count('spansDropped', spans.length)
    }
  }
}

type Value = { readonly stringValue: string } | { readonly intValue: string }
type Attribute = { readonly key: string; readonly value: Value }

/** Times of a request, in milliseconds since 1970. */
type SpanTimes = {
  readonly startedAtMs: number
  readonly attemptedAtMs: number
  readonly endedAtMs: number
}

/** Returns the spans of a finished request: the gateway's, and that of the target call if there was one. */
function buildSpans(context: RequestContext, trace: Trace, times: SpanTimes): readonly OtlpSpan[] {
  const {
    exchange,
    route,
    response: { status },
    code,
  } = context
  const { target, count: attempts } = context.attempt
  const { traceId, parentId, spanId: serverId, clientId, state } = trace
  const method = exchange.method
  const { grpcStatus, responseError } = context.internal
  const outcome = classifyOutcome(effectiveStatus(context))
  const isFailed = outcome === 'failed' || outcome === 'cancelled'
  const shared = {
    traceId,
    ...(state === '' ? {} : { traceState: state }),
    endTimeUnixNano: nanos(times.endedAtMs),
    status: isFailed
      ? { code: 2 as const, message: code ?? responseError?.reason ?? `status ${status}` }
      : {},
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
      ...(grpcStatus === null ? [] : [int('rpc.grpc.status_code', grpcStatus)]),
      ...(route === null
        ? []
        : [text('http.route', route.path), text('raftway.route', route.name)]),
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
      ...(route === null
        ? []
        : [text('raftway.upstream', context.upstream?.key ?? route.upstreamKey)]),
      ...(attempts > 1 ? [int('http.request.resend_count', attempts - 1)] : []),
    ],
  }
  return [server, client]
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
