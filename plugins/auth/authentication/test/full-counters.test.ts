// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'

test('guessing is limited even if the rate limit counters are full', async () => {
  const node = await WatchedNode.start()
  onTestFinished(() => node.close())
  const gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: [node.url],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: temporaryFolder(),
      workers: 2,
      drainMs: 1_000,
      limitCounters: 64,
      network: { trustedProxies: ['127.0.0.1'] },
    },
    SILENT,
  )
  onTestFinished(() => gateway.stop())
  const upstream = targets('http://127.0.0.1:9')
  const limits = [{ name: 'few', limit: 3, window: '1h', by: { header: 'x-tenant' } }]
  await node.apply(
    api('tenants', '/tenants', upstream, {
      plugins: { 'rate-limit': { limits }, reply: { status: 200 } },
    }),
    api('callers', '/callers', upstream, { plugins: { 'key-auth': {} } }),
  )
  async function statusOf(path: string, name: string, value: string, from = '192.0.2.1') {
    const headers = { [name]: value, 'x-forwarded-for': from }
    const response = await fetch(`http://127.0.0.1:${gateway.httpPort}${path}`, { headers })
    await response.arrayBuffer()
    return response.status
  }
  for (let i = 0; i < 500; i++) await statusOf('/tenants', 'x-tenant', `t${i}`)
  const guesses = await Promise.all(
    Array.from({ length: 40 }, (_, i) => statusOf('/callers', 'x-api-key', `guess${i}`)),
  )
  // 20 per minute, and some are refilled meanwhile.
  expect(guesses.filter((status) => status === 429).length).toBeGreaterThan(15)
  expect(await statusOf('/callers', 'x-api-key', 'guess', '192.0.2.2')).toBe(401)
})
