// Goal: users can see what is left of a Consumer's rate limits, which only gateways know. Method: real nodes, gateways
// connected to different nodes, and the real command.
// @module-tag slow
import { afterEach, beforeEach, expect, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { raftway } from '#test/cli/terminal.ts'
import { eventually } from '#test/kit/until.ts'
import { put } from '#test/kit/put.ts'
import { call, Fleet } from '#test/processes/processes.ts'

const KEY = 'k-0123456789'

let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})

afterEach(async () => {
  await fleet.close()
})

async function usage(url: string): Promise<string> {
  const { exit, out, said } = await raftway(['consumer', 'usage', 'ada'], {
    env: { RAFTWAY_CONTROL: url },
  })
  if (exit !== 0) throw new Error(said)
  return out
}

test('the remaining count of each limit is shown per gateway or in total, whichever node is queried', async () => {
  await fleet.form(3)
  const [url = '', other = ''] = fleet.nodes.map((node) => node.url)
  const each = { name: 'each', limit: 100, window: '1d' }
  const all = { name: 'all', limit: 1_000, window: '1d', scope: 'cluster' }
  const shop = { name: 'shop', limit: 50, window: '1d', scope: 'worker' }
  await put(url, 'plans/gold', { limits: [each, all] })
  const keys = [{ name: 'main', hash: hashApiKey(KEY) }]
  await put(url, 'consumers/ada', { plans: ['gold'], credentials: { keys } })
  await put(url, 'apis/shop', {
    routes: [{ path: '/' }],
    upstream: { targets: [{ url: await fleet.target('a') }] },
    plugins: { 'key-auth': {}, 'rate-limit': { limits: [shop] } },
  })
  // Each gateway knows one node. Two gateways on the same node would be rebalanced, and one would be disconnected briefly.
  const gateways = [
    await fleet.gateway([], fleet.nodes.slice(0, 1)),
    await fleet.gateway([], fleet.nodes.slice(1, 2)),
  ]
  await Promise.all(gateways.map((gateway) => gateway.ready()))
  await fleet.connected(2)
  for (const gateway of [gateways[0], gateways[0], gateways[0], gateways[1]]) {
    const { status } = await call(gateway?.traffic ?? '', 'GET', undefined, { 'x-api-key': KEY })
    expect(status).toBe(200)
  }

  await eventually('every gateway has heard of all', async () => {
    const out = await usage(url)
    return /^all +1000 +1d +4 +996 +\d+[dhms] +all +plan gold$/m.test(out) ? true : null
  })
  for (const node of [url, other]) {
    const out = await usage(node)
    expect(out).toMatch(/^each +100 +1d +3 +97 +\d+[dhms] +gw1 +plan gold$/m)
    expect(out).toMatch(/^each +100 +1d +1 +99 +\d+[dhms] +gw2 +plan gold$/m)
    expect(out).toMatch(/^shop +50 +1d +shop +3 +47 +\d+[dhms] +gw1 worker 0 +api shop$/m)
    expect(out).not.toContain('no response')
  }

  // The command does not wait for a paused gateway, and still lists a missing one.
  gateways[1]?.signal('SIGSTOP')
  expect(await usage(other)).toMatch(/^no response from gw2 \(release \S+\): /m)
  await gateways[1]?.kill('SIGKILL')
  await eventually('its end is known', async () =>
    (await usage(url)).includes('gw2 (not connected)') ? true : null,
  )
  expect(await usage(url)).toMatch(/^each +100 +1d +3 +97 +\d+[dhms] +gw1 +plan gold$/m)
})
