// @module-tag slow
import type { OutgoingHttpHeaders } from 'node:http2'
import { brotliCompressSync, constants, gzipSync, zstdCompressSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { testPlugin, type TestGateway } from 'raftway/testing'
import validate from '../plugin.ts'
import type { ValidateOptions } from '../options.ts'
import { connectHttp2, responseOf } from '#test/gateway/support/http2-client.ts'

const PERSON: ValidateOptions = {
  body: {
    type: 'object',
    required: ['name'],
    properties: { name: { type: 'string' }, age: { type: 'integer', minimum: 0 } },
  },
}

type Answer = Awaited<ReturnType<TestGateway['send']>>

async function post(
  gateway: TestGateway,
  body: string | Buffer,
  ...fields: readonly string[]
): Promise<Answer> {
  const bytes = Buffer.from(body)
  const lines = [`Content-Length: ${bytes.length}`, ...fields].map((line) => `${line}\r\n`)
  return gateway.send(`POST /a HTTP/1.1\r\n${lines.join('')}`, bytes)
}

const JSON_TYPE = 'Content-Type: application/json'

test('a valid body passes, an invalid one is 400 with every issue', async () => {
  await using gateway = await testPlugin(validate, PERSON)
  expect((await post(gateway, '{"name":"Ada","age":36}', JSON_TYPE)).status).toBe(200)
  const answer = await post(gateway, '{"age":-1.5}', JSON_TYPE)
  expect(answer.status).toBe(400)
  expect(JSON.parse(answer.body)).toEqual({
    error: {
      code: 'REQUEST_INVALID',
      message: 'the request is not valid: body.name is required (and 2 more)',
      issues: [
        { path: 'body.name', message: 'is required' },
        { path: 'body.age', message: 'must be a whole number' },
        { path: 'body.age', message: 'must be at least 0' },
      ],
    },
  })
  expect(gateway.target.requests).toHaveLength(1)
})

test('a compressed body is decompressed and checked; one that cannot be decompressed is 415', async () => {
  await using gateway = await testPlugin(validate, PERSON)
  const good = Buffer.from('{"name":"Ada"}')
  expect((await post(gateway, gzipSync(good), JSON_TYPE, 'Content-Encoding: gzip')).status).toBe(
    200,
  )
  expect(gateway.target.requests[0]?.raw).toContain(gzipSync(good).toString('latin1'))
  const bad = brotliCompressSync('{"name":1}')
  expect((await post(gateway, bad, JSON_TYPE, 'Content-Encoding: br')).status).toBe(400)
  expect((await post(gateway, good, JSON_TYPE, 'Content-Encoding: compress')).status).toBe(415)
  expect((await post(gateway, good, JSON_TYPE, 'Content-Encoding: gzip')).status).toBe(400)
  const twoParts = Buffer.concat([gzipSync(good), gzipSync(' ')])
  expect((await post(gateway, twoParts, JSON_TYPE, 'Content-Encoding: gzip')).status).toBe(400)
  expect(gateway.target.requests).toHaveLength(1)
})

test('the target gets the bytes unchanged', async () => {
  await using gateway = await testPlugin(validate, PERSON)
  const body = '{ "name" :\t"Ada","n":9007199254740993,\r\n"name":"Ad\\u0061" }'
  expect((await post(gateway, body, JSON_TYPE)).status).toBe(200)
  expect(gateway.target.requests[0]?.raw).toMatch(/\r\n\r\n\{ "name"/)
  expect(gateway.target.requests[0]?.raw?.endsWith(body)).toBe(true)
})

test.each([
  ['the first value', '{"name":1,"name":"Ada"}'],
  ['the last value', '{"name":"Ada","name":1}'],
  ['one within another', '{"a":{"b":1},"a":{"b":2},"name":"Ada","name":[]}'],
])('if a name occurs twice, %s must be valid too', async (_, body) => {
  await using gateway = await testPlugin(validate, PERSON)
  expect((await post(gateway, body, JSON_TYPE)).code).toBe('REQUEST_INVALID')
  expect(gateway.target.requests).toEqual([])
})

test.each([
  [[], 'no type'],
  [['Content-Type: text/plain'], 'another type'],
  [['Content-Type: application/json; charset=utf-16'], 'characters that the gateway does not read'],
  [[JSON_TYPE, 'Content-Type: text/plain'], 'two types'],
])('a body with %j never passes: %s', async (fields) => {
  await using gateway = await testPlugin(validate, PERSON)
  const answer = await post(gateway, '{"name":"Ada"}', ...fields)
  expect([answer.status, answer.code]).toEqual([415, 'UNSUPPORTED_MEDIA_TYPE'])
  expect(gateway.target.requests).toEqual([])
})

test('values of a query are text, from which numbers and lists are read', async () => {
  const query = {
    properties: { id: { type: 'integer' }, tag: { type: 'array', items: { type: 'string' } } },
    required: ['id'],
    additionalProperties: false,
  }
  await using gateway = await testPlugin(validate, { query })
  const get = async (target: string): Promise<Answer> => gateway.send(`GET ${target} HTTP/1.1\r\n`)
  expect((await get('/?id=7&tag=a')).status).toBe(200)
  expect((await get('/?id=7&tag=a&tag=7')).status).toBe(200)
  for (const bad of ['/', '/?id=x', '/?id=7&id=8', '/?id=7&other=1', '/?id=7.5']) {
    expect([bad, (await get(bad)).code]).toEqual([bad, 'REQUEST_INVALID'])
  }
  expect(gateway.target.requests).toHaveLength(2)
})

test('headers are checked in any case, also where an underscore stands for a hyphen', async () => {
  const headers = { required: ['X-Shop'], properties: { 'X-Shop': { type: 'integer' } } }
  await using gateway = await testPlugin(validate, { headers })
  expect((await gateway.get('x-shop: 7')).status).toBe(200)
  expect((await gateway.get('X-Shop: seven')).status).toBe(400)
  expect((await gateway.get('X-Shop: 7', 'X_Shop: seven')).status).toBe(400)
  expect((await gateway.get()).status).toBe(400)
})

const DOCUMENT = {
  openapi: '3.1.0',
  servers: [{ url: 'https://shop.example/api/v1' }],
  paths: {
    '/orders/{id}': {
      parameters: [{ name: 'id', in: 'path', required: true, schema: { type: 'integer' } }],
      get: {
        parameters: [
          {
            name: 'fields',
            in: 'query',
            explode: false,
            schema: { $ref: '#/components/schemas/Fields' },
          },
        ],
      },
      put: {
        requestBody: {
          required: true,
          content: { 'application/json': { schema: { $ref: '#/components/schemas/Order' } } },
        },
      },
    },
    '/orders/latest': { get: {} },
  },
  components: {
    schemas: {
      Fields: { type: 'array', items: { enum: ['id', 'total'] } },
      Order: {
        type: 'object',
        required: ['id', 'lines'],
        properties: {
          id: { type: 'string', readOnly: true },
          lines: { type: 'array', minItems: 1, items: { type: 'string' } },
        },
      },
    },
  },
}

test.each([
  ['GET /api/v1/orders/7 HTTP/1.1\r\n', 200, ''],
  ['GET /orders/7 HTTP/1.1\r\n', 200, ''],
  ['GET /api/v1/orders/latest HTTP/1.1\r\n', 200, ''],
  ['HEAD /api/v1/orders/7 HTTP/1.1\r\n', 200, ''],
  ['OPTIONS /api/v1/orders/7 HTTP/1.1\r\n', 200, ''],
  ['GET /api/v1/orders/7?fields=id,total HTTP/1.1\r\n', 200, ''],
  ['GET /api/v1/orders/x HTTP/1.1\r\n', 400, 'path.id must be a whole number'],
  ['GET /api/v1/orders/7?fields=id,name HTTP/1.1\r\n', 400, 'query.fields.1 must be one of'],
  ['DELETE /api/v1/orders/7 HTTP/1.1\r\n', 400, 'method must be one of GET, PUT here'],
  ['GET /api/v1/goods HTTP/1.1\r\n', 400, 'path is not in the description of this API'],
  ['GET /api/v1/orders%2Flatest HTTP/1.1\r\n', 400, 'path is not in the description'],
])('a request is compared with the operations of a document: %j', async (head, status, issue) => {
  await using gateway = await testPlugin(validate, { openapi: JSON.stringify(DOCUMENT) })
  const answer = await gateway.send(head)
  expect([answer.status, answer.body]).toEqual([status, expect.stringContaining(issue)])
  expect(gateway.target.requests).toHaveLength(status === 200 ? 1 : 0)
})

test('a body is compared with its operation; properties that are read-only may be missing', async () => {
  await using gateway = await testPlugin(validate, { openapi: JSON.stringify(DOCUMENT) })
  const put = async (body: string): Promise<Answer> =>
    gateway.send(
      `PUT /api/v1/orders/7 HTTP/1.1\r\n${JSON_TYPE}\r\nContent-Length: ${body.length}\r\n`,
      body,
    )
  expect((await put('{"lines":["tea"]}')).status).toBe(200)
  expect((await put('{"lines":[7]}')).body).toContain('body.lines.0')
  expect((await put('')).body).toContain('body is required')
})

describe('over HTTP/2', () => {
  const query = { properties: { id: { type: 'integer' }, tag: { type: 'array' } } }
  const good = Buffer.from('{"name":"Ada"}')
  const json = { 'content-type': 'application/json' }

  test.each<[string, OutgoingHttpHeaders, Buffer | null, number]>([
    ['a packed body', { ...json, 'content-encoding': 'gzip' }, gzipSync(good), 200],
    [
      'a packed body that is not valid',
      { ...json, 'content-encoding': 'gzip' },
      gzipSync('{}'),
      400,
    ],
    ['an unknown coding', { ...json, 'content-encoding': 'compress' }, good, 415],
    ['another type', { 'content-type': 'text/plain' }, good, 415],
    ['no type', {}, good, 415],
    ['text in the query', { ...json, ':path': '/?id=7&tag=a' }, good, 200],
    ['a wrong query', { ...json, ':path': '/?id=x' }, good, 400],
    ['no body', json, null, 400],
  ])('%s', async (_, headers, body, status) => {
    await using gateway = await testPlugin(validate, { ...PERSON, query })
    const session = await connectHttp2(`http://127.0.0.1:${gateway.port}`)
    const stream = session.request({ ':method': 'POST', ...headers }, { endStream: body === null })
    if (body !== null) stream.end(body)
    expect((await responseOf(stream)).status).toBe(status)
    session.close()
    const sent = body?.toString('latin1')
    expect(
      gateway.target.requests
        .map(({ raw }) => raw)
        .map((request) => request.split('\r\n\r\n', 2)[1]),
    ).toEqual(status === 200 ? [sent] : [])
  })
})

test('a body in zstd is checked, if it is one frame that needs little memory', async () => {
  await using gateway = await testPlugin(validate, { body: { required: ['a'] } })
  const send = async (bytes: Buffer): Promise<number> =>
    (await post(gateway, bytes, JSON_TYPE, 'Content-Encoding: zstd')).status
  expect(await send(zstdCompressSync('{"a":1}'))).toBe(200)
  expect(await send(zstdCompressSync('{}'))).toBe(400)
  const checksum = { params: { [constants.ZSTD_c_checksumFlag]: 1 } }
  const long = JSON.stringify({ a: Array.from({ length: 50_000 }, (_, at) => at) })
  expect(await send(zstdCompressSync(long, checksum))).toBe(200)
  expect(await send(zstdCompressSync(`{"a":"${'x'.repeat(900_000)}"}`))).toBe(200)
  // A target could read only the first frame, or all.
  const first = zstdCompressSync('{"a":1}')
  expect(await send(Buffer.concat([first, zstdCompressSync(' ')]))).toBe(400)
  expect(await send(Buffer.concat([first, Buffer.from('more')]))).toBe(400)
  expect(await send(zstdCompressSync(Buffer.alloc(2_000_000, ' ')))).toBe(413)
})
