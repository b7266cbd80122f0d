// Goal: operations become tools that clients accept, and arguments become exactly the request that the document describes.
// @module-tag slow
import { gzipSync } from 'node:zlib'
import { Ajv2020 } from 'ajv/dist/2020.js'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Issue } from 'raftway/plugin'
import { documents } from '../../openapi/options.ts'
import { buildRequest } from '../../openapi/request.ts'
import { selectedDocument } from '../../openapi/selected-document.ts'
import { readTools } from '../../openapi/tools.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { PETS, toolBench } from './support.ts'

type Listed = { name: string; inputSchema: { properties: object }; annotations: object }

function listOf(document: object | string, tools?: string[]): Listed[] {
  const openapi = typeof document === 'string' ? document : JSON.stringify(document)
  const read = runToEnd(readTools({ openapi, tools }))
  if (!read.ok) throw new Error(read.issues[0]?.message)
  return [...read.tools.values()].map(({ json }) => JSON.parse(json) as Listed)
}

test.each([
  [undefined, 'pets_list getPet exportPets get_pets_id_owner'],
  [['createPet'], 'createPet'],
  [['pets/list', 'DELETE /pets/{id}'], 'pets_list deletePet'],
  [['PUT *', 'get*'], 'getPet putPet get_pets_id_owner upload'],
])('the option tools %j exposes %s, also after the document was reduced', (tools, names) => {
  const list = listOf(PETS, tools)
  expect(list.map(({ name }) => name).join(' ')).toBe(names)
  const reduced = selectedDocument(JSON.stringify(PETS), tools)?.text ?? ''
  expect(listOf(reduced, tools)).toEqual(list)
  expect(selectedDocument(reduced, tools)?.text).toBe(reduced)
})

test('a tool has the descriptions, the hints, and a schema without credentials', () => {
  const [list, create, , put] = listOf(PETS, ['*'])
  expect(list).toEqual({
    name: 'pets_list',
    title: 'List pets',
    description: 'List pets\n\nNewest first.',
    inputSchema: {
      type: 'object',
      properties: {
        limit: {
          type: 'integer',
          exclusiveMinimum: 0,
          description: 'Page size (exclusiveMinimum: 0)',
        },
        filter: {},
        'X-Tenant': { type: 'string' },
      },
      additionalProperties: false,
    },
    annotations: { readOnlyHint: true, destructiveHint: false, idempotentHint: true },
  })
  const properties = {
    name: { type: 'string', maxLength: 5, description: 'maxLength: 5' },
    chip: { type: ['integer', 'null'] },
    parent: { $ref: '#/$defs/Pet' },
  }
  expect(create?.inputSchema).toEqual({
    type: 'object',
    properties,
    required: ['name'],
    additionalProperties: false,
    $defs: { Pet: { type: 'object', required: ['name'], properties } },
  })
  expect(create?.annotations).toEqual({
    readOnlyHint: false,
    destructiveHint: true,
    idempotentHint: false,
  })
  const accepts = new Ajv2020({ strict: false }).compile(put?.inputSchema ?? {})
  const withParent = (name: unknown) => accepts({ id: '1', body: { name: 'a', parent: { name } } })
  expect([withParent('b'), withParent(1)]).toEqual([true, false])
})

test('names are short and unique, and a reference cycle or an identifier does no harm', () => {
  const schema = { $ref: '#/components/schemas/A', $id: 'a', $schema: 'b' }
  const parameters = ['path', 'query'].map((place) => ({ name: 'id', in: place, schema }))
  const ids = ['a.b', 'a/b', 'x'.repeat(200), `${'x'.repeat(200)}y`]
  const paths = Object.fromEntries(
    ids.map((operationId, at) => [`/${at}/{id}`, { get: { operationId, parameters } }]),
  )
  const document = { openapi: '3.1.0', paths, components: { schemas: { A: schema } } }
  const list = listOf(document)
  expect(new Set(list.map(({ name }) => /^[\w-]{1,64}$/.exec(name)?.[0] ?? 'a_b')).size).toBe(4)
  expect(list[0]?.inputSchema.properties).toEqual({
    id: { $ref: '#/$defs/A' },
    id__query: { $ref: '#/$defs/A' },
  })
  expect(listOf(document, ['x'.repeat(200)])).toHaveLength(1)
})

