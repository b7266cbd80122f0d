// Goal: a limit of scope cluster applies to all gateways together. Method: real nodes, and gateways connected to
// different nodes.
// @module-tag slow
import { afterEach, beforeEach, expect, test } from 'vitest'
import { eventually } from '#test/kit/until.ts'
import { call, Fleet } from '#test/processes/processes.ts'

const LIMIT = 1_000

let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})

afterEach(async () => {
  await fleet.close()
})

test('requests admitted by one gateway count for the others', async () => {
  await fleet.form(3)
  const [one] = fleet.nodes
  const upstream = { targets: [{ url: await fleet.target('a') }] }
  const limits = [{ name: 'all', by: 'api', limit: LIMIT, window: '1h', scope: 'cluster' }]
  await call(`${one?.url}/v1/apis/shop`, 'PUT', {
    spec: {
      routes: [{ path: '/' }],
      upstream,
      plugins: { 'rate-limit': { limits, headers: 'x-ratelimit' } },
    },
  })
  const gateways: Awaited<ReturnType<Fleet['gateway']>>[] = []
  for (const node of fleet.nodes) gateways.push(await fleet.gateway([], [node]))
  await Promise.all(gateways.map((gateway) => gateway.ready()))
  let asked = 0
  const ask = async (at: number): Promise<{ readonly status: number; readonly left: number }> => {
    asked += 1
    const { status, headers } = await call(gateways[at]?.traffic ?? '')
    return { status, left: Number(headers['x-ratelimit-remaining']) }
  }
  const isRefused = async (at: number): Promise<true | null> =>
    (await ask(at)).status === 429 ? true : null

  // The first request makes a gateway fetch the counts of the others. From then on all use the same seed for their
  // keys.
  for (const at of [1, 2]) {
    let before = LIMIT
    await eventually(`gateway ${at} counts what gateway 0 lets pass`, async () => {
      await ask(0)
      const { left } = await ask(at)
      const isMore = before - left > 1
      before = left
      return isMore ? true : null
    })
  }
  const before = asked
  let passed = 0
  while ((await ask(0)).status === 200) passed += 1
  await eventually('the second has heard of it', () => isRefused(1))
  await eventually('the third has heard of it', () => isRefused(2))
  expect(passed).toBeLessThanOrEqual(LIMIT)
  expect(passed).toBeGreaterThanOrEqual(LIMIT - before)
})
