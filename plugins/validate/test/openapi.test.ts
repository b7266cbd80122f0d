// Goal: each version of OpenAPI is interpreted as specified. Method: one operation at a time, through a real gateway.
// @module-tag slow
import { afterEach, describe, expect, test } from 'vitest'
import { stopAll, testPlugin, type TestGateway } from 'raftway/testing'
import plugin from '../plugin.ts'
import { openRaw, readUntil } from '#test/gateway/support/raw-client.ts'
import { connectHttp2, fetchHttp2 } from '#test/gateway/support/http2-client.ts'

afterEach(stopAll)

type Schema = Readonly<Record<string, unknown>>

const closing: (() => void)[] = []

afterEach(() => {
  for (const close of closing.splice(0)) close()
})

function documentOf(version: string, path: string, item: Schema, more: Schema = {}): string {
  return JSON.stringify({ openapi: version, paths: { [path]: item }, ...more })
}

async function statusOf(
  gateway: TestGateway,
  head: string,
  body?: string | Buffer,
): Promise<number> {
  return (await gateway.send(head, body)).status
}

describe('parameters in each style', () => {
  const LIST = { type: 'array', items: { type: 'integer' } }
  const POINT = {
    type: 'object',
    properties: { x: { type: 'integer' }, y: { type: 'integer' } },
    required: ['x'],
  }
  test.each<[Schema, string, string]>([
    [{ in: 'query', schema: LIST }, '/a?p=1&p=2', '/a?p=1&p=x'],
    [{ in: 'query', explode: false, schema: LIST }, '/a?p=1,2', '/a?p=1,x'],
    [
      { in: 'query', style: 'spaceDelimited', explode: false, schema: LIST },
      '/a?p=1%202',
      '/a?p=1%20x',
    ],
    [{ in: 'query', style: 'pipeDelimited', explode: false, schema: LIST }, '/a?p=1|2', '/a?p=1|x'],
    [
      { in: 'query', style: 'deepObject', schema: POINT },
      '/a?p[x]=1&p%5By%5D=2',
      '/a?p[x]=1&p[y]=z',
    ],
    [{ in: 'query', schema: POINT }, '/a?x=1&y=2', '/a?x=z'],
    [{ in: 'query', explode: false, schema: POINT }, '/a?p=x,1,y,2', '/a?p=x,z'],
    [
      { in: 'query', content: { 'application/json': { schema: POINT } } },
      '/a?p=%7B%22x%22:1%7D',
      '/a?p=%7B%7D',
    ],
    [
      { in: 'query', schema: { oneOf: [{ type: 'integer' }, { enum: ['all'] }] } },
      '/a?p=all',
      '/a?p=some',
    ],
    [{ in: 'query', schema: { type: 'boolean' } }, '/a?p=true', '/a?p=1'],
    // A target could read the first or the last one.
    [{ in: 'query', schema: { type: 'string' } }, '/a?p=1', '/a?p=1&p=2'],
    [{ in: 'query', required: true, schema: {} }, '/a?p', '/a'],
  ])('%j', async (parameter, good, bad) => {
    const get = { parameters: [{ name: 'p', ...parameter }] }
    await using gateway = await testPlugin(plugin, { openapi: documentOf('3.1.0', '/a', { get }) })
    expect(await statusOf(gateway, `GET ${good} HTTP/1.1\r\n`)).toBe(200)
    expect(await statusOf(gateway, `GET ${bad} HTTP/1.1\r\n`)).toBe(400)
  })

  test.each<[Schema, string, string]>([
    [{ schema: LIST }, '1,2', '1,x'],
    [{ style: 'label', schema: LIST }, '.1,2', '1,2'],
    [{ style: 'label', explode: true, schema: POINT }, '.x=1.y=2', '.y=2'],
    [{ style: 'matrix', schema: LIST }, ';p=1,2', ';q=1'],
    [{ style: 'matrix', explode: true, schema: LIST }, ';p=1;p=2', ';p=1;p=x'],
  ])('in a path: %j', async (parameter, good, bad) => {
    const get = { parameters: [{ name: 'p', in: 'path', required: true, ...parameter }] }
    const openapi = documentOf('3.0.3', '/a/{p}', { get })
    await using gateway = await testPlugin(plugin, { openapi })
    expect(await statusOf(gateway, `GET /a/${good} HTTP/1.1\r\n`)).toBe(200)
    expect(await statusOf(gateway, `GET /a/${bad} HTTP/1.1\r\n`)).toBe(400)
  })

  test('in headers and cookies', async () => {
    const parameters = [
      { name: 'X-Ids', in: 'header', schema: LIST },
      { name: 'sid', in: 'cookie', schema: { type: 'string', minLength: 3 } },
    ]
    await using gateway = await testPlugin(plugin, {
      openapi: documentOf('3.1.0', '/', { get: { parameters } }),
    })
    expect((await gateway.get('X-Ids: 1, 2', 'Cookie: a=b; sid=abc')).status).toBe(200)
    expect((await gateway.get('X-Ids: 1, x')).status).toBe(400)
    expect((await gateway.get('Cookie: sid=a')).status).toBe(400)
  })
})