test('a document whose tools repeat too many schemas is refused', () => {
  const get = { parameters: [{ name: 'a', in: 'query', schema: { $ref: '#/big' } }] }
  const paths = Object.fromEntries(Array.from({ length: 50 }, (_, at) => [`/${at}`, { get }]))
  expect(() =>
    listOf({ openapi: '3.1.0', paths, big: { description: 'x'.repeat(100_000) } }),
  ).toThrow('TOOL_LIST_BYTES_MAX')
})

test('a schema is defined once, however its references are spelled', () => {
  const anyOf = ['#/ab', '#/%61b', '#/a%62'].map(($ref) => ({ $ref }))
  const get = { parameters: [{ name: 'a', in: 'query', schema: { anyOf } }] }
  const [tool] = listOf({ openapi: '3.1.0', paths: { '/': { get } }, ab: { type: 'string' } })
  expect(tool?.inputSchema).toHaveProperty('$defs', { ab: { type: 'string' } })
})

test.each([
  { get: {}, parameters: Array.from({ length: 1_000 }, () => ({})) },
  { get: { requestBody: { content: Object.fromEntries(Array(1_000).fill(0).entries()) } } },
])('a document whose operations share too many inputs is refused (%#)', (item) => {
  const paths = Object.fromEntries(
    Array.from({ length: 51 }, (_, at) => [`/${at}`, { $ref: '#/item' }]),
  )
  expect(() => listOf({ openapi: '3.1.0', paths, item })).toThrow('TOOL_INPUTS_MAX')
})

test.each(['GET /admin HTTP/1.1\r\nX:', 'CONNECT', ''])(
  'the method %j cannot be a tool',
  (name) => {
    const paths = { '/': { additionalOperations: { [name]: { operationId: 'odd' } } } }
    expect(() => listOf({ openapi: '3.2.0', paths }, ['odd'])).toThrow('cannot be sent')
  },
)

const LIST = ['a', 'b,c']
const COLOR = { R: 1, G: 2 }

test('parameters are written in their styles', async () => {
  const cases = [
    ['path', {}, LIST, '/a,b%2Cc'],
    ['path', { explode: true }, COLOR, '/R=1,G=2'],
    ['path', { style: 'label', explode: true }, LIST, '/.a.b%2Cc'],
    ['path', { style: 'matrix' }, COLOR, '/;v=R,1,G,2'],
    ['path', { style: 'matrix', explode: true }, LIST, '/;v=a;v=b%2Cc'],
    ['path', {}, 'docs/read.me?#é', '/docs%2Fread.me%3F%23%C3%A9'],
    ['query', {}, LIST, '?v=a&v=b%2Cc'],
    ['query', {}, COLOR, '?R=1&G=2'],
    ['query', {}, 'a&b=\ud800', '?v=a%26b%3D%EF%BF%BD'],
    ['query', {}, null, ''],
    ['query', { explode: false }, LIST, '?v=a,b%2Cc'],
    ['query', { style: 'pipeDelimited' }, LIST, '?v=a%7Cb%2Cc'],
    ['query', { style: 'spaceDelimited' }, LIST, '?v=a%20b%2Cc'],
    ['query', { style: 'deepObject' }, { a: { b: [1] } }, '?v%5Ba%5D%5Bb%5D%5B0%5D=1'],
    ['query', { content: { 'application/json': {} } }, { a: 1 }, '?v=%7B%22a%22%3A1%7D'],
  ] as const
  const paths = cases.map(([place, more], at) => [
    place === 'path' ? `/${at}/{v}` : `/${at}`,
    { get: { operationId: `t${at}`, parameters: [{ name: 'v', in: place, ...more }] } },
  ])
  const servers = [
    { url: 'https://elsewhere.test/{version}', variables: { version: { default: 'v2' } } },
  ]
  const original = JSON.stringify({ openapi: '3.1.0', servers, paths: Object.fromEntries(paths) })
  for (const openapi of [original, selectedDocument(original, undefined)?.text ?? '']) {
    const { call } = await toolBench({ options: { openapi } })
    for (const [at, [, , v, sent]] of cases.entries())
      expect(await call(`t${at}`, { v })).toBe(`GET /v2/${at}${sent}`)
  }
  const { call } = await toolBench({ options: { openapi: original, basePath: '/' } })
  expect(await call('t6')).toBe('GET /6')
})

