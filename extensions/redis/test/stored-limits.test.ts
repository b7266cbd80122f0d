// @module-tag slow
/**
 * Goal: clients see correct limits when a Redis counts for all gateways. Method: workers with real sockets, and a real
 * redis-server, whose clock they use.
 */
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { limitsOf, RedisServer } from './redis-server.ts'
import { longWindowMs } from '#test/gateway/support/long-window.ts'
import { needs } from '#test/skips/needs.ts'
import { benchOf, consumer, withKey, type PluginBench } from '#test/gateway/support/plugin-bench.ts'
import { until } from '#test/kit/until.ts'

const WINDOW_MS = longWindowMs()

type Limits = NonNullable<NonNullable<PluginSet['rate-limit']>['limits']>

describe('limits that a Redis counts', needs('redis-server'), () => {
  let server: RedisServer
  const closing: (() => void)[] = []

  beforeEach(async () => {
    server = await RedisServer.open()
  })

  afterEach(async () => {
    for (const close of closing.splice(0)) close()
    await server.close()
  })

  async function gateway(
    limits: Limits,
    more: PluginSet = {},
    ...definitions: readonly DefinitionInput[]
  ): Promise<PluginBench> {
    const { limits: limitStore } = await limitsOf(server.settings)
    closing.push(() => limitStore.close())
    const plugins = { 'rate-limit': { limits, headers: 'both' as const }, ...more }
    return benchOf({ plugins }, { limitStore, epochMs: Date.now }, definitions)
  }

  const everywhere = {
    scope: 'cluster',
    algorithm: 'fixed-window',
    window: `${WINDOW_MS}ms`,
  } as const

  test('two gateways admit as many requests as one, and report the same remaining count', async () => {
    const limits: Limits = [{ name: 'all', limit: 20, by: 'api', ...everywhere }]
    const [one, other] = [await gateway(limits), await gateway(limits)]
    const answers = await Promise.all(
      Array.from({ length: 50 }, (_, at) => (at % 2 === 0 ? one : other).get()),
    )
    expect(answers.filter(({ status }) => status === 200)).toHaveLength(20)
    const left = answers.flatMap(({ head, status }) => {
      const told = /^RateLimit: "all";r=([0-9]+);t=[0-9]+\r$/m.exec(head)?.[1]
      return status === 200 ? [Number(told)] : []
    })
    expect(left.toSorted((a, b) => b - a)).toEqual(Array.from({ length: 20 }, (_, at) => 19 - at))
    const refused = answers.find(({ status }) => status === 429)
    expect(refused?.code).toBe('OVER_RATE_LIMIT')
    expect(refused?.head).toMatch(/^X-RateLimit-Remaining: 0\r$/m)
    expect(Number(/^Retry-After: ([0-9]+)\r$/m.exec(refused?.head ?? '')?.[1])).toBeGreaterThan(0)
  })

  test('with `enforce: false`, requests pass without headers, and the record has the refusal', async () => {
    const limits: Limits = [{ name: 'all', limit: 1, by: 'api', ...everywhere }]
    const tried = { 'rate-limit': { limits, enforce: false } }
    const [one, other] = [await gateway(limits, tried), await gateway(limits, tried)]
    for (const { status, head } of [await one.get(), await other.get()]) {
      expect(status).toBe(200)
      expect(head).not.toMatch(/ratelimit|retry-after/i)
    }
    await expect
      .poll(() => [one, other].map(({ worker }) => worker.allRecords()[0]?.wouldRefuse))
      .toEqual([null, 'OVER_RATE_LIMIT'])
    expect((await (await gateway(limits)).get()).status).toBe(200)
  })

  test('a request refused by the store does not count here, and vice versa', async () => {
    const here = {
      name: 'here',
      limit: 5,
      window: `${WINDOW_MS}ms`,
      algorithm: 'fixed-window',
    } as const
    const limits: Limits = [here, { name: 'all', limit: 3, ...everywhere }]
    const bench = await gateway(limits)
    const told: (string | undefined)[] = []
    for (let i = 0; i < 5; i++) {
      const { status, head } = await bench.get()
      told.push(`${status} ${/^RateLimit: (.*)\r$/m.exec(head)?.[1]?.replaceAll(/;t=[0-9]+/g, '')}`)
    }
    expect(told).toEqual([
      '200 "here";r=4, "all";r=2',
      '200 "here";r=3, "all";r=1',
      '200 "here";r=2, "all";r=0',
      '429 "here";r=2, "all";r=0',
      '429 "here";r=2, "all";r=0',
    ])
    await server.client.flushall()
    for (const status of [200, 200, 429, 429]) expect((await bench.get()).status).toBe(status)
    // Two of the requests were counted there, but not the refused ones.
    const other = await gateway([limits[1] ?? here])
    expect((await other.get()).head).toMatch(/^RateLimit: "all";r=0;/m)
  })

  test('concurrent requests are limited over all gateways', async () => {
    const limits: Limits = [{ name: 'slow', limit: 1, algorithm: 'concurrency', scope: 'cluster' }]
    const [one, other] = [await gateway(limits), await gateway(limits)]
    for (let i = 0; i < 3; i++) {
      await until('the last one is over', async () => (await one.get()).status === 200)
      await until('and here too', async () => (await other.get()).status === 200)
    }
    const left = await until('an end', async () => (await server.client.dbsize()) === 0 && 'none')
    expect(left).toBe('none')
  })

  test('without the store each limit follows its onFailure option, and that is counted', async () => {
    const open: Limits = [{ name: 'all', limit: 1, ...everywhere }]
    const [closed] = open.map((limit) => ({ ...limit, onFailure: 'closed' as const }))
    const bench = await gateway(open)
    const plugins = { 'rate-limit': { limits: closed === undefined ? [] : [closed] } }
    bench.worker.adopt(api('strict', '/strict/', targets('http://127.0.0.1:1'), { plugins }))
    await server.kill()
    const passed = await bench.get()
    expect([passed.status, passed.head.includes('RateLimit')]).toEqual([200, false])
    const refused = await bench.ask('GET /strict/ HTTP/1.1\r\n')
    expect([refused.status, refused.code]).toEqual([429, 'OVER_RATE_LIMIT'])
    expect(refused.head).toMatch(/^Retry-After: 1\r$/m)
    expect(bench.worker.slots[SLOT.limitsUncounted]).toBe(2)
  })

  describe('a quota combined with them', () => {
    const ada = (quota: number): DefinitionInput => {
      const quotas = [{ name: 'calls', limit: quota, period: 'forever' as const }]
      return consumer('ada', { ...withKey('k'), quotas })
    }
    /** How many of three concurrent requests were refused with this code. */
    const refused = async (bench: PluginBench, expected: string): Promise<number> => {
      const answers = await Promise.all([1, 2, 3].map(() => bench.get('X-Api-Key: k')))
      return answers.filter(({ code }) => code === expected).length
    }

    test('is never exceeded while requests wait for the store, and its refusals do not count there', async () => {
      const limits: Limits = [{ name: 'all', limit: 9, ...everywhere }]
      const bench = await gateway(limits, { 'key-auth': {} }, ada(1))
      expect(await refused(bench, 'OVER_QUOTA')).toBe(2)
      bench.worker.adopt(ada(2))
      expect((await bench.get('X-Api-Key: k')).head).toMatch(/^RateLimit: "all";r=7;/m)
    })

    test('gets its share back when the store refuses', async () => {
      const limits: Limits = [{ name: 'all', limit: 1, ...everywhere }]
      const bench = await gateway(limits, { 'key-auth': {} }, ada(3))
      expect(await refused(bench, 'OVER_RATE_LIMIT')).toBe(2)
      await server.client.flushall()
      expect((await bench.get('X-Api-Key: k')).head).toMatch(/^X-Quota-Remaining: 1\r$/m)
    })
  })

  test('a request that waits for the store does not delay others', async () => {
    const bench = await gateway([{ name: 'all', limit: 9, ...everywhere }])
    bench.worker.adopt(api('free', '/free/', targets('http://127.0.0.1:1')))
    server.signal('SIGSTOP')
    let hasResponded = false
    const waiting = bench.get().then((answer) => {
      hasResponded = true
      return answer
    })
    for (let i = 0; i < 5; i++) {
      expect((await bench.ask('GET /free/ HTTP/1.1\r\n')).status).toBe(502)
    }
    expect(hasResponded).toBe(false)
    server.signal('SIGCONT')
    expect((await waiting).status).toBe(200)
  })
})
