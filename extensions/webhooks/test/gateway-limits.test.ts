// @module-tag slow
import { json } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import { SILENT } from '#shared/base/logger.ts'
import { TARGET_DENIED } from '#shared/net/target-guard.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { until } from '#test/kit/until.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'

const UPSTREAM = targets('http://127.0.0.2:9')

/** Starts a node, a gateway, and a receiver of events. */
async function start(more: Partial<GatewayOptions>) {
  const heard: object[] = []
  const warnings: string[] = []
  const hook = await startTarget((request, response) => {
    void json(request).then((body) => {
      heard.push(...(body as { events: object[] }).events)
      return response.end()
    })
  })
  const node = await WatchedNode.start()
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: [node.url],
      dataDir: temporaryFolder(),
      workers: 1,
      ...ports,
      ...more,
    },
    { ...SILENT, warn: (_about, text) => warnings.push(text) },
  )
  onTestFinished(async () => {
    await gateway.stop()
    await Promise.all([node.close(), hook.close()])
  })
  const get = async (headers: Record<string, string>) =>
    (await fetch(`http://127.0.0.1:${gateway.httpPort}/`, { headers })).text()
  return { node, hook, heard, warnings, get }
}

test('a Webhook learns that the counters of rate limits are full', async () => {
  const { node, hook, heard, get } = await start({ limitCounters: 64 })
  const limits = [{ name: 'few', limit: 3, window: '1h', by: { header: 'x-tenant' } }]
  await node.apply(api('a', '/', UPSTREAM, { plugins: { 'rate-limit': { limits } } }), {
    kind: 'Webhook',
    name: 'w',
    spec: { url: hook.url, events: ['counters-full'] },
  })
  for (let at = 0; at < 100; at++) await get({ 'x-tenant': `t${at}` })
  const [event] = await until('the event', () => heard.length > 0 && heard)
  expect(event).toMatchObject({ event: 'counters-full', table: 'limits' })
})

test('events are not sent to a denied address', async () => {
  const { node, hook, warnings, get } = await start({ network: { denyTargets: ['127.0.0.1'] } })
  await node.apply(api('a', '/', UPSTREAM, { plugins: { 'key-auth': {} } }), {
    kind: 'Webhook',
    name: 'w',
    spec: { url: hook.url, events: ['auth-failed'] },
  })
  await get({ 'x-api-key': 'wrong' })
  await until('the warning', () => warnings.includes(TARGET_DENIED))
  expect(hook.requests).toEqual([])
})
