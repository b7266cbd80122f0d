// @module-tag slow
/**
 * Goal: records are written as bytes, and exactly match their formats. Method: random requests with long texts, escapes
 * and non-ASCII characters, compared with a second implementation that uses strings.
 */
import '#test/kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { LogFormat } from '#gateway/request/records/log-format.ts'
import {
  recordedQuery,
  requestRecord,
  type RecordedRequest,
} from '#gateway/request/records/request-record.ts'
import { RecordLines } from '#gateway/request/records/record-lines.ts'
import type { BlockSettings } from '#gateway/request/records/settings.ts'
import type { RequestContext } from '#gateway/request/context.ts'
import { Random } from '#shared/base/random.ts'
import { referenceJson, referenceMillis, referenceShown } from './reference-format.ts'
import type { Identity } from '#gateway/callers/consumers/identity.ts'
import { PLUGIN_FIELDS } from '#test/shared/records/access-record.ts'

const SEED = Number(process.env['TEST_RECORDS_SEED'] ?? 1)
const RECORDS = Number(process.env['TEST_RECORDS'] ?? 5_000)

const ALPHABETS = [
  'abcdefghijklmnopqrstuvwxyz0123456789-./',
  'a=&?#',
  '"\\\n\r\t\0\x1f\x7f ~!',
  'aé\xff\x80€😀\ud83d',
] as const

function textOf(random: Random): string {
  const alphabet = ALPHABETS[random.below(ALPHABETS.length)] ?? ''
  const length = random.below(20) === 0 ? 2_000 + random.below(100) : random.below(40)
  let text = ''
  while (text.length < length) text += alphabet[random.below(alphabet.length)] ?? ''
  return text
}

function orNull<Value>(random: Random, value: Value): Value | null {
  return random.below(3) === 0 ? null : value
}

function numberOf(random: Random): number {
  return Math.floor(random.below(10) * 10 ** random.below(13)) + random.below(1_000)
}

function requestOf(random: Random): RequestContext {
  const fields: Readonly<Record<string, string | null>> = {
    referer: orNull(random, textOf(random)),
    'user-agent': orNull(random, textOf(random)),
  }
  const exchange: Partial<RequestContext['exchange']> = {
    clientAddress: random.below(2) === 0 ? '10.1.2.3' : '2001:db8::1',
    method: random.below(2) === 0 ? 'GET' : "M!#$%&'*+-.^_`|~",
    isTls: random.below(2) === 0,
    host: textOf(random),
    path: textOf(random),
    query: textOf(random),
    protocol: random.below(2) === 0 ? 'HTTP/1.1' : 'HTTP/2',
    header: (name) => fields[name] ?? undefined,
  }
  const shown = {
    consumer: orNull(random, { name: textOf(random) }),
    credential: orNull(random, textOf(random)),
  }
  const route = { api: 'pets', name: 'pets /7', upstreamKey: 'Api/pets' }
  const values = {
    time: () => null,
    text: () => orNull(random, textOf(random)),
    count: () => numberOf(random),
    amount: () => numberOf(random) / 1e9,
    millis: () => orNull(random, numberOf(random) / 999),
  }
  const ofPlugins = {
    ...Object.fromEntries(PLUGIN_FIELDS.map(({ name, type }) => [name, values[type]()])),
    ...(random.below(2) === 0 && { upstream: 'Upstream/openai' }),
  }
  const context: RecordedRequest = {
    exchange: exchange as RequestContext['exchange'],
    route: orNull(random, route as RequestContext['route']),
    access: { presented: orNull(random, shown as Identity) },
    requestId: orNull(random, textOf(random)),
    code: orNull(random, 'UPSTREAM_TIMEOUT'),
    attempt: {
      target: orNull(random, 'http://[::1]:9001'),
      count: random.below(12),
      upstreamMs: orNull(random, (numberOf(random) - 1_000) / 999),
    },
    outgoing: { bytes: numberOf(random) },
    response: { status: random.below(2) * (100 + random.below(500)), bytes: numberOf(random) },
    internal: {
      trace: null,
      fields: orNull(random, ofPlugins),
      reason: orNull(random, textOf(random)),
      revision: numberOf(random),
      codeStatus: 504,
      grpcStatus: orNull(random, random.below(17)),
      responseError: null,
    },
  }
  return context as RequestContext
}

const TEMPLATE = '{requestId}é{path} "{header.referer}" {responseBytes} {durationMs} {upstreamMs}'

test('lines of random requests equal those of a plain implementation, byte for byte', () => {
  const random = new Random(SEED)
  const settings: BlockSettings = { gateway: 'gw "é"', group: 'shop', query: 'mask' }
  const json = new LogFormat('json')
  const template = new LogFormat(TEMPLATE)
  const lines = new RecordLines()
  let expected = ''
  for (let at = 0; at < RECORDS; at++) {
    const context = requestOf(random)
    const durationMs = numberOf(random) / 1_001
    const timing = { startedAtMs: Date.UTC(2026, 0, 31) + numberOf(random) / 7, durationMs }
    const record = requestRecord(context, settings, timing)
    json.writeRequest(lines, record, context.exchange)
    expected += referenceJson(settings, context, timing)
    template.writeRequest(lines, record, context.exchange)
    const { exchange } = context
    const { upstreamMs } = context.attempt
    expected +=
      `${referenceShown(context.requestId)}é${referenceShown(exchange.path)} ` +
      `"${referenceShown(exchange.header('referer'))}" ${context.response.bytes} ` +
      `${referenceMillis(durationMs)} ${upstreamMs === null ? '-' : referenceMillis(upstreamMs)}\n`
    if (at % 7 !== 0) continue
    expect(Buffer.from(lines.flush()).toString(), `seed ${SEED}, record ${at}`).toBe(expected)
    expected = ''
  }
})

test('each parameter of a query is masked', () => {
  const random = new Random(SEED)
  for (let at = 0; at < 2_000; at++) {
    const query = textOf(random).slice(0, 50)
    const masked = query
      .split('&')
      .map((one) => (one.includes('=') ? `${one.slice(0, one.indexOf('='))}=*` : '*'))
    expect(recordedQuery(query, 'mask')).toBe(query === '' ? '' : masked.join('&'))
  }
})

test('lines longer than a batch are complete, and returned memory is reused', () => {
  const lines = new RecordLines()
  lines.plain('x'.repeat(200_000))
  const taken = lines.flush()
  expect([lines.length, taken.length]).toEqual([0, 200_000])
  lines.text('é')
  expect(Buffer.from(taken).toString()).toBe('x'.repeat(200_000))
  lines.recycle(taken)
  const { buffer } = lines.flush()
  expect(buffer).not.toBe(taken.buffer)
  lines.text('é')
  const again = lines.flush()
  expect([again.buffer, Buffer.from(again).toString()]).toEqual([taken.buffer, 'é'])
})
