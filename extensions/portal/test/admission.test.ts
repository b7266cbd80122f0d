// Goal: a write of a portal is refused, or warned about, with the reason. Method: a real node with tokens and groups.
// @module-tag slow
import { expect, test } from 'vitest'
import { plan, start } from '#test/nodes/group-writes.ts'

const mail = { url: 'smtps://mail.test', from: 'portal@example.com' }
const plans = ['free', { name: 'internal', access: 'hidden' }]
const portal = { title: 'Portal', url: 'https://portal.test', plans, mail }
const SPEC = { routes: [{ path: '/', plugins: { portal } }] }

test('a token with groups is told why it may not write a portal', async () => {
  const { api, writeAs, editor } = await start()
  const write = writeAs(await editor('a', { groups: ['a'] }))
  expect(await write(api('portal', ['a'], SPEC))).toMatchObject({
    status: 403,
    text: expect.stringContaining('creates Consumers for all teams'),
  })
})

test('a write warns about an offered Plan that is not delivered to the groups of the portal', async () => {
  const { api, put, writeAs, editor } = await start()
  await put(...['free', 'internal'].map((name) => plan(name, { access: [{ api: 'shop' }] })))
  const { body } = await writeAs(await editor('all', {}))(api('portal', ['a'], SPEC))
  expect(body.warnings).toEqual([
    expect.stringContaining('Plan/free cannot be used with the API "portal"'),
  ])
})
