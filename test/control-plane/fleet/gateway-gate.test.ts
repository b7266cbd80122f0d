// Goal: a node accepts all that an honest gateway reports, however late, and only that. Method: a real node, and tokens for two groups.
// @module-tag slow
import '../../kit/test-plugins.ts'
import { randomUUID } from 'node:crypto'
import { afterEach, expect, test } from 'vitest'
import type { ApiBounds } from '#control-plane/api/bounds.ts'
import { TestWatch } from '../../conformance/api-client.ts'
import { put } from '../../kit/put.ts'
import { until } from '../../kit/until.ts'
import { Cluster } from '../../nodes/cluster.ts'
import { ready } from '../../nodes/node.ts'
import { addToken, callAs } from '../../nodes/tokens.ts'

const DAY_MS = 86_400_000
const TODAY_MS = Date.now() - (Date.now() % DAY_MS)
const DAILY = { name: 'calls', limit: 100, period: 'day' }
const REPORT = { revision: 0, hash: '0'.repeat(64), version: '1', quarantined: [] }

const cluster = new Cluster()
const tokens = new Map<string, string>()

afterEach(() => cluster.close())

const write = (path: string, spec: object) =>
  put(cluster.url(0), path, spec, { token: cluster.adminToken })
const asAdmin = (line: string, json?: object) =>
  callAs(cluster.adminToken, cluster.url(0), line, json && { json })
/** The gateway `a-1` is in the group `a`. */
const post = (gateway: string, call: string, json: object) =>
  callAs(
    tokens.get(gateway.charAt(0)) ?? '',
    cluster.url(0),
    `POST /v1/gateways/${gateway}/${call}`,
    { json },
  )

function apiSpec(group: string, plugins: object = {}): object {
  const own = { hosts: [`${group}.test`], routes: [{ path: '/' }], upstream: 'http://127.0.0.1:9' }
  return { ...own, groups: [group], plugins: { 'test-key': {}, ...plugins } }
}

async function start(bounds: Partial<ApiBounds> = {}): Promise<void> {
  await cluster.found(1, { auth: 'on', bounds })
  await write('consumers/ada', { quotas: [DAILY] })
  for (const group of ['a', 'b']) {
    await write(
      `apis/${group}`,
      apiSpec(group, { 'test-quota': { quotas: [{ ...DAILY, name: 'route' }] } }),
    )
    const spec = { role: 'gateway', groups: [group], names: [`${group}-*`] }
    tokens.set(group, await addToken(cluster, group, Object(spec)))
  }
}

function usage(...counts: readonly object[]): object {
  const usual = { consumer: 'ada', quota: 'calls', used: 1, startMs: TODAY_MS, periodMs: DAY_MS }
  const all = counts.map((count) => ({ ...usual, ...count }))
  return { source: randomUUID(), sequence: 1, counts: all }
}

async function isCounted(gateway: string, count: object): Promise<boolean> {
  const { status, body } = await post(gateway, 'usage', usage(count))
  expect(status).toBe(200)
  return body.totals.length === 1
}

test('usage must have the Consumer, name and period of a quota of the group, and the rest is counted as dropped', async () => {
  await start()
  const foreign = [
    { consumer: 'invented' },
    { quota: 'invented' },
    { quota: 'route@b' },
    { quota: 'calls/invented' },
    { quota: 'calls:org=acme' },
    { periodMs: 9e15, startMs: TODAY_MS + 5 * DAY_MS },
    { periodMs: 2 * DAY_MS },
    { startMs: TODAY_MS + 1 },
    { startMs: null },
  ]
  const { body } = await post('a-1', 'usage', usage({}, { quota: 'route@a' }, ...foreign))
  expect(body.totals).toMatchObject([
    { quota: 'calls', used: 1 },
    { quota: 'route@a', used: 1 },
  ])
  expect((await asAdmin('GET /metrics')).text).toContain(
    `raftway_dropped_reports_total{type="usage"} ${foreign.length}`,
  )
})

test('a gateway that no node lists states its group, which its token must allow', async () => {
  await start()
  tokens.set('c', await addToken(cluster, 'c', { role: 'gateway', groups: ['a', 'b'] }))
  const report = usage({ quota: 'route@b' })
  expect((await post('c-1', 'usage?group=b', report)).body.totals).toHaveLength(1)
  expect((await post('a-1', 'usage?group=b', report)).status).toBe(403)
})

test('a late report counts in its own period', async () => {
  await start()
  const yesterday = { startMs: TODAY_MS - DAY_MS }
  for (const count of [yesterday, {}, yesterday]) await post('a-1', 'usage', usage(count))
  expect(cluster.node(0).plane.node.usage.of('ada')?.quotas['calls']).toMatchObject({
    used: 1,
    previous: { used: 2 },
  })
})

test('what a group recently had is accepted, also after a restart of the node', async () => {
  await start()
  await write('consumers/ada', { quotas: [{ ...DAILY, period: 'hour' }] })
  await write('consumers/bob', { quotas: [DAILY] })
  await asAdmin('DELETE /v1/consumers/bob')
  await asAdmin('DELETE /v1/apis/a')
  const late = [{}, { consumer: 'bob' }, { quota: 'route@a' }]
  for (const count of late) expect(await isCounted('a-1', count)).toBe(true)
  await cluster.node(0).stop()
  await ready(await cluster.node(0).start({ auth: 'on' }))
  for (const count of late) expect(await isCounted('a-1', count)).toBe(true)
  expect(await isCounted('b-1', { quota: 'route@a' })).toBe(false)
})

