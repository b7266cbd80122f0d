import { brotliDecompressSync, gunzipSync, zstdDecompressSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { clockBench, type ClockBench } from './support.ts'

const PLUGINS = { cache: {}, compress: {} }
const SMALL = 'All work and no play makes Jack a dull boy.\n'.repeat(100)
const LARGE = SMALL.repeat(12)

const UNPACK: Readonly<Record<string, (body: Buffer) => Buffer>> = {
  gzip: gunzipSync,
  br: brotliDecompressSync,
  zstd: zstdDecompressSync,
}

async function startBench(): Promise<ClockBench> {
  const bench = await clockBench(PLUGINS)
  bench.answer = (request, response) => {
    const isLarge = request.url === '/large'
    response.writeHead(200, {
      'Content-Type': 'text/plain',
      'Cache-Control': 'max-age=60',
      ETag: '"a"',
      Vary: 'Accept-Encoding',
    })
    response.end(isLarge ? LARGE : SMALL)
  }
  return bench
}

test('one plain copy serves clients of every coding', async () => {
  const bench = await startBench()
  for (const coding of ['gzip', 'br', 'zstd', 'identity', 'gzip', 'br']) {
    const isLarge = coding !== 'br'
    const [path, text] = isLarge ? ['/large', LARGE] : ['/small', SMALL]
    const { headers, body } = await bench.get(path, { 'accept-encoding': coding })
    expect(headers['content-encoding'] ?? 'identity').toBe(coding)
    const bytes = Buffer.from(body, 'latin1')
    expect((UNPACK[coding]?.(bytes) ?? bytes).toString()).toBe(text)
    expect(headers['vary']).toBe('Accept-Encoding')
  }
  expect(bench.reached).toHaveLength(2)
})

test('a client gets 304 for the tag of its compressed copy, and parts of the plain one', async () => {
  const bench = await startBench()
  const gzip = { 'accept-encoding': 'gzip' }
  const { headers } = await bench.get('/small', gzip)
  const etag = String(headers.etag)
  const again = await bench.get('/small', { ...gzip, 'if-none-match': etag })
  expect(again.status).toBe(304)
  expect(again.headers.etag).toBe(etag)
  const part = await bench.get('/small', { range: 'bytes=0-7' })
  expect([part.status, part.body]).toEqual([206, SMALL.slice(0, 8)])
  // Bytes of the plain body must not continue a compressed one.
  const whole = await bench.get('/small', { ...gzip, range: 'bytes=8-', 'if-range': etag })
  expect(whole.status).toBe(200)
  expect(gunzipSync(Buffer.from(whole.body, 'latin1')).toString()).toBe(SMALL)
  expect(bench.reached).toHaveLength(1)
})

test('a stored response is transformed for each client', async () => {
  const bench = await clockBench({
    cache: {},
    transform: { response: { template: '{{.n}} {{header.x-a}}' } },
  })
  bench.answer = (_request, response) => {
    response.writeHead(200, {
      'Content-Type': 'application/json',
      'Cache-Control': 'max-age=60',
    })
    response.end('{"n": 1}')
  }
  expect((await bench.get('/', { 'x-a': 'b' })).body).toBe('1 "b"')
  expect((await bench.get('/', { 'x-a': 'c' })).body).toBe('1 "c"')
  expect(bench.reached).toHaveLength(1)
})