test('bodies are sent as JSON or as forms, and long integers keep their digits', async () => {
  const { call, post, received } = await toolBench()
  const long = '12345678901234567891'
  await post(
    `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"createPet","arguments":{"name":"a","chip":${long}}}}`,
  )
  expect(received[0]).toMatchObject({
    body: `{"name":"a","chip":${long}}`,
    headers: { 'content-type': 'application/json' },
  })
  expect(await call('putPet', { id: long, body: { name: long, parent: { chip: long } } })).toBe(
    `PUT /pets/${long} {"name":"${long}","parent":{"chip":${long}}}`,
  )
  expect(
    decodeURIComponent(
      await call('sendForm', { body: { tag: ['a', 'b'], expand: ['c'], meta: { d: 1 } } }),
    ),
  ).toBe('POST /forms tag=a&tag=b&expand[0]=c&meta[d]=1')
  await call('upload', { file: 'a\r\nb', note: 'é' })
  const { body, headers } = received.at(-1) ?? {}
  const form = await new Response(body, {
    headers: { 'content-type': headers?.['content-type'] ?? '' },
  }).formData()
  expect([await (form.get('file') as File).text(), form.get('note')]).toEqual(['a\r\nb', 'é'])
})

test('arguments that would change the path, the method or a credential are tool errors, and nothing is sent', async () => {
  const tools = ['getPet', 'pets/list', 'sendForm']
  const openapi = selectedDocument(JSON.stringify(PETS), tools)?.text ?? ''
  const { call, received } = await toolBench({ options: { openapi, tools } })
  for (const id of [
    '',
    ' ',
    '.',
    '..',
    '../a',
    'a/..',
    '/',
    'a/',
    'a\\..',
    '..;',
    '%2e%2E',
    'a%2f..',
    'a\nb',
    [],
    {},
  ])
    expect(await call('getPet', { id }), `id ${JSON.stringify(id)}`).toMatch(
      /^error: "id" is part of a path/,
    )
  for (const id of ['export', 'EXPORT', 'export;a', '%65xport', '1/owner', '1%2Fowner', '1\\Owner'])
    expect(await call('getPet', { id }), `id ${id}`).toMatch(
      /^error: .* belongs to another operation/,
    )
  for (const name of ['secret', 'SECRET', 'secret[]', 'access_token', '_method', '.method'])
    expect(await call('pets_list', { filter: { [name]: 'a' } }), `name ${name}`).toMatch(
      /^error: .* cannot be set/,
    )
  for (const name of ['_method', '_METHOD', '[_method]', '_method]', '_method\0a']) {
    const members = { [name]: 'DELETE' }
    for (const body of [members, { spread: members }])
      expect(await call('sendForm', { body }), `name ${name}`).toMatch(/^error: .* cannot be set/)
    expect(await call('pets_list', { filter: members })).toMatch(/^error: .* cannot be set/)
  }
  expect(await call('pets_list', { limit: { action: 'delete' } })).toBe(
    'error: "limit" must not be an object.',
  )
  expect(await call('sendForm', { body: { ['a'.repeat(100_000)]: Array(1_000).fill(1) } })).toMatch(
    /too long/,
  )
  expect(await call('getPet', { id: 'a'.repeat(9_000) })).toMatch(/too long/)
  expect(await call('getPet', { id: null })).toBe('error: Missing required arguments: id.')
  expect(await call('pets_list', { Authorization: 'a' })).toBe(
    'error: Unknown argument "Authorization". The arguments are: limit, filter, X-Tenant.',
  )
  expect(received).toEqual([])
})

test('a message with too many values is refused before it is parsed', async () => {
  const { call, rpc } = await toolBench()
  const values = (body: unknown) => ({ id: 1, body })
  const many = { name: 'putPet', arguments: values(Array(20_000).fill(1)) }
  expect((await rpc('tools/call', many)).error?.code).toBe(-32_700)
  expect(await call('putPet', values([','.repeat(20_000)]))).toMatch(/^PUT /)
})

