// Goal: a team manages its own portal. Method: a real node with tokens.
// @module-tag slow
import { expect, test } from 'vitest'
import { plan, start } from '#test/nodes/group-writes.ts'
import { MANAGED_BY_LABEL } from '#shared/definitions/managed-by.ts'
import { ownedBy, team } from '#test/kit/team-definitions.ts'

const mail = { url: 'smtps://mail.test', from: 'portal@example.com' }
const plans = ['free', { name: 'internal', access: 'hidden' }]
const portal = { title: 'Portal', url: 'https://portal.test', plans, mail }
const SPEC = { routes: [{ path: '/', plugins: { portal } }] }

test("a team's token sets up a portal with its own Plans, and decides only on its own requests", async () => {
  const { api, put, as, writeAs, editor } = await start()
  const waiting = (owner: string) => {
    const labels = {
      [MANAGED_BY_LABEL]: 'portal',
      'portal/api': 'portal',
      'portal/pending': 'free',
    }
    return ownedBy(owner, { kind: 'Consumer', name: `dev-${owner}`, labels, spec: {} })
  }
  await put(team('a', { groups: ['a'], targets: ['mail.test', '127.0.0.1'] }), team('b'))
  const token = await editor('a', { team: 'a' })
  const write = writeAs(token)
  expect((await write(api('portal', ['a'], SPEC))).text).toContain('references the Plan')
  const offered = ['free', 'internal'].map((name) => plan(name, { access: [{ api: 'shop' }] }))
  expect((await write(...offered, api('portal', ['a'], SPEC))).status).toBe(200)

  await put(waiting('a'), waiting('b'))
  expect((await as(token)('GET /v1/portal/requests')).body.items).toMatchObject([
    { consumer: 'dev-a' },
  ])
  const approve = async (name: string, by = token) =>
    (await as(by)(`POST /v1/portal/requests/${name}/approve`, {})).status
  expect([await approve('dev-b'), await approve('dev-a')]).toEqual([404, 200])
  // The Plan is not shared with the team of that Consumer.
  expect(await approve('dev-b', await editor('all', {}))).toBe(404)
})
