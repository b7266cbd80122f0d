// Goal: a portal and its accounts belong to one team, and stop when that team loses what they need. Method: a real node.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { call } from '#test/conformance/api-client.ts'
import { ownedBy, team } from '#test/kit/team-definitions.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { refusal, TestPortal } from './leader.ts'

async function start() {
  const cluster = await startCluster(1)
  onTestFinished(() => cluster.close())
  const url = cluster.url(0)
  const portal = await TestPortal.open(url)
  const put = async (...definitions: readonly object[]) => {
    const operations = definitions.map((each) => ({ op: 'put', ...each }))
    const { body } = await call(url, 'POST /v1/transactions', { json: { operations } })
    expect(body.issues).toBeUndefined()
  }
  const plans = [...cluster.node(0).state.view('Plan')]
  await put(
    team('a'),
    team('b'),
    ...plans.map(({ kind, name, spec }) => ownedBy('default', { kind, name, spec }, ['a', 'b'])),
  )
  const { spec } = (await call(url, `GET /v1/apis/${portal.name}`)).body
  const giveTo = (owner: string) =>
    put(
      ownedBy(owner, {
        kind: 'Api',
        name: portal.name,
        spec: { ...spec, hosts: [`${owner}.test`] },
      }),
    )
  return { portal, put, giveTo }
}

test('another team that gets the name of a portal gets none of its accounts, sessions or codes', async () => {
  const { portal, giveTo } = await start()
  await giveTo('a')
  const first = await portal.signUp('ada@example.com')
  await portal.requestCode('bob@example.com')
  const code = portal.lastCode()
  await giveTo('b')
  expect(await first.show()).toMatchObject(refusal(401))
  expect(await portal.visit({ type: 'confirm', ...code })).toMatchObject({ type: 'refused' })
  const second = await portal.logIn('ada@example.com')
  expect(second.account).toMatchObject({ plans: [], keys: [] })
  await second.choose('free')
  const teams = (await portal.consumers()).map((each: { team: string }) => each.team)
  expect(teams.toSorted()).toEqual(['a', 'b'])
})

test('developers keep their accounts if these move to a team with the portal', async () => {
  const { portal, put, giveTo } = await start()
  const before = await portal.signUp('ada@example.com')
  const [{ kind, name, labels, spec }] = await portal.consumers()
  await giveTo('a')
  await put(ownedBy('a', { kind, name, labels, spec }))
  expect((await portal.logIn('ada@example.com')).account.keys).toEqual(before.account.keys)
})

test.for([
  ['its mail server', team('a', { targets: [] })],
  ['a Plan', { kind: 'Plan', name: 'plus', spec: { access: [{ api: 'shop' }] } }],
] as const)('a portal sends no mail once its team has lost %s', async ([, change]) => {
  const { portal, put, giveTo } = await start()
  await giveTo('a')
  await put(change)
  expect(await portal.requestCode('ada@example.com')).toMatchObject(refusal(503))
  expect(portal.mails).toEqual([])
})
