// @module-tag slow
/** Goal: backups, zones and latency work for real requests. Method: one worker, and real targets. */
import { expect, onTestFinished, test } from 'vitest'
import type { GatewayOptions } from '#gateway/process/options.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { until } from '../kit/until.ts'
import { api } from './support/definitions.ts'
import { startImpatientWorker, type OneWorker } from './support/one-worker.ts'
import { deadUrl, startTarget } from './support/target.ts'

/** Starts a target that responds with its name, after `ready` has resolved. */
async function startNamed(name: string, ready?: () => Promise<void>) {
  const state = { status: 200, requests: 0 }
  const target = await startTarget((_request, response) => {
    state.requests += 1
    void Promise.resolve(ready?.()).then(() => response.writeHead(state.status).end(name))
  })
  onTestFinished(() => target.close())
  return Object.assign(state, { url: target.url })
}

async function startGateway(upstream: UpstreamSpec, options: GatewayOptions = {}) {
  const gateway = await startImpatientWorker({ options }, api('shop', '/', upstream))
  onTestFinished(() => gateway.stop())
  return gateway
}

async function send(gateway: OneWorker, count: number, init?: RequestInit): Promise<string[]> {
  const names: string[] = []
  for (let sent = 0; sent < count; sent++) names.push(await (await fetch(gateway.url, init)).text())
  return names
}

test('without further options, no request fails while only the backup runs', async () => {
  const spare = await startNamed('spare')
  const dead = [await deadUrl(), await deadUrl(), await deadUrl()].map((url) => ({ url }))
  const gateway = await startGateway({ targets: [{ url: spare.url, backup: true }, ...dead] })
  const names = await send(gateway, 20, { method: 'POST', body: 'order' })
  expect(new Set(names)).toEqual(new Set(['spare']))
  const [live] = gateway.upstreams.all()
  // Each was ejected after five failures.
  expect(live?.targets.map(({ state }) => state.requests)).toEqual([5, 5, 5, 20])
})

test('a backup gets nothing until the other target has failed five times', async () => {
  const [main, spare] = [await startNamed('main'), await startNamed('spare')]
  const gateway = await startGateway({
    targets: [{ url: main.url }, { url: spare.url, backup: true }],
  })
  await send(gateway, 10)
  main.status = 500
  expect(await send(gateway, 7)).toEqual([...Array(5).fill('main'), 'spare', 'spare'])
  expect(spare.requests).toBe(2)
})

test.for([
  [{ zone: 'b' }, {}, ['b']],
  [{ zone: 'b' }, { preferZone: false }, ['a', 'b']],
  [{ zone: 'c' }, {}, ['a', 'b']],
  [{}, {}, ['a', 'b']],
] as const)('a gateway with %j and an upstream with %j use %j', async ([options, more, names]) => {
  const targets = await Promise.all(
    ['a', 'b'].map(async (zone) => ({ zone, url: (await startNamed(zone)).url })),
  )
  const gateway = await startGateway({ targets, ...more }, options)
  expect([...new Set(await send(gateway, 10))].toSorted()).toEqual(names)
})

test('with `balance: latency`, a target that has not responded yet gets no second request', async () => {
  const { promise: released, resolve: release } = Promise.withResolvers<void>()
  const [stuck, fast] = [await startNamed('stuck', () => released), await startNamed('fast')]
  const gateway = await startGateway({
    balance: 'latency',
    targets: [{ url: stuck.url }, { url: fast.url }],
  })
  const first = [fetch(gateway.url), fetch(gateway.url)]
  await Promise.race(first)
  await until('a request for each target', () => stuck.requests === 1)
  const [live] = gateway.upstreams.all()
  expect(live?.targets.map(({ state }) => typeof state.latencyMs)).toEqual(['object', 'number'])
  expect(new Set(await send(gateway, 20))).toEqual(new Set(['fast']))
  release()
  await Promise.all(first)
})

test.for([
  [{ url: 'http://a.test', backup: true }, 'spec.targets', /are all backups/],
  [{ url: 'http://a.test', zone: 'eu west' }, 'spec.targets.0.zone', /such as eu-west-1a/],
] as const)('the only target %j is refused', ([target, path, message]) => {
  const parsed = parseDefinition({ kind: 'Upstream', name: 'a', spec: { targets: [target] } })
  expect(parsed).toMatchObject({ issues: [{ path, message: expect.stringMatching(message) }] })
})
