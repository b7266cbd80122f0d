// Goal: protobuf carries exactly what OTLP/JSON does. Method: OpenTelemetry's own message classes decode it.
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { encodeOtlp } from '#sdk/extension/otlp.ts'
import { pathOf } from '../programs.ts'
import { needs } from '../skips/needs.ts'

const DECODE = `
import sys
from google.protobuf.json_format import MessageToJson
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest as logs
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest as spans
print(MessageToJson(globals()[sys.argv[1]].FromString(sys.stdin.buffer.read()), use_integers_for_enums=True))`

const attributes = [
  { stringValue: 'é' },
  { intValue: '-7' },
  { intValue: '0' },
  { doubleValue: 3.25 },
].map((value) => ({ key: 'k', value }))
const common = { attributes, traceId: '0af7651916cd43dd8448eb211c80319c' }
const [start, end] = ['1798009262345000001', '1798009262345000002']
const ITEMS = {
  logs: {
    ...common,
    timeUnixNano: start,
    observedTimeUnixNano: end,
    severityNumber: 9,
    severityText: 'INFO',
    body: { stringValue: 'GET /' },
  },
  spans: {
    ...common,
    spanId: '00f067aa0ba902b7',
    parentSpanId: '00f067aa0ba902b8',
    traceState: 'a=b',
    name: 'GET',
    kind: 2,
    startTimeUnixNano: start,
    endTimeUnixNano: end,
    status: { code: 2, message: 'no' },
  },
}

test.for(['logs', 'spans'] as const)(
  '%s are the same in both encodings',
  needs('opentelemetry-proto'),
  (signal) => {
    const encode = (encoding: 'json' | 'protobuf') =>
      encodeOtlp(signal, [ITEMS[signal], ITEMS[signal]], { gateway: 'gw', encoding }).body
    const decoded = execFileSync(pathOf('opentelemetry-proto'), ['-c', DECODE, signal], {
      input: encode('protobuf'),
    })
    const withHexIds = (key: string, value: string) =>
      key.endsWith('Id') ? Buffer.from(value, 'base64').toString('hex') : value
    expect(JSON.parse(String(decoded), withHexIds)).toEqual(JSON.parse(String(encode('json'))))
  },
)
