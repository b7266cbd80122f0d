// @module-tag slow
/**
 * Goal: an HTTP server gets every record that a Sink selects, and no record holds up the others. Method: a real server that rejects
 * what the test selects.
 */
import { gunzipSync, zstdDecompressSync } from 'node:zlib'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { RECORD_FIELD_NAMES } from '../destination-schemas.ts'
import type { SinkSpec } from '../spec.ts'
import { startTarget, type TestTarget } from '#test/gateway/support/target.ts'
import { batchOf, manyRecords, openTestSink, type LineRecord, type TestSender } from './support.ts'

type Taken = { readonly records: readonly LineRecord[]; readonly status: number }

let server: TestTarget
let calls: Taken[]
/** Decides on each call. */
let judge: (records: readonly LineRecord[]) => number
const closing: (() => Promise<unknown>)[] = []

beforeEach(async () => {
  calls = []
  judge = () => 204
  server = await startTarget((request, response) => {
    const pieces: Buffer[] = []
    request.on('data', (piece: Buffer) => pieces.push(piece))
    request.on('end', () => {
      const coding = request.headers['content-encoding']
      const body = Buffer.concat(pieces)
      const plain =
        coding === 'gzip' ? gunzipSync(body) : coding === 'zstd' ? zstdDecompressSync(body) : body
      const lines = plain.toString().split('\n').slice(0, -1)
      const records = lines.map((line) => JSON.parse(line) as LineRecord)
      const status = judge(records)
      calls.push({ records, status })
      response.writeHead(status).end(status === 204 ? undefined : 'no such luck')
    })
  })
  closing.push(() => server.close())
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function open(
  spec: Partial<SinkSpec> = {},
  labels: Parameters<typeof openTestSink>[2] = {},
): Promise<TestSender> {
  const http = { url: `${server.url}/in`, ...spec.http }
  const sender = await openTestSink({ ...spec, http }, { token: 'Bearer x' }, labels)
  closing.push(() => sender.close())
  return sender
}

function taken(): readonly (string | null)[] {
  const accepted = calls.filter(({ status }) => status === 204)
  return accepted.flatMap(({ records }) => records.map(({ requestId }) => requestId))
}

test.each(['none', 'gzip', 'zstd'] as const)(
  'a batch is one POST of JSON lines: %s',
  async (compression) => {
    const url = `${server.url}/in?x=1`
    const http = { url, compression, authorization: { secret: 'token' } }
    const sender = await open({ http })
    const batch = batchOf({ path: '/a' }, { path: '/ü\n"' })
    await sender.deliver(batch)
    await sender.deliver(batch)
    expect(calls).toHaveLength(2)
    expect(calls[0]?.records.map(({ path }) => path)).toEqual(['/a', '/ü\n"'])
    const [first, second] = server.requests
    expect(first?.url).toBe('/in?x=1')
    expect(first?.headers).toMatchObject({
      authorization: 'Bearer x',
      'content-type': 'application/x-ndjson',
    })
    expect(first?.headers['idempotency-key']).toBe(second?.headers['idempotency-key'])
  },
)

test('a Sink of failures gets those with status 200 too', async () => {
  const sender = await open({ only: { outcomes: ['failed'] } }, {})
  await sender.deliver(batchOf({ grpcStatus: 14, outcome: 'failed' }, { status: 404 }, {}))
  expect(calls[0]?.records).toMatchObject([{ status: 200, grpcStatus: 14 }])
})

test('only selected records are sent, without the omitted fields', async () => {
  const only = { labels: { team: 'a' }, statuses: ['5xx' as const, 404] }
  const sender = await open({ only, without: ['client', 'userAgent'] }, { a: { team: 'a' }, b: {} })
  await sender.deliver(
    batchOf(
      { api: 'a', status: 503 },
      { api: 'a', status: 404 },
      { api: 'a', status: 400 },
      { api: 'b', status: 503 },
      { api: null, status: 503 },
      { api: 'gone', status: 503 },
    ),
  )
  expect(taken()).toEqual(['r0', 'r1'])
  expect(Object.keys(calls[0]?.records[0] ?? {})).toHaveLength(RECORD_FIELD_NAMES.length - 2)
  expect(calls[0]?.records[0]).not.toHaveProperty('client')
  await sender.deliver(batchOf({ api: 'b' }))
  expect(calls).toHaveLength(1)
})

test('records that the server refuses are found, counted and left out', async () => {
  const poison = new Set(['r3', 'r70', 'r71'])
  judge = (records) => (records.some(({ requestId }) => poison.has(requestId ?? '')) ? 400 : 204)
  const sender = await open()
  await sender.deliver(manyRecords(100))
  const others = Array.from({ length: 100 }, (_, at) => `r${at}`).filter((id) => !poison.has(id))
  expect(taken()).toEqual(others)
  expect(sender.refused).toEqual([{ records: 3, reason: 'status 400: no such luck' }])
})

test('a batch that is too large is sent in parts', async () => {
  judge = (records) => (records.length > 30 ? 413 : 204)
  const sender = await open()
  // Several batches are sent as one.
  await sender.deliver(manyRecords(50), manyRecords(50))
  expect(calls[0]?.records).toHaveLength(100)
  expect(taken()).toHaveLength(100)
  expect(sender.refused).toEqual([])
})

test('a batch that is large as JSON is sent in parts, however small its encoded form', async () => {
  const sender = await open({ batch: { bytesMax: 65_536, recordsMax: 40 } })
  await sender.deliver(manyRecords(100))
  expect(calls.map(({ records }) => records.length)).toEqual([40, 40, 20])
  const path = 'x'.repeat(2_000)
  await sender.deliver(batchOf(...Array.from({ length: 50 }, () => ({ path }))))
  const sizes = calls.slice(3).map(({ records }) => records.length)
  expect(sizes.reduce((sum, size) => sum + size, 0)).toBe(50)
  expect(Math.max(...sizes)).toBeLessThan(28)
})

test('when the server fails in the middle, the next attempt sends only what is left', async () => {
  let isUp = true
  judge = (records) => {
    if (records.some(({ requestId }) => requestId === 'r0')) return 422
    return isUp || taken().length === 0 ? 204 : 503
  }
  const sender = await open()
  const batch = manyRecords(8)
  isUp = false
  await expect(sender.deliver(batch)).rejects.toThrow('status 503')
  isUp = true
  await sender.deliver(batch)
  expect(taken()).toEqual(['r1', 'r2', 'r3', 'r4', 'r5', 'r6', 'r7'])
  expect(sender.refused).toMatchObject([{ records: 1 }])
})

test('a server that rejects everything gets time to be fixed, and eventually stops blocking later batches', async () => {
  judge = () => 400
  const sender = await open()
  const batch = manyRecords(1_000)
  for (let attempt = 1; attempt < 5; attempt++) {
    await expect(sender.deliver(batch)).rejects.toThrow('every record is refused: status 400')
  }
  expect(calls.length).toBeLessThan(250)
  await sender.deliver(batch)
  expect(sender.refused).toMatchObject([{ records: 1_000 }])
  judge = () => 204
  await sender.deliver(manyRecords(2))
  expect(taken()).toEqual(['r0', 'r1'])
})

test.each([401, 403, 404, 429, 500, 302])(
  'status %i applies to the request, so the batch is not split',
  async (status) => {
    judge = () => status
    const sender = await open()
    await expect(sender.deliver(manyRecords(2))).rejects.toThrow(`status ${status}`)
    expect(calls).toHaveLength(1)
    expect(sender.refused).toEqual([])
  },
)
