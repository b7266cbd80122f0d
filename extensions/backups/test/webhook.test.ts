// @module-tag slow
import { expect, test } from 'vitest'
import { until } from '#test/kit/until.ts'
import { clusterForTest } from '#test/nodes/support.ts'
import { receiver, subscribe } from '#extensions/webhooks/test/fleet-receiver.ts'

test('a Webhook is notified of a failed backup', async (context) => {
  const backups = { to: '/dev/null/backups', everyMs: 1_000 }
  const [server] = await clusterForTest(context).found(1, { backups })
  if (!server) throw new Error('no node')
  const hook = await receiver(context)
  await subscribe(server, hook.url)
  const failures = () => hook.taken.filter(({ event }) => event === 'backup-failed')
  await until(() => failures().length > 0)
  expect(failures()).toMatchObject([
    { node: 'n1', to: '/dev/null/backups', reason: expect.stringContaining('ENOTDIR') },
  ])
})
