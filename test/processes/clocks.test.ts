// Goal: a clock that jumps ahead and returns leaves nothing behind. Method: real processes under libfaketime.
// @module-tag processes
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { freePort } from '../free-port.ts'
import { pathOf } from '../programs.ts'
import { needs } from '../skips/needs.ts'
import { eventually } from '../kit/until.ts'
import { put } from '../kit/put.ts'
import { FakeClock } from './chaos/fake-clock.ts'
import { call, Fleet } from './processes.ts'

const KEY = 'k-0123456789'
const YEAR_SECONDS = 366 * 86_400

let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})

afterEach(async () => {
  await fleet.close()
})

/** Starts a node and a gateway. Only the gateway has the fake clock, unless `wrong` is `both`. */
async function setUp(wrong: 'gateway' | 'both') {
  const clock = new FakeClock(join(fleet.dir, 'clock'), pathOf('libfaketime'))
  await clock.set(0)
  const [apiPort, peer] = [await freePort(), `127.0.0.1:${await freePort()}`]
  const node = fleet.addNode({ apiPort, peer, options: [], env: wrong === 'both' ? clock.env : {} })
  node.start()
  await node.ready()
  await put(node.url, 'consumers/ada', {
    quotas: [{ name: 'calls', limit: 5, period: 'year' }],
    credentials: { keys: [{ name: 'main', hash: hashApiKey(KEY) }] },
  })
  const limits = [{ name: 'daily', limit: 2, window: '1d', algorithm: 'token-bucket' }]
  await put(node.url, 'apis/shop', {
    routes: [
      { path: '/quota', plugins: { 'key-auth': {}, quota: {} } },
      { path: '/limit', plugins: { 'rate-limit': { limits } } },
    ],
    upstream: { targets: [{ url: await fleet.target('a') }] },
  })
  const gateway = await fleet.gateway([], fleet.nodes, clock.env)
  await gateway.ready()
  const urls = [`${gateway.traffic}/none`, ...(wrong === 'both' ? [`${node.url}/healthz`] : [])]
  return {
    ask: async (path: string) =>
      (await call(gateway.traffic + path, 'GET', undefined, { 'x-api-key': KEY })).status,
    used: async (): Promise<number | undefined> => {
      const { body } = await call(`${node.url}/v1/consumers/ada/usage`)
      return (body['quotas'] as { usage: { used: number }[] }[])[0]?.usage[0]?.used
    },
    jump: async (seconds: number): Promise<void> => {
      await clock.set(seconds)
      for (const url of urls) {
        await eventually('the clock has jumped', async () => {
          const aheadMs = Date.parse(String((await call(url)).headers['date'])) - Date.now()
          return Math.abs(aheadMs / 1_000 - seconds) < 3_600 ? true : null
        })
      }
    },
  }
}

test.for(['gateway', 'both'] as const)(
  'quotas and limits continue after a clock was a year ahead: %s',
  needs('libfaketime'),
  async (wrong) => {
    const { ask, used, jump } = await setUp(wrong)
    expect([await ask('/quota'), await ask('/quota'), await ask('/limit')]).toEqual([200, 200, 200])
    await expect.poll(used).toBe(2)
    await jump(YEAR_SECONDS)
    expect([await ask('/quota'), await ask('/limit')]).toEqual([200, 200])
    await expect.poll(used).toBe(wrong === 'both' ? 1 : 3)
    await jump(0)
    expect(await ask('/limit')).toBe(429)
    expect(await used()).toBe(wrong === 'both' ? 2 : 3)
    await expect.poll(() => ask('/quota')).toBe(429)
    await expect.poll(used).toBeGreaterThanOrEqual(5)
  },
)
