// Goal: a document means what its generator's server means, however it is written, and what cannot be checked is reported. Method: each
// document, reduced as the command line reduces large ones, through a real worker.
// @module-tag slow
import { expect, test } from 'vitest'
import type { Issue } from 'raftway/plugin'
import { testPlugin } from 'raftway/testing'
import { runToEnd } from 'raftway/util'
import { requestDocument } from '../openapi/request-document.ts'
import { documents } from '../options.ts'
import validate from '../plugin.ts'

const ref = (name: string) => ({ $ref: `#/components/schemas/${name}` })
const INTEGER = { type: 'integer', maximum: 100 }
const LIST = { type: 'array', items: INTEGER }
const schemas = {
  Page: { properties: { page: INTEGER, sort: LIST } },
  Id: { readOnly: true },
  Shape: {
    required: ['kind'],
    discriminator: { propertyName: 'kind', mapping: { sq: ref('Square').$ref } },
  },
  Square: { allOf: [ref('Shape')], required: ['side'], properties: { inner: ref('Shape') } },
  Pay: { required: ['kind'], discriminator: { propertyName: 'kind' } },
  Card: { allOf: [ref('Pay')] },
  Bank: { allOf: [ref('Pay'), { required: ['iban'] }] },
  Pet: {
    required: ['name'],
    discriminator: { propertyName: 'kind' },
    oneOf: [ref('Cat'), ref('Dog')],
  },
  Cat: { allOf: [ref('Pet'), { properties: { friend: ref('Pet') } }] },
  Dog: { allOf: [ref('Pet'), { required: ['bark'] }] },
}
const documentOf = (paths: object): string =>
  JSON.stringify({ openapi: '3.2.0', paths, components: { schemas } })
const taking = (...parameters: object[]) => ({ post: { parameters } })
const inQuery = (schema: object, more = {}) => ({
  '/': taking({ name: 'p', in: 'query', schema, ...more }, { name: 'q', in: 'query' }),
})
const inPath = (name: string, more = {}) =>
  taking({ name, in: 'path', required: true, schema: { maxLength: 6 }, ...more })
const inBody = (schema: object, type = 'application/json') => ({
  '/': { post: { requestBody: { content: { [type]: { schema } } } } },
})
const QUERY_FORM = {
  schema: { allOf: [ref('Page')], properties: { c: LIST, j: ref('Page') } },
  encoding: { c: { explode: false } },
}

type UrlCase = [name: string, paths: object, good: string[], bad: string[]]

test.each<UrlCase>([
  [
    'an optional object',
    inQuery(ref('Page')),
    ['', '?sort=1'],
    ['?page=x', '?sort=101', '?page=1&page=2'],
  ],
  [
    'a required object',
    inQuery({ allOf: [ref('Page')] }, { required: true }),
    ['', '?page=1'],
    ['?page=x', '?p[page]=x'],
  ],
  ['a map', inQuery({ additionalProperties: INTEGER }), ['?a=1&q=x'], ['?a=x']],
  ['names by pattern', inQuery({ patternProperties: { '^n': INTEGER } }), ['?n1=1&a=x'], ['?n1=x']],
  [
    'a list with commas',
    inQuery({ items: { enum: ['a', 'b'] } }),
    ['?p=a%2Cb', '?p=a,b&p=a'],
    ['?p=a%2Cc'],
  ],
  [
    'the whole query',
    {
      '/': taking({
        name: 'p',
        in: 'querystring',
        content: { 'application/x-www-form-urlencoded': QUERY_FORM },
      }),
    },
    ['?sort=1&c=1,2&j=%7B%7D'],
    ['?c=1,x', '?Page=x'],
  ],
  ...['{p...}', '{p+}', '{+p}', '{*p}', '{p=**}', '*', '**', '{*}'].map((mark): UrlCase => [
    `the catch-all ${mark}`,
    {
      [`/f/${mark}`]: inPath(mark.includes('p') ? 'p' : '*'),
      '/f/n/{p}': inPath('p', { schema: INTEGER }),
    },
    ['f/', 'f/a', 'f/a/b/c', 'f/n/1', 'f/a/'],
    ['f/a/b/c/d', 'f/n/x', 'f/n/x/', 'f/N/x', 'f/N/x/', 'f//n/x', 'f/../x', 'g/a'],
  ]),
  [
    'x-catch-all',
    { '/f/{p}/x': inPath('p', { 'x-catch-all': true }) },
    ['f/a/b/x'],
    ['f/a/b', 'f/abc/def/x'],
  ],
  [
    'an optional segment',
    { '/o/{p}?': inPath('p'), '/opt{p}': inPath('p', { required: false }) },
    ['o', 'o/1', 'opt', 'opt/1'],
    ['o/1234567', 'opt/1234567'],
  ],
  [
    'a path beside an optional segment',
    { ...inQuery(INTEGER), '/{p}?': inPath('p') },
    ['a'],
    ['?p=x'],
  ],
  ['a parameter outside its path', { '/': inPath('p') }, [''], []],
])('a URL is checked with %s', async (_name, paths, good, bad) => {
  await using gateway = await testPlugin(validate, { openapi: requestDocument(documentOf(paths)) })
  for (const target of [...good, ...bad]) {
    const { status } = await gateway.send(`POST /${target} HTTP/1.1\r\nContent-Length: 0\r\n`)
    expect([target, status]).toEqual([target, good.includes(target) ? 200 : 400])
  }
})

