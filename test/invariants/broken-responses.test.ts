// Goal: no truncated response is recorded as a success. Method: a gateway with an access log, and a target that breaks its response at
// different points.
// @module-tag slow
import type { ServerResponse } from 'node:http'
import { gzipSync } from 'node:zlib'
import { request } from 'undici'
import { expect, onTestFinished, test } from 'vitest'
import { api, targets } from '../gateway/support/definitions.ts'
import { startImpatientWorker } from '../gateway/support/one-worker.ts'
import { startTarget } from '../gateway/support/target.ts'
import type { PluginSet } from '#shared/registry/schema.ts'

const RECORDS = { gateway: 'gw1', format: 'json', query: 'mask', sample: 1 } as const
const PUBLIC = { 'Cache-Control': 'public, max-age=60' }

function disconnects(response: ServerResponse): void {
  response.writeHead(200, { ...PUBLIC, 'Content-Length': 1_000 })
  response.write('half', () => response.socket?.end())
}

function truncatesGzip(response: ServerResponse): void {
  const body = gzipSync('text '.repeat(1_000)).subarray(0, -10)
  response.writeHead(200, { ...PUBLIC, 'Content-Type': 'text/plain', 'Content-Encoding': 'gzip' })
  response.end(body)
}

test.each<[string, PluginSet, (response: ServerResponse) => void, string]>([
  ['a target disconnects', {}, disconnects, 'UPSTREAM_UNREACHABLE'],
  [
    'a target disconnects while the cache stores its response',
    { cache: {} },
    disconnects,
    'UPSTREAM_UNREACHABLE',
  ],
  [
    'the end of a body cannot be decompressed',
    { compress: {} },
    truncatesGzip,
    'UPSTREAM_BAD_RESPONSE',
  ],
  [
    'a cached body cannot be decompressed',
    { cache: {}, compress: {} },
    truncatesGzip,
    'UPSTREAM_BAD_RESPONSE',
  ],
])('the record has a code if %s', async (_, plugins, respond, code) => {
  const target = await startTarget((_request, response) => respond(response))
  onTestFinished(() => target.close())
  const shop = api('shop', '/', targets(target.url), { plugins })
  const worker = await startImpatientWorker({ records: RECORDS }, shop)
  onTestFinished(() => worker.stop())
  for (const count of [1, 2]) {
    const headers = { 'accept-encoding': 'identity' }
    const reading = request(`http://127.0.0.1:${worker.port}/`, { headers }).then(({ body }) =>
      body.text(),
    )
    await expect(reading).rejects.toBeInstanceOf(Error)
    await expect.poll(() => worker.records).toHaveLength(count)
  }
  const codes = worker.records.map((line) => JSON.parse(line).code)
  expect(codes).toEqual([code, code])
})

test.each<PluginSet>([{}, { cache: {} }])(
  'a plugin can refuse a response after the target has ended it, with %j',
  async (more) => {
    const target = await startTarget((_request, response) => {
      response.writeHead(200, { ...PUBLIC, 'Content-Type': 'application/json' })
      response.end(JSON.stringify({ a: 'x'.repeat(700_000) }))
    })
    onTestFinished(() => target.close())
    // The transformed body is too large for the script.
    const plugins: PluginSet = {
      'concurrency-limit': { limit: 1, by: 'route' },
      transform: { response: { template: '{"x":"{{.a}}","y":"{{.a}}"}' } },
      script: { source: 'function responseBody() {}' },
      ...more,
    }
    const shop = api('shop', '/', targets(target.url), { plugins })
    const worker = await startImpatientWorker({ records: RECORDS }, shop)
    onTestFinished(() => worker.stop())
    for (const count of [1, 2]) {
      const { statusCode, body } = await request(`http://127.0.0.1:${worker.port}/`)
      expect([statusCode, await body.text()]).toEqual([
        502,
        expect.stringContaining('RESPONSE_TOO_LARGE'),
      ])
      await expect.poll(() => worker.records).toHaveLength(count)
    }
    expect(worker.records.map((line) => JSON.parse(line).status)).toEqual([502, 502])
  },
)
