// @module-tag slow
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { request } from 'undici'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readSchema } from '#plugins/graphql/schema.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { tryPut } from '../kit/put.ts'
import { CommandBench } from './command-bench.ts'

const DOCUMENT = `openapi: 3.1.0
paths:
  /a:
    get: &read
      parameters: [{ name: page, in: query, schema: { type: integer } }]
    head:
      <<: *read
`
const AS_JSON = {
  openapi: '3.1.0',
  paths: {
    '/a': {
      get: { parameters: [{ name: 'page', in: 'query', schema: { type: 'integer' } }] },
      head: { parameters: [{ name: 'page', in: 'query', schema: { type: 'integer' } }] },
    },
  },
}

const API = `kind: Api
name: a
spec:
  routes: [{ path: / }]
  upstream: http://127.0.0.1:1
  plugins: { validate: { openapi: { file: ./docs/a.yaml } } }
`

let node: CommandBench

beforeAll(async () => {
  node = await CommandBench.open()
  await mkdir(join(node.folder, 'files/docs'), { recursive: true })
  await writeFile(join(node.folder, 'files/api.yaml'), API)
})

afterAll(() => node.close())

function putDocument(openapi: string) {
  const plugins = { validate: { openapi } }
  return tryPut(node.url, 'apis/a', {
    routes: [{ path: '/' }],
    upstream: 'http://127.0.0.1:1',
    plugins,
  })
}

test('a YAML document is stored as JSON by every client, and shows no diff afterwards', async () => {
  const { status, text } = await putDocument(DOCUMENT)
  expect(status).toBe(201)
  const stored = JSON.parse(text) as { spec: { plugins: { validate: { openapi: string } } } }
  expect(JSON.parse(stored.spec.plugins.validate.openapi)).toEqual(AS_JSON)
  await writeFile(join(node.folder, 'files/docs/a.yaml'), DOCUMENT)
  const diff = await node.run(`diff -f ${join(node.folder, 'files')}`)
  expect([diff.exit, diff.out + diff.said]).toEqual([0, expect.stringContaining('no difference')])
})

test.each([
  ['openapi: [', /^line 1, column \d+: /],
  ['{"openapi": "3.1.0",\n }', /^line 2, column 2: a member name in double quotes expected/],
  ['{ openapi: 3.1.0, paths: [] }', /paths: must be an object/],
  ['openapi.yaml', /is the name of a file/],
  ['swagger: "2.0"', /Convert the document to OpenAPI 3/],
  ['hello', /is not an OpenAPI document/],
  ['openapi: 3.1.0\npaths: { /a: { $ref: "other.yaml" } }', /paths\.\/a: must be an object/],
])(
  '%j is refused with its reason, by the node and by the command line',
  async (document, reason) => {
    const { status, text } = await putDocument(document)
    expect(status).toBe(422)
    const { issues } = JSON.parse(text) as { issues: readonly { path: string; message: string }[] }
    expect(issues).toEqual([
      { path: 'spec.plugins.validate.openapi', message: expect.stringMatching(reason) },
    ])
    await writeFile(join(node.folder, 'files/docs/a.yaml'), document)
    const applied = await node.run(`apply -f ${join(node.folder, 'files')}`)
    expect([applied.exit, applied.said]).toEqual([
      8,
      expect.stringContaining(issues[0]?.message ?? ''),
    ])
  },
)

test('a JSON Schema may be a file, too', async () => {
  const text = API.replace('openapi: { file: ./docs/a.yaml }', 'body: { file: ./docs/a.yaml }')
  await writeFile(join(node.folder, 'files/api.yaml'), text)
  await writeFile(join(node.folder, 'files/docs/a.yaml'), 'type: object\nrequired: [a]\n')
  const applied = await node.run(`apply -f ${join(node.folder, 'files')}`)
  expect([applied.exit, applied.said]).toEqual([0, expect.anything()])
  const { out } = await node.run('get api a -o json')
  expect(JSON.parse(out)).toMatchObject({
    spec: { plugins: { validate: { body: { type: 'object', required: ['a'] } } } },
  })
})

