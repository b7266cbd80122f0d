// Goal: each threshold is reported once a period. Method: a real API of a node without consensus, and a real HTTP
// server.
// @module-tag slow
import '../../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { put } from '../../kit/put.ts'
import { until } from '../../kit/until.ts'
import { alerting, hookUrl, use } from './quota-receiver.ts'

const state = alerting()

test('each threshold is reported when it is reached, and again in the next period', async () => {
  await use(1, 4)
  await use(2, 1)
  await until(() => state.heard.length === 1)
  await use(3, 1)
  await use(4, 10)
  await until(() => state.heard.length === 2)
  await use(5, 5, 2 * 86_400_000)
  await until(() => state.heard.length === 3)
  expect(state.heard).toMatchObject([
    { event: 'quota', consumer: 'ada', quota: 'calls', key: null, percent: 50, used: 5, limit: 10 },
    { percent: 100, used: 16, periodStartedAt: '1970-01-02T00:00:00.000Z' },
    { percent: 50, used: 5, periodEndsAt: '1970-01-04T00:00:00.000Z' },
  ])
})

test('an alert of a shared quota names the Consumer that reached the threshold', async () => {
  const alerts = { percents: [50], url: hookUrl('/hook') }
  const by = { label: 'org' }
  await put(state.running.url(0), 'plans/gold', {
    quotas: [{ name: 'calls', limit: 10, period: 'day', by, alerts }],
  })
  await put(state.running.url(0), 'consumers/ada', { plans: ['gold'] }, { labels: { org: 'acme' } })
  await use(1, 5, 86_400_000, 'calls:org=acme')
  await until(() => state.heard.length === 1)
  expect(state.heard).toMatchObject([
    { consumer: 'ada', quota: 'calls', key: null, group: 'org=acme' },
  ])
})

test('two thresholds that are reached at once are both reported', async () => {
  await use(1, 10)
  await until(() => state.heard.length === 2)
  expect(state.heard.map(({ percent }) => percent).toSorted((a, b) => a - b)).toEqual([50, 100])
})

test('an alert is repeated until the receiver accepts it', async () => {
  state.failures = 1
  await use(1, 5)
  await until(() => state.heard.length === 1)
  expect(state.failures).toBe(0)
})
