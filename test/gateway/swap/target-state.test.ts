// Goal: what a gateway knows about a target lasts as long as the setting and the target that produced it. Method: one worker, and
// targets whose checks the test answers.
import type { ServerResponse } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { reportUpstreams } from '#gateway/upstream/report.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { until } from '../../kit/until.ts'
import { api, targets } from '../support/definitions.ts'
import { startOneWorker, type OneWorker } from '../support/one-worker.ts'
import { startTarget } from '../support/target.ts'

const ACTIVE = { path: '/check', interval: '10m', timeout: '10m' }

/** A target that responds with its name. `checks` are those that it has received. Without `checkStatus`, they wait for the test. */
async function target(name: string, { status = 200, checkStatus = 0 } = {}) {
  const checks: ServerResponse[] = []
  const { url, ...server } = await startTarget((request, response) => {
    const isCheck = request.url?.startsWith('/check') === true
    if (isCheck) checks.push(response)
    if (!isCheck) response.writeHead(status).end(name)
    else if (checkStatus > 0) response.writeHead(checkStatus).end()
  })
  onTestFinished(() => server.close())
  return { url, checks }
}

async function start(upstream: UpstreamSpec): Promise<OneWorker> {
  const gateway = await startOneWorker(api('x', '/', upstream))
  onTestFinished(() => gateway.stop())
  return gateway
}

async function responders(gateway: OneWorker): Promise<string> {
  const seen = new Set<string>()
  for (let i = 0; i < 6; i++) seen.add(await (await fetch(gateway.url)).text())
  return [...seen].toSorted().join()
}

function states(gateway: OneWorker): string {
  const [report] = reportUpstreams(gateway.upstreams.all(), performance.now())
  return report?.targets.map(({ state }) => state).join() ?? ''
}

test.for([
  ['waits for its first check', 200, 'up,up', 'a,b'],
  ['gets no request after it has failed that check', 503, 'up,down', 'a'],
] as const)('a target that joins a healthy one %s', async ([, status, after, served]) => {
  const [a, b] = [await target('a'), await target('b')]
  const gateway = await start({ ...targets(a.url, b.url), health: { active: ACTIVE } })
  // While none is known to be healthy, all get requests.
  expect(await responders(gateway)).toBe('a,b')
  ;(await until(() => a.checks[0])).end()
  await expect.poll(() => states(gateway)).toBe('up,starting')
  expect(await responders(gateway)).toBe('a')
  ;(await until(() => b.checks[0])).writeHead(status).end()
  await expect.poll(() => states(gateway)).toBe(after)
  expect(await responders(gateway)).toBe(served)
})

test.for([
  ['is removed', {}],
  ['gets another path', { health: { active: { ...ACTIVE, path: '/' } } }],
] as const)('a target that is down is back when the check %s', async ([, edit]) => {
  const [a, b] = [await target('a', { checkStatus: 200 }), await target('b', { checkStatus: 404 })]
  const both = targets(a.url, b.url)
  const gateway = await start({ ...both, health: { active: { ...ACTIVE, unhealthyAfter: 1 } } })
  await expect.poll(() => states(gateway)).toBe('up,down')
  gateway.adopt(api('x', '/', { ...both, ...edit }))
  await expect.poll(() => states(gateway)).toBe('up,up')
  expect(await responders(gateway)).toBe('a,b')
})

test('a check under way outlives edits, and a shorter interval applies at once', async () => {
  const [a, b] = [await target('a'), await target('b', { checkStatus: 200 })]
  const active = { ...ACTIVE, unhealthyAfter: 1, healthyAfter: 1 }
  const gateway = await start({ ...targets(a.url), health: { active } })
  const check = await until(() => a.checks[0])
  gateway.adopt(api('x', '/', { ...targets(a.url, b.url), health: { active } }))
  gateway.adopt(api('x', '/other', { ...targets(a.url, b.url), health: { active } }))
  check.writeHead(500).end()
  await expect.poll(() => states(gateway)).toBe('down,up')
  expect(a.checks).toHaveLength(1)
  const health = { active: { ...active, interval: '50ms' } }
  gateway.adopt(api('x', '/', { ...targets(a.url, b.url), health }))
  expect(states(gateway)).toBe('down,up')
  ;(await until(() => a.checks[1])).end()
  await expect.poll(() => states(gateway)).toBe('up,up')
})

test('an ejection survives other edits, and ends with the passive check', async () => {
  const [a, b] = [await target('a'), await target('b', { status: 500 })]
  const both = targets(a.url, b.url)
  const health = { passive: { failuresInRow: 1, ejectionTime: '10m' } }
  const gateway = await start({ ...both, health })
  await responders(gateway)
  gateway.adopt(api('x', '/', { ...both, health, timeouts: { idle: '1s234ms' } }))
  expect(await responders(gateway)).toBe('a')
  gateway.adopt(api('x', '/', both))
  expect(await responders(gateway)).toBe('a,b')
})

test('an open breaker stays open while a target remains, and closes with the last one', async () => {
  const [a, b] = [await target('a', { status: 500 }), await target('b')]
  const breaker = { requestsMin: 1, openTime: '10m' }
  const gateway = await start({ ...targets(a.url), breaker })
  await fetch(gateway.url)
  gateway.adopt(api('x', '/', { ...targets(a.url), breaker, timeouts: { idle: '1s234ms' } }))
  expect(await responders(gateway)).toContain('UPSTREAM_OPEN')
  gateway.adopt(api('x', '/', { ...targets(b.url), breaker }))
  expect(await responders(gateway)).toBe('b')
})

test('routes whose names are equal keep their own inline upstreams', async () => {
  const [a, b] = [await target('a'), await target('b', { status: 201 })]
  const gateway = await start(targets(a.url))
  const routes = [
    { path: '/', methods: ['GET'], implicitHead: false, upstream: targets(a.url) },
    { path: '/', methods: ['GET', 'HEAD'], upstream: targets(b.url) },
  ]
  for (const order of [routes, routes.toReversed()]) {
    gateway.adopt({ kind: 'Api', name: 'x', spec: { routes: order } })
    expect((await fetch(gateway.url)).status).toBe(200)
    expect((await fetch(gateway.url, { method: 'HEAD' })).status).toBe(201)
  }
})
