// Goal: operators learn of sign-ups, decide on requests, and stay in charge of developers. Method: a real node, the command line, and a
// server that receives Webhook calls.
// @module-tag slow
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { portal as manifest } from '../manifest.ts'
import { CommandBench } from '#test/cli/command-bench.ts'
import { call } from '#test/conformance/api-client.ts'
import { TestPortal } from './leader.ts'

let bench: CommandBench

beforeAll(async () => {
  bench = await CommandBench.open()
})

afterAll(() => bench.close())

test('the command line lists, approves and rejects requests', async () => {
  const [portal, other] = [await TestPortal.open(bench.url), await TestPortal.open(bench.url)]
  expect((await bench.run('consumer approvals')).said).toContain('no request is waiting')
  const ann = await portal.signUp('ann@example.com', 'business')
  const [{ name, labels, spec }] = await portal.consumers()
  // The leader removes these characters too, but a Consumer may come from elsewhere.
  const metadata = { ...spec.metadata, note: 'a\u202eb\u009b2Jc' }
  const edit = await call(bench.url, `PUT /v1/consumers/${name}`, {
    json: { labels, spec: { ...spec, metadata } },
  })
  expect(edit.status).toBe(200)
  const bob = await portal.signUp('bob@example.com', 'business')
  await other.signUp('bob@example.com', 'business')
  expect((await bench.run('consumer approvals')).out).toMatch(
    new RegExp(`${name} +${portal.name} +ann@example.com +business +\\S+ +a\\?b\\?2Jc\n`),
  )

  expect(await bench.run('consumer approve ann@example.com --plan plus')).toMatchObject({ exit: 4 })
  expect(await bench.run('consumer approve Ann@example.com --plan business --wait')).toMatchObject({
    exit: 0,
    out: `request of Consumer/${name} approved\n`,
  })
  expect(await bench.run('consumer approve ann@example.com')).toMatchObject({ exit: 5 })
  const { exit, said } = await bench.run('consumer reject bob@example.com')
  expect(exit).toBe(2)
  for (const [each] of said.matchAll(/dev-\w+/g))
    expect(await bench.run(`consumer reject ${each}`)).toMatchObject({ exit: 0 })
  expect(await ann.show()).toMatchObject({ account: { plans: ['business'], pending: null } })
  expect(await bob.show()).toMatchObject({ account: { plans: [], pending: null } })
})

test('the command line assigns a hidden Plan to a developer, disables and deletes them', async () => {
  const portal = await TestPortal.open(bench.url)
  const ann = await portal.signUp('ann@example.com')
  const [{ name }] = await portal.consumers()
  const env = { PATH: process.env['PATH'] ?? '', VISUAL: 'sed -i s/free/internal/' }
  expect(await bench.run(`edit consumer ${name}`, { env })).toMatchObject({ exit: 0 })
  expect(await bench.run(`consumer disable ${name}`)).toMatchObject({ exit: 0 })
  expect(await ann.show()).toMatchObject({
    account: {
      plans: ['internal'],
      mayChoosePlan: false,
      isSuspended: true,
      keys: [{ isValid: true }],
    },
  })
  expect(await bench.run(`consumer delete ${name}`)).toMatchObject({ exit: 0 })
  expect(await portal.consumers()).toEqual([])
})

test('a Webhook gets sign-ups, requests and decisions even after a failure, and no sign-up as a changed definition', async () => {
  const portal = await TestPortal.open(bench.url)
  const calls: Record<string, unknown>[][] = []
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      const { events } = body as { events: Record<string, unknown>[] }
      return response.writeHead(calls.push(events) === 1 ? 500 : 204).end()
    })
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  const spec = { url, events: [...(manifest.events ?? []), 'definition-changed'] }
  await call(bench.url, 'PUT /v1/webhooks/sales', { json: { spec } })

  const ann = await portal.signUp('ann@example.com')
  await ann.choose('business', { note: 'For our shop' })
  await ann.change({ type: 'create-key', key: '' })
  await bench.run('consumer approve ann@example.com')
  await portal.signUp('bob@example.com', 'business')
  await bench.run('consumer reject bob@example.com')
  const [annIs, bobIs] = ['ann', 'bob'].map((who) => ({
    portal: portal.name,
    email: `${who}@example.com`,
  }))
  await expect
    .poll(() => calls.slice(1).flat())
    .toMatchObject([
      { event: 'portal-sign-up', ...annIs, plan: 'free', consumer: expect.stringMatching(/^dev-/) },
      { event: 'portal-request', ...annIs, plan: 'business', note: 'For our shop' },
      { event: 'definition-changed' },
      { event: 'portal-approved', ...annIs, plan: 'business' },
      { event: 'portal-sign-up', ...bobIs, plan: null },
      { event: 'portal-request', ...bobIs, plan: 'business' },
      { event: 'definition-changed' },
      { event: 'portal-rejected', ...bobIs, plan: 'business' },
    ])
  expect(calls[1]?.[0]).toEqual(calls[0]?.[0])
  expect(new Set(calls.flat().map(({ id }) => id)).size).toBe(8)
})

