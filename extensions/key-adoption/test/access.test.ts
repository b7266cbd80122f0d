// Goal: an adopted key grants only what an admin has configured, and only in the groups of its API. Method: real nodes with tokens.
import { expect, onTestFinished, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { startGroups } from '#test/nodes/group-cluster.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'
import { team } from '#test/kit/team-definitions.ts'

const API = { hosts: ['a.test'], routes: [{ path: '/' }], upstream: 'http://127.0.0.1:9001' }
const ADOPTING = {
  'key-auth': { adopt: { url: 'http://old.test/', until: '2099-01-01T00:00:00Z' } },
}

async function start() {
  const cluster = await startCluster(1, { auth: 'on' })
  onTestFinished(() => cluster.close())
  const as = (token: string) => async (line: string, json: object) =>
    (await callAs(token, cluster.url(0), line, { json })).status
  await as(cluster.adminToken)('PUT /v1/teams/a', team('a'))
  const gateway = as(await addToken(cluster, 'g', { role: 'gateway' }))
  return {
    admin: as(cluster.adminToken),
    a: as(await addToken(cluster, 'a', { role: 'editor', team: 'a' })),
    adopt: () =>
      gateway('POST /v1/gateways/g1/adoptions', {
        api: 'shop',
        url: 'http://old.test/',
        hash: hashApiKey('old key'),
      }),
    revision: () => cluster.node(0).state.revision,
    consumers: () => [...cluster.node(0).state.view('Consumer')],
  }
}

test('a team cannot choose the labels of Consumers that Defaults adopt', async () => {
  const { a, admin, adopt, consumers } = await start()
  await admin('PUT /v1/defaults/default', { spec: { plugins: ADOPTING } })
  await a('PUT /v1/apis/shop', { labels: { tier: 'admin' }, spec: API })
  expect(await adopt()).toBe(200)
  expect(consumers().map((each) => [each.team, each.labels])).toEqual([['a', undefined]])
})

test('a team that replaces its config keeps its adopted Consumers', async () => {
  const { a, admin, adopt, consumers } = await start()
  const config = {
    definitions: [{ kind: 'Api', name: 'shop', team: 'a', spec: { ...API, plugins: ADOPTING } }],
  }
  expect([
    await admin('PUT /v1/config', config),
    await adopt(),
    await a('PUT /v1/config', config),
  ]).toEqual([200, 200, 200])
  expect(consumers()).toMatchObject([{ team: 'a' }])
})

test('an adoption conflicts only with a guarded write that changes its Consumer', async () => {
  const { admin, adopt, revision } = await start()
  const shop = { kind: 'Api', name: 'shop', spec: { ...API, plugins: ADOPTING } }
  await admin('PUT /v1/apis/shop', shop)
  await adopt()
  const ifConfigRevision = revision() - 1
  expect(await admin('PUT /v1/config', { definitions: [shop], ifConfigRevision })).toBe(412)
  const operations = [{ op: 'put', ...shop, labels: { a: 'b' } }]
  expect(await admin('POST /v1/transactions', { operations, ifConfigRevision })).toBe(200)
})

test('an API adopts keys only with Plans that its team may use', async () => {
  const { a, admin } = await start()
  const adopt = { ...ADOPTING['key-auth'].adopt, plans: ['gold'] }
  await admin('PUT /v1/plans/gold', { spec: {} })
  await admin('PUT /v1/defaults/default', { spec: { plugins: { 'key-auth': { adopt } } } })
  expect(await a('PUT /v1/apis/shop', { spec: API })).toBe(422)
  await admin('PUT /v1/plans/gold', { sharedWith: ['a'], spec: {} })
  expect(await a('PUT /v1/apis/shop', { spec: API })).toBe(201)
})

test('an adopted key is valid only in the groups of its API', async () => {
  const { api, put, as, admin, tokenOf } = await startGroups()
  const adopt = { url: 'http://old.test/', until: '2099-01-01T00:00:00Z' }
  await put(
    {
      kind: 'Defaults',
      name: 'default',
      spec: { plugins: { 'key-auth': { adopt } } },
    },
    api('of-a', ['a']),
    api('of-b', ['b']),
  )
  const adoptIn = async (group: string) => {
    const body = { api: `of-${group}`, url: adopt.url, hash: hashApiKey('old') }
    return (await as(await tokenOf(group))(`POST /v1/gateways/gw-${group}/adoptions`, body)).body
      .revision
  }
  expect([await adoptIn('a'), await adoptIn('b')]).toEqual([expect.any(Number), null])
  expect((await admin('GET /v1/consumers')).body.items).toMatchObject([{ spec: { groups: ['a'] } }])
})

test('a gateway adopts keys only for the APIs of its group', async () => {
  const { api, put, as, tokenOf } = await startGroups()
  await put(api('shop', ['a'], { plugins: ADOPTING }), api('other', ['c']))
  const adoption = { api: 'shop', url: 'http://old.test/', hash: hashApiKey('old') }
  const adoptIn = async (group: string) =>
    (await as(await tokenOf(group))(`POST /v1/gateways/gw-${group}/adoptions`, adoption)).status
  expect([await adoptIn('c'), await adoptIn('a')]).toEqual([403, 200])
})
