// @module-tag slow
import '../kit/test-plugins.ts'
import { Agent, request } from 'undici'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { until } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { api, targets } from './support/definitions.ts'
import { startTarget } from './support/target.ts'
import { consumer, withKey } from './support/plugin-bench.ts'
import { WatchedNode } from '../nodes/watched-node.ts'

let gateway: RunningGateway
let agent: Agent
let warnings: { readonly about: object; readonly text: string }[]
const closing: (() => Promise<unknown>)[] = []

beforeEach(async () => {
  warnings = []
  agent = new Agent({ connections: 20 })
  const node = await WatchedNode.start()
  const directory = temporaryFolder()
  const target = await startTarget((_incoming, response) => response.end('ok'))
  gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: [node.url],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: directory,
      workers: 2,
      drainMs: 1_000,
      limitCounters: 64,
      network: { trustedProxies: ['127.0.0.1'] },
    },
    { ...SILENT, warn: (about, text) => warnings.push({ about, text }) },
  )
  closing.push(
    () => node.close(),
    () => target.close(),
    () => gateway.stop(),
    () => agent.close(),
  )
  const limits = (
    by: 'ip' | 'consumer' | { readonly header: string },
  ): Record<string, unknown> => ({
    'test-limit': { limits: [{ name: 'few', limit: 3, window: '1h', by }] },
  })
  const upstream = targets(target.url)
  await node.apply(
    api('tenants', '/tenants', upstream, { plugins: limits({ header: 'x-tenant' }) }),
    api('places', '/places', upstream, { plugins: limits('ip') }),
    api('callers', '/callers', upstream, { plugins: { 'test-key': {}, ...limits('consumer') } }),
    ...Array.from({ length: 8 }, (_, i) => consumer(`c${i}`, withKey(`k${i}`))),
  )
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** The status of a request. `from` is the client's address. */
async function ask(
  path: string,
  headers: Readonly<Record<string, string>>,
  from = '192.0.2.1',
): Promise<number> {
  const url = `http://127.0.0.1:${gateway.httpPort}${path}`
  const all = { ...headers, 'x-forwarded-for': from }
  const { statusCode, body } = await request(url, { dispatcher: agent, headers: all })
  await body.dump()
  return statusCode
}

function times(count: number, run: (i: number) => Promise<number>): Promise<readonly number[]> {
  return Promise.all(Array.from({ length: count }, (_, i) => run(i)))
}

/** How many of them passed. */
function passed(statuses: readonly number[]): number {
  return statuses.filter((status) => status === 200).length
}

async function metric(name: string): Promise<number> {
  const answer = await fetch(`http://127.0.0.1:${gateway.statusPort}/metrics`)
  const line = (await answer.text()).split('\n').find((each) => each.startsWith(name))
  return Number(line?.split(' ').at(-1))
}

test('a client that keeps inventing new keys is limited, and others are not affected', async () => {
  const values = await times(500, (i) => ask('/tenants', { 'x-tenant': `t${i}` }))
  // One per key while counters were available, then three for all the rest together.
  expect(passed(values)).toBeLessThanOrEqual(32 + 3)
  expect(passed(values)).toBeGreaterThan(20)
  for (let i = 0; i < 8; i++) {
    const calls = await times(10, () => ask('/callers', { 'x-api-key': `k${i}` }))
    expect(passed(calls)).toBe(3)
  }
  // A client elsewhere with a new value mostly has its own group.
  const others = await times(20, (i) => ask('/tenants', { 'x-tenant': 'new' }, `198.51.100.${i}`))
  expect(passed(others)).toBeGreaterThan(15)
  expect(await metric('raftway_gateway_counters_full_total{table="limits"}')).toBeGreaterThan(400)
  expect(await metric('raftway_gateway_limits_uncounted_total')).toBe(0)
  const [warning] = await until('the warning', () => warnings.length > 0 && warnings)
  expect(warning).toMatchObject({ about: { table: 'limits' } })
  expect(warning?.text).toContain('--limit-counters')
})

test('a client with a whole IPv6 network gets no more by using all of it', async () => {
  const calls = await times(500, (i) => ask('/places', {}, `2001:db8:1:${i.toString(16)}::1`))
  expect(passed(calls)).toBeLessThanOrEqual(32 + 3)
  expect(await ask('/places', {}, '2001:db8:2::1')).toBe(200)
})