test('a request for a Plan that was deleted cannot be approved, but can be rejected', async () => {
  await bench.run('consumer plan create retired --api shop')
  const portal = await TestPortal.open(bench.url, {
    plans: [{ name: 'retired', access: 'approval' }],
  })
  const cy = await portal.signUp('cy@example.com', 'retired')
  expect((await call(bench.url, 'DELETE /v1/plans/retired')).status).toBe(200)
  expect((await bench.run('consumer approve cy@example.com')).said).toContain('does not exist')
  expect(await cy.show()).toMatchObject({ account: { plans: [], pending: 'retired' } })
  expect(await bench.run('consumer reject cy@example.com')).toMatchObject({ exit: 0 })
})

test.for([
  ['url', { url: 'https://developers.example.com/?from=mail' }],
  ['mail.url', { mail: { url: 'smtp://999.1.1.1' } }],
  ['mail.url', { mail: { url: 'smtps://mail%20server' } }],
] as const)('a portal whose %s cannot work is refused', async ([path, options]) => {
  await expect(TestPortal.open(bench.url, options)).rejects.toThrow(`portal.${path}"`)
})

test('a developer stays in the groups of the portal until they have a Plan, and then follows the Plan', async () => {
  const portal = await TestPortal.open(bench.url)
  const { spec } = (await call(bench.url, `GET /v1/apis/${portal.name}`)).body
  const groups = ['default', 'edge']
  await call(bench.url, `PUT /v1/apis/${portal.name}`, { json: { spec: { ...spec, groups } } })
  const groupsOfAll = async () =>
    (await portal.consumers()).map((each: { spec: { groups?: string[] } }) => each.spec.groups)
  await portal.signUp('eve@example.com', 'business')
  const dee = await portal.signUp('dee@example.com', 'business')
  expect(await groupsOfAll()).toEqual([groups, groups])
  await bench.run('consumer approve eve@example.com')
  await dee.choose('free')
  expect(await groupsOfAll()).toEqual([undefined, undefined])
})

test('developers keep their accounts when the API of their portal is renamed, twice', async () => {
  const own = await CommandBench.open()
  onTestFinished(() => own.close())
  const first = await TestPortal.open(own.url)
  const ann = await first.signUp('ann@example.com')
  await first.signUp('bob@example.com', 'business')
  const other = await TestPortal.open(own.url)
  const rename = async (portal: TestPortal): Promise<TestPortal> => {
    expect(await own.run(`delete api ${portal.name}`)).toMatchObject({ exit: 0 })
    expect((await other.logIn('ann@example.com')).account.plans).toEqual([])
    return TestPortal.open(own.url, { host: `${first.name}.test` })
  }
  const second = await rename(first)
  expect((await second.logIn('ann@example.com')).account).toEqual(ann.account)
  await second.signUp('cat@example.com')

  const third = await rename(second)
  expect((await own.run('consumer approvals')).out).toContain(third.name)
  expect(await own.run('consumer approve bob@example.com')).toMatchObject({ exit: 0 })
  expect((await third.logIn('bob@example.com')).account.plans).toEqual(['business'])
  expect((await third.logIn('cat@example.com')).account.plans).toEqual(['free'])
  const again = await third.logIn('ann@example.com')
  expect(await again.change({ type: 'create-key', key: '' })).toMatchObject({ type: 'account' })
  expect(await first.consumers()).toHaveLength(2)
  expect(await again.change({ type: 'delete-account' })).toMatchObject({ type: 'ended' })
  expect(await first.consumers()).toHaveLength(1)
})
