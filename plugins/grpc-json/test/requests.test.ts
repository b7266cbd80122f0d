// Goal: a REST request becomes the message that its client meant, or gets an error with the field's path. Method: a real gRPC server
// that returns each request.
// @module-tag slow
import { gzipSync } from 'node:zlib'
import {
  createFileRegistry,
  fromBinary,
  fromJson,
  toBinary,
  toJson,
  type JsonValue,
} from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Budget } from '../budget.ts'
import { encodeJson } from '../json-encoder.ts'
import { DESCRIPTORS, startGateway, startShop } from './shop-server.ts'

async function start(options: object = {}) {
  const { calls, upstream } = await startShop()
  const plugins = { 'grpc-json': { descriptors: DESCRIPTORS, ...options } }
  return { calls, ...(await startGateway(upstream, { plugins })) }
}

const SIZE = 'type.googleapis.com/shop.Size'

test.for<[string, object, string?]>([
  ['GET /items/a%2Fb', { id: 'a/b' }],
  ['GET /items/a%252Fb+c', { id: 'a%2Fb+c' }],
  ['GET /items/urn:isbn:1', { id: 'urn:isbn:1' }],
  ['GET /items/1%3Acancel', { id: '1:cancel' }],
  ['GET /v1/shelves/a%40b/books/c%2Fd', { id: 'shelves/a@b/books/c%2Fd' }],
  ['GET /files/a/b%20c/d', { id: 'a/b c/d' }],
  ['GET /files', {}],
  ['GET /serials/9223372036854775807/3', { serial: '9223372036854775807', size: { width: 3 } }],
  ['REPORT /items/1', { id: '1' }],
  ['GET /files?displayName=a+b&address_line_1=c', { displayName: 'a b', addressLine1: 'c' }],
  ['GET /files?key=%zz&_=1&size.unknown=1&__proto__.x=1', {}],
  ['GET /files?tags=a&tags=b,c&size.width=3', { tags: ['a', 'b,c'], size: { width: 3 } }],
  ['GET /files?active=True&color=RED', { active: true, color: 'RED' }],
  ['GET /files?active=0&color=2', { color: 'GREEN' }],
  ['GET /files?data=-_-_', { data: '+/+/' }],
  ['GET /files?data=+/%2B/', { data: '+/+/' }],
  ['GET /files?labels[a.B]=c&sizes.width=1', { labels: { 'a.B': 'c' } }],
  [
    'GET /files?createTime=2020-01-01T01:00:00%2B01:00&ttl=1.5s&limit=0&ratio=0.1',
    { createTime: '2020-01-01T00:00:00Z', ttl: '1.500s', limit: '0', ratio: 0.1 },
  ],
  ['GET /items/1?id=2', { id: '1' }],
  ['PUT /items/1?id=3', { id: '1' }, '{"id":"2"}'],
  ['PUT /owners/ada', { user: 'ada' }, '{"team":"admins"}'],
  ['PUT /items/1/tags?tags=c&active=t', { id: '1', tags: ['a'], active: true }, '["a"]'],
  ['POST /items?displayName=ignored', {}, '{}'],
  ['POST /items/1:cancel', { id: '1' }],
  ['POST /items', { size: { width: 1 } }, '{"new":[1],"size":{"width":1,"new":2},"tags":null}'],
  ['POST /items', { displayName: 'é😀', color: 'RED' }, '{"display_name":"é😀","color":1}'],
  [
    'POST /items',
    { price: 19.99, parts: [{ depth: 0.1 }], sizes: { 1: { depth: 16_777_216 } }, weight: 0.1 },
    '{"price":19.99,"parts":[{"depth":0.1}],"sizes":{"1":{"depth":16777216}},"weight":0.1}',
  ],
  [
    'POST /items',
    { serial: '1234567890123456789', counts: ['18446744073709551615'], limit: '-9007199254740993' },
    '{"serial":1234567890123456789,"counts":[18446744073709551615],"limit":-9007199254740993}',
  ],
  [
    'POST /items',
    { weight: 1e18, extra: { a: [1e18, null] } },
    '{"weight":1000000000000000000,"extra":{"a":[1000000000000000000,null]}}',
  ],
  [
    'POST /items',
    { attachment: { '@type': SIZE, depth: 0.1 } },
    `{"attachment":{"@type":"${SIZE}","depth":0.1,"new":1}}`,
  ],
  ['GET /items/1/tags?tags=a', ['a']],
  ['GET /items/1/tags', []],
  ['GET /items/1/size', {}],
])('%s becomes %j', async ([line, expected, body]) => {
  const { status, json } = await (await start()).send(line, body)
  expect({ status, json }).toEqual({ status: 200, json: expected })
})

test('another library reads the exact integer', async () => {
  const { calls, send } = await start()
  await send('POST /items', '{"serial":1234567890123456789}')
  expect(calls).toMatchObject([
    { path: '/shop.Shop/Create', request: { serial: '1234567890123456789' } },
  ])
})

