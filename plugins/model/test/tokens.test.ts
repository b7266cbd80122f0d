// Goal: tokens count for all gateways together, and analytics show what each team costs. Method: a real node, two gateways, and a
// stand-in for the provider whose calls use 42 tokens.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { longWindowMs } from '#test/gateway/support/long-window.ts'
import { eventually } from '#test/kit/until.ts'
import { startStandIn } from './stand-in.ts'
import { call, Fleet, type Json } from '#test/processes/processes.ts'

const LIMIT = 1_000_000

test('tokens used at one gateway count at the other, and in analytics', async () => {
  const [fleet, provider] = [new Fleet(), await startStandIn()]
  onTestFinished(async () => void (await Promise.all([fleet.close(), provider.close()])))
  await fleet.form(1, ['--analytics', 'on'])
  const node = fleet.nodes[0]?.url
  const tokens = { name: 'team', count: 'tokens', limit: LIMIT, by: { label: 'team' } }
  const plugins = {
    'key-auth': {},
    model: { prices: { small: { input: 1_000, output: 0 } } },
    'rate-limit': {
      limits: [{ ...tokens, window: `${longWindowMs()}ms`, scope: 'cluster' }],
      headers: 'x-ratelimit',
    },
    quota: { quotas: [{ ...tokens, period: 'forever' }] },
  }
  const spec = { routes: [{ path: '/' }], upstream: provider.url, plugins }
  expect((await call(`${node}/v1/apis/models`, 'PUT', { spec })).status).toBe(201)
  for (const name of ['ann', 'bob']) {
    const credentials = { keys: [{ name: 'main', hash: hashApiKey(`key-of-${name}`) }] }
    const consumer = { labels: { team: 'search' }, spec: { credentials } }
    await call(`${node}/v1/consumers/${name}`, 'PUT', consumer)
  }
  const [one, other] = [await fleet.gateway(), await fleet.gateway()]
  await Promise.all([one.ready(), other.ready()])
  const ask = (gateway: typeof one, path: string, name: string) =>
    call(`${gateway.traffic}${path}`, 'POST', { model: 'small' }, { 'x-api-key': `key-of-${name}` })

  let calls = 0
  const used = await eventually('the other gateway knows of the tokens', async () => {
    expect((await ask(one, '/v1/messages', 'ann')).status).toBe(200)
    calls += 1
    // This call uses no tokens.
    const { headers } = await ask(other, '/v1/messages/count_tokens', 'bob')
    const both = ['x-ratelimit-remaining', 'x-quota-remaining'].map(
      (name) => LIMIT - Number(headers[name]),
    )
    return both.every((each) => each > 0) ? both : null
  })
  expect(used.map((each) => each % 42)).toEqual([0, 0])

  const row = await eventually('analytics have all calls', async () => {
    const { body } = await call(`${node}/v1/analytics?by=team,model`)
    return (body['rows'] as Json[]).find(({ requests }) => requests === 2 * calls) ?? null
  })
  expect(row).toMatchObject({ team: 'search', model: 'small', inputTokens: 30 * calls })
  expect(row['cost']).toBeCloseTo(0.03 * calls, 9)
})
