/**
 * Goal: the counter name computed without a request is the one that requests use. Method: a worker with real sockets counts. The names
 * are derived from the definitions alone, as in a node.
 */
import '#test/kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { makeCounterMemory } from '#gateway/callers/limits/counter-memory.ts'
import { namedCounter } from '#gateway/request/limits/compiled-limit.ts'
import { Counters } from '#gateway/callers/limits/counters.ts'
import { KeyHash } from '#shared/callers/key-hash.ts'
import { readCounters } from '#gateway/request/limits/readings.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import { benchOf, consumer, plan, T0, withKey } from '../../support/plugin-bench.ts'
import { readingsOf } from '../../support/readings.ts'

const HOUR = { limit: 100, window: '1h' }

test('the limits of clients and routes can be read, whatever they count by', async () => {
  const ada: ConsumerSpec = {
    ...withKey('k'),
    plans: ['gold'],
    limits: [
      { ...HOUR, name: 'key', by: 'key' },
      { ...HOUR, name: 'route', by: ['consumer', 'route'], scope: 'cluster' },
      { ...HOUR, name: 'get', only: [{ api: 'shop', methods: ['GET'] }] },
    ],
  }
  const gold: PlanSpec = {
    limits: [
      { ...HOUR, name: 'api', limit: 50, scope: 'worker', algorithm: 'fixed-window' },
      { ...HOUR, name: 'own', algorithm: 'token-bucket', limit: 1, burst: 20 },
    ],
  }
  const rateLimit = (...names: readonly string[]) => ({
    'test-limit': { limits: names.map((name) => ({ ...HOUR, name })) },
  })
  const api = {
    routes: [{ path: '/' }, { path: '/own', plugins: rateLimit('own', 'mine') }],
    plugins: { 'test-key': {}, ...rateLimit('api', 'get') },
  }
  const bench = await benchOf(api, {}, [consumer('ada', ada), plan('gold', gold)])
  for (let times = 0; times < 3; times++) await bench.get('X-Api-Key: k')
  await bench.ask('GET /own HTTP/1.1\r\nX-Api-Key: k\r\n')
  await bench.ask('POST / HTTP/1.1\r\nX-Api-Key: k\r\nContent-Length: 0\r\n')
  const readings = [
    'key * 95',
    'route * 96',
    'route * 99',
    'get * 96',
    'api shop 46',
    'api * 49',
    'own * 16',
    'own shop /own 19',
    'get shop 99',
    'mine shop /own 99',
  ]
  for (const _ of 'twice') expect(await readingsOf(bench, { api, ada, gold })).toEqual(readings)
})

test('limits per worker are read from each worker', async () => {
  const memory = makeCounterMemory(64, 3, [1, 2])
  const name = {
    limit: { ...HOUR, name: 'own', scope: 'worker' },
    bucket: '*',
    key: ['ada'],
  } as const
  const place = { seed: memory.seed, sharedSeed: [3, 4] } as const
  const counters = new Counters(memory, 0)
  const { rule, hashKey } = namedCounter(name, { ...place, worker: 1 })
  const hash = new KeyHash()
  hashKey(hash)
  counters.countElsewhere(rule, 7, hash, T0)
  const parts = { ...place, counters, workers: 3, limitStore: null, steadyMs: () => T0 }
  const [readings] = await readCounters([name], parts)
  expect(readings?.map(({ left }) => left)).toEqual([100, 93, 100])
})