describe('versions differ', () => {
  const bodyOf = (schema: Schema): Schema => ({
    post: { requestBody: { content: { 'application/json': { schema } } } },
  })
  test.each<[string, Schema, string, number]>([
    ['3.0.3', { type: 'string', nullable: true }, 'null', 200],
    ['3.1.0', { type: 'string', nullable: true }, 'null', 400],
    ['3.1.0', { type: ['string', 'null'] }, 'null', 200],
    ['3.0.3', { minimum: 1, exclusiveMinimum: true }, '1', 400],
    ['3.1.0', { exclusiveMinimum: 1 }, '1', 400],
    ['3.1.0', { $ref: '#/components/schemas/Text', maxLength: 1 }, '"ab"', 400],
    // Up to 3.0, siblings of `$ref` are ignored.
    ['3.0.3', { $ref: '#/components/schemas/Text', maxLength: 1 }, '"ab"', 200],
  ])('%s: %j', async (version, schema, body, status) => {
    const components = { schemas: { Text: { type: 'string' } } }
    const openapi = documentOf(version, '/', bodyOf(schema), { components })
    await using gateway = await testPlugin(plugin, { openapi })
    const head = `POST / HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n`
    expect(await statusOf(gateway, head, body)).toBe(status)
  })

  test('3.1 may name another dialect for all schemas', async () => {
    const jsonSchemaDialect = 'http://json-schema.org/draft-07/schema#'
    const openapi = documentOf('3.1.0', '/', bodyOf({ items: [{ type: 'string' }] }), {
      jsonSchemaDialect,
    })
    await using gateway = await testPlugin(plugin, { openapi })
    const head = 'POST / HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: 3\r\n'
    expect(await statusOf(gateway, head, '[1]')).toBe(400)
  })

  test('3.2 has the method QUERY, methods of its own, and items of streams', async () => {
    const lines = {
      requestBody: { content: { 'application/jsonl': { itemSchema: { required: ['a'] } } } },
    }
    const item = { query: lines, additionalOperations: { COPY: {} } }
    await using gateway = await testPlugin(plugin, { openapi: documentOf('3.2.0', '/', item) })
    const ask = (method: string, body: string): Promise<number> =>
      statusOf(
        gateway,
        `${method} / HTTP/1.1\r\nContent-Type: application/jsonl\r\nContent-Length: ${body.length}\r\n`,
        body,
      )
    expect(await ask('QUERY', '{"a":1}\n{"a":2}\n')).toBe(200)
    expect(await ask('QUERY', '{"a":1}\n{"b":2}\n')).toBe(400)
    expect(await statusOf(gateway, 'COPY / HTTP/1.1\r\n')).toBe(200)
    expect(await statusOf(gateway, 'MOVE / HTTP/1.1\r\n')).toBe(400)
  })
})

test('content types may be ranges; a type that cannot be checked is 415', async () => {
  const content = {
    'application/json': { schema: { type: 'integer' } },
    'text/*': { schema: { type: 'string', maxLength: 2 } },
    'image/*': { schema: { type: 'string', format: 'binary' } },
    'application/xml': { schema: { type: 'object' } },
  }
  const openapi = documentOf('3.0.3', '/', { post: { requestBody: { content } } })
  await using gateway = await testPlugin(plugin, { openapi })
  const ask = (type: string, body: string): Promise<number> =>
    statusOf(
      gateway,
      `POST / HTTP/1.1\r\nContent-Type: ${type}\r\nContent-Length: ${body.length}\r\n`,
      body,
    )
  expect(await ask('Application/JSON; charset="UTF-8"', '7')).toBe(200)
  expect(await ask('text/csv', 'ab')).toBe(200)
  expect(await ask('text/csv', 'abc')).toBe(400)
  expect(await ask('image/png', '\x89PNG')).toBe(200)
  expect(await ask('application/xml', '<a/>')).toBe(415)
  expect(await ask('application/x-other', '7')).toBe(415)
})

