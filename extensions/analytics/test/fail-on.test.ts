// Goal: `diff --impact --fail-on` does not fail open: it finds lost checks without any traffic, and fails if the preview is incomplete.
// @module-tag processes
import { randomUUID } from 'node:crypto'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { encodeRecords } from '#shared/records/codec.ts'
import { raftway } from '#test/cli/terminal.ts'
import { call } from '#test/conformance/api-client.ts'
import { emptyConfig } from '#test/kit/put.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { ANALYTICS } from './store/store-options.ts'

const plugins = { 'key-auth': {} }
const ADMIN = { path: '/admin', plugins }
const ROOT = { path: '/' }
const BETA = { path: '/', headers: { beta: '1' }, plugins }
const REGEX = { path: '^/admin/[0-9]+$', match: 'regex' }

function api(routes: readonly object[], spec: object = {}, name = 'shop') {
  return {
    kind: 'Api',
    name,
    spec: { upstream: { targets: [{ url: 'http://shop' }] }, routes, ...spec },
  }
}
const defaults = (spec: object) => ({ kind: 'Defaults', name: 'default', spec })
const site = (url: string) => api([ROOT], { upstream: { targets: [{ url }] } }, 'site')

function run(url: string, line: string, definitions: readonly object[]) {
  const stdin = definitions.map((each) => JSON.stringify(each)).join('\n---\n')
  return raftway([...line.split(' '), '-f', '-', '--control', url], { stdin })
}
const gate = (url: string, ...definitions: readonly object[]) =>
  run(url, 'diff --impact --fail-on unprotected -o json', definitions)

let cluster: Cluster
beforeAll(async () => {
  cluster = await startCluster(1, { analytics: ANALYTICS })
})
afterAll(() => cluster.close())

test.each([
  ['a removed plugin', [api([ADMIN])], [api([{ path: '/admin' }])], ['/admin']],
  ['a change of Defaults', [defaults({ plugins }), api([ROOT])], [defaults({})], ['/']],
  ['a deleted route above an open one', [api([ADMIN, ROOT])], [api([ROOT])], ['/admin']],
  ['a new open route', [api([ADMIN])], [api([ADMIN, { path: '/admin/x' }])], ['/admin/x']],
  [
    'fewer methods',
    [api([ADMIN, ROOT])],
    [api([{ ...ADMIN, methods: ['GET'] }, ROOT])],
    ['/admin'],
  ],
  ['an exact match', [api([ADMIN, ROOT])], [api([{ ...ADMIN, match: 'exact' }, ROOT])], ['/admin']],
  ['a new condition', [api([ADMIN, ROOT])], [api([{ ...BETA, ...ADMIN }, ROOT])], ['/admin']],
  ['an open regex', [api([{ ...REGEX, plugins }])], [api([REGEX])], [REGEX.path]],
  ['a deleted regex', [api([{ ...REGEX, plugins }, ROOT])], [api([ROOT])], [REGEX.path]],
  [
    'a renamed parameter, on a wildcard host of another group',
    [
      api([{ path: '/a/{id}', match: 'template', plugins }], {
        hosts: ['*.a.test'],
        groups: ['b'],
      }),
    ],
    [api([{ path: '/a/{no}', match: 'template' }], { hosts: ['*.a.test'], groups: ['b'] })],
    ['/a/{id}'],
  ],
  [
    'another API with the same target',
    [api([ADMIN]), site('http://shop')],
    [api([{ path: '/b' }])],
    ['/admin'],
  ],
  [
    'another API with other targets',
    [api([ADMIN]), site('http://site')],
    [api([{ path: '/b' }])],
    [],
  ],
  [
    'a new rewrite',
    [api([ADMIN])],
    [api([ADMIN, { path: '/open', rewrite: { prefix: '/admin' } }])],
    ['/admin'],
  ],
  [
    'a rewrite to another path',
    [api([ADMIN])],
    [api([ADMIN, { path: '/open', rewrite: { prefix: '/administrators' } }])],
    [],
  ],
  ['a deleted route that nothing replaces', [api([ADMIN])], [api([{ path: '/b' }])], []],
  ['a new open route beside a protected one', [api([ADMIN])], [api([ROOT, ADMIN])], []],
  ['a check that moves to the API', [api([ADMIN])], [api([{ path: '/admin' }], { plugins })], []],
  ['a new route after a conditional one', [api([BETA, ROOT])], [api([BETA, ROOT, ADMIN])], []],
])('finds the routes that lose a check by %s', async (_name, before, after, routes) => {
  await emptyConfig(cluster.url(0))
  expect(await run(cluster.url(0), 'apply', before)).toMatchObject({ exit: 0 })
  const { exit, out } = await gate(cluster.url(0), ...after)
  expect([exit, JSON.parse(out).impact.unprotectedRoutes]).toEqual(
    routes.length === 0 ? [0, undefined] : [3, [{ api: 'shop', check: 'key-auth', routes }]],
  )
})

test('fails without analytics', async () => {
  const plain = await startCluster(1)
  onTestFinished(() => plain.close())
  const { exit, said } = await gate(plain.url(0), api([ROOT]))
  expect([exit, said]).toEqual([1, expect.stringContaining('ANALYTICS_OFF')])
})

test('fails if a node is missing, or if requests cannot be examined', async () => {
  const three = await startCluster(3, { analytics: { ...ANALYTICS, omits: ['path'] } })
  onTestFinished(() => three.close())
  const url = three.url(0)
  await run(url, 'apply', [api([ADMIN])])
  const fields = { api: 'shop', route: null, upstream: null, consumer: null, credential: null }
  await call(url, 'POST /v1/gateways/gw/records', {
    headers: { 'raftway-batch': randomUUID() },
    text: Buffer.from(encodeRecords([accessRecord({ time: Date.now() - 60_000, ...fields })])),
  })
  await three.node(2).stop()
  const { exit, out } = await gate(url, api([ADMIN, ROOT]))
  expect([exit, JSON.parse(out).failOn]).toEqual([
    1,
    {
      passed: false,
      found: [],
      incomplete: [
        expect.stringMatching(/^n3 did not send its records/),
        expect.stringMatching(/^1 request could not be examined/),
      ],
    },
  ])
})
