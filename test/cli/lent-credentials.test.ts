// Goal: `apply` warns when an omitted line lets anyone use a credential of the gateway. Method: the command against a real node.
// @module-tag slow
import { afterAll, beforeAll, expect, test } from 'vitest'
import { emptyConfig } from '../kit/put.ts'
import { SEAL_KEYS } from '../nodes/watched-node.ts'
import { CommandBench } from './command-bench.ts'

let node: CommandBench

beforeAll(async () => {
  node = await CommandBench.open(SEAL_KEYS)
})
afterAll(() => node.close())

const targets = [{ url: 'https://bank.test' }]
const tls = { clientCertificate: { certFile: '/tls/a.crt', keyFile: '/tls/a.key' } }
const headers = { request: { set: { 'X-Key': '{{secret.bank}}' } } }
const routes = [{ path: '/' }]
const SHARED = [
  { kind: 'Secret', name: 'bank', spec: { value: 'key', hosts: ['bank.test'] } },
  { kind: 'Upstream', name: 'bank', spec: { targets, tls } },
  { kind: 'Api', name: 'inner', spec: { internal: true, routes, upstream: 'bank' } },
]

async function warningsOf(...definitions: readonly object[]): Promise<readonly string[]> {
  const stdin = definitions.map((each) => JSON.stringify(each)).join('\n---\n')
  const { exit, said } = await node.run('apply -f -', { stdin })
  expect([exit, said]).toMatchObject([0, said])
  return said.split('\n').filter((line) => line.includes('anonymous callers'))
}

const api = (spec: object) => ({ kind: 'Api', name: 'out', spec: { routes, ...spec } })
const defaults = (plugins: object) => ({ kind: 'Defaults', name: 'default', spec: { plugins } })

test.for([
  ['a client certificate', { targets, tls }, {}],
  ['a client certificate', 'bank', {}],
  ['a client certificate', { api: 'inner' }, {}],
  ['the Secret "bank"', { targets }, { headers }],
  [
    'upstream-auth',
    { targets },
    { 'upstream-auth': { aws: { service: 's3', region: 'eu-west-1' } } },
  ],
] as const)('an API that lends %s gets a warning unless it is restricted', async (row) => {
  const [words, upstream, plugins] = row
  await emptyConfig(node.url)
  const warned = [expect.stringContaining(words)]
  const withPlugins = (more: object) => api({ upstream, plugins: { ...plugins, ...more } })
  expect(await warningsOf(...SHARED, withPlugins({}))).toEqual(warned)
  expect(await warningsOf(...SHARED)).toEqual([])
  expect(await warningsOf(api({ upstream, plugins, ports: [7080] }))).toEqual([])
  expect(await warningsOf(withPlugins({ 'ip-allow': { networks: ['127.0.0.1'] } }))).toEqual([])
  expect(await warningsOf(withPlugins({ 'key-auth': {} }))).toEqual([])
  const optional = { 'key-auth': {}, authentication: { require: 'none' } }
  expect(await warningsOf(withPlugins(optional))).toEqual(warned)
  expect(await warningsOf(withPlugins({}), defaults({ 'key-auth': {} }))).toEqual([])
  expect(await warningsOf(defaults({}))).toEqual(warned)
})
