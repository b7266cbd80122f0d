// @module-tag slow
import type { ServerResponse } from 'node:http'
import {
  brotliCompressSync,
  brotliDecompressSync,
  gunzipSync,
  gzipSync,
  zstdDecompressSync,
} from 'node:zlib'
import { expect, test } from 'vitest'
import { bodyBench, PROTOCOLS } from '#test/gateway/support/body-bench.ts'

const TEXT = 'All work and no play makes Jack a dull boy.\n'.repeat(100)
const TYPE = { 'Content-Type': 'text/plain' }

function send(response: ServerResponse, headers: Record<string, string>, body = TEXT): void {
  response.writeHead(200, { ...TYPE, 'Content-Length': Buffer.byteLength(body), ...headers })
  response.end(body)
}

const UNPACK: Readonly<Record<string, (body: Buffer) => Buffer>> = {
  gzip: gunzipSync,
  br: brotliDecompressSync,
  zstd: zstdDecompressSync,
}

test.each([
  ['gzip', 'gzip'],
  ['gzip, deflate, br', 'br'],
  ['gzip, deflate, br, zstd', 'zstd'],
  ['gzip;q=1.0, br;q=0.5', 'gzip'],
  ['X-GZIP', 'gzip'],
  ['*', 'gzip'],
  ['gzip;q=0, *', 'br'],
  ['identity, gzip;q=0.5', undefined],
  ['gzip;q=0', undefined],
  ['deflate', undefined],
  ['', undefined],
])('a client that accepts "%s" gets %s', async (accepted, coding) => {
  const bench = await bodyBench({ compress: {} }, (response) => send(response, {}))
  for (const protocol of PROTOCOLS) {
    const { headers, body } = await bench.ask(protocol, {
      headers: { 'accept-encoding': accepted },
    })
    expect(headers['content-encoding']).toBe(coding)
    expect(headers['vary']).toBe('Accept-Encoding')
    expect(headers['content-length']).toBe(String(body.length))
    expect((UNPACK[coding ?? ''] ?? ((plain) => plain))(body).toString()).toBe(TEXT)
  }
})

const GZIP = { headers: { 'accept-encoding': 'gzip' } }

test.each(PROTOCOLS)('Vary keeps what the target names (%s)', async (protocol) => {
  const bench = await bodyBench({ compress: {} }, (response) => send(response, { Vary: 'Origin' }))
  expect((await bench.ask(protocol, GZIP)).headers['vary']).toBe('Origin, Accept-Encoding')
  expect((await bench.ask(protocol)).headers['vary']).toBe('Origin, Accept-Encoding')
})

test('JSON Lines are compressed by default', async () => {
  const bench = await bodyBench({ compress: {} }, (response) =>
    send(response, { 'Content-Type': 'application/jsonl' }),
  )
  for (const protocol of PROTOCOLS)
    expect((await bench.ask(protocol, GZIP)).headers['content-encoding']).toBe('gzip')
})

test.each([
  ['no-transform', { 'Cache-Control': 'public, no-transform' }],
  ['a digest', { 'Content-Digest': 'sha-256=:AAAA:' }],
  ['another type', { 'Content-Type': 'image/png' }],
  ['another coding', { 'Content-Encoding': 'gzip' }],
])('a response with %s stays as it is', async (_what, given) => {
  const bench = await bodyBench({ compress: {} }, (response) =>
    send(response, { ETag: '"a"', 'Accept-Ranges': 'bytes', ...given }),
  )
  for (const protocol of PROTOCOLS) {
    const { headers, body } = await bench.ask(protocol, GZIP)
    expect(headers).toMatchObject(
      Object.fromEntries(Object.entries(given).map(([name, value]) => [name.toLowerCase(), value])),
    )
    expect(headers).toMatchObject({ etag: '"a"', 'accept-ranges': 'bytes' })
    expect(body.toString()).toBe(TEXT)
  }
})

test.each(PROTOCOLS)(
  'a small body stays as it is, also without a length (%s)',
  async (protocol) => {
    const bench = await bodyBench({ compress: { bytesMin: 10 } }, (response, { url }) => {
      if (url === '/chunked') response.writeHead(200, TYPE).end('123456789')
      else send(response, {}, '123456789')
    })
    for (const path of ['/', '/chunked']) {
      const { headers, body } = await bench.ask(protocol, { path, ...GZIP })
      expect(headers['content-encoding']).toBeUndefined()
      expect(body.toString()).toBe('123456789')
    }
  },
)

test.each(PROTOCOLS)('a part of a body stays as it is (%s)', async (protocol) => {
  const bench = await bodyBench({ compress: { bytesMin: 1 } }, (response) => {
    response.writeHead(206, { ...TYPE, 'Content-Range': 'bytes 0-4/9', 'Content-Length': '5' })
    response.end('12345')
  })
  const { headers, body } = await bench.ask(protocol, {
    headers: { range: 'bytes=0-4', 'accept-encoding': 'gzip' },
  })
  expect(headers['content-encoding']).toBeUndefined()
  expect(body.toString()).toBe('12345')
})

