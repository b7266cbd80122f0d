// Encodes exports of OTLP over HTTP. The field numbers are those of opentelemetry-proto 1.7.
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { VERSION } from '#shared/base/version.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'

/** All receivers accept protobuf. Some, such as VictoriaLogs 1.52, refuse JSON. */
export type OtlpEncoding = 'protobuf' | 'json'

/** The number and the type of each field of a message, by its name in OTLP/JSON. */
type Layout = {
  readonly [name: string]: readonly [number, Layout | 'string' | 'hex' | 'int' | 'time' | 'double']
}

const VALUE: Layout = {
  stringValue: [1, 'string'],
  intValue: [3, 'int'],
  doubleValue: [4, 'double'],
}
const ATTRIBUTE: Layout = { key: [1, 'string'], value: [2, VALUE] }
const LOG_RECORD: Layout = {
  timeUnixNano: [1, 'time'],
  severityNumber: [2, 'int'],
  severityText: [3, 'string'],
  body: [5, VALUE],
  attributes: [6, ATTRIBUTE],
  traceId: [9, 'hex'],
  observedTimeUnixNano: [11, 'time'],
}
const SPAN: Layout = {
  traceId: [1, 'hex'],
  spanId: [2, 'hex'],
  traceState: [3, 'string'],
  parentSpanId: [4, 'hex'],
  name: [5, 'string'],
  kind: [6, 'int'],
  startTimeUnixNano: [7, 'time'],
  endTimeUnixNano: [8, 'time'],
  attributes: [9, ATTRIBUTE],
  status: [15, { message: [2, 'string'], code: [3, 'int'] }],
}
const OF_SCOPE: Layout = {
  scope: [1, { name: [1, 'string'], version: [2, 'string'] }],
  logRecords: [2, LOG_RECORD],
  spans: [2, SPAN],
}
const OF_RESOURCE: Layout = {
  resource: [1, { attributes: [1, ATTRIBUTE] }],
  scopeLogs: [2, OF_SCOPE],
  scopeSpans: [2, OF_SCOPE],
}
const REQUEST: Layout = { resourceLogs: [1, OF_RESOURCE], resourceSpans: [1, OF_RESOURCE] }

/** Returns the body of a gateway's export, and its media type. `items` are log records or spans in the form of OTLP/JSON. */
export function encodeOtlp(
  signal: 'logs' | 'spans',
  items: readonly object[],
  { gateway, encoding }: { readonly gateway: string; readonly encoding: OtlpEncoding },
): { readonly type: string; readonly body: string | Uint8Array } {
  const scope = { name: 'raftway', version: VERSION }
  const attributes = Object.entries({ ...scope, 'instance.id': gateway }).map(
    ([key, stringValue]) => ({ key: `service.${key}`, value: { stringValue } }),
  )
  const resource = { attributes }
  const request =
    signal === 'logs'
      ? { resourceLogs: [{ resource, scopeLogs: [{ scope, logRecords: items }] }] }
      : { resourceSpans: [{ resource, scopeSpans: [{ scope, spans: items }] }] }
  if (encoding === 'json') return { type: 'application/json', body: JSON.stringify(request) }
  return {
    type: 'application/x-protobuf',
    body: writeMessage(new BinaryWriter(), REQUEST, request).finish(),
  }
}

/** Reads from a successful response how many log records the receiver has rejected, and why. A body that cannot be read rejects none. */
export function readRejection(body: Buffer): { readonly count: number; readonly reason: string } {
  const json = asObject(asObject(tryParseJson(body.toString()))['partialSuccess'])
  let [count, reason] = [json['rejectedLogRecords'] ?? 0, json['errorMessage']]
  try {
    const outer = new BinaryReader(body)
    const reader = new BinaryReader(outer.tag()[0] === 1 ? outer.bytes() : new Uint8Array())
    while (reader.pos < reader.len) {
      const [number, wireType] = reader.tag()
      if (number === 1) count = reader.int64()
      else if (number === 2) reason = reader.string()
      else reader.skip(wireType)
    }
  } catch {
    // It is empty, or not protobuf.
  }
  return { count: Number(count), reason: typeof reason === 'string' ? reason : 'refused' }
}

function writeMessage(writer: BinaryWriter, layout: Layout, message: unknown): BinaryWriter {
  const fields = asObject(message)
  for (const name in fields) {
    const [field, value] = [layout[name], fields[name]]
    if (field === undefined || value === undefined) continue
    if (Array.isArray(value)) for (const each of value) writeField(writer, field, each)
    else writeField(writer, field, value)
  }
  return writer
}

function writeField(writer: BinaryWriter, [number, type]: Layout[string], value: unknown): void {
  if (type === 'int') writer.tag(number, WireType.Varint).int64(String(value))
  else if (type === 'time') writer.tag(number, WireType.Bit64).fixed64(String(value))
  else if (type === 'double') writer.tag(number, WireType.Bit64).double(Number(value))
  else if (type === 'string') writer.tag(number, WireType.LengthDelimited).string(String(value))
  else if (type === 'hex')
    writer.tag(number, WireType.LengthDelimited).bytes(Buffer.from(String(value), 'hex'))
  else writeMessage(writer.tag(number, WireType.LengthDelimited).fork(), type, value).join()
}
