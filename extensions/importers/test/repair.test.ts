// Goal: whatever a node would refuse becomes a loss, and no request gets less protection. Method: invalid definitions next to an open
// API for all paths, and requests to a gateway with the repaired result.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { checkImported } from '../command.ts'
import { importKong } from '../kong/import.ts'
import { repairRefused } from '../repair.ts'
import { PLACE, type ImportedDefinition } from '../source.ts'
import { ROUTES_PER_API_MAX } from '#shared/base/bounds.ts'
import { startOneWorker } from '#test/gateway/support/one-worker.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'
import { startTarget, type TestTarget } from '#test/gateway/support/target.ts'

let target: TestTarget

beforeAll(async () => {
  target = await startTarget((_, response) => response.end())
})

afterAll(() => target.close())

const BAD = { 'ip-allow': { networks: ['office'] } }

function api(route: object, spec: object = {}, name = 'shop'): ImportedDefinition {
  const routes = [{ path: '/shop/x', ...route, [PLACE]: 'route' }]
  const whole = { hosts: ['a.example', 'b.example'], routes, upstream: 'up', ...spec }
  return { kind: 'Api', name, spec: whole, [PLACE]: 'api' }
}

const CASES: Readonly<Record<string, readonly [string, ...ImportedDefinition[]]>> = {
  'a plugin of a route': ['route', api({ plugins: BAD })],
  'a plugin of an Api': ['api', api({}, { plugins: BAD })],
  'a rewrite': ['route', api({ rewrite: { to: '/a#b' } })],
  'an expression': ['route', api({ path: '^/shop/(?!y)x', match: 'regex' })],
  'a condition, next to a route that would then win': [
    'route',
    api({ headers: { a: { regex: '(?!b)' } }, methods: ['GET'] }),
    api({ methods: ['GET', 'PUT'], priority: 1 }, {}, 'other'),
  ],
  'an Upstream': [
    'Upstream bad',
    { kind: 'Upstream', name: 'bad', spec: { targets: [{ url: 'ftp://a' }] } },
    api({}, { upstream: 'bad' }),
  ],
  'too many routes': [
    'api',
    api(
      {},
      {
        routes: Array.from({ length: ROUTES_PER_API_MAX + 1 }, (_, at) => ({
          path: `/shop/${at}`,
        })),
      },
    ),
  ],
  'two routes for the same requests on one of two hosts': [
    'route',
    api({ plugins: { 'key-auth': {} } }),
    api({}, { hosts: ['a.example'] }, 'a-first'),
  ],
}

test.each(Object.entries(CASES))('%s', async (_, [place, ...invalid]) => {
  const upstream = { targets: [{ url: `http://${target.authority}` }] }
  const definitions = [
    { kind: 'Upstream', name: 'up', spec: upstream },
    api({ path: '/' }, {}, 'open'),
    ...invalid,
  ]
  expect(() => checkImported(definitions)).toThrow(Error)
  const output = repairRefused({ definitions, losses: [], notes: [] })
  expect(output.losses[0]?.place).toBe(place)
  const gateway = await startOneWorker(...checkImported(output.definitions))
  onTestFinished(() => gateway.stop())
  const statusOf = async (host: string, path: string): Promise<string> => {
    const head = `GET ${path} HTTP/1.1\r\nHost: ${host}\r\nA: a\r\nConnection: close\r\n\r\n`
    return (await sendRaw(gateway.port, Buffer.from(head))).slice(9, 12)
  }
  expect(await statusOf('a.example', '/shop/x')).toBe('503')
  expect(await statusOf('b.example', '/shop/x')).toBe('503')
  expect(await statusOf('a.example', '/news')).toBe('200')
})

test('the Consumers of a refused Plan are left out, because they would have no limits', () => {
  const definitions = [
    { kind: 'Plan', name: 'gold', spec: { limits: 'many' } },
    { kind: 'Consumer', name: 'ada', spec: { plans: ['gold'] } },
    { kind: 'Consumer', name: 'bob', spec: {} },
  ]
  const output = repairRefused({ definitions, losses: [], notes: [] })
  expect(output.definitions.map(({ name }) => name)).toEqual(['bob'])
})

test('a duplicate route of Kong is a note, unless it has plugins that the other one lacks', () => {
  const imported = (plugins: readonly object[]): ReturnType<typeof importKong> => {
    const routes = [{ paths: ['/a'] }, { paths: ['/a'], plugins }]
    const config = { _format_version: '3.0', services: [{ name: 'a', url: 'http://a', routes }] }
    return importKong({
      files: [{ name: 'kong.json', text: JSON.stringify(config) }],
      read: () => undefined,
      document: () => undefined,
      env: {},
      options: { defaults: false, keepErrors: false },
    })
  }
  expect(imported([]).losses).toEqual([])
  expect(imported([]).notes).toContainEqual(expect.stringContaining('services.0.routes.1'))
  expect(imported([{ name: 'key-auth' }]).losses).toMatchObject([{ place: 'services.0.routes.1' }])
})