test.each(PROTOCOLS)('ranges are not offered for a compressed body (%s)', async (protocol) => {
  const bench = await bodyBench({ compress: {} }, (response) =>
    send(response, { 'Accept-Ranges': 'bytes' }),
  )
  expect((await bench.ask(protocol, GZIP)).headers['accept-ranges']).toBeUndefined()
  expect((await bench.ask(protocol)).headers['accept-ranges']).toBe('bytes')
})

test.each(PROTOCOLS)('HEAD gets the headers of GET, without a length (%s)', async (protocol) => {
  const bench = await bodyBench({ compress: {} }, (response) => send(response, { ETag: '"a"' }))
  const get = await bench.ask(protocol, GZIP)
  const head = await bench.ask(protocol, { method: 'HEAD', ...GZIP })
  expect(head.body).toHaveLength(0)
  expect(head.headers['content-length']).toBeUndefined()
  for (const name of ['content-encoding', 'etag', 'vary', 'content-type']) {
    expect(head.headers[name]).toBe(get.headers[name])
  }
})

test.each(PROTOCOLS)(
  'the target gets its own entity tag back, and a 304 has that of the client (%s)',
  async (protocol) => {
    const bench = await bodyBench({ compress: {} }, (response, { headers }) => {
      if (headers['if-none-match'] === '"a"') response.writeHead(304, { ETag: '"a"' }).end()
      else if (headers['if-match'] === '"a"') response.writeHead(204, { ETag: '"b"' }).end()
      else if (headers['if-match'] !== undefined) response.writeHead(412).end()
      else send(response, { ETag: '"a"' })
    })
    const etag = String((await bench.ask(protocol, GZIP)).headers['etag'])
    expect(etag).not.toBe('"a"')
    const again = await bench.ask(protocol, {
      headers: { 'if-none-match': etag, 'accept-encoding': 'gzip' },
    })
    expect(again.status).toBe(304)
    expect(again.headers).toMatchObject({ etag, vary: 'Accept-Encoding' })
    const update = { method: 'PUT', headers: { 'if-match': etag }, body: 'new' }
    expect((await bench.ask(protocol, update)).status).toBe(204)
    // The client does not accept the coding of the copy that it revalidates.
    const other = { headers: { 'if-none-match': etag, 'accept-encoding': 'br' } }
    expect((await bench.ask(protocol, other)).status).toBe(200)
    // Bytes of the plain body must not continue a compressed one.
    await bench.ask(protocol, { headers: { range: 'bytes=9-', 'if-range': etag } })
    expect(bench.requests.at(-1)?.headers['if-range']).toBe(etag)
  },
)

test.each(PROTOCOLS)('a weak entity tag stays (%s)', async (protocol) => {
  const bench = await bodyBench({ compress: {} }, (response) => send(response, { ETag: 'W/"a"' }))
  expect((await bench.ask(protocol, GZIP)).headers['etag']).toBe('W/"a"')
})

test.each(PROTOCOLS)(
  'a body that the target compressed without being asked is decompressed (%s)',
  async (protocol) => {
    const packed = { gzip: gzipSync(TEXT), br: brotliCompressSync(TEXT) }
    const bench = await bodyBench({ compress: {} }, (response, { url }) => {
      const coding = url === '/br' ? 'br' : 'gzip'
      const headers = {
        ...TYPE,
        'Content-Encoding': coding,
        'Content-Length': packed[coding].length,
      }
      response.writeHead(200, { ...headers, ETag: '"a"' }).end(packed[coding])
    })
    for (const path of ['/gzip', '/br']) {
      const { headers, body } = await bench.ask(protocol, {
        path,
        headers: { 'accept-encoding': 'identity' },
      })
      expect(body.toString()).toBe(TEXT)
      expect(headers['content-encoding']).toBeUndefined()
      expect(headers['vary']).toBe('Accept-Encoding')
      expect(headers['etag']).not.toBe('"a"')
    }
  },
)

test('responses of the gateway itself are compressed, except errors', async () => {
  const schema = { example: TEXT }
  const content = { 'application/json': { schema } }
  const paths = { '/': { get: { responses: { 200: { description: '', content } } } } }
  const openapi = JSON.stringify({ openapi: '3.1.0', paths })
  const fixed = { body: TEXT, headers: { 'Content-Type': 'text/plain' } }
  for (const [reply, text] of [
    [fixed, TEXT],
    [{ openapi }, `${JSON.stringify(TEXT)}\n`],
  ] as const) {
    const bench = await bodyBench({ reply, compress: {} }, () => {})
    for (const protocol of PROTOCOLS) {
      const headers = { 'accept-encoding': 'br' }
      const packed = await bench.ask(protocol, { headers })
      expect(packed.headers).toMatchObject({ 'content-encoding': 'br', vary: 'Accept-Encoding' })
      expect(brotliDecompressSync(packed.body).toString()).toBe(text)
      const { body, headers: plain } = await bench.ask(protocol)
      expect(body.toString()).toBe(text)
      expect(plain).toMatchObject({ vary: 'Accept-Encoding' })
      const head = await bench.ask(protocol, { headers, method: 'HEAD' })
      expect(head.headers['content-encoding']).toBe(packed.headers['content-encoding'])
      const wrong = await bench.ask(protocol, { headers, method: 'BREW' })
      expect(wrong.headers['content-encoding']).toBe('openapi' in reply ? undefined : 'br')
    }
  }
})
