// Goal: the leader keeps the accounts of developers by the rules of their portal, whatever a gateway asks for. Method: three nodes. The
// tests call a follower as a gateway does, and use the keys on a real gateway.
// @module-tag slow
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { ANALYTICS } from '#extensions/analytics/test/store/store-options.ts'
import { call } from '#test/conformance/api-client.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { refusal, TestPortal } from './leader.ts'

let cluster: Cluster
let gateway: RunningGateway
let url: string

beforeAll(async () => {
  cluster = await startCluster(3, ({ name }) => (name === 'n3' ? { analytics: ANALYTICS } : {}))
  url = cluster.url(1)
  const spec = { routes: [{ path: '/' }], plugins: { 'key-auth': {}, reply: { status: 200 } } }
  await call(url, 'PUT /v1/apis/shop', { json: { spec } })
  const addresses = { http: '127.0.0.1:0', status: '127.0.0.1:0', controlUrls: [cluster.url(2)] }
  gateway = await startGateway(
    { name: 'gw', dataDir: temporaryFolder(), workers: 1, drainMs: 0, ...addresses },
    SILENT,
  )
})

afterAll(async () => {
  await gateway.stop()
  await cluster.close()
})

async function statusWith(key: string, path = '/'): Promise<number> {
  await cluster.settled()
  const { revision } = cluster.node(0).plane.state
  await expect
    .poll(async () => (await call(url, 'GET /v1/gateways')).body.items[0]?.revision)
    .toBeGreaterThanOrEqual(revision)
  const response = await fetch(`http://127.0.0.1:${gateway.httpPort}${path}`, {
    headers: { 'x-api-key': key },
  })
  await response.arrayBuffer()
  return response.status
}

/** Changes the only Consumer of a portal, as an operator does. */
async function edit(portal: TestPortal, change: object): Promise<void> {
  const [{ name, labels, spec }] = await portal.consumers()
  expect(
    (
      await call(url, `PUT /v1/consumers/${name}`, {
        json: { labels, spec: { ...spec, ...change } },
      })
    ).status,
  ).toBe(200)
}

const revision = () => cluster.node(0).plane.state.revision

describe('a sign-up', () => {
  test('writes nothing until a Plan is chosen, and then the account and its key in one revision', async () => {
    const portal = await TestPortal.open(url)
    const before = revision()
    const ann = await portal.logIn('Ann@example.com')
    expect(await ann.change({ type: 'create-key', key: '' })).toEqual(refusal(403, 'need a plan'))
    expect(await ann.choose('plus')).toEqual(refusal(400, 'terms'))
    expect(await ann.choose('internal')).toEqual(refusal(404))
    expect(revision()).toBe(before)

    await ann.choose('plus', { acceptsTerms: true })
    expect(revision()).toBe(before + 1)
    expect(await statusWith(ann.secret)).toBe(200)
    const metadata = {
      email: 'ann@example.com',
      'portal.terms': expect.stringMatching(/^plus sha256:/),
    }
    expect(await portal.consumers()).toMatchObject([
      { spec: { plans: ['plus'], emailVerified: true, metadata } },
    ])
    await expect.poll(() => portal.notices()).toEqual(['Welcome to Example APIs'])
    expect(JSON.stringify([portal.mails, await ann.show()])).not.toContain(ann.secret)
  })

  test('for a Plan that needs approval gives no key until an operator approves it', async () => {
    const portal = await TestPortal.open(url)
    const ann = await portal.logIn('ann@example.com')
    await ann.choose('business', { note: 'See\n\u001bhttps://evil.example' })
    expect(ann).toMatchObject({ secret: '', account: { plans: [], pending: 'business' } })
    expect(await ann.change({ type: 'create-key', key: '' })).toEqual(refusal(403))
    const queue = async () =>
      (await call(url, 'GET /v1/portal/requests')).body.items.filter(
        (each: { portal: string }) => each.portal === portal.name,
      )
    expect(await queue()).toMatchObject([
      { email: 'ann@example.com', plan: 'business', note: 'See https://evil.example' },
    ])
    const [{ consumer }] = await queue()
    const decide = async (how: string, json = {}) =>
      (await call(url, `POST /v1/portal/requests/${consumer}/${how}`, { json })).status

    expect([
      await decide('approve', { plan: 'plus' }),
      await decide('approve?dryRun=true'),
      await decide('reject'),
      await decide('approve'),
    ]).toEqual([412, 200, 200, 404])
    await ann.show()
    await ann.choose('business')
    expect(await decide('approve', { plan: 'business' })).toBe(200)
    await ann.show()
    await ann.change({ type: 'create-key', key: 'laptop' })
    expect(await statusWith(ann.secret)).toBe(200)
    expect(await queue()).toEqual([])
    await expect
      .poll(() => portal.notices())
      .toEqual(['declined', 'approved'].map((word) => `Your request at Example APIs was ${word}`))
    expect(JSON.stringify(portal.mails)).not.toContain('evil')
  })

  test('with the form of API Umbrella gives a key after the confirmation, and leaves existing accounts alone', async () => {
    const portal = await TestPortal.open(url, { apiUmbrella: { plan: 'free' } })
    const send = async (firstName: string) => {
      const details = {
        firstName,
        lastName: 'Lee',
        website: 'https://evil.example',
        note: '',
        source: 'web',
      }
      await portal.visit({ type: 'send-form', email: 'ann@example.com', details })
      return portal.lastCode()
    }
    const code = await send('Ann')
    expect(await portal.consumers()).toEqual([])
    expect(await portal.visit({ type: 'confirm', ...code })).toMatchObject({
      secret: expect.stringMatching(/^rwk_/),
    })
    expect(await portal.visit({ type: 'confirm', ...(await send('Eve')) })).not.toHaveProperty(
      'secret',
    )
    expect(await portal.consumers()).toMatchObject([
      { spec: { plans: ['free'], metadata: { firstName: 'Ann' } } },
    ])
    expect(JSON.stringify(portal.mails)).not.toContain('evil')
  })
})

