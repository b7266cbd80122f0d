// @module-tag slow
/**
 * Goal: a value that `validate` would refuse reaches no target under another name. Method: a client sends it in every place, with
 * random spellings that some server reads as the checked name.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { pluginBench } from '../gateway/support/plugin-bench.ts'

const SIZE = { type: 'integer', maximum: 100 }
const OBJECT = { type: 'object', properties: { page_size: SIZE } }
const NESTED = { type: 'object', properties: { ...OBJECT.properties, all: { items: OBJECT } } }
const FORM = 'application/x-www-form-urlencoded'
const content = { [FORM]: { schema: OBJECT }, 'application/json': { schema: NESTED } }
const operation = (...parameters: readonly object[]) => ({
  post: { parameters, requestBody: { content }, responses: {} },
})
const OPENAPI = JSON.stringify({
  openapi: '3.1.0',
  info: { title: 'Shop', version: '1' },
  paths: {
    '/': operation(
      ...['query', 'cookie', 'header'].map((place) => ({
        in: place,
        name: 'page_size',
        schema: SIZE,
      })),
      { in: 'query', name: 'filter', style: 'deepObject', schema: OBJECT },
      { in: 'query', name: 'range[from]', schema: SIZE },
    ),
    '/exploded': operation({ in: 'query', name: 'paging', schema: OBJECT }),
  },
})

const spellings = fc
  .tuple(
    fc.constantFrom('', '', '+', '%20', 'a=1;'),
    fc.constantFrom('page_size', 'Page_Size', 'page.size', 'page+size', 'page[size', '[page_size]'),
    fc.constantFrom('', '[]', '%5B%5D', '[0]', '[a][b]', '%00x'),
  )
  .map((parts) => parts.join(''))

const post = (target: string, lines = '', body = ''): [string, string] => [
  `POST ${target} HTTP/1.1\r\n${lines}Content-Length: ${Buffer.byteLength(body)}\r\n`,
  body,
]
const json = (body: object) => post('/', 'Content-Type: application/json\r\n', JSON.stringify(body))

test('no other spelling of a checked name carries an invalid value to the target', async () => {
  const described = await pluginBench({ validate: { openapi: OPENAPI } })
  const inline = await pluginBench({ validate: { query: OBJECT } })
  const cased = fc.constantFrom('Page_Size', 'PAGE_SIZE', 'page_ſize')
  const property = fc.asyncProperty(spellings, cased, async (name, member) => {
    const requests = [
      post(`/?${name}=999`),
      post(`/?page_size=1&${name}=999`),
      post(`/exploded?${name}=999`),
      post('/', `Cookie: ${name}=999\r\n`),
      post('/', `Content-Type: ${FORM}\r\n`, `${name}=999`),
      post(`/?filter[${encodeURIComponent(member)}]=999`),
      post('/?Filter[page_size]=999'),
      post('/?range[from][]=999'),
      post('/', 'Page.Size: 999\r\n'),
      json({ page_size: 1, [member]: 999 }),
      json({ all: [{ [member]: 999 }] }),
    ]
    for (const request of requests)
      expect([request, (await described.ask(...request)).status]).toEqual([request, 400])
    expect((await inline.ask(...post(`/?${name}=999`))).status).toBe(400)
  })
  await fc.assert(property, { numRuns: 20 })
  const valid = '/?page_size=1&page=999&range[to]=999&filter[page_size]=1&q=a;b&other[]=1'
  expect((await described.ask(...post(valid))).status).toBe(200)
  expect((await described.ask(...json({ 'page.size': 999, all: [] }))).status).toBe(200)
})