test('a literal wins over a variable that was declared before it', async () => {
  const { calls, send } = await start()
  await send('GET /items/mine')
  await send('PUT /items/mine')
  expect(calls.map(({ path }) => path)).toEqual(['/shop.Shop/GetMine', '/shop.Shop/Create'])
})

test.for<[string, string, string?]>([
  ['POST /items', 'body.color must be one of COLOR_UNSPECIFIED, RED, GREEN', '{"color":"BLUE"}'],
  ['PATCH /items/1', 'body.color must be one of', '{"color":"BLUE"}'],
  [
    'POST /items',
    'body.parts.1.width must be a valid int32',
    '{"parts":[{},{"width":2147483648}]}',
  ],
  ['POST /items', 'body.sizes.1.depth must be a valid float', '{"sizes":{"1":{"depth":"x"}}}'],
  ['POST /items', 'body.sizes.x needs a key of the type int32', '{"sizes":{"x":{}}}'],
  ['POST /items', 'body.serial must be a valid int64', '{"serial":9223372036854775808}'],
  ['POST /items', 'body.serial must be an integer', '{"serial":1.234567890123456789e18}'],
  ['POST /items', 'body.serial must be an integer', '{"serial":""}'],
  ['POST /items', 'body.price must be a valid float', '{"price":1e39}'],
  ['POST /items', 'body.size.width must be a valid int32', '{"size":{"width":1.5}}'],
  ['POST /items', 'body.tags must be a list', '{"tags":"a"}'],
  ['PUT /items/1/tags', 'body.1 must be a valid string', '["a",null]'],
  ['POST /items', 'body.team cannot be set together with user', '{"user":"a","team":"b"}'],
  ['POST /items', 'body.display_name cannot be set', '{"displayName":"a","display_name":"b"}'],
  ['POST /items', 'body.attachment must have a known type', '{"attachment":{"@type":"x/y.Z"}}'],
  ['POST /items', 'body has a duplicate name', '{"id":"a","id":"b"}'],
  ['POST /items', 'body is not well-formed JSON', '{'],
  ['POST /items', 'body must be an object', '[]'],
  [
    'POST /items',
    'body has more than 100 levels',
    `{"extra":${'{"a":'.repeat(200)}1${'}'.repeat(201)}`,
  ],
  ['GET /files?active=yes', 'query.active must be a valid bool'],
  ['GET /files?size.width=x', 'query.size.width must be a valid int32'],
  ['GET /files?createTime=today', 'query.createTime must be a valid google.protobuf.Timestamp'],
  ['GET /files?displayName=a&display_name=b', 'query.display_name has more than one value'],
  ['GET /files?displayName=%FF', 'query.displayName is not percent-encoded UTF-8'],
  ['GET /serials/x/1', 'path.serial must be an integer'],
  // The mask would reset fields that the client has not sent.
  ['PATCH /items/1', 'body.size.widht is not a field', '{"size":{"widht":1}}'],
  ['PATCH /items/1', 'body has no field to update', '{}'],
  ['PATCH /items/1', 'body has no field to update'],
  ['PATCH /items/1?updateMask=*', 'body is missing'],
  [
    'PATCH /items/1?updateMask=displayName',
    'body.dispalyName is not a field',
    '{"dispalyName":"a"}',
  ],
  [
    'PATCH /items/1?updateMask=size.width',
    'body.size.widht is not a field',
    '{"size":{"widht":1}}',
  ],
  // The library would change these values.
  ['GET /files?createTime=2030-02-31T00:00:00Z', 'query.createTime must be a valid'],
  ['POST /items', 'body.serial must be', '{"serial":4503599627370496.5}'],
])('%s is refused: %s', async ([line, issue, body]) => {
  const { calls, send } = await start()
  const { status, json } = await send(line, body)
  const issues = [{ path: issue.split(' ')[0] }]
  expect(json).toMatchObject({
    error: { code: 'REQUEST_INVALID', message: expect.stringContaining(issue), issues },
  })
  expect([status, calls]).toEqual([400, []])
})

test.for<[string, string, string[], string]>([
  ['?updateMask=displayName', '{}', ['display_name'], 'displayName'],
  [
    '?update_mask=display_name&update_mask=size.width',
    '{}',
    ['display_name', 'size.width'],
    'displayName,size.width',
  ],
  ['?updateMask=*', '{"new":1}', ['*'], '*'],
  ['?updateMask=addressLine1', '{}', ['address_line_1'], 'addressLine1'],
  [
    '?updateMask=labels.myKey,labels.a_b',
    '{}',
    ['labels.myKey', 'labels.a_b'],
    'labels.myKey,labels.a_b',
  ],
  [
    '',
    '{"size":{"width":1},"addressLine1":null,"labels":{"a":"b"},"ttl":"1s","extra":{"myKey":1}}',
    ['address_line_1', 'extra.myKey', 'labels', 'size.width', 'ttl'],
    'addressLine1,extra.myKey,labels,size.width,ttl',
  ],
])('PATCH%s with %s has the mask %j', async ([query, body, paths, updateMask]) => {
  const { calls, send } = await start()
  const { json } = await send(`PATCH /items/1${query}`, body)
  expect(calls).toMatchObject([{ request: { item: { id: '1' }, update_mask: { paths } } }])
  expect(json).toMatchObject({ updateMask })
})

