/** Goal: real-world OpenAPI documents are accepted, and problems are reported with their location. */
import { expect, test } from 'vitest'
import { importOpenapi } from '../../openapi/import.ts'
import { ImportFault, type ImportInput, type ImportOutput } from '../../source.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'

const GET = { '/a': { get: {} } }

function imported(
  document: object | string,
  more: { readonly name?: string; readonly target?: string; readonly keepErrors?: boolean } = {},
): ImportOutput {
  const { name = 'openapi.yaml', ...options } = more
  const text = typeof document === 'string' ? document : JSON.stringify(document)
  return importedFiles({ [name]: text }, options)
}

function importedFiles(
  files: Readonly<Record<string, string>>,
  options: Partial<ImportInput['options']> = {},
): ImportOutput {
  return importOpenapi({
    files: Object.entries(files).map(([name, text]) => ({ name, text })),
    read: (name) => files[name],
    document: () => undefined,
    env: {},
    options: { defaults: false, keepErrors: false, ...options },
  })
}

function specOf({ definitions }: ImportOutput, at = 0): ApiSpec {
  return definitions[at]?.spec as ApiSpec
}

/** The target and the path that clients call, or the location of the loss. */
function addressOf(output: ImportOutput): string {
  const { routes, upstream } = specOf(output)
  const [loss] = output.losses
  if (loss !== undefined) return `${loss.place}: ${loss.text}`
  const target = typeof upstream === 'object' ? (upstream.targets?.[0]?.url ?? '') : ''
  return `${target} ${routes[0]?.path}`
}

const V3 = { openapi: '3.0.0', paths: GET }
const V2 = { swagger: '2.0', paths: GET }

test.each([
  ['a server', { ...V3, servers: [{ url: 'http://x.example/v1/' }] }, 'http://x.example /v1/a'],
  ['no scheme', { ...V3, servers: [{ url: '//x.example/v1' }] }, 'http://x.example /v1/a'],
  ['host and port', { ...V3, servers: [{ url: 'localhost:80/v1' }] }, 'http://localhost /v1/a'],
  ['a WebSocket', { ...V3, servers: [{ url: 'wss://x.example' }] }, 'https://x.example /a'],
  ['a host', { ...V2, host: 'x.example' }, 'http://x.example /a'],
  ['its scheme', { ...V2, host: 'x.example', schemes: ['https', 'http'] }, 'https://x.example /a'],
  ['a whole URL as host', { ...V2, host: 'https://x.example' }, 'https://x.example /a'],
  ['a path without a slash', { ...V2, host: 'x', basePath: 'v1/' }, 'http://x /v1/a'],
])('the target is found: %s', (_what, document, address) => {
  expect(addressOf(imported(document))).toBe(address)
})

test.each([
  ['no servers', V3, undefined, 'http://t.example /a'],
  ['a relative server', { ...V3, servers: [{ url: '/v1' }] }, undefined, 'http://t.example /v1/a'],
  ['a path in the target', V3, 'http://t.example/api', 'http://t.example /api/a'],
  ['Swagger', { ...V2, basePath: '/v2' }, undefined, 'http://t.example /v2/a'],
])('--target is used for documents that specify none: %s', (_what, document, target, address) => {
  expect(addressOf(imported(document, { target: target ?? 'http://t.example' }))).toBe(address)
})

test('relative servers belong to the URL that the document was read from', () => {
  const document = { ...V3, servers: [{ url: '../v3' }] }
  const name = 'https://x.example/docs/openapi.json'
  expect(addressOf(imported(document, { name }))).toBe('https://x.example /v3/a')
})

test.each([
  [
    'no servers',
    V3,
    'servers: the document specifies no target. Specify the address of the API with --target URL',
  ],
  [
    'no host',
    V2,
    'host: the document specifies no target. Specify the address of the API with --target URL',
  ],
  [
    'a placeholder',
    { ...V3, servers: [{ url: 'https://{{My URL}}/v1' }] },
    'servers.0.url: https://{{My URL}}/v1 is not a usable target address. Write the real one into the document',
  ],
  [
    'a variable without a value',
    { ...V3, servers: [{ url: 'https://{region}.example' }] },
    'servers.0.url: https://{region}.example is not a usable target address. Write the real one into the document',
  ],
])('an unknown target is reported as a loss, and requests get 503: %s', (_what, document, loss) => {
  const output = imported(document)
  expect(addressOf(output)).toBe(loss)
  expect(specOf(output).routes).toMatchObject([{ path: '/a', plugins: { reply: { status: 503 } } }])
})

