// What a team or a viewer can do to others, including through writes of an admin or a gateway.
// @module-tag slow
import '../kit/test-plugins.ts'
import { expect, onTestFinished, test } from 'vitest'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { startCluster } from './cluster.ts'
import { addToken, callAs } from './tokens.ts'
import { SEAL_KEYS } from './watched-node.ts'

const [A, B] = [{ team: 'a' }, { team: 'b' }]
const API = { routes: [{ path: '/' }], upstream: 'http://127.0.0.1:9001' }

async function start() {
  const cluster = await startCluster(1, { auth: 'on', sealKeys: SEAL_KEYS })
  onTestFinished(() => cluster.close())
  const as = (token: string) => async (line: string, json: object) =>
    (await callAs(token, cluster.url(0), line, { json })).status
  return {
    admin: as(cluster.adminToken),
    a: as(await addToken(cluster, 'a', { role: 'editor', scope: { labels: A } })),
    b: as(await addToken(cluster, 'b', { role: 'editor', scope: { labels: B } })),
  }
}

test('an admin cannot give a team a Secret whose name the API of another team uses', async () => {
  const { a, admin } = await start()
  const plugins = {
    'test-headers': {
      request: { set: { 'X-Key': '{{secret.k}}', 'X-Other': '{{secret.later}}' } },
    },
  }
  expect(await a('PUT /v1/secrets/k', { labels: A, spec: { value: 'of a' } })).toBe(201)
  expect(await admin('PUT /v1/apis/shop', { labels: A, spec: { ...API, plugins } })).toBe(201)
  expect(await admin('PUT /v1/secrets/k', { labels: B, spec: { value: 'of b' } })).toBe(422)
  expect(await admin('PUT /v1/secrets/later', { labels: B, spec: { value: 'of b' } })).toBe(403)
  expect(
    await admin('PUT /v1/secrets/later', {
      labels: B,
      spec: { value: 'shared', usableBy: { labels: A }, hosts: ['http://127.0.0.1:9001'] },
    }),
  ).toBe(201)
  expect(
    await admin('PUT /v1/secrets/k', { labels: { ...A, tier: 'gold' }, spec: { value: 'of a' } }),
  ).toBe(200)
})

test.for([{ default: true }, { hosts: ['*.shop.test'] }])(
  'a team cannot take a host from a Certificate with %j that requires client certificates',
  async (serves) => {
    const { a, admin } = await start()
    const [ours, theirs] = [await TestAuthority.make('ours'), await TestAuthority.make('theirs')]
    const clients = { mode: 'require', authorities: ours.pem }
    const guard = { ...(await ours.issue(['internal.test'])), ...serves, clients }
    expect(await admin('PUT /v1/certificates/guard', { spec: guard })).toBe(201)
    const pair = await theirs.issue(['a.shop.test'])
    const write = (by: typeof a, more: object) =>
      by('PUT /v1/certificates/team', { labels: A, spec: { ...pair, ...more } })
    const ownClients = { clients: { ...clients, authorities: theirs.pem } }
    const opening = [{}, ownClients, { ports: [8443] }, { groups: ['*'] }]
    for (const more of opening) expect(await write(a, more)).toBe(403)
    expect([await write(a, { groups: ['other'] }), await write(a, { clients })]).toEqual([201, 200])
    for (const more of opening) expect(await write(a, more)).toBe(403)

    expect([
      await write(admin, ownClients),
      await write(a, { ...ownClients, minVersion: '1.3' }),
    ]).toEqual([200, 200])
    expect(await write(a, { ...ownClients, hosts: ['a.shop.test', 'b.shop.test'] })).toBe(403)
  },
)