test.for<[string, number, string?]>([
  ['DELETE /items/1', 405, 'GET, REPORT, PUT, PATCH'],
  ['GET /items/1:cancel', 405, 'POST'],
  ['GET /items/1/', 404],
  ['POST /shop.Shop/Unmapped', 404],
  ['POST /shop.Shop/Create', 404],
  ['POST /admin/reset', 404],
])('%s gets %i, and no method is called', async ([line, status, allow]) => {
  const { calls, send } = await start({ services: ['shop.Shop'] })
  const response = await send(line, undefined, { 'x-http-method-override': 'GET' })
  expect([response.status, response.headers['allow'], calls]).toEqual([status, allow, []])
})

test('a body must be JSON within bodyBytesMax, also after decompression', async () => {
  const { send } = await start({ bodyBytesMax: 100 })
  const large = JSON.stringify({ id: 'x'.repeat(200) })
  const gzip = { 'content-encoding': 'gzip' }
  const responses = [
    await send('POST /items', gzipSync('{"id":"a"}'), gzip),
    await send('POST /items', large),
    await send('POST /items', gzipSync(large), gzip),
    await send('POST /items', '{}', gzip),
    await send('POST /items', '{}', { 'content-encoding': 'other' }),
    await send('POST /items', '{}', { 'content-type': 'text/plain' }),
  ]
  expect(responses.map(({ status }) => status)).toEqual([200, 413, 413, 400, 415, 415])
})

test('HttpBody passes any bytes in both directions', async () => {
  const response = await (
    await start()
  ).send('POST /store', 'a,b\n', { 'content-type': 'text/csv' })
  expect(response).toMatchObject({ text: 'a,b\n', headers: { 'content-type': 'text/csv' } })
})

test('emitDefaults adds the fields that have their default value', async () => {
  const { json } = await (await start({ emitDefaults: true })).send('GET /items/1')
  expect(json).toMatchObject({ active: false, serial: '0', tags: [], color: 'COLOR_UNSPECIFIED' })
})

test('descriptors work without JSON names and in any order, as from Python’s reflection', async () => {
  const set = fromBinary(FileDescriptorSetSchema, Buffer.from(DESCRIPTORS, 'base64'))
  for (const field of set.file.flatMap((file) => file.messageType.flatMap((type) => type.field)))
    field.jsonName = ''
  set.file.reverse()
  const descriptors = Buffer.from(toBinary(FileDescriptorSetSchema, set)).toString('base64')
  const { json } = await (await start({ descriptors })).send('GET /items/1?displayName=a')
  expect(json).toEqual({ id: '1', displayName: 'a' })
})

test('valid JSON of any kind of field becomes the same message as with the library', () => {
  const set = fromBinary(FileDescriptorSetSchema, Buffer.from(DESCRIPTORS, 'base64'))
  const registry = createFileRegistry(set)
  const type = registry.getMessage('shop.Scalars')
  if (type === undefined) throw new Error('shop.binpb is out of date')
  const text = fc.string({ unit: 'binary', maxLength: 200 })
  const [signed, unsigned] = [fc.integer(), fc.nat().map((half) => half * 2)]
  const long = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(String)
  const unsignedLong = fc.bigInt(0n, 2n ** 64n - 1n).map(String)
  const fields = {
    int32: fc.oneof(signed, signed.map(String)),
    uint32: unsigned,
    sint32: signed,
    fixed32: unsigned,
    sfixed32: signed,
    int64: fc.oneof(long, signed),
    uint64: unsignedLong,
    sint64: long,
    fixed64: unsignedLong,
    sfixed64: long,
    floats: fc.array(fc.float().map(String)),
    doubles: fc.array(fc.double().map(String)),
    flags: fc.dictionary(fc.constantFrom('true', 'false'), fc.boolean()),
    texts: fc.dictionary(long, text),
    blobs: fc.array(fc.base64String()),
    colors: fc.array(fc.constantFrom('RED', 0, 7)),
    value: fc.jsonValue({ maxDepth: 3 }),
    values: fc.array(fc.constantFrom(null, 1, 'a')),
    present: fc.constantFrom(0, 1, null),
  }
  const messages = fc.record(fields, { requiredKeys: [] })
  fc.assert(
    fc.property(messages, messages, (outer, child) => {
      const json = JSON.parse(JSON.stringify({ ...outer, child })) as JsonValue
      const bytes = encodeJson(type, json, { registry, subjects: [], budget: new Budget(1) })
      expect(toJson(type, fromBinary(type, bytes))).toEqual(toJson(type, fromJson(type, json)))
    }),
  )
})