describe('forms', () => {
  const schema = {
    type: 'object',
    required: ['age'],
    properties: {
      age: { type: 'integer' },
      tags: { type: 'array', items: { type: 'string', maxLength: 3 } },
      place: { type: 'object', properties: { town: { type: 'string' } } },
      photo: { type: 'string', format: 'binary' },
    },
  }
  const content = {
    'application/x-www-form-urlencoded': { schema },
    'multipart/form-data': { schema },
  }
  const openapi = documentOf('3.0.3', '/', { post: { requestBody: { required: true, content } } })
  const send = async (type: string, body: string | Buffer): Promise<number> => {
    const gateway = await testPlugin(plugin, { openapi })
    const { length } = Buffer.from(body)
    const head = `POST / HTTP/1.1\r\nContent-Type: ${type}\r\nContent-Length: ${length}\r\n`
    return statusOf(gateway, head, body)
  }

  test.each([
    ['age=7&tags=a&tags=b&place=%7B%22town%22%3A%22Bern%22%7D', 200],
    ['age=seven', 400],
    ['tags=a', 400],
    ['age=7&age=8', 400],
    ['age=7&tags=long', 400],
    ['age=7&place=%7B%22town%22%3A1%7D', 400],
  ])('%s', async (body, status) => {
    expect(await send('application/x-www-form-urlencoded', body)).toBe(status)
  })

  const part = (head: string, value: string): string =>
    `--cut\r\nContent-Disposition: form-data; ${head}\r\n\r\n${value}\r\n`
  const photo = part('name="photo"; filename="a.png"\r\nContent-Type: image/png', '\x89PNG\r\n--cu')

  test.each([
    ['all parts', `${part('name="age"', '7')}${photo}--cut--\r\n`, 200],
    ['a wrong value', `${part('name="age"', 'x')}--cut--\r\n`, 400],
    ['no end', part('name="age"', '7'), 400],
    ['text before the first part', `hello\r\n${part('name="age"', '7')}--cut--\r\n`, 400],
    ['a name that is escaped', `${part('name="a\\"ge"', '7')}--cut--\r\n`, 400],
    [
      'a part in base64',
      `${part('name="age"\r\nContent-Transfer-Encoding: base64', 'Nw==')}--cut--\r\n`,
      400,
    ],
  ])('multipart with %s', async (_, body, status) => {
    expect(await send('multipart/form-data; boundary=cut', body)).toBe(status)
  })

  test('multipart as fetch writes it', async () => {
    const form = new FormData()
    form.set('age', '7')
    form.set(
      'photo',
      new File([new Uint8Array([0, 255, 13, 10])], 'Zoë.png', { type: 'image/png' }),
    )
    const request = new Request('http://a.example', { method: 'POST', body: form })
    const type = request.headers.get('content-type') ?? ''
    expect(await send(type, Buffer.from(await request.arrayBuffer()))).toBe(200)
  })
})

describe('which operation a request calls', () => {
  test('by the path that the target gets', async () => {
    const openapi = documentOf('3.1.0', '/orders', { get: {} })
    const routes = [{ path: '/shop/', rewrite: { prefix: '/' } }]
    await using gateway = await testPlugin(plugin, { openapi }, { api: { routes } })
    expect(await statusOf(gateway, 'GET /shop/orders HTTP/1.1\r\n')).toBe(200)
    expect(await statusOf(gateway, 'GET /shop/goods HTTP/1.1\r\n')).toBe(400)
  })

  test('a path that a server could read as another operation is refused', async () => {
    const paths = { '/{a}': { post: {} }, '/orders/{id}': { post: {} } }
    const openapi = JSON.stringify({ openapi: '3.1.0', paths })
    await using gateway = await testPlugin(plugin, { openapi })
    const { body } = await gateway.send('POST /orders%2F7 HTTP/1.1\r\n')
    expect(body).toContain('could be read as /orders/{id}')
  })

  test('variables of servers stand for a part of the path', async () => {
    const servers = [
      {
        url: 'https://{region}.example/{stage}/api',
        variables: { region: { default: 'eu' }, stage: { default: 'live' } },
      },
    ]
    const openapi = documentOf('3.1.0', '/orders', { get: {} }, { servers })
    await using gateway = await testPlugin(plugin, { openapi })
    expect(await statusOf(gateway, 'GET /test/api/orders HTTP/1.1\r\n')).toBe(200)
    expect(await statusOf(gateway, 'GET /api/orders HTTP/1.1\r\n')).toBe(400)
  })
})