test('whatever the value of a path parameter, the request stays below the path of its operation', async () => {
  const { call, received } = await toolBench()
  const unit = fc.constantFrom(...'a . .. / \\ ; ? # % %2e %2F %25 @ : é'.split(' '), ' ', '\t')
  await fc.assert(
    fc.asyncProperty(fc.string({ unit, maxLength: 5 }), async (id) => {
      if ((await call('getPet', { id })).startsWith('error')) return
      const url = received.at(-1)?.url ?? ''
      expect(url.split('/').map(decodeURIComponent)).toEqual(['', 'pets', id])
      const lenient = decodeURIComponent(url).replaceAll(/[?#]/g, 'a')
      expect(new URL(lenient, 'http://target').pathname).toMatch(/^\/pets\/[^/]/)
    }),
  )
  expect(received.length).toBeGreaterThan(0)
})

test('each kind of response becomes a result that a model can use', async () => {
  const responses: Record<string, [number, Record<string, string>, (string | Buffer)?]> = {
    empty: [204, {}],
    moved: [303, { location: 'https://elsewhere.test/1' }],
    page: [200, { link: '</pets?page=2>; rel="next"', 'set-cookie': 'a=b' }, '[]'],
    missing: [404, {}, 'no such pet'],
    failed: [500, {}],
    packed: [200, { 'content-encoding': 'gzip' }, gzipSync('text')],
    bomb: [200, { 'content-encoding': 'gzip' }, gzipSync('a'.repeat(5_000))],
    latin: [200, { 'content-type': 'text/plain; charset=iso-8859-1' }, Buffer.from([0xe9])],
    binary: [200, { 'content-type': 'application/pdf' }, Buffer.from([0xff, 0])],
    image: [200, { 'content-type': 'image/png' }, 'png'],
    large: [200, {}, `a${'é'.repeat(100)}`],
  }
  const { call, result } = await toolBench({
    options: { responseBytesMax: 100 },
    respond({ url }, response) {
      const [status, headers, body] = responses[url.slice('/pets/'.length)] ?? []
      if (status !== undefined) response.writeHead(status, headers).end(body)
      else response.writeHead(200, { 'content-length': 9 }).write('a', () => response.destroy())
    },
  })
  const expected = {
    empty: 'HTTP 204 No Content',
    moved: 'HTTP 303 See Other\nLocation: https://elsewhere.test/1',
    page: '[]\nHTTP 200 OK\nLink: </pets?page=2>; rel="next"',
    missing: 'error: HTTP 404 Not Found\nCheck the identifiers in the arguments.\n\nno such pet',
    failed: expect.stringMatching(/^error: HTTP 500 .*\nThe operation may have been carried out/),
    packed: 'text',
    bomb: expect.stringContaining('larger than 100 bytes'),
    latin: 'é',
    binary: 'The body cannot be shown: 2 bytes of application/pdf.',
    large: expect.stringMatching(/^aé{49}\nHTTP 200 OK\nThe response is truncated after 100 bytes/),
    broken: expect.stringMatching(/^error: .*broke off/s),
  }
  for (const [id, text] of Object.entries(expected))
    expect(await call('getPet', { id }), `id ${id}`).toEqual(text)
  expect((await result('getPet', { id: 'image' })).content).toEqual([
    { type: 'image', mimeType: 'image/png', data: btoa('png') },
  ])
})

test('arguments have names that model APIs accept, and the target gets those of the document', async () => {
  const names = ['page[size]', 'page_size', '$filter', '名前', 'x'.repeat(70), `${'x'.repeat(70)}y`]
  const schema = { properties: { '@type': { type: 'string' }, type: { type: 'string' } } }
  const post = {
    operationId: 'find',
    parameters: names.map((name) => ({ name, in: 'query', schema: { type: 'string' } })),
    requestBody: { content: { 'application/json': { schema } } },
  }
  const openapi = JSON.stringify({ ...PETS, paths: { '/r': { post } } })
  const given = Object.keys(listOf(openapi, ['*'])[0]?.inputSchema.properties ?? {})
  expect(given.filter((name) => /^[\w.-]{1,64}$/.test(name))).toHaveLength(8)
  expect(given.slice(0, 3)).toEqual(['page_size__query', 'page_size', 'filter'])
  const { call } = await toolBench({ options: { openapi } })
  const query = names.map((name, at) => `${encodeURIComponent(name)}=${at}`).join('&')
  expect(await call('find', Object.fromEntries(given.map((name, at) => [name, String(at)])))).toBe(
    `POST /r?${query} {"@type":"6","type":"7"}`,
  )
})

test('every list in a schema has items', () => {
  const schema = {
    anyOf: [{ type: 'array' }, { type: ['array', 'null'], items: [{ type: 'string' }] }],
  }
  const get = { parameters: [{ name: 'a', in: 'query', schema }] }
  expect(listOf({ ...PETS, paths: { '/r': { get } } })[0]?.inputSchema.properties).toEqual({
    a: {
      anyOf: [
        { type: 'array', items: {} },
        { type: ['array', 'null'], prefixItems: [{ type: 'string' }], items: {} },
      ],
    },
  })
})

test.each([
  ['/r?beta=true', { a: '1' }, 'GET /r?beta=true&a=1'],
  ['/r?beta=true#other', {}, 'GET /r?beta=true'],
  ['/r?beta=true', { a: { beta: 'false' } }, 'error: "beta" cannot be set by a tool. Omit it.'],
  ['/r/{id}?acl&a={a}', { id: '7', a: 'x&y' }, 'GET /r/7?acl&a=x%26y'],
])('the path %s in a document, called with %j, is %s', async (path, values, expected) => {
  const get = { operationId: 'read', parameters: [{ name: 'a', in: 'query' }] }
  const { call } = await toolBench({
    options: { openapi: JSON.stringify({ ...PETS, paths: { [path]: { get } } }) },
  })
  expect(await call('read', values)).toBe(expected)
})

const SHAPE = { $ref: '#/components/schemas/Shape' }
const QUERY_FORM = {
  'application/x-www-form-urlencoded': {
    schema: { type: 'object' },
    encoding: { c: { explode: false } },
  },
}
const GENERATED = JSON.stringify({
  openapi: '3.2.0',
  paths: {
    '/shapes': {
      post: {
        operationId: 'draw',
        requestBody: { content: { 'application/json': { $ref: '#/components/mediaTypes/Shape' } } },
      },
    },
    '/search': {
      get: {
        operationId: 'find',
        parameters: [{ name: 'q', in: 'querystring', required: true, content: QUERY_FORM }],
      },
    },
    '/files/{p...}': { get: { operationId: 'read' } },
    '/files/private/**': { get: {} },
  },
  components: {
    mediaTypes: { Shape: { schema: SHAPE } },
    schemas: {
      Shape: {
        properties: { kind: { type: 'string' } },
        discriminator: { propertyName: 'kind', mapping: { sq: 'Square' } },
      },
      Square: {
        allOf: [SHAPE],
        required: ['side'],
        properties: { side: { type: 'integer' }, inner: SHAPE },
      },
    },
  },
})

test.each([
  ['draw', { kind: 'sq', side: 1 }, '/shapes? {"kind":"sq","side":1}'],
  ['find', { q: { a: 'x&y', c: [1, 2] } }, '/search?a=x%26y&c=1,2 '],
  ['find', { q: { access_token: 'a' } }, 'cannot be set by a tool'],
  ['read', { p: 'a/b c' }, '/files/a/b%20c? '],
  ['read', { p: 'private/a/b' }, 'belongs to another operation'],
  ['read', { p: 'a/../b' }, 'is part of a path'],
])('the tool %s of a generated document turns %j into %s', (name, given, expected) => {
  const reduced = selectedDocument(GENERATED, [name])?.text ?? ''
  expect(listOf(reduced, [name])).toEqual(listOf(GENERATED, [name]))
  const catalog = runToEnd(readTools({ openapi: reduced, tools: [name] }))
  if (!catalog.ok) throw new Error('the document is invalid')
  const [sent] = Array.from(catalog.tools.values(), (tool) => buildRequest(tool, given, catalog))
  expect(
    typeof sent === 'object' ? `${sent.path}?${sent.query} ${sent.body.toString()}` : sent,
  ).toContain(expected)
})

test('a tool with a large schema gets a note', () => {
  const parameters = [{ name: 'q', in: 'query', description: 'a'.repeat(5_000) }]
  const value = JSON.stringify({ openapi: '3.1.0', paths: { '/a': { get: { parameters } } } })
  const notes: Issue[] = []
  Array.from(
    documents.createDocumentCheck?.()({ value, isSchema: false, options: {} }, notes) ?? [],
  )
  expect(notes[0]?.message).toMatch(/above 4 KB.*get_a/)
})

test('a parent that lists its subtypes does not become a loop', () => {
  const document = JSON.parse(GENERATED)
  document.components.schemas.Shape.oneOf = [{ $ref: '#/components/schemas/Square' }]
  const { inputSchema } = listOf(document, ['draw'])[0]!
  const isValid = new Ajv2020({ strict: false }).compile(inputSchema)
  expect([1, 'x'].map((side) => isValid({ body: { kind: 'sq', side } }))).toEqual([true, false])
})
