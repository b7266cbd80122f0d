import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { request } from 'undici'
import { afterAll, beforeAll, expect, test } from 'vitest'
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

async function put(openapi: string): Promise<{ readonly status: number; readonly text: string }> {
  const spec = {
    routes: [{ path: '/' }],
    upstream: 'http://127.0.0.1:1',
    plugins: { validate: { openapi } },
  }
  const response = await request(`${node.url}/v1/apis/a`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ spec }),
  })
  return { status: response.statusCode, text: await response.body.text() }
}

test('a document in YAML is stored as JSON, whoever sends it, and there is no difference afterwards', async () => {
  const { status, text } = await put(DOCUMENT)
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
  ['hello', /is no OpenAPI document/],
  ['openapi: 3.1.0\npaths: { /a: { $ref: "other.yaml" } }', /paths\.\/a: must be an object/],
])(
  '%j is refused with its reason, by the node and by the command line',
  async (document, reason) => {
    const { status, text } = await put(document)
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
