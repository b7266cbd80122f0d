// Goal: gateways do not receive the Secrets that only nodes use.
// @module-tag slow
import { expect, test } from 'vitest'
import { until } from '#test/kit/until.ts'
import { openWatch } from '#test/nodes/watches.ts'
import { secret, plan, start } from '#test/nodes/group-writes.ts'

test('a Secret that only nodes use reaches no gateway, and needs no groups', async () => {
  const { cluster, api, put, tokenOf, gateway, writeAs, editor } = await start()
  const mail = {
    url: 'smtps://mail.test',
    user: 'portal',
    from: 'portal@example.com',
    password: { secret: 's' },
  }
  const portal = { title: 'Portal', url: 'https://portal.test', plans: ['free'], mail }
  const free = plan('free', { groups: ['a'], access: [{ api: 'portal' }] })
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

  const acme = {
    agreeTerms: true,
    challenge: 'dns-01',
    dns: { url: 'https://dns.test', authorization: { secret: 's' } },
  }
  const certificate = {
    kind: 'Certificate',
    name: 'c',
    spec: { groups: ['b'], hosts: ['b.example.com'], acme },
  }
  expect((await writeAs(await editor('b', { groups: ['b'] }))(certificate)).text).toContain(
    'which may not receive it',
  )
})