test('an object in cookies is checked through its reference', async () => {
  await using gateway = await testPlugin(validate, {
    openapi: documentOf(inQuery(ref('Page'), { in: 'cookie', required: true })),
  })
  expect((await gateway.send('POST / HTTP/1.1\r\nCookie: page=1\r\n')).status).toBe(200)
  expect((await gateway.send('POST / HTTP/1.1\r\nCookie: page=x\r\n')).status).toBe(400)
})

const field = (name: string, text: string): string =>
  `--b\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${text}\r\n--b--`
const EMOJI = { pattern: String.raw`^(?=.)\p{Regional_Indicator}+$`, maxLength: 2 }

test.each<{
  name: string
  schema?: object
  type?: string
  options?: object
  good: string[]
  bad: string[]
}>([
  {
    name: 'a parent',
    schema: ref('Shape'),
    good: ['{"kind":"sq","side":1}', '{"kind":"x"}'],
    bad: ['{}', '{"kind":"sq"}', '{"kind":"sq","side":1,"inner":{"kind":"sq"}}'],
  },
  {
    name: 'an inherited discriminator',
    schema: { oneOf: [ref('Card'), ref('Bank')] },
    good: ['{"kind":"Bank","iban":1}', '{"kind":"x","iban":1}'],
    bad: ['{"kind":"Bank"}', '{"kind":"bank"}'],
  },
  ...[ref('Pet'), { oneOf: [ref('Cat'), ref('Dog')] }].map((schema) => ({
    name: 'a parent that lists its subtypes',
    schema,
    good: ['{"kind":"cat","name":1}', '{"kind":"Dog","name":1,"bark":1}'],
    bad: [
      '{"kind":"Cat"}',
      '{"kind":"Dog","name":1}',
      '{"kind":"Cat","name":1,"friend":{"kind":"Dog","name":1}}',
    ],
  })),
  {
    name: 'readOnly in a component',
    schema: { required: ['id'], properties: { id: ref('Id') } },
    good: ['{}'],
    bad: [],
  },
  { name: 'a local time', schema: { format: 'time' }, good: ['"09:30:00"'], bad: ['"25:30:00"'] },
  {
    name: 'one format off',
    schema: { prefixItems: [{ format: 'date-time' }, { format: 'uuid' }] },
    options: { formats: { 'date-time': false } },
    good: ['["2026-01-02T03:04:05"]'],
    bad: ['["","x"]'],
  },
  {
    name: 'oneOf without formats',
    schema: { oneOf: [{ format: 'email' }, { maxLength: 0 }] },
    options: { formats: false },
    good: ['""', '"x"'],
    bad: ['1'],
  },
  {
    name: 'a merge patch',
    type: 'application/merge-patch+json',
    schema: {
      properties: { a: LIST, map: { additionalProperties: INTEGER } },
      additionalProperties: false,
    },
    good: ['{"a":null,"map":{"b":null}}'],
    bad: ['{"a":[null]}', '{"b":null}', '{"a":1}'],
  },
  {
    name: 'flags in a pattern',
    schema: { pattern: '^[a-z]+$/i' },
    good: [`"${'aB'.repeat(2_000)}"`],
    bad: ['"1"'],
  },
  {
    name: 'a skipped pattern',
    schema: EMOJI,
    options: { skipUnsupportedPatterns: true },
    good: ['"a"'],
    bad: ['"abc"'],
  },
  {
    name: 'unchecked XML',
    type: 'application/xml',
    schema: ref('Page'),
    options: { uncheckedTypes: ['application/xml'] },
    good: ['<a/>'],
    bad: [],
  },
  {
    name: 'brackets',
    type: 'multipart/form-data; boundary=b',
    schema: { properties: { meta: ref('Page'), tags: LIST } },
    good: [field('meta[page]', '1'), field('tags[0]', '1')],
    bad: ['meta[page]', 'meta[Page]', 'meta[page]x]', 'meta[page][]', 'tags[0]'].map((name) =>
      field(name, 'x'),
    ),
  },
  { name: 'no requestBody', good: ['{}'], bad: ['{"a":1}', '[]'] },
])(
  'a body is checked with $name',
  async ({ schema, type = 'application/json', options, good, bad }) => {
    const openapi = requestDocument(documentOf(schema ? inBody(schema, type) : { '/': taking() }))
    await using gateway = await testPlugin(validate, { openapi, ...options })
    for (const body of [...good, ...bad]) {
      const { status } = await gateway.send(
        `POST / HTTP/1.1\r\nContent-Type: ${type}\r\nContent-Length: ${body.length}\r\n`,
        body,
      )
      expect([body, status]).toEqual([body, good.includes(body) ? 200 : 400])
    }
  },
)

