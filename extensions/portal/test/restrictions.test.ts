// Goal: a stranger's key opens only what operators have listed. Method: random writes of operators and actions of a developer on a node.
// @module-tag slow
import * as fc from 'fast-check'
import { randomUUID } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { call } from '#test/conformance/api-client.ts'
import { put } from '#test/kit/put.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { refusal, TestPortal, type TestDeveloper } from './leader.ts'

let cluster: Cluster
let url: string

beforeAll(async () => {
  cluster = await startCluster(1)
  url = cluster.url(0)
})
afterAll(() => cluster.close())

const MAIL = { url: 'smtp://mail.example.com', from: 'api@example.com' }
const LISTED = { access: [{ api: 'shop' }] }

function portalOffering(name: string, access: string) {
  const portal = { title: 'APIs', plans: [{ name, access }], mail: MAIL }
  const spec = { hosts: [`${name}.test`], routes: [{ path: '/', plugins: { portal } }] }
  return { op: 'put', kind: 'Api', name, spec }
}

const planWith = (name: string, spec: object) => ({ op: 'put', kind: 'Plan', name, spec })
const write = (...operations: object[]) =>
  call(url, 'POST /v1/transactions', { json: { operations } })

test.for(['open', 'approval'])('no write offers a Plan without `access` (%s)', async (access) => {
  const [a, b, c] = [`a-${access}`, `b-${access}`, `c-${access}`]
  const refused = { status: 422, text: expect.stringContaining('access: [{api: NAME}]') }
  expect(await write(portalOffering(a, access), planWith(a, {}))).toMatchObject(refused)
  expect((await write(planWith(a, {}), portalOffering(a, 'hidden'))).status).toBe(200)
  expect(await write(portalOffering(a, access))).toMatchObject(refused)
  expect((await write(portalOffering(a, access), planWith(a, LISTED))).status).toBe(200)
  expect(await write(planWith(a, {}))).toMatchObject(refused)
  expect((await write(portalOffering(b, access))).status).toBe(200)
  expect(await write(planWith(b, {}))).toMatchObject(refused)

  // Canaries serve a staged change together with whatever is written meanwhile.
  await write(planWith(c, LISTED), portalOffering(c, 'hidden'))
  for (const [staged, direct] of [
    [planWith(c, {}), portalOffering(c, access)],
    [portalOffering(c, access), planWith(c, {})],
  ] as const) {
    const json = { operations: [staged], steps: [50] }
    const { id } = (await call(url, 'POST /v1/rollouts', { json })).body
    expect(await write(direct)).toMatchObject(refused)
    expect((await call(url, `POST /v1/rollouts/${id}/abort`, { json: {} })).status).toBe(200)
  }
})

type Key = NonNullable<NonNullable<ConsumerSpec['credentials']>['keys']>[number]

const END = new Date(Date.now() + 10 * 86_400_000).toISOString()
const OF_KEYS = [{ apis: ['shop'] }, { enabled: false }, { expiresAt: END }]
const OF_ACCOUNT = [
  { allow: { ips: ['192.0.2.1'] } },
  { quotas: [{ name: 'monthly', limit: 1, period: 'month' }] },
  { expiresAt: END },
  { emailVerified: false },
  { plans: ['internal'] },
]
const ACTIONS = ['create-key', 'rotate-key', 'replace-key', 'revoke-key', 'sign-up-again'] as const

function consumerOf(portal: TestPortal) {
  const all = [...cluster.node(0).state.view('Consumer')]
  const [newest] = all
    .filter((each) => each.kind === 'Consumer')
    .filter(({ labels }) => labels?.['portal/api'] === portal.name)
    .sort((a, b) => b.revision - a.revision)
  if (newest === undefined) throw new Error('the portal has no developer')
  return newest
}

async function restrict(portal: TestPortal, ofKeys: object, ofAccount: object): Promise<void> {
  const { name, labels, spec } = consumerOf(portal)
  const keys = spec.credentials?.keys?.map((key) => ({ ...key, ...ofKeys }))
  const changed = { ...spec, ...ofAccount, credentials: { keys } }
  await put(url, `consumers/${name}`, changed, { labels: { ...labels, tier: 'watched' } })
}

async function signUpAgain(portal: TestPortal, before: TestDeveloper): Promise<TestDeveloper> {
  expect(await before.change({ type: 'delete-account' })).toEqual({ type: 'ended' })
  const developer = await portal.logIn(before.account.email)
  await developer.choose('free')
  return developer
}

test('the restrictions of an operator survive whatever the developer does', async () => {
  const limits = { codesPerMailboxHour: 100 }
  const portals = [
    await TestPortal.open(url, { limits }),
    await TestPortal.open(url, { limits, keys: { lifetime: '5d' } }),
  ]
  const steps = fc.array(fc.tuple(fc.constantFrom(...ACTIONS), fc.nat(3)), { maxLength: 6 })
  const cases = [
    fc.constantFrom(...portals),
    fc.subarray(OF_KEYS),
    fc.subarray(OF_ACCOUNT),
  ] as const
  const property = fc.asyncProperty(...cases, steps, async (portal, keyParts, parts, actions) => {
    const ofKeys: Partial<Key> = Object.assign({}, ...keyParts)
    const ofAccount: object = Object.assign({}, ...parts)
    let developer = await portal.signUp(`${randomUUID()}@example.com`)
    const { name } = consumerOf(portal)
    await restrict(portal, ofKeys, ofAccount)
    await developer.show()
    for (const [type, at] of actions) {
      const { keys } = developer.account
      const key = type === 'create-key' ? '' : (keys[at % keys.length]?.name ?? '')
      if (type === 'sign-up-again') developer = await signUpAgain(portal, developer)
      else await developer.change({ type, key })
      const consumer = consumerOf(portal)
      expect(consumer).toMatchObject({ name, labels: { tier: 'watched' }, spec: ofAccount })
      for (const each of consumer.spec.credentials?.keys ?? []) {
        expect([each.apis, each.enabled]).toEqual([ofKeys.apis, ofKeys.enabled])
        expect((each.expiresAt ?? 'never') <= (ofKeys.expiresAt ?? 'never')).toBe(true)
      }
    }
  })
  await fc.assert(property, { numRuns: 40 })
})

test('the expiries that the portal sets itself restrict no later key', async () => {
  const portal = await TestPortal.open(url)
  const ann = await portal.signUp('ann@example.com')
  await ann.change({ type: 'rotate-key', key: 'key-1' })
  await ann.change({ type: 'revoke-key', key: 'key-2' })
  await ann.change({ type: 'create-key', key: 'new' })
  expect(ann.account.keys).toMatchObject([{ name: 'key-1' }, { name: 'new', expiresAt: null }])
  await ann.change({ type: 'delete-account' })
  expect(await portal.consumers()).toEqual([])
})

test('a deleted account with restrictions keeps no key and no personal data, and only its address continues it', async () => {
  const portal = await TestPortal.open(url)
  const ann = await portal.logIn('ann@example.com')
  await ann.choose('free', { note: 'I am Ann' })
  await restrict(portal, { apis: ['shop'] }, {})
  await ann.show()
  await ann.change({ type: 'delete-account' })
  expect(JSON.stringify(consumerOf(portal).spec)).not.toMatch(/ann|credentials|plans/i)
  await portal.requestCode('ann+eve@example.com')
  expect(await portal.visit({ type: 'confirm', ...portal.lastCode() })).toEqual(refusal(403))
  expect((await portal.signUp('ann@example.com')).secret).toMatch(/^rwk_/)
})
