// Goal: visitors and gateways cannot make the leader write or send more than a portal allows. Method: call a node as a gateway does.
// @module-tag slow
import { afterAll, beforeAll, expect, test } from 'vitest'
import { call } from '#test/conformance/api-client.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { clusterForTest } from '#test/nodes/support.ts'
import { refusal, TestPortal } from './leader.ts'

let cluster: Cluster
let url: string

beforeAll(async () => {
  cluster = await startCluster(1)
  url = cluster.url(0)
})
afterAll(() => cluster.close())

const SENT = { type: 'sent', ticket: expect.stringMatching(/^[\w-]{22}$/), isPaused: false }
const PAUSED = { ...SENT, isPaused: true }

test('codes are limited by network, mailbox and domain', async () => {
  const portal = await TestPortal.open(url, {
    limits: { codesPerClientHour: 1, codesPerMailboxHour: 1, codesPerDomainDay: 2 },
  })
  expect(await portal.requestCode('ann@example.com', '2001:db8:0:1::1')).toEqual(SENT)
  expect(await portal.requestCode('bob@example.com', '2001:db8:0:2::2')).toEqual(
    refusal(429, 'your network'),
  )
  expect(await portal.requestCode('Ann+1@example.com')).toEqual(refusal(429, 'this address'))
  expect([
    await portal.requestCode('bob@example.com'),
    await portal.requestCode('cy@example.com'),
    await portal.requestCode('cy@example.org'),
  ]).toEqual([SENT, PAUSED, SENT])
  expect(portal.mails).toHaveLength(3)
})

test('a proof and a code work once, and a code ends after five guesses', async () => {
  const [portal, other] = [await TestPortal.open(url), await TestPortal.open(url)]
  const request = { type: 'send-code', email: 'ann@example.com', proof: 'once' } as const
  expect([
    await portal.visit(request),
    await portal.visit(request),
    await other.visit(request),
  ]).toEqual([SENT, refusal(400), refusal(400)])
  const confirm = { type: 'confirm', ...portal.lastCode() } as const
  expect(await other.visit(confirm)).toEqual(refusal(400))
  const results = await Promise.all([portal.visit(confirm), portal.visit(confirm)])
  expect(results.map(({ type }) => type).sort()).toEqual(['account', 'refused'])

  await portal.requestCode('ann@example.com')
  for (let guess = 0; guess < 5; guess++)
    await portal.visit({ type: 'confirm', ...portal.lastCode(), code: 'x' })
  expect(await portal.visit({ type: 'confirm', ...portal.lastCode() })).toEqual(refusal(400))
})

test('a failing mail server gives a clear message and uses up no limit, and notifications are retried', async () => {
  const portal = await TestPortal.open(url, { limits: { codesPerMailboxHour: 1, codesPerDay: 1 } })
  portal.mailStatus = 500
  expect(await portal.requestCode('ann@example.com')).toEqual(refusal(503, 'cannot send mail'))
  portal.mailStatus = 204
  const ann = await portal.logIn('ann@example.com')
  portal.mailStatus = 500
  await ann.choose('free')
  await expect
    .poll(async () => (await call(url, 'GET /metrics')).text)
    .toMatch(/portal_mails_total\{result="failed"\} [2-9]/)
  portal.mailStatus = 204
  await expect.poll(() => portal.notices()).toEqual(['Welcome to Example APIs'])
})

test('the changes of one account are limited, even across a deletion', async () => {
  const portal = await TestPortal.open(url, { limits: { changesPerAccountDay: 2 } })
  const ann = await portal.signUp('ann@example.com')
  await ann.change({ type: 'delete-account' })
  expect(await (await portal.logIn('ann@example.com')).choose('free')).toEqual(
    refusal(429, 'too many changes'),
  )
})

test('a Consumer that an operator has taken over is no longer changed by the portal', async () => {
  const portal = await TestPortal.open(url)
  const ann = await portal.signUp('ann@example.com')
  const [{ name, spec }] = await portal.consumers()
  await call(url, `PUT /v1/consumers/${name}`, { json: { spec } })
  expect(await ann.change({ type: 'create-key', key: '' })).toEqual(refusal(403))
})

test('only tokens that may write Consumers may set up a portal, and only its own gateways may use it', async (context) => {
  const guarded = clusterForTest(context)
  await guarded.found(1, { auth: 'on' })
  const as = (token: string, line: string, json: object) =>
    call(guarded.url(0), line, { json, headers: { authorization: `Bearer ${token}` } })
  const tokenOf = async (name: string, spec: object): Promise<string> =>
    (await as(guarded.adminToken, `POST /v1/tokens/${name}/issue`, { spec })).body.token
  const portal = {
    title: 'APIs',
    plans: ['free'],
    mail: { url: 'smtp://mail.example.com', from: 'api@example.com' },
  }
  const api = {
    spec: { groups: ['edge'], routes: [{ path: '/', plugins: { portal } }] },
  }
  const editor = await tokenOf('editor', { role: 'editor', kinds: ['Api'] })
  expect((await as(editor, 'PUT /v1/apis/portal', api)).text).toMatch(/Consumer/)
  expect((await as(guarded.adminToken, 'PUT /v1/apis/portal', api)).status).toBe(201)

  const statusFor = async (group: string): Promise<number> => {
    const authorization = `Bearer ${await tokenOf(group, { role: 'gateway', groups: [group] })}`
    const body = JSON.stringify({
      api: 'portal',
      client: '192.0.2.1',
      action: { type: 'show', session: '' },
    })
    const headers = { authorization, 'content-type': 'application/json' }
    return (
      await fetch(`${guarded.url(0)}/v1/gateways/${group}/portal`, {
        method: 'POST',
        headers,
        body,
      })
    ).status
  }
  expect([await statusFor('edge'), await statusFor('sidecar')]).toEqual([200, 403])
})
