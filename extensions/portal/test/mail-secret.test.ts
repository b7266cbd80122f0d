// Goal: gateways do not receive the Secrets that only nodes use.
// @module-tag slow
import { expect, test } from 'vitest'
import { until } from '#test/kit/until.ts'
import { openWatch } from '#test/nodes/watches.ts'
import { secret, plan, start } from '#test/nodes/group-writes.ts'
import { ownedBy, team } from '#test/kit/team-definitions.ts'

test('a Secret that only nodes use reaches no gateway, and is for its own team', async () => {
  const { cluster, api, put, tokenOf, gateway, write } = await start()
  const mail = {
    url: 'smtps://mail.test',
    user: 'portal',
    from: 'portal@example.com',
    password: { secret: 's' },
  }
  const portal = { title: 'Portal', url: 'https://portal.test', plans: ['free'], mail }
  const free = plan('free', { access: [{ api: 'portal' }] })
  await put(
    secret(),
    free,
    api('portal', ['a', 'default'], { routes: [{ path: '/' }], plugins: { portal } }),
  )
  const watch = await openWatch(cluster.url(0), await tokenOf('default'), 'gateway=g')
  expect(await watch.until('snapshot-end')).not.toContain('"kind":"Secret"')
  const a = await gateway('a')
  await until('the portal', async () => String(await a.get()).includes('Portal'))
  expect((await a.status())['quarantined']).toEqual([])

  const theirs = api('theirs', ['b'], { routes: [{ path: '/' }], plugins: { portal } })
  const { body } = await write(
    team('b', { groups: ['b'], targets: ['mail.test', '127.0.0.1'] }),
    ownedBy('b', theirs),
  )
  expect(body.issues).toMatchObject([
    { message: expect.stringContaining('Plan "free", which does not exist, or is not shared') },
    { message: expect.stringContaining('Secret "s", which does not exist, or is not shared') },
  ])
})
