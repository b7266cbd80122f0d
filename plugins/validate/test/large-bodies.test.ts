// Goal: every ordinary valid body within `bodyBytesMax` passes, and a limit is reported as a limit. Method: bodies of almost that size,
// through a real worker.
// @module-tag slow
import { gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import { bodyBench } from '#test/gateway/support/body-bench.ts'

type Schema = Record<string, unknown>

const MIB = 1_024 * 1_024
const JSON_TYPE = 'application/json'
const FORM = 'application/x-www-form-urlencoded'

function many<T>(length: number, make: (at: number) => T): T[] {
  return Array.from({ length }, (_, at) => make(at))
}

const item = (at: number) => ({
  sku: `SKU-${10_000 + at}`,
  name: `Article ${at}`,
  quantity: 1 + (at % 9),
  price: 4.5 + (at % 50),
  unit: ['piece', 'box', 'kg'][at % 3],
  gift: at % 7 === 0,
})
const properties = {
  sku: { type: 'string', pattern: '^[A-Z]{3}-[0-9]{4,8}$' },
  name: { type: 'string', maxLength: 200 },
  quantity: { type: 'integer', minimum: 1, maximum: 1_000 },
  price: { type: 'number', minimum: 0 },
  unit: { enum: ['piece', 'box', 'kg'] },
  gift: { type: 'boolean' },
}
const ITEM = { type: 'object', required: Object.keys(properties), properties }
const listOf = (items: Schema): Schema => ({ type: 'array', items })
const ORDER = JSON.stringify(many(10_500, item))

/** Returns the status and the text of the response. */
async function post(
  plugins: PluginSet,
  body: string | Buffer,
  type = JSON_TYPE,
  more = {},
): Promise<string> {
  const bench = await bodyBench(plugins, (response) => response.end('ok'))
  const headers = { 'content-type': type, ...more }
  const response = await bench.ask('HTTP/1.1', { method: 'POST', headers, body })
  return `${response.status} ${response.body.toString()}`
}

test.each<[string, Schema, () => unknown]>([
  ['an order', listOf(ITEM), () => many(10_500, item)],
  ['unique items', { ...listOf(ITEM), uniqueItems: true }, () => many(10_500, item)],
  [
    'closed items',
    listOf({ allOf: [ITEM], unevaluatedProperties: false }),
    () => many(10_500, item),
  ],
  [
    'tagged items',
    listOf({
      oneOf: many(9, (at) => ({
        ...ITEM,
        properties: { ...properties, quantity: { const: at + 1 } },
      })),
    }),
    () => many(10_500, item),
  ],
  [
    'digits',
    listOf({ type: 'integer', minimum: 0, maximum: 9 }),
    () => many(520_000, (at) => at % 10),
  ],
  [
    'unique ids',
    { ...listOf({ type: 'integer' }), uniqueItems: true },
    () => many(160_000, (at) => at),
  ],
  [
    'coordinates',
    listOf({ ...listOf({ type: 'number' }), minItems: 2 }),
    () => many(100_000, (at) => [at % 90, 1.5]),
  ],
  [
    'a map',
    { propertyNames: { pattern: '^id[0-9]+$' }, additionalProperties: { type: 'integer' } },
    () => Object.fromEntries(many(75_000, (at) => [`id${at}`, 1])),
  ],
  ['times', listOf({ format: 'date-time' }), () => many(45_000, () => '2030-01-31T12:30:00Z')],
  [
    'texts with a pattern for RE2',
    listOf({ pattern: '^.+@.+\\..+$' }),
    () => many(40_000, (at) => `user${at}@shop.example`),
  ],
  [
    'a file in base64',
    { pattern: '^[A-Za-z0-9+/]*={0,2}$', maxLength: MIB },
    () => 'QUJD'.repeat(260_000),
  ],
])('1 MiB of JSON passes: %s', async (_, body, make) => {
  expect(await post({ validate: { body } }, JSON.stringify(make()))).toBe('200 ok')
})

test('a mistake at the end of a large body is reported with its path', async () => {
  const body = JSON.stringify([...many(10_000, item), { ...item(0), quantity: 0 }])
  expect(await post({ validate: { body: listOf(ITEM) } }, body)).toMatch(
    /^400 .*body.10000.quantity must be at least 1/,
  )
})

const fields = (count: number) => many(count, (at) => `ids=${at}`).join('&')
const part = (name: string, text: string, more = '') =>
  `--b\r\nContent-Disposition: form-data; name="${name}"${more}\r\n\r\n${text}\r\n`
const FORM_SCHEMA = {
  properties: {
    ids: listOf({ type: 'integer', minimum: 0 }),
    items: listOf(ITEM),
    file: { maxLength: 16 * MIB },
  },
}

test.each<[string, string, Schema, () => string]>([
  ['a form', FORM, { schema: FORM_SCHEMA }, () => fields(100_000)],
  [
    'a nested form',
    FORM,
    { schema: FORM_SCHEMA, encoding: { items: { style: 'deepObject' } } },
    () =>
      many(6_000, (at) =>
        Object.entries(item(at)).map(([name, value]) => `items[${at}][${name}]=${value}`),
      )
        .flat()
        .join('&'),
  ],
  [
    'a multipart form',
    'multipart/form-data; boundary=b',
    { schema: FORM_SCHEMA },
    () =>
      `${many(7_000, (at) => part('ids', String(at))).join('')}${part('file', 'x'.repeat(6 * MIB), '; filename="a"')}--b--`,
  ],
  [
    'JSON Lines',
    'application/jsonl',
    { itemSchema: ITEM },
    () => many(10_500, (at) => JSON.stringify(item(at))).join('\n'),
  ],
])('%s with thousands of values passes', async (_, type, media, make) => {
  const requestBody = { content: { [type.replace(/;.*/, '')]: media } }
  const openapi = JSON.stringify({ openapi: '3.2.0', paths: { '/': { post: { requestBody } } } })
  expect(await post({ validate: { openapi } }, make(), type)).toBe('200 ok')
})

test('bodyBytesMax raises the limit on the size, and the error names it', async () => {
  const [body, text] = [listOf(ITEM), JSON.stringify(many(60_000, item))]
  expect(await post({ validate: { body, bodyBytesMax: 8 * MIB } }, text)).toBe('200 ok')
  const small = { validate: { body, bodyBytesMax: 1_000 } }
  const tooLarge = /^413 .*1000 bytes, the bodyBytesMax of the plugin validate/
  expect(await post(small, ' '.repeat(1_001))).toMatch(tooLarge)
  expect(
    await post(small, gzipSync(ORDER.slice(0, 2_000)), JSON_TYPE, { 'content-encoding': 'gzip' }),
  ).toMatch(tooLarge)
})

test('bodyBytesMax raises the limit on the work, and the error names it', async () => {
  const body = listOf({ allOf: many(30, () => ({ minimum: 0 })) })
  const text = JSON.stringify(many(100_000, () => 1))
  expect(await post({ validate: { body } }, text)).toMatch(
    /^413 .*exceeds a limit.*Raise bodyBytesMax/,
  )
  expect(await post({ validate: { body, bodyBytesMax: 4 * MIB } }, text)).toBe('200 ok')
})

test('transform and graphql accept large bodies too', async () => {
  const members = Object.keys(properties).map(
    (name) => `"${name}":{{.${name}}},"old_${name}":{{.${name}}}`,
  )
  const request = { template: `[{{range .}}{${members.join()}},{{end}}null]` }
  expect(await post({ transform: { request } }, ORDER)).toBe('200 ok')
  const xml = `<ids>${many(60_000, (at) => `<id>${at}</id>`).join('')}</ids>`
  const ids = { template: '[{{range .ids.id}}{{.}},{{end}}0]' }
  expect(await post({ transform: { request: ids } }, xml, 'text/xml')).toBe('200 ok')
  expect(await post({ graphql: {} }, `{"query":"{a}","variables":{"order":${ORDER}}}`)).toBe(
    '200 ok',
  )
})
