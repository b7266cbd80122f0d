// Goal: the two sides of a rollout share no cached responses.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { startTarget } from '#test/gateway/support/target.ts'
import { start } from '#test/nodes/rollout-cluster.ts'

test('a canary neither serves nor leaves cached responses of the other side', async () => {
  const { api, put, gateway, stage, admin } = await start()
  const other = await startTarget((_request, response) => response.end('bad'))
  onTestFinished(() => other.close())
  const plugins = { cache: { defaultTtl: '5m' } }
  await put(api('old', { plugins }))
  const canary = await gateway('a')
  const change = api('old', { plugins, upstream: other.url })
  for (let round = 0; round < 2; round++) {
    const id = await stage([change])
    expect(await canary.get()).toBe('bad')
    await admin(`POST /v1/rollouts/${id}/abort?wait=applied`, {})
    expect(await canary.get()).toBe('/old/')
  }
})
