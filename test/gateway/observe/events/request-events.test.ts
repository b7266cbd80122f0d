/**
 * Goal: refused requests become events that name the client, and successful ones do not. Method: a worker with a real
 * socket.
 */
import '#test/kit/test-plugins.ts'
import { expect, test } from 'vitest'
import {
  EVENTS_GATHERED_MAX,
  makeWantedEvents,
  RequestEvents,
} from '#gateway/request/request-events.ts'
import { consumer, pluginBench, withKey } from '../../support/plugin-bench.ts'

test('each kind of refusal becomes one event, with a count and the credentials', async () => {
  const bench = await pluginBench(
    {
      'test-key': {},
      'test-limit': { limits: [{ name: 'minute', limit: 1, window: '1m' }] },
      'test-quota': {},
    },
    consumer('ada', withKey('k')),
    consumer('bob', withKey('old', { expiresAt: '2020-01-01T00:00:00Z' })),
    consumer('dan', { ...withKey('off'), enabled: false }),
    consumer('eve', { ...withKey('e'), quotas: [{ name: 'calls', limit: 0, period: 'day' }] }),
  )
  for (const key of ['k', 'k', 'k', 'old', 'e', 'off', 'nobody', 'no one']) {
    await bench.get(`X-Api-Key: ${key}`)
  }
  await bench.get()
  const place = { api: 'shop', route: 'shop /', client: '127.0.0.1' }
  const known = { ...place, credential: 'main' }
  expect(bench.worker.events.drain()).toEqual({
    events: [
      { ...known, event: 'over-rate-limit', code: 'OVER_RATE_LIMIT', consumer: 'ada', count: 2 },
      { ...known, event: 'key-expired', code: 'API_KEY_EXPIRED', consumer: 'bob', count: 1 },
      { ...known, event: 'over-quota', code: 'OVER_QUOTA', consumer: 'eve', count: 1 },
      { ...known, event: 'access-denied', code: 'CONSUMER_DISABLED', consumer: 'dan', count: 1 },
      {
        ...place,
        event: 'auth-failed',
        code: 'API_KEY_INVALID',
        consumer: null,
        credential: null,
        count: 2,
      },
    ],
    dropped: 0,
  })
  expect(bench.worker.events.drain()).toBeNull()
})

test('only subscribed events are collected, up to a limit', () => {
  const wanted = makeWantedEvents()
  const events = new RequestEvents(wanted)
  const refuse = (times: number): void => {
    for (let at = 0; at < times; at++) {
      const exchange = { clientAddress: `10.0.${at >> 8}.${at & 255}` }
      events.add({ code: 'API_KEY_INVALID', route: null, access: { presented: null }, exchange })
    }
  }
  refuse(1)
  expect(events.drain()).toBeNull()
  wanted.fill(-1)
  refuse(EVENTS_GATHERED_MAX + 5)
  const taken = events.drain()
  expect([taken?.events.length, taken?.dropped]).toEqual([EVENTS_GATHERED_MAX, 5])
})