const JSON_BODY = {
  post: {
    requestBody: {
      required: true,
      content: { 'application/json': { schema: { required: ['a'] } } },
    },
  },
}

test('the same checks apply over HTTP/2, and the target gets the bytes unchanged', async () => {
  await using gateway = await testPlugin(plugin, { openapi: documentOf('3.1.0', '/a', JSON_BODY) })
  const session = await connectHttp2(`http://127.0.0.1:${gateway.port}`)
  closing.push(() => session.close())
  const post = (body: string, type = 'application/json'): ReturnType<typeof fetchHttp2> =>
    fetchHttp2(session, { ':method': 'POST', ':path': '/a', 'content-type': type }, body)
  const odd = '{ "a" : 9007199254740993 , "a":1.0 }'
  expect((await post(odd)).status).toBe(200)
  expect(gateway.target.requests[0]?.raw?.endsWith(odd)).toBe(true)
  const refused = await post('{"b":1}')
  expect([refused.status, refused.body]).toEqual([
    400,
    expect.stringContaining('body.a is required'),
  ])
  expect((await post(odd, 'text/plain')).status).toBe(415)
  expect(gateway.target.requests).toHaveLength(1)
})

test('a chunked body is checked at its end, and the target receives nothing until then', async () => {
  await using gateway = await testPlugin(plugin, { openapi: documentOf('3.1.0', '/a', JSON_BODY) })
  const socket = await openRaw(gateway.port)
  closing.push(() => socket.destroy())
  socket.write(
    'POST /a HTTP/1.1\r\nHost: shop.example\r\nExpect: 100-continue\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n',
  )
  await readUntil(socket, (text) => text.includes('100 Continue'))
  socket.write('5\r\n{"b":\r\n')
  socket.write('2\r\n1}\r\n0\r\n\r\n')
  expect(await readUntil(socket, (text) => text.includes('}\n'))).toContain('body.a is required')
  expect(gateway.target.requests).toEqual([])
})

test('errors have the form that the API gives them', async () => {
  const validate = { openapi: documentOf('3.1.0', '/a', JSON_BODY) }
  const errors = { codes: { REQUEST_INVALID: 'BAD' }, statuses: { REQUEST_INVALID: 422 } }
  await using gateway = await testPlugin(plugin, validate, { api: { errors } })
  const answer = await gateway.send('POST /a HTTP/1.1\r\nContent-Length: 0\r\n')
  expect([answer.status, JSON.parse(answer.body)]).toEqual([
    422,
    {
      error: {
        code: 'BAD',
        message: 'the request is not valid: body is required',
        issues: [{ path: 'body', message: 'is required' }],
      },
    },
  ])
})

test('a body whose length is unknown may turn out to be empty', async () => {
  const item = {
    get: {},
    post: { requestBody: { content: { 'application/json': { schema: {} } } } },
  }
  await using gateway = await testPlugin(plugin, { openapi: documentOf('3.1.0', '/', item) })
  const ask = (method: string, body: string): Promise<number> =>
    statusOf(gateway, `${method} / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n`, body)
  expect(await ask('GET', '0\r\n\r\n')).toBe(200)
  expect(await ask('GET', '1\r\n7\r\n0\r\n\r\n')).toBe(400)
  expect(await ask('POST', '0\r\n\r\n')).toBe(200)
  expect(await ask('POST', '1\r\n7\r\n0\r\n\r\n')).toBe(415)
})