test('one mailbox is one account, and another spelling cannot take it over', async () => {
  const portal = await TestPortal.open(url)
  const early = await portal.logIn('ann+eve@example.com')
  const ann = await portal.signUp('ann@example.com')
  expect(await early.show()).toEqual(refusal(401))
  expect((await portal.logIn('ann+2@example.com')).account).toEqual(ann.account)
  expect(portal.mails.findLast(({ subject }) => subject.includes('code'))?.to).toBe(
    'ann@example.com',
  )
})

test('keys are rotated with a grace period, replaced at once, and revoked', async () => {
  const portal = await TestPortal.open(url, { keys: { max: 1, lifetime: '30d' } })
  const ann = await portal.signUp('ann@example.com', 'free')
  const first = ann.secret
  expect(await ann.change({ type: 'create-key', key: '' })).toEqual(refusal(409, 'can have 1 key'))
  await ann.change({ type: 'rotate-key', key: 'key-1' })
  const second = ann.secret
  const days = ann.account.keys.map(({ expiresAt }) =>
    Math.round((Date.parse(expiresAt ?? '') - Date.now()) / 86_400_000),
  )
  expect(days).toEqual([1, 30])
  expect([await statusWith(first), await statusWith(second)]).toEqual([200, 200])
  await ann.change({ type: 'replace-key', key: ann.account.keys[1]?.name ?? '' })
  expect([await statusWith(second), await statusWith(ann.secret)]).toEqual([401, 200])
  for (const { name } of ann.account.keys) await ann.change({ type: 'revoke-key', key: name })
  expect([await statusWith(first), await statusWith(ann.secret)]).toEqual([401, 401])
})

test('a form that is sent twice changes the account once', async () => {
  const portal = await TestPortal.open(url)
  const ann = await portal.signUp('ann@example.com')
  const results = await Promise.all([1, 2].map(() => ann.change({ type: 'create-key', key: '' })))
  expect(results.map(({ type }) => type).sort()).toEqual(['account', 'refused'])
  expect(ann.account.keys).toHaveLength(2)
})

test('a developer cannot leave an assigned Plan or a suspension, but can always revoke a key', async () => {
  const portal = await TestPortal.open(url)
  const ann = await portal.signUp('ann@example.com')
  await edit(portal, { plans: ['internal'] })
  await ann.show()
  expect(await ann.choose('free')).toEqual(refusal(403, 'assigned'))

  await edit(portal, { enabled: false })
  await ann.show()
  expect(await ann.change({ type: 'delete-account' })).toEqual(refusal(403, 'suspended'))
  expect(await ann.change({ type: 'rotate-key', key: 'key-1' })).toEqual(refusal(403, 'suspended'))
  expect(await ann.change({ type: 'revoke-key', key: 'key-1' })).toMatchObject({
    account: { keys: [] },
  })
})