test.each([{ body: schemas.Page }, { openapi: documentOf(inBody(ref('Page'), '*/*')) }])(
  'a client cannot get a null accepted by calling its body a merge patch (%#)',
  async (options) => {
    await using gateway = await testPlugin(validate, options)
    const head =
      'POST / HTTP/1.1\r\nContent-Type: application/merge-patch+json\r\nContent-Length: 13\r\n'
    expect((await gateway.send(head, '{"page":null}')).status).toBe(400)
  },
)

test.each<[RegExp, object, object?]>([
  [/415 unless uncheckedTypes/, inBody(ref('Page'), 'multipart/mixed')],
  [/pass unchecked/, inBody(ref('Page'), 'text/xml'), { uncheckedTypes: ['text/xml'] }],
  [/Regional_Indicator.*not checked/, inBody(EMOJI), { skipUnsupportedPatterns: true }],
  [/nothing can match/, inBody({ type: 'string', enum: [1, 2] })],
  [/without `mapping`/, inBody(ref('Pay'))],
  [/does not extend/, inBody({ discriminator: { propertyName: 'kind', mapping: { a: 'Page' } } })],
  [/is not in the path/, { '/': inPath('p') }],
  [/no slash/, { '/opt{p}': inPath('p') }],
  [/is not checked/, { '/': taking({ $ref: 'other.yaml#/p' }) }],
])('a document is accepted with the note %s', (note, paths, options = {}) => {
  const notes: Issue[] = []
  const check = documents.createDocumentCheck?.()(
    { value: documentOf(paths), isSchema: false, options },
    notes,
  )
  expect(check && runToEnd(check)).toEqual([])
  expect(notes.map(({ message }) => message)).toEqual([expect.stringMatching(note)])
})
