// Goal: a purge reaches only the groups of its API, and a token purges only what it may write. Method: real nodes and gateways.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { missingRight } from '#control-plane/access/rights.ts'
import { ownedBy, team } from '#test/kit/team-definitions.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { withPurge } from '../purge-list.ts'
import type { PurgeSpec } from '../plugin/purge.ts'
import { hasGroup } from '#shared/base/groups.ts'
import { hashed } from '#shared/routing/groups/group-index.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { raftway } from '#test/cli/terminal.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { startGroups } from '#test/nodes/group-cluster.ts'
import { addToken } from '#test/nodes/tokens.ts'
import { openWatch } from '#test/nodes/watches.ts'
import { indexOf, storedAt } from '#test/shared/routing/group-indexes.ts'

test('no role can write a Purge as a definition', () => {
  const need = { right: 'write', kind: 'Purge' } as const
  expect(missingRight({ role: 'admin', kinds: null }, need)).toBe(
    'only POST /v1/cache/purge writes a Purge',
  )
})

test('hundreds of purges of one API reach another group only a few times, and never by name', () => {
  const api = (name: string, group: string) => ({
    kind: 'Api',
    name,
    spec: {
      groups: [group],
      routes: [{ path: '/' }],
      upstream: { targets: [{ url: 'http://127.0.0.1:9' }] },
    },
  })
  const index = indexOf([api('mine', 'a'), api('theirs', 'b')])
  let spec: PurgeSpec = { forgotten: 0, purges: [] }
  let told = 0
  for (let at = 1; at <= 450; at++) {
    spec = withPurge(spec, { api: 'theirs', tag: `t${at}` }, at)
    const definition = hashed(storedAt({ kind: 'Purge', name: 'recent', spec }, at))
    const moved = runToEnd(index.apply([{ op: 'put', definition }]))
    if (moved.some(({ after }) => hasGroup(after.groups, 'a'))) told++
    expect(JSON.stringify(index.definitionsOf('a'))).not.toContain('theirs')
    expect(JSON.stringify(index.definitionsOf('b'))).toContain(`t${at}`)
  }
  expect(told).toBe(4)
})

test('a purge concerns only the groups of its API, and others never see its name', async () => {
  const { cluster, api, put, gateway, admin, tokenOf } = await startGroups()
  const { revision: from } = await put(api('shop', ['a']), api('marker', ['b']))
  await Promise.all([gateway('a'), gateway('b')])
  const purge = async (json: object) =>
    (await admin('POST /v1/cache/purge?wait=applied', json)).body.rollout
  expect(await purge({ api: 'marker' })).toMatchObject({ gateways: 1, applied: 1 })
  expect(await purge({})).toMatchObject({ gateways: 2, applied: 2 })
  await purge({ api: 'shop', tag: 'last' })
  const token = await tokenOf('a')
  for (const query of ['', `from=${from}`]) {
    const watch = await openWatch(cluster.url(0), token, query)
    expect(await watch.until('"last"')).not.toContain('marker')
  }
})

test('the token of a team purges only its own APIs', async () => {
  const { cluster, api, put, as, admin } = await startGroups()
  await put(team('a', { groups: ['a'] }), ownedBy('a', api('shop', ['a'])), api('payroll', ['b']))
  const tokens = {
    a: await addToken(cluster, 'team-a', { role: 'editor', team: 'a' }),
    forApis: await addToken(cluster, 'apis-a', { role: 'editor', kinds: ['Api'], team: 'a' }),
    viewer: await addToken(cluster, 'sees-a', { role: 'viewer', team: 'a' }),
  }
  const purge = (who: keyof typeof tokens, json: object) =>
    as(tokens[who])('POST /v1/cache/purge', json)
  expect(await purge('a', { api: 'shop', tag: 'x' })).toMatchObject({ status: 200 })
  expect(await purge('forApis', { api: 'shop' })).toMatchObject({ status: 200 })
  expect((await purge('a', { api: 'payroll' })).body.code).toBe('DEFINITION_NOT_FOUND')
  for (const json of [{}, { tag: 'x' }, { prefix: '/' }]) {
    const { body } = await purge('a', json)
    expect(body).toMatchObject({
      status: 403,
      detail: expect.stringContaining('specify one of its APIs'),
    })
  }
  expect((await purge('viewer', { api: 'shop' })).status).toBe(403)
  await admin('POST /v1/cache/purge', { api: 'payroll' })
  expect((await as(tokens.a)('GET /v1/purges')).text).not.toContain('payroll')
})

test('an API that passes to another team does not serve the responses of the former one', async () => {
  const { api, put, gateway } = await startGroups()
  let responses = 0
  const target = await startTarget((_request, response) =>
    response.setHeader('Cache-Control', 'max-age=3600').end(String(++responses)),
  )
  onTestFinished(() => target.close())
  const shop = api('shop', ['a'], { upstream: target.url, plugins: { cache: {} } })
  await put(shop)
  const { get } = await gateway('a')
  expect([await get(), await get()]).toEqual(['1', '1'])
  await put(team('a', { groups: ['a'] }), ownedBy('a', shop))
  expect([await get(), await get()]).toEqual(['2', '2'])
})

test('purges stay when the whole config is replaced', async () => {
  const { admin } = await startGroups()
  await admin('POST /v1/cache/purge', {})
  expect((await admin('PUT /v1/config', { definitions: [] })).status).toBe(200)
  expect((await admin('GET /v1/purges')).body.items).toHaveLength(1)
})

test('the address of a node in RAFTWAY_API is not taken for the name of an API', async () => {
  const cluster = await startCluster(1)
  onTestFinished(() => cluster.close())
  const env = { RAFTWAY_API: '0.0.0.0:7400', RAFTWAY_CONTROL: cluster.url(0) }
  expect(await raftway(['cache', 'purge', '--all'], { env })).toMatchObject({ exit: 0 })
})