test('a session ends with a logout or a deletion, and is valid only at its portal', async () => {
  const [portal, other] = [await TestPortal.open(url), await TestPortal.open(url)]
  const ann = await portal.signUp('ann@example.com')
  expect(await other.visit({ type: 'show', session: ann.session })).toEqual(refusal(401))
  expect(await portal.visit({ type: 'show', session: `${ann.session}A` })).toEqual(refusal(401))
  const again = await portal.logIn('ann@example.com')
  await portal.visit({ type: 'log-out', session: again.session })
  expect(await again.show()).toEqual(refusal(401))
  await ann.change({ type: 'delete-account' })
  expect([await ann.show(), await portal.consumers(), await statusWith(ann.secret)]).toEqual([
    refusal(401),
    [],
    401,
  ])
})

test('a developer sees their own usage and errors, and gets mail at 80 % and 100 % of a quota', async () => {
  const portal = await TestPortal.open(url, {
    mail: { templates: { quota: { subject: '{{percent}} of {{limit}}' } } },
  })
  const [ann, bob] = [
    await portal.signUp('ann@example.com'),
    await portal.signUp('bob@example.com'),
  ]
  await statusWith(bob.secret)
  const notices = () => portal.notices().filter((subject) => !subject.startsWith('Welcome'))
  for (let count = 0; count < 8; count++) await statusWith(ann.secret)
  await expect.poll(notices).toEqual(['80 of 10'])
  for (let count = 0; count < 2; count++) await statusWith(ann.secret)
  expect(await statusWith(ann.secret, '/of-ann')).toBe(429)
  await expect.poll(notices).toEqual(['80 of 10', '100 of 10'])

  // A developer's views of the traffic are limited, so the test waits as an operator.
  await expect
    .poll(
      async () => (await call(url, 'GET /v1/analytics/requests?filter=path:/of-ann')).body.items,
    )
    .toHaveLength(1)
  const errors = [{ path: '/of-ann', status: 429, code: 'OVER_QUOTA' }]
  const days = [{ day: expect.stringMatching(/^\d{4}-\d\d-\d\d$/) }]
  expect(await ann.show()).toMatchObject({
    usage: { quotas: [{ name: 'monthly', used: 10, limit: 10 }], traffic: { errors } },
  })
  expect(await bob.show()).toMatchObject({
    usage: { quotas: [{ used: 1 }], traffic: { days, errors: [] } },
  })

  await ann.change({ type: 'delete-account' })
  expect(await (await portal.signUp('ann@example.com')).show()).toMatchObject({
    usage: { quotas: [{ used: 10 }], traffic: { errors: [] } },
  })
})

test('a rollback and a replacement of the config leave developers alone', async () => {
  const portal = await TestPortal.open(url)
  const before = revision()
  const { definitions } = (await call(url, 'GET /v1/config')).body
  const ann = await portal.signUp('ann@example.com')
  expect(
    (await call(url, 'POST /v1/rollback', { json: { revision: before, access: true } })).status,
  ).toBe(200)
  const kept = definitions
    .filter(({ kind }: { kind: string }) => kind !== 'Consumer')
    .map(({ kind, name, spec }: Record<string, unknown>) => ({ kind, name, spec }))
  expect((await call(url, 'PUT /v1/config', { json: { definitions: kept } })).status).toBe(200)
  expect(await statusWith(ann.secret)).toBe(200)
})

test('a new leader accepts sessions, continues the daily cap, and warns once about a key that expires', async () => {
  const portal = await TestPortal.open(url, { limits: { signUpsPerDay: 2 } })
  const ann = await portal.signUp('ann@example.com')
  const [{ spec }] = await portal.consumers()
  const key = {
    ...spec.credentials.keys[0],
    createdAt: '2020-01-01T00:00:00Z',
    expiresAt: new Date(Date.now() + 86_400_000).toISOString(),
  }
  await edit(portal, { credentials: { keys: [key] } })
  const warnings = () => portal.mails.filter(({ subject }) => subject.includes('expires'))

  await cluster.lead(2)
  await expect
    .poll(async () => (await portal.consumers())[0].spec.metadata['portal.warned'])
    .toBe(key.lastFour)
  expect(warnings()).toMatchObject([
    { to: 'ann@example.com', text: expect.stringContaining(`ends in ${key.lastFour}`) },
  ])
  expect(await ann.show()).toMatchObject({ type: 'account' })
  await portal.signUp('bob@example.com')
  expect(await (await portal.logIn('cy@example.com')).choose('free')).toEqual(
    refusal(429, 'no more sign-ups'),
  )
  await cluster.lead(0)
})
