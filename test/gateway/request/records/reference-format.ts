// A second implementation of the record formats, simple enough to be right: strings, and JSON.stringify for each value.
import {
  recordedQuery,
  recordedReferer,
  type Timing,
} from '#gateway/request/records/request-record.ts'
import type { BlockSettings } from '#gateway/request/records/settings.ts'
import type { RequestContext } from '#gateway/request/context.ts'
import { RECORD_TEXT_CHARS_MAX } from '#shared/base/bounds.ts'
import { usualReason } from '#shared/base/traffic-messages.ts'
import { PLUGIN_FIELDS } from '#test/shared/records/access-record.ts'

type Fields = Readonly<
  Record<string, string | number | null> &
    Partial<Record<'upstream' | 'wouldRefuse' | 'rollout', string>>
>

/** The JSON format for a finished request. */
export function referenceJson(
  { gateway, group, query }: BlockSettings,
  context: RequestContext,
  { startedAtMs, durationMs }: Timing,
): string {
  const { exchange, route } = context
  const fields = context.internal.fields as Fields | null
  const shown = context.access.presented
  const referer = exchange.header('referer')
  const members: readonly (readonly [string, string])[] = [
    ['time', value(new Date(Math.trunc(startedAtMs)).toISOString())],
    ['gateway', value(gateway)],
    ['requestId', value(context.requestId)],
    ['traceId', value(context.internal.trace?.traceId ?? null)],
    ['client', value(exchange.clientAddress)],
    ['consumer', value(shown?.consumer?.name ?? null)],
    ['credential', value(shown?.credential ?? null)],
    ['method', value(exchange.method)],
    ['scheme', value(exchange.isTls ? 'https' : 'http')],
    ['host', value(exchange.host)],
    ['path', value(exchange.path)],
    ['query', value(recordedQuery(exchange.query, query))],
    ['protocol', value(exchange.protocol)],
    ['status', String(context.response.status === 0 ? 499 : context.response.status)],
    ['grpcStatus', String(context.internal.grpcStatus)],
    ['outcome', value(outcomeOf(context))],
    ['code', value(context.code)],
    ['reason', value(reasonOf(context))],
    ['revision', String(context.internal.revision)],
    ['api', value(route?.api ?? null)],
    ['route', value(route?.name ?? null)],
    ['upstream', value(fields?.upstream ?? route?.upstreamKey ?? null)],
    ['target', value(context.attempt.target)],
    ['attempts', String(context.attempt.count)],
    ['requestBytes', String(context.outgoing.bytes)],
    ['responseBytes', String(context.response.bytes)],
    ['durationMs', referenceMillis(durationMs)],
    [
      'upstreamMs',
      context.attempt.upstreamMs === null ? 'null' : referenceMillis(context.attempt.upstreamMs),
    ],
    ['wouldRefuse', value(fields?.wouldRefuse ?? null)],
    ['rollout', value(fields?.rollout ?? null)],
    ['referer', value(referer === undefined ? null : recordedReferer(referer, query))],
    ['userAgent', value(exchange.header('user-agent') ?? null)],
    ['group', value(group)],
    ['hop', 'null'],
    ...PLUGIN_FIELDS.map(({ name, type, unset }) => {
      const given = fields?.[name] ?? unset
      if (typeof given !== 'number') return [name, value(given)] as const
      return [name, type === 'millis' ? referenceMillis(given) : JSON.stringify(given)] as const
    }),
  ]
  return `{${members.map(([name, text]) => `"${name}":${text}`).join(',')}}\n`
}

/** The only code in these tests is UPSTREAM_TIMEOUT. */
function outcomeOf({ code, response: { status } }: RequestContext): string {
  if (code !== null) return 'failed'
  if (status === 0 || status === 499) return 'cancelled'
  if (status < 400) return 'ok'
  return status < 500 || [501, 505].includes(status) ? 'refused' : 'failed'
}

function reasonOf({
  attempt,
  code,
  internal: { reason },
  response: { status },
}: RequestContext): string | null {
  if (code !== null) return reason ?? usualReason(code)
  if (status === 0) return 'the client disconnected before the response was complete'
  if (status < 400) return null
  if (attempt.upstreamMs !== null) return `the target responded with ${status}`
  return reason ?? `a plugin of the route responded with ${status}`
}

/** Three decimals, never below 0. */
export function referenceMillis(ms: number): string {
  return (Math.max(0, Math.round(ms * 1_000)) / 1_000).toFixed(3)
}

/** A value in a template: `-` if missing, escaped so that it cannot end a line or a quoted text. */
export function referenceShown(text: string | null | undefined): string {
  if (text === null || text === undefined || text === '') return '-'
  const chars = text.slice(0, RECORD_TEXT_CHARS_MAX).split('')
  return chars.map((char) => (/[ !#-[\]-~]/.test(char) ? char : escaped(char))).join('')
}

function escaped(char: string): string {
  const hex = char.charCodeAt(0).toString(16).toUpperCase()
  return hex.length <= 2 ? `\\x${hex.padStart(2, '0')}` : `\\u${hex.padStart(4, '0')}`
}

function value(text: string | null): string {
  return JSON.stringify(text === null ? null : text.slice(0, RECORD_TEXT_CHARS_MAX))
}
