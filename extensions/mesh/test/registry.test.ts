// Goal: a change of a service reaches only its callers, and a gateway's report affects only its own group. Method: a real node, and
// watches that report as sidecars do.
// @module-tag slow
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { createInterface } from 'node:readline'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { NodeMessage } from '../protocol.ts'
import { until } from '#test/kit/until.ts'
import { TestMesh } from './test-mesh.ts'

let mesh: TestMesh

beforeAll(async () => {
  mesh = await TestMesh.start()
})

afterAll(() => mesh.close())

const putService = (name: string, callers: readonly string[], more: object = {}) =>
  mesh.admin(`PUT /v1/apis/${name}`, {
    spec: {
      groups: [name],
      callers,
      routes: [{ path: '/' }],
      upstream: 'http://127.0.0.1:9',
      ...more,
    },
  })

/** Opens the watch of a gateway in a group. `views` has what it has heard about services. */
async function join(group: string, name = group) {
  const token = await mesh.tokenOf(group)
  const url = `${mesh.cluster.url(0)}/v1/watch?gateway=${name}&group=${group}`
  const [response] = (await once(
    get(url, { headers: { authorization: `Bearer ${token}` } }),
    'response',
  )) as [IncomingMessage]
  onTestFinished(() => void response.destroy())
  const views: NonNullable<NodeMessage['services']>['views'][number][] = []
  let config: object | null = null
  createInterface({ input: response })
    .on('error', () => {})
    .on('line', (text) => {
      const { type, revision, hash, body } = JSON.parse(text)
      if (type === 'snapshot-end') config = { revision, hash, version: '0', quarantined: [] }
      if (type === 'extension') views.push(...(body.services?.views ?? []))
    })
  await until(() => config)
  const report = (own: object) =>
    mesh.admin(
      `POST /v1/gateways/${name}/report?group=${group}`,
      { ...config, extensions: { mesh: own } },
      token,
    )
  await report({})
  await until(() => views.length > 0)
  return { views, report, disconnect: () => response.destroy() }
}

test('a replica that comes or goes costs only its callers a message', async () => {
  await putService('a', ['b'], { routes: [{ path: '/', timeouts: { firstByte: '2m' } }] })
  const [a, b, c] = [await join('a'), await join('b'), await join('c')]
  for (const ready of [true, false]) {
    await a.report({ replica: { address: '10.0.0.1:4143', ready } })
    await until(() => b.views.length === (ready ? 2 : 3))
  }
  await putService('marker', [])
  await until(() => c.views.length > 1)
  expect(c.views).toEqual([
    ['a', 'forbidden'],
    ['marker', 'forbidden'],
  ])
  expect(b.views.slice(0, 3).map(([, view]) => view)).toMatchObject([
    { replicas: [], timeoutMs: 120_000 },
    { replicas: [{ address: '10.0.0.1:4143' }] },
    { replicas: [], removed: ['10.0.0.1:4143'] },
  ])
})

test('the last replica stays listed after the nodes have forgotten it, until another is ready', async () => {
  await putService('island', ['visitor'])
  const [visitor, lost] = [await join('visitor'), await join('island')]
  const listAddresses = () => {
    const view = visitor.views.findLast(([name]) => name === 'island')?.[1]
    return typeof view === 'object' ? view?.replicas.map(({ address }) => address).join() : view
  }
  await lost.report({ replica: { address: '10.0.0.1:4143', ready: true } })
  await until(() => listAddresses() === '10.0.0.1:4143')
  lost.disconnect()
  await mesh.whenReady('island', 0)
  expect((await mesh.admin('DELETE /v1/gateways/island')).status).toBeLessThan(300)
  await putService('later', [])
  await until(() => visitor.views.some(([name]) => name === 'later'))
  expect(listAddresses()).toBe('10.0.0.1:4143')

  const next = await join('island', 'next')
  await next.report({ replica: { address: '10.0.0.2:4143', ready: true } })
  await until(() => listAddresses() === '10.0.0.2:4143')
})

test('a caller that a rollout adds gets the addresses while only canaries admit it', async () => {
  await putService('staged', [])
  await join('staged')
  const early = await join('early')
  const spec = {
    groups: ['staged'],
    callers: ['early'],
    routes: [{ path: '/' }],
    upstream: 'http://127.0.0.1:9',
  }
  const { body } = await mesh.admin('POST /v1/rollouts', {
    operations: [{ op: 'put', kind: 'Api', name: 'staged', spec }],
    steps: [50],
    bakeMs: 3_600_000,
  })
  expect(body).toMatchObject({ state: 'running' })
  await until(() => early.views.some(([name, view]) => name === 'staged' && view !== 'forbidden'))
  expect(mesh.cluster.node(0).state.get('Api', 'staged')?.spec).toMatchObject({ callers: [] })
})

test('a gateway is believed only about calls from or to its own group, and not about successes elsewhere', async () => {
  await Promise.all([putService('victim', ['*']), putService('liar', ['*'])])
  const liar = await join('liar')
  const counts = { ok: 10, denied: 0, refused: 0, failed: 10, latency: { 80: 20 } }
  const calls = [
    ['other', 'victim'],
    ['liar', 'victim'],
    ['other', 'liar'],
  ].map(([from, to]) => ({ from, to, ...counts }))
  expect((await liar.report({ windowMs: 10_000, calls })).status).toBeLessThan(300)
  expect((await mesh.admin('GET /v1/services/traffic')).body.calls).toMatchObject([
    { from: 'liar', to: 'victim', callsPerSecond: 1, successRate: 0, p50Ms: null },
    {
      from: 'other',
      to: 'liar',
      callsPerSecond: 2,
      successRate: 0.5,
      p50Ms: 105_000,
      failing: true,
    },
  ])
  expect((await mesh.admin('GET /metrics')).text.split('\n')).toEqual(
    expect.arrayContaining([
      'raftway_service_ready_replicas{group="victim"} 0',
      'raftway_service_calls_per_second{group="victim",caller="liar",outcome="answered"} 0',
      'raftway_service_calls_per_second{group="victim",caller="liar",outcome="failed"} 1',
      'raftway_service_call_duration_p95_seconds{group="liar"} 105',
    ]),
  )
  const team = await mesh.addTeam('a')
  const limited = await mesh.admin('GET /metrics', undefined, team)
  expect(limited.text).toContain('raftway_ready 1')
  expect(limited.text).not.toContain('victim')
  for (const address of ['0.0.0.0:1', 'a b:1', 'no-port'])
    expect((await liar.report({ replica: { address, ready: true } })).status).toBe(400)
})