describe('valid input that is easily refused', () => {
  const post = (gateway: TestGateway, body: string, type = 'application/json') =>
    gateway.send(
      `POST /a HTTP/1.1\r\nContent-Type: ${type}\r\nContent-Length: ${Buffer.byteLength(body)}\r\n`,
      body,
    )
  const bodyOf = (schema: Schema, type = 'application/json', more: Schema = {}): Schema => ({
    post: { requestBody: { content: { [type]: { schema, ...more } } } },
  })
  const benchFor = (schema: Schema, version = '3.1.0', options = {}): Promise<TestGateway> =>
    testPlugin(plugin, { openapi: documentOf(version, '/a', bodyOf(schema)), ...options })
  const TREE = {
    $recursiveAnchor: true,
    type: 'object',
    properties: { children: { items: { $recursiveRef: '#' } } },
  }

  test.each<[Schema, string, string, string?]>([
    [{ format: 'int64' }, '9223372036854775807', '9223372036854775808'],
    [{ items: { format: 'int64' } }, '[-9223372036854775808]', '[9.223372036854775808e18]'],
    [{ pattern: '^a\\sb$' }, '"a\u00a0b"', '"a_b"'],
    [{ pattern: '^[\\s-x]+$' }, '"\u3000-x"', '"a"'],
    [{ pattern: '^\\S[^\\S]\\\\s$' }, '"é\u2003\\\\s"', '"\u00a0 \\\\s"'],
    [{ minimum: 1, exclusiveMinimum: true }, '2', '1'],
    [{ maximum: 1, exclusiveMaximum: false }, '1', '2'],
    [{ exclusiveMaximum: 2 }, '1', '2', '3.0.3'],
    [{ maxLength: '1', required: false }, '"a"', '"ab"'],
    [{ items: [{ type: 'string' }, { type: 'integer' }] }, '["a",1]', '["a","b"]'],
    [{ items: TREE }, '[{"children":[{}]}]', '[{"children":[[]]}]'],
  ])('%j', async (schema, good, bad, version) => {
    const gateway = await benchFor(schema, version)
    expect((await post(gateway, good)).status).toBe(200)
    expect((await post(gateway, bad)).status).toBe(400)
  })

  test('`formats: false` turns off formats and nothing else', async () => {
    const gateway = await benchFor({ type: 'string', format: 'uri' }, '3.1.0', { formats: false })
    expect((await post(gateway, '"no URL"')).status).toBe(200)
    expect((await post(gateway, '1')).status).toBe(400)
  })

  test.each([
    ['/f/a.b.json', 200],
    ['/f/a.tar.gz', 200],
    ['/f/a.b.tar.gz', 200],
    [`/f/${'a.'.repeat(500)}json`, 200],
    ['/f/a.json.exe', 400],
    ['/f/a.json?id=9223372036854775807', 200],
    ['/f/a.json?id=9223372036854775808', 400],
    ['/f/a.json?expand[]=1&expand[]=2', 200],
    ['/f/a.json?expand[]=x', 400],
  ])('path and query %#', async (target, status) => {
    const parameters = [
      { name: 'ext', in: 'path', schema: { enum: ['json', 'tar.gz'] } },
      { name: 'id', in: 'query', schema: { type: 'integer', format: 'int64' } },
      { name: 'expand', in: 'query', style: 'deepObject', schema: { items: { type: 'integer' } } },
    ]
    const openapi = documentOf('3.1.0', '/f/{name}.{ext}', { get: { parameters } })
    await using gateway = await testPlugin(plugin, { openapi })
    expect(await statusOf(gateway, `GET ${target} HTTP/1.1\r\n`)).toBe(status)
  })

  test('a form may have nested fields in the style deepObject', async () => {
    const type = 'application/x-www-form-urlencoded'
    const line = { required: ['count'], properties: { count: { type: 'integer' } } }
    const schema = {
      additionalProperties: false,
      properties: { lines: { type: 'array', items: line } },
    }
    const item = bodyOf(schema, type, { encoding: { lines: { style: 'deepObject' } } })
    await using gateway = await testPlugin(plugin, { openapi: documentOf('3.0.3', '/a', item) })
    const send = async (body: string) => (await post(gateway, body, type)).status
    expect(await send('lines[0][count]=1&lines%5B1%5D%5Bcount%5D=2')).toBe(200)
    for (const bad of [
      'lines[0][count]=x',
      'lines[x][count]=1',
      'lines[0][count]=1&lines=1',
      'other[0]=1',
    ])
      expect(await send(bad)).toBe(400)
  })

  test.each(['oneOf', 'anyOf'])('%s reports the form whose tag matches', async (keyword) => {
    const dog = { properties: { kind: { const: 'dog' } } }
    const cat = {
      allOf: [{ properties: { kind: { enum: ['cat'] } } }],
      required: ['lives'],
      properties: { coat: { enum: ['long', 'short'] } },
    }
    const gateway = await benchFor({ [keyword]: [dog, cat] })
    const { body } = await post(gateway, '{"kind":"cat","coat":"none"}')
    expect(body.match(/(?<="path":")[^"]+/g)).toEqual(['body.lives', 'body.coat'])
  })
})
