// Goal: unverified sign-ups cost the cluster no write and few mails. Method: call a node as a gateway does, from a new address each time.
// @module-tag processes
import { expect, test } from 'vitest'
import { clusterForTest } from '#test/nodes/support.ts'
import { TestPortal } from './leader.ts'

const PAUSED = { type: 'sent', ticket: expect.stringMatching(/^[\w-]{22}$/), isPaused: true }

for (const [count, tags] of [
  [300, ['smoke']],
  [10_000, []],
] as const) {
  test(
    `${count} unverified sign-ups append nothing to the log, and send no more mails than the cap`,
    { tags: [...tags] },
    async (context) => {
      const cluster = clusterForTest(context)
      await cluster.found(1)
      const portal = await TestPortal.open(cluster.url(0), { limits: { codesPerDay: 50 } })
      await portal.signUp('ann@example.com')
      await expect.poll(() => portal.mails).toHaveLength(2)
      const { commitIndex, revision } = cluster.node(0).plane.status()
      const numbers = Array(count).keys()
      const flood = async (): Promise<void> => {
        for (const at of numbers) await portal.requestCode(`bot@domain-${at}.example`)
      }
      await Promise.all(Array.from({ length: 4 }, flood))
      expect(cluster.node(0).plane.status()).toMatchObject({ commitIndex, revision })
      expect(portal.mails).toHaveLength(2 + 49)

      // The response is the same for everyone, and developers can still log in.
      expect([
        await portal.requestCode('bob@example.com'),
        await portal.requestCode('ann@example.com'),
      ]).toEqual([PAUSED, PAUSED])
      await expect
        .poll(() => portal.mails.slice(51).map(({ to }) => to))
        .toEqual(['ann@example.com'])
      expect(await portal.visit({ type: 'confirm', ...portal.lastCode() })).toMatchObject({
        account: { plans: ['free'] },
      })
    },
  )
}