test('the quotas of a staged change, and of Plans that tokens select, are accepted from their group only', async () => {
  await start()
  await write('plans/gold', { quotas: [{ ...DAILY, name: 'gold' }] })
  const spec = apiSpec('a', {
    'test-token': { plans: ['gold'] },
    'test-quota': { quotas: [{ ...DAILY, name: 'staged' }] },
  })
  const counts = [{ quota: 'gold' }, { quota: 'staged@a' }]
  for (const count of counts) expect(await isCounted('a-1', count)).toBe(false)
  const operations = [{ op: 'put', kind: 'Api', name: 'a', spec }]
  expect((await asAdmin('POST /v1/rollouts', { operations, steps: [50] })).status).toBeLessThan(300)
  for (const count of counts)
    expect([await isCounted('a-1', count), await isCounted('b-1', count)]).toEqual([true, false])
  const [{ id }] = (await asAdmin('GET /v1/rollouts')).body.items
  expect((await asAdmin(`POST /v1/rollouts/${id}/abort`)).status).toBe(200)
  await cluster.node(0).stop()
  await ready(await cluster.node(0).start({ auth: 'on' }))
  for (const count of counts) expect(await isCounted('a-1', count)).toBe(true)
})

test('a gateway or token beyond its budget is delayed without losing usage, and others are not', async () => {
  // A new process costs 250, and 4 s of the budget may be spent at once.
  await start({ gatewayWritesPerSecond: { gateway: 50, token: 100 } })
  const statusOf = async (gateway: string, report = usage({})) =>
    (await post(gateway, 'usage', report)).status
  const backlog = usage({})
  let accepted = 0
  // Each accepted report overdraws the budget further.
  while ((await statusOf('a-1')) === 200) accepted++
  while ((await statusOf(`a-${accepted + 1}`)) === 200) accepted++
  expect(await statusOf('b-1')).toBe(200)
  await until('the budget to recover', async () => (await statusOf('a-1', backlog)) === 200)
  expect(cluster.node(0).plane.node.usage.of('ada')?.quotas['calls']?.used).toBe(accepted + 2)
})

test('a flood of calls of one type delays neither the reports of that gateway nor other tokens', async () => {
  await start({ gatewayBytesPerSecond: { gateway: 1, token: 1 } })
  expect((await post('a-1', 'counters', { counts: [] })).status).toBe(200)
  const refused = await post('a-2', 'counters', { counts: [] })
  expect(refused.body).toMatchObject({
    code: 'OVERLOADED',
    detail: expect.stringContaining('budget'),
  })
  expect((await post('a-1', 'report', REPORT)).status).toBe(204)
  expect((await post('b-1', 'counters', { counts: [] })).status).toBe(200)
})

test('one token cannot take all watches of a node', async () => {
  await start({ watchersMax: 10 })
  const as = (group: string) => ({ authorization: `Bearer ${tokens.get(group)}` })
  const open = (gateway: string) =>
    TestWatch.open(cluster.url(0), `?gateway=${gateway}`, as(gateway.charAt(0)))
  const watches = await Promise.all(Array.from({ length: 8 }, (_, at) => open(`a-${at}`)))
  const refused = await callAs(tokens.get('a') ?? '', cluster.url(0), 'GET /v1/watch?gateway=a-8')
  expect(refused.body.code).toBe('OVERLOADED')
  watches.push(await open('b-1'))
  for (const watch of watches) await watch.nextOf('snapshot-end')
  for (const watch of watches) watch.close()
})

test('a node keeps only a bounded part of a large report', async () => {
  await start()
  const failing = Array.from({ length: 100 }, () => ({
    upstream: 'Api/a',
    url: 'http://a',
    reason: 'x'.repeat(4_096),
  }))
  const labels = Object.fromEntries(Array.from({ length: 10_000 }, (_, at) => [`label-${at}`, 'x']))
  await post('a-1', 'report', { ...REPORT, failing, labels })
  const [listed] = (await asAdmin('GET /v1/gateways')).body.items
  expect([listed.failing.length, Object.keys(listed.labels).length]).toEqual([32, 32])
})

test('a node starts from a log that holds an impossible period, and the quota still works', async () => {
  await start()
  await write('consumers/ada', { quotas: [{ ...DAILY, alerts: { percents: [1] } }] })
  // This bypasses the gate.
  await cluster
    .node(0)
    .plane.node.usage.count(Object(usage({ periodMs: 9e15, startMs: TODAY_MS + 5 * DAY_MS })))
  await cluster.node(0).stop()
  await ready(await cluster.node(0).start({ auth: 'on' }))
  await post('a-1', 'usage', usage({ used: 3 }))
  expect((await asAdmin('GET /v1/consumers/ada/usage')).body.quotas[0].usage).toMatchObject([
    { used: 3, previous: null },
  ])
})
