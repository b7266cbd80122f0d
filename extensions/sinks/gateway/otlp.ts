import type { OtlpDestination } from '../destination-schemas.ts'
import { fieldsByName } from '#shared/records/access-record.ts'
import { VERSION } from '#shared/base/version.ts'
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

/** A collector's response when it accepted only some records. They must not be sent again (OTLP 1.7, partial success). */
type ExportResponse = {
  readonly partialSuccess?: {
    readonly rejectedLogRecords?: string | number
    readonly errorMessage?: string
  }
}

/** An OpenTelemetry collector: a log record for each record, as JSON over HTTP. */
export function openOtlp(
  place: OtlpDestination,
  { gateway, guard, secrets }: DriverDependencies,
): SinkDriver {
  const { tls, url } = place
  const client = new SinkClient(url, tls, guard)
  const attributes = [
    toAttribute('service.name', 'raftway'),
    toAttribute('service.version', VERSION),
    toAttribute('service.instance.id', gateway),
  ]
  const scope = { name: 'raftway', version: VERSION }
  return {
    async send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void> {
      const logRecords = records.map(({ text }) => toLogRecord(JSON.parse(text) as Fields))
      const scopeLogs = [{ scope, logRecords }]
      const body = JSON.stringify({ resourceLogs: [{ resource: { attributes }, scopeLogs }] })
      const headers = {
        ...authorizationFor(secrets, url, place),
        'content-type': 'application/json',
        'content-encoding': 'gzip',
      }
      const text = await client.post({ url, headers, body: await compressed(body, 'gzip'), signal })
      const response = (text === '' ? {} : JSON.parse(text)) as ExportResponse
      const refused = Number(response.partialSuccess?.rejectedLogRecords ?? 0)
      const reason = response.partialSuccess?.errorMessage ?? 'refused'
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
  if (Number.isInteger(value)) return { key, value: { intValue: String(value) } }
  return { key, value: { doubleValue: value } }
}