test.each([
  ['broken YAML', 'openapi: 3.0.0\npaths: {a', 'openapi.yaml', /^line \d+, column \d+: /],
  ['a list', '[]', 'openapi.yaml', 'is not an OpenAPI document: it must be an object'],
  ['version 1', 'swagger: "1.2"', 'swagger', 'must be a version from 2.0 to 3.2'],
  ['version 4', 'openapi: 4.0.0', 'openapi', 'must be a version from 2.0 to 3.2'],
  [
    'Tyk',
    'openapi: 3.0.0\nx-tyk-api-gateway: {}',
    'x-tyk-api-gateway',
    'is a Tyk definition: use `raftway import tyk`',
  ],
])('input that is not an OpenAPI document is rejected: %s', (_what, text, place, message) => {
  const error = (() => {
    try {
      return imported(text)
    } catch (caught) {
      return caught
    }
  })()
  expect(error).toBeInstanceOf(ImportFault)
  expect(error).toMatchObject({ place })
  expect((error as ImportFault).message).toMatch(message)
})

test('a document with more paths than one API allows is split into several', () => {
  const paths = Object.fromEntries(
    Array.from({ length: 1_001 }, (_, at) => [`/p${at}`, { get: {} }]),
  )
  const output = imported({
    ...V3,
    paths,
    servers: [{ url: 'http://x.example' }],
    info: { title: 'Big' },
  })
  expect(output.definitions.map(({ name }) => name)).toEqual(['x.example', 'big', 'big-2'])
  expect(specOf(output, 2).routes).toHaveLength(1)
})

test('a path that a plugin of Kong may have protected responds with 503', () => {
  const paths = { '/a': { get: { 'x-kong-plugin-key-auth': {} } }, '/b': { get: {} } }
  const output = imported({ ...V3, paths, servers: [{ url: 'http://x.example' }] })
  expect(output.losses).toMatchObject([{ place: 'paths./a.get.x-kong-plugin-key-auth' }])
  expect(specOf(output).routes.map(({ plugins }) => plugins)).toMatchObject([
    { reply: { status: 503 } },
    undefined,
  ])
})

test('circular references terminate', () => {
  const paths = { '/a': { $ref: '#/paths/~1b' }, '/b': { $ref: '#/paths/~1a' } }
  expect(imported({ ...V3, paths }).losses.map(({ place }) => place)).toEqual([
    'paths./a',
    'paths./b',
  ])
})

test('a folder with several documents: gateways keep their hosts, and no path is served twice', () => {
  const google = (host: string): string =>
    JSON.stringify({ ...V2, host, 'x-google-backend': { address: `https://run.${host}` } })
  const plain = JSON.stringify({ ...V3, servers: [{ url: 'http://x.example' }] })
  const files = {
    'a.json': google('a.example'),
    'b.json': google('b.example'),
    'c.json': plain,
    'd.json': plain,
  }
  const output = importedFiles(files)
  expect(output.definitions.map((_, at) => specOf(output, at).hosts)).toEqual([
    ['a.example'],
    ['b.example'],
    undefined,
  ])
  expect(output.losses).toMatchObject([{ place: 'd.json#paths./a', kind: 'lost' }])
})

test('with --keep-errors, clients of Google’s gateway see its statuses', () => {
  const document = { ...V2, 'x-google-backend': { address: 'https://run.example' } }
  const { errors, routes } = specOf(imported(document, { keepErrors: true }))
  expect(errors?.statuses).toMatchObject({ API_KEY_INVALID: 400 })
  expect(routes).toMatchObject([{ methods: ['GET'] }, { plugins: { reply: { status: 405 } } }])
})

test('an Amazon integration that edits responses is closed', () => {
  const responseParameters = { 200: { 'remove:header.x-debug': "''" } }
  const integration = { type: 'http_proxy', uri: 'http://x.example/a', responseParameters }
  const paths = { '/a': { get: { 'x-amazon-apigateway-integration': integration } } }
  const output = imported({ ...V3, paths })
  expect(output.losses).toMatchObject([{ place: expect.stringContaining('responseParameters') }])
  expect(JSON.stringify(specOf(output))).toContain('"status":503')
})
