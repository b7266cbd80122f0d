// Goal: while a plugin holds a response back, a failure reaches the client as an error response, also behind the cache.
// @module-tag slow
import { describe, expect, test } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import { bodyBench, PROTOCOLS } from '../gateway/support/body-bench.ts'

const HEAD = { 'Content-Type': 'application/json', 'Cache-Control': 'max-age=600' }
const SAME_URL = { headers: { host: 'shop.example' } }
const TRANSFORM = { response: { template: '{"a": {{.a}}}' } }
const SCRIPT = { source: `function responseBody(response) { response.body += '!' }` }

describe.each<[string, PluginSet]>([
  ['transform', { transform: TRANSFORM }],
  ['script', { script: SCRIPT }],
  ['transform and cache', { transform: TRANSFORM, cache: {} }],
  ['script and cache', { script: SCRIPT, cache: {} }],
])('%s', (_name, plugins) => {
  test('a response that breaks off is 502', async () => {
    const bench = await bodyBench(plugins, (response) => {
      response.writeHead(200, { ...HEAD, 'Content-Length': 1_000 })
      response.write('{"a":', () => response.destroy())
    })
    for (const protocol of PROTOCOLS) expect((await bench.ask(protocol)).status).toBe(502)
  })

  test('a response that is too large is 502, and its record counts what the client got', async () => {
    const large = JSON.stringify({ a: 'x'.repeat(1_100_000) })
    const bench = await bodyBench(plugins, (response) => response.writeHead(200, HEAD).end(large))
    const { status, body } = await bench.ask('HTTP/2')
    expect(status).toBe(502)
    await expect.poll(() => bench.worker.records).toHaveLength(1)
    expect(JSON.parse(bench.worker.records[0] ?? '')).toMatchObject({
      status: 502,
      responseBytes: body.length,
    })
  })
})

test('a script replaces a response that the cache still receives', async () => {
  const source = `function responseHead() { return { status: 403, body: 'no' } }`
  const bench = await bodyBench({ script: { source }, cache: {} }, (response) => {
    response.writeHead(200, HEAD).write('never ends')
  })
  const { status, body } = await bench.ask('HTTP/2')
  expect([status, body.toString()]).toEqual([403, 'no'])
})

test('a transform that fails behind the cache is recorded as 502', async () => {
  const bench = await bodyBench({ transform: TRANSFORM, cache: {} }, (response) =>
    response.writeHead(200, HEAD).end('no JSON '.repeat(10_000)),
  )
  for (const protocol of PROTOCOLS) expect((await bench.ask(protocol, SAME_URL)).status).toBe(502)
  await expect.poll(() => bench.worker.records).toHaveLength(2)
  for (const line of bench.worker.records) expect(JSON.parse(line)).toMatchObject({ status: 502 })
})