/** Writes an API with these plugins, which may reference `./doc.json`. Returns its folder. */
async function folderWith(document: object, plugins: object): Promise<string> {
  const folder = temporaryFolder()
  const spec = {
    hosts: ['big.example'],
    routes: [{ path: '/' }],
    upstream: 'http://127.0.0.1:1',
    plugins,
  }
  await writeFile(join(folder, 'doc.json'), JSON.stringify(document))
  await writeFile(join(folder, 'api.json'), JSON.stringify({ kind: 'Api', name: 'big', spec }))
  return folder
}

const FROM_FILE = { openapi: { file: './doc.json' } }

test('a document that is too large loses only what validation does not need', async () => {
  const shared = '#/paths/~1a/get/responses/200/content/application~1json/schema'
  const note = { description: 'text', example: 1, 'x-more': 1 }
  const thing = (more: object) => ({
    ...more,
    required: ['description'],
    properties: {
      description: { type: 'string', ...more },
      'x-id': { enum: [{ description: 'kept', $ref: 'data' }] },
      example: { $ref: shared },
      next: { $ref: '#/components/schemas/Thing' },
    },
  })
  const documentWith = (more: object, unused: object) => ({
    openapi: '3.1.0',
    ...unused,
    paths: {
      '/a': {
        get: {
          ...more,
          responses: {
            200: { content: { 'application/json': { schema: { maximum: 1, ...more } } } },
            ...unused,
          },
        },
        post: { requestBody: { $ref: '#/components/requestBodies/Body' }, ...unused },
      },
    },
    components: {
      requestBodies: {
        Body: {
          content: {
            'application/json': { schema: { $ref: '#/components/schemas/Thing' }, ...more },
          },
        },
      },
      schemas: { Thing: thing(more), ...unused },
    },
  })
  const mock = JSON.stringify(documentWith(note, {}))
  const large = documentWith(note, { unused: { description: 'x'.repeat(300_000) } })
  const folder = await folderWith(large, { validate: FROM_FILE, reply: { openapi: mock } })
  const applied = await node.run(`apply -f ${folder}`)
  expect(applied.said).toMatch(/note: .*validate.openapi: reduced from 1173 KiB to 1 KiB/)
  expect(applied.exit).toBe(0)
  const stored = (await (await request(`${node.url}/v1/apis/big`)).body.json()) as {
    spec: { plugins: Record<'validate' | 'reply', { openapi: string }> }
  }
  expect(JSON.parse(stored.spec.plugins.validate.openapi)).toEqual(documentWith({}, {}))
  expect(stored.spec.plugins.reply.openapi).toBe(mock)
  expect((await node.run(`diff -f ${folder}`)).exit).toBe(0)
})

test.each([
  [{ minimum: 1, exclusiveMinimum: true }, 0, /note: .*exclusiveMinimum: .* `minimum` exclusive/],
  [{ exclusiveMinimum: true }, 8, /exclusiveMinimum: must be a number/],
  [{ type: 'text' }, 8, /schema.type: must be one of/],
])('${NAME} in a description hides nothing: %j', async (schema, exit, words) => {
  const parameters = [{ name: 'a', in: 'query', description: 'curl ${HOST}', schema }]
  const document = { openapi: '3.1.0', paths: { '/a': { get: { parameters } } } }
  const result = await node.run(
    `validate -f ${await folderWith(document, { validate: FROM_FILE })}`,
  )
  expect([result.exit, result.said]).toEqual([exit, expect.stringMatching(words)])
  expect(result.said).not.toContain('HOST')
})

test('repeated schemas are stored once if stripping is not enough', async () => {
  const currency = { enum: Array.from({ length: 1_000 }, (_, at) => `currency-number-${at}`) }
  const schema = { properties: { currency, id: { ...currency, readOnly: true } }, required: ['id'] }
  const post = (more: object) => ({
    post: { requestBody: { content: { 'application/json': { schema: more } } } },
  })
  const others = Array.from({ length: 60 }, (_, at) => [
    `/${at}`,
    post({ properties: { currency } }),
  ])
  const paths = { '/a': post(schema), '/b': post(schema), ...Object.fromEntries(others) }
  const folder = await folderWith({ openapi: '3.0.3', paths }, { validate: FROM_FILE })
  expect((await node.run(`apply -f ${folder}`)).exit).toBe(0)
  const stored = (await (await request(`${node.url}/v1/apis/big`)).body.json()) as {
    spec: { plugins: { validate: { openapi: string } } }
  }
  const properties = { currency: { $ref: '#/x-shared/0' }, id: { $ref: '#/x-shared/1' } }
  expect(JSON.parse(stored.spec.plugins.validate.openapi)).toMatchObject({
    paths: { '/b': post({ properties }) },
    'x-shared': [currency, schema.properties.id],
  })
})

