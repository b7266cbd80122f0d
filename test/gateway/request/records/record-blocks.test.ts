// Goal: analytics and Sinks get a record of every request, equal to that of the access log. Method: a worker with real
// sockets that writes both.
import '#test/kit/test-plugins.ts'
import { afterEach, expect, test } from 'vitest'
import {
  RECORD_BLOCK_BYTES_WAITING_MAX,
  type RecordBlock,
} from '#gateway/request/records/recorder.ts'
import type { RefusedRequest } from '#gateway/http/exchange.ts'
import { consumer, withKey } from '../../support/plugin-bench.ts'
import { api, targets } from '../../support/definitions.ts'
import { startImpatientWorker, type OneWorker } from '../../support/one-worker.ts'
import { sendRaw } from '../../support/raw-client.ts'
import { deadUrl, startTarget } from '../../support/target.ts'
import { until } from '#test/kit/until.ts'
import { recorderWith } from './support.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function worker(sample: number): Promise<OneWorker> {
  const behind = await startTarget((_request, response) => response.end('hello'))
  const records = { gateway: 'gw1', format: 'json', query: 'mask', sample } as const
  const started = await startImpatientWorker(
    { records },
    api('petstore', '/pets/', targets(behind.url), { plugins: { 'test-key': {} } }),
    api('broken', '/broken/', targets(await deadUrl())),
    consumer('ada', withKey('s3cret')),
  )
  closing.push(
    () => behind.close(),
    () => started.stop(),
  )
  return started
}

const HOST = 'Host: pets.example.com\r\nConnection: close\r\n'
const REQUESTS = [
  `GET /pets/7?token=a&page=2 HTTP/1.1\r\n${HOST}X-Api-Key: s3cret\r\nReferer: https://me:pw@a.test/?token=t\r\n\r\n`,
  `POST /pets/é HTTP/1.1\r\n${HOST}X-Api-Key: wrong\r\nContent-Length: 3\r\n\r\nabc`,
  `GET /broken/ HTTP/1.1\r\n${HOST}User-Agent: "é"\r\n\r\n`,
  `GET /nowhere HTTP/1.1\r\n${HOST}\r\n`,
  'GET /pets/7 HTTP/1.1\r\nContent-Length: x\r\n\r\n',
  'nonsense\r\n\r\n',
]

test('they match the access log, including rejected and malformed requests', async () => {
  const startedMs = Date.now()
  const gateway = await worker(1)
  for (const request of REQUESTS) await sendRaw(gateway.port, request)
  await until('all records', () => gateway.records.length === REQUESTS.length)
  const logged = gateway.records.map((line) => JSON.parse(line) as { readonly time: string })
  const all = gateway.allRecords()
  expect(all).toEqual(
    logged.map((record) => ({ ...record, time: expect.any(Number), stream: null })),
  )
  // The clock is read twice, so the two times may differ.
  const times = [...all.map(({ time }) => time), ...logged.map(({ time }) => Date.parse(time))]
  expect(Math.min(...times)).toBeGreaterThanOrEqual(startedMs)
  expect(Math.max(...times)).toBeLessThanOrEqual(Date.now())
})

test('the sample of the access log does not change them', async () => {
  const gateway = await worker(0)
  for (const request of REQUESTS) await sendRaw(gateway.port, request)
  expect(gateway.records).toEqual([])
  expect(gateway.allRecords()).toHaveLength(REQUESTS.length)
})

test('a supervisor that accepts no blocks causes dropped records, which are counted, and no memory growth', () => {
  const sent: RecordBlock[] = []
  const recorder = recorderWith({ isOn: true, sendBlock: (block) => sent.push(block) })
  const target = `/${'x'.repeat(2_000)}`
  const refused: RefusedRequest = {
    clientAddress: '::1',
    isTls: false,
    protocol: 'HTTP/1.1',
    method: 'GET',
    target,
    requestId: 'r',
    code: 'INVALID_REQUEST',
    reason: null,
    status: 400,
    responseBytes: 0,
  }
  for (let at = 0; at < 10_000; at++) {
    recorder.addRefused({ ...refused, target: `${target}${at % 5_000}` }, 1)
  }
  const bytes = sent.reduce((sum, block) => sum + block.bytes.length, 0)
  expect(bytes).toBeLessThan(RECORD_BLOCK_BYTES_WAITING_MAX + 300_000)
  for (const block of sent.splice(0)) recorder.blocks.release(block.bytes)
  recorder.addRefused(refused, 1)
  recorder.flush()
  expect(sent[0]?.dropped).toBeGreaterThan(1_000)
})
