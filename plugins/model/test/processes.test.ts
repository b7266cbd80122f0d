// Goal: a budget holds across gateways and restarts, and people see it in the unit of the prices. Method: a real node, two gateways,
// and a stand-in for the provider whose calls cost 0.00002.
// @module-tag processes
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { longWindowMs } from '#test/gateway/support/long-window.ts'
import { put } from '#test/kit/put.ts'
import { startStandIn } from './stand-in.ts'
import { call, Fleet, type Process } from '#test/processes/processes.ts'

test('a budget of a team counts at all gateways, alerts, survives a restart, and can be topped up', async () => {
  const [fleet, provider] = [new Fleet(), await startStandIn()]
  const alerts: unknown[] = []
  const hook = createServer((request, response) => {
    void json(request).then((alert) => response.end(String(alerts.push(alert))))
  })
  await once(hook.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(async () => void (await Promise.all([fleet.close(), provider.close()])))
  onTestFinished(() => hook.close().closeAllConnections())
  await fleet.form(1)
  const [node] = fleet.nodes
  const url = node?.url ?? ''
  const shared = { name: 'team', count: 'cost', by: { label: 'team' } }
  const alertUrl = `http://127.0.0.1:${(hook.address() as AddressInfo).port}`
  await put(url, 'plans/budget', {
    limits: [
      {
        name: 'own',
        count: 'cost',
        limit: 9_000_000,
        window: `${longWindowMs()}ms`,
        scope: 'cluster',
      },
    ],
    quotas: [
      { ...shared, limit: 0.000_04, period: 'forever', alerts: { percents: [100], url: alertUrl } },
    ],
  })
  const model = { prices: { small: { input: 0.4, output: 2 / 3 } } }
  const routes = [{ path: '/' }, { path: '/usage', plugins: { usage: {}, model: false } }]
  await put(url, 'apis/models', {
    routes,
    upstream: provider.url,
    plugins: { 'key-auth': {}, model },
  })
  const spec = {
    plans: ['budget'],
    credentials: { keys: [{ name: 'main', hash: hashApiKey('key-of-ann') }] },
  }
  await call(`${url}/v1/consumers/ann`, 'PUT', { labels: { team: 'search' }, spec })
  const [one, other] = [await fleet.gateway(), await fleet.gateway()]
  await Promise.all([one.ready(), other.ready()])
  const key = { 'x-api-key': 'key-of-ann' }
  const ask = async ({ traffic }: Pick<typeof one, 'traffic'>, path = '') =>
    (await call(`${traffic}/v1/messages${path}`, 'POST', { model: 'small' }, key)).status
  const usage = async () => (await call(`${url}/v1/consumers/ann/usage`)).body

  expect([await ask(one), await ask(other)]).toEqual([200, 200])
  await expect
    .poll(() => alerts)
    .toMatchObject([{ count: 'cost', limit: 0.000_04, used: 0.000_04 }])
  await expect.poll(() => ask(one, '/count_tokens')).toBe(429)
  await expect
    .poll(async () => (await call(`${one.traffic}/usage`, 'GET', undefined, key)).body)
    .toMatchObject({ limits: [{ left: 8_999_999.999_96 }] })

  await restart(node)
  await expect.poll(usage).toMatchObject({ quotas: [{ usage: [{ used: 0.000_04, left: 0 }] }] })
  const topUp = `${url}/v1/consumers/ann/quotas/team:team=search/top-up`
  await expect
    .poll(async () => (await call(topUp, 'POST', { amount: 0.5 })).body)
    .toMatchObject({ used: -0.499_96 })
  await expect.poll(() => ask(one, '/count_tokens')).toBe(200)
  expect((await call(`${one.traffic}/usage`, 'GET', undefined, key)).body).toMatchObject({
    limits: [{ limit: 9_000_000, count: 'cost' }],
    quotas: [{ limit: 0.000_04, used: -0.499_96, left: 0.5 }],
  })
})

async function restart(node: Process | undefined): Promise<void> {
  await node?.kill('SIGKILL')
  node?.start()
  await node?.ready()
}