const PETS = {
  openapi: '3.1.0',
  paths: {
    '/pets': {
      get: {
        operationId: 'listPets',
        description: 'Newest first.',
        responses: { 200: { description: 'unused' } },
      },
      post: { operationId: 'createPet' },
    },
  },
}

test('mcp-from-openapi stores only the operations that are tools, and explain describes their calls', async () => {
  const allow = [{ tools: ['*'], roles: ['editor'] }]
  const folder = await folderWith(PETS, { 'mcp-from-openapi': FROM_FILE, 'mcp-tools': { allow } })
  const applied = await node.run(`apply -f ${folder}`)
  expect(applied.said).toMatch(/note: .*openapi: keeps only the 1 of 2 operations that are tools/)
  const { out } = await node.run('get api big -o json')
  expect(out).toContain('Newest first.')
  expect(out).not.toMatch(/createPet|unused/)
  expect((await node.run(`diff -f ${folder}`)).exit).toBe(0)
  const explained = await node.run(
    'explain POST http://big.example/mcp -H Mcp-Method:tools/call -H Mcp-Name:listPets',
  )
  expect(explained.out).toContain('MCP tools/call listPets: never retried, allowed for role editor')
})

const TOOLS = { 'mcp-from-openapi': { openapi: JSON.stringify(PETS) } }

test.each([
  [
    { plugins: { 'mcp-from-openapi': { openapi: JSON.stringify(PETS), tools: ['createPets'] } } },
    'has no operation for "createPets" in tools',
  ],
  [
    { plugins: { 'mcp-from-openapi': { openapi: '{"openapi":"3.1.0"}' } } },
    'has no operation that only reads',
  ],
  [{ plugins: TOOLS, internal: true }, 'set the plugin on the calling API'],
  [
    {
      routes: [
        { path: '/' },
        { path: '/mcp', plugins: { ...TOOLS, 'concurrency-limit': { limit: 1 } } },
      ],
    },
    'would not count tool calls here',
  ],
])('an API whose tools cannot work is refused: case %#', async (more, message) => {
  const spec = { routes: [{ path: '/tools' }], upstream: 'http://127.0.0.1:1', ...more }
  const file = join(node.folder, 'tools.json')
  await writeFile(file, JSON.stringify({ kind: 'Api', name: 'tools', spec }))
  const applied = await node.run(`apply -f ${file}`)
  expect(applied.said).toContain(message)
  expect(applied.exit).not.toBe(0)
})

test('a large GraphQL schema is stored without its descriptions', async () => {
  const types = Array.from(
    { length: 2_000 },
    (_, at) => `"""${'Lorem ipsum. '.repeat(40)}""" type T${at} implements N { id(a: Int): [ID!] }`,
  )
  const schema = `schema { query: T0 } interface N { id: ID } ${types.join('\n')} extend type T1 { more: T0 }`
  const folder = await folderWith(
    {},
    { graphql: { schema: { file: 'schema.graphql' }, deniedFields: ['T1.more', 'N.id'] } },
  )
  await writeFile(join(folder, 'schema.graphql'), schema)
  const applied = await node.run(`apply -f ${folder}/api.json`)
  expect(applied).toMatchObject({
    exit: 0,
    said: expect.stringContaining('schema: keeps only the types'),
  })
  const stored = JSON.parse((await node.run('get api big -o json')).out).spec.plugins.graphql.schema
  expect(stored).not.toContain('Lorem')
  expect(readSchema(stored)).toEqual(readSchema(schema))
  expect((await node.run(`diff -f ${folder}/api.json`)).exit).toBe(0)
})
