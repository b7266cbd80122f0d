import type { OtlpDestination } from '../destination-schemas.ts'
import { fieldsByName } from '#shared/records/access-record.ts'
import { encodeOtlp, readRejection } from '#sdk/extension/otlp.ts'
import { compressed } from './http.ts'
import { SinkClient } from './http-client.ts'
import type { DriverDependencies } from './open-sink.ts'
import { authorizationFor } from './secrets-of-sink.ts'
import { PartialFailure, type SinkDriver, type SinkRecord } from './sink.ts'

const INFO = { severityNumber: 9, severityText: 'INFO' }
const ERROR = { severityNumber: 17, severityText: 'ERROR' }

type Value =
  | { readonly stringValue: string }
  | { readonly intValue: string }
  | { readonly doubleValue: number }
type Attribute = { readonly key: string; readonly value: Value }
type Fields = Readonly<Record<string, string | number | null | undefined>>

/** An OpenTelemetry collector: a log record for each record, over HTTP. */
export function openOtlp(
  place: OtlpDestination,
  { gateway, guard, secrets }: DriverDependencies,
): SinkDriver {
  const { tls, url, encoding = 'protobuf' } = place
  const client = new SinkClient(url, tls, guard)
  return {
    async send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void> {
      const logRecords = records.map(({ text }) => toLogRecord(JSON.parse(text) as Fields))
      const { type, body } = encodeOtlp('logs', logRecords, { gateway, encoding })
      const headers = {
        ...authorizationFor(secrets, url, place),
        'content-type': type,
        'content-encoding': 'gzip',
      }
      const { bytes } = await client.post({
        url,
        headers,
        body: await compressed(body, 'gzip'),
        signal,
      })
      // Rejected records must not be sent again (OTLP 1.7, partial success).
      const { count: refused, reason } = readRejection(bytes)
      if (refused > 0) throw new PartialFailure(reason, { left: [], refused })
    },
    close: () => client.close(),
  }
}

/** Collectors refuse nulls, so fields without a value are omitted. */
function toLogRecord({ time, traceId, ...fields }: Fields): object {
  const nanos = `${Date.parse(String(time))}000000`
  const { method, path, status, outcome, stream } = fields
  const what = stream ? `TCP ${stream}` : `${method ?? ''} ${path ?? ''} ${status ?? ''}`.trim()
  return {
    timeUnixNano: nanos,
    observedTimeUnixNano: nanos,
    ...(outcome === 'failed' ? ERROR : INFO),
    body: { stringValue: what },
    attributes: Object.entries(fields).flatMap(([name, value]) => {
      const { otlp = `raftway.${name}`, plugin = null } = fieldsByName().get(name) ?? {}
      const isUnset = value === '' || (value === 0 && plugin !== null)
      return value === null || value === undefined || isUnset ? [] : [toAttribute(otlp, value)]
    }),
    ...(typeof traceId === 'string' ? { traceId } : {}),
  }
}

function toAttribute(key: string, value: string | number): Attribute {
  if (typeof value === 'string') return { key, value: { stringValue: value } }
  if (Number.isSafeInteger(value)) return { key, value: { intValue: String(value) } }
  return { key, value: { doubleValue: value } }
}
