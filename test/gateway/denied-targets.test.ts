// @module-tag slow
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import type { UpstreamReport } from '#gateway/upstream/report.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { freePort } from '../free-port.ts'
import { until } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { api, targets } from './support/definitions.ts'
import { stream } from './support/one-streams.ts'
import { openRaw, readToEnd } from './support/raw-client.ts'
import { startTarget, type TestTarget } from './support/target.ts'
import { WatchedNode } from '../nodes/watched-node.ts'

let node: WatchedNode
let directory: string
let warnings: { readonly about: object; readonly text: string }[]
const closing: (() => Promise<unknown>)[] = []

beforeEach(async () => {
  node = await WatchedNode.start()
  directory = temporaryFolder()
  warnings = []
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
  await node.close()
})

async function start(more: Partial<GatewayOptions> = {}): Promise<RunningGateway> {
  const quiet = (): void => {}
  const warn = (about: object, text: string): void => void warnings.push({ about, text })
  const gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: [node.url],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: directory,
      workers: 1,
      drainMs: 1_000,
      ...more,
    },
    { debug: quiet, info: quiet, error: quiet, warn },
  )
  closing.push(() => gateway.stop())
  return gateway
}

async function target(): Promise<TestTarget> {
  const started = await startTarget((_request, response) => response.end('mine'))
  closing.push(() => started.close())
  return started
}

/** The response that clients get from a target. */
async function ask(gateway: RunningGateway, upstream: UpstreamSpec): Promise<string> {
  await node.apply(api('a', '/', upstream))
  const answer = await fetch(`http://127.0.0.1:${gateway.httpPort}/status`)
  const text = await answer.text()
  return `${answer.status} ${text.includes('UPSTREAM_DENIED') ? 'UPSTREAM_DENIED' : text}`
}

async function upstreams(gateway: RunningGateway): Promise<readonly UpstreamReport[]> {
  const answer = await fetch(`http://127.0.0.1:${gateway.statusPort}/targets`)
  return ((await answer.json()) as { readonly upstreams: readonly UpstreamReport[] }).upstreams
}

test('an API cannot expose the status port, however its address is written', async () => {
  const gateway = await start()
  for (const host of ['127.0.0.1', 'localhost', '0.0.0.0', '[::ffff:127.0.0.1]', '2130706433']) {
    for (const scheme of ['http', 'https']) {
      const upstream = targets(`${scheme}://${host}:${gateway.statusPort}`)
      expect(await ask(gateway, upstream)).toBe('502 UPSTREAM_DENIED')
      expect(await ask(gateway, { ...upstream, protocol: 'http2' })).toBe('502 UPSTREAM_DENIED')
    }
  }
})

test('the log, /targets and the metrics say why a target was denied', async () => {
  const gateway = await start()
  const place = `127.0.0.1:${gateway.statusPort}`
  await ask(gateway, targets(`http://${place}`))
  const reason = `${place} is the status port of this gateway`
  expect((await upstreams(gateway))[0]?.targets).toMatchObject([
    { state: 'down', workersUp: 0, denied: reason },
  ])
  await until('a warning', () => warnings.length > 0)
  expect(warnings).toEqual([
    { about: { target: place, reason }, text: 'a definition specifies a forbidden target' },
  ])
  const metrics = await fetch(`http://127.0.0.1:${gateway.statusPort}/metrics`)
  expect(await metrics.text()).toContain(
    'raftway_gateway_upstream_errors_total{code="UPSTREAM_DENIED"} 2',
  )
})

test('link-local addresses are denied by default', async () => {
  const gateway = await start()
  expect(await ask(gateway, targets('http://169.254.169.254'))).toBe('502 UPSTREAM_DENIED')
  expect(await ask(gateway, targets('https://[fe80::1]'))).toBe('502 UPSTREAM_DENIED')
  const mine = await target()
  expect(await ask(gateway, targets(mine.url))).toBe('200 mine')
  await gateway.stop()
  const other = await start({ network: { denyTargets: ['127.0.0.0/8'] } })
  expect(await ask(other, targets(mine.url))).toBe('502 UPSTREAM_DENIED')
  const linkLocal = { ...targets('http://169.254.1.1:9'), timeouts: { connect: '100ms' } }
  expect(await ask(other, linkLocal)).not.toContain('UPSTREAM_DENIED')
})

test('another target receives the request instead of a denied one', async () => {
  const gateway = await start()
  const mine = await target()
  const both = targets(`http://127.0.0.1:${gateway.statusPort}`, mine.url)
  for (let call = 0; call < 4; call++) expect(await ask(gateway, both)).toBe('200 mine')
})

test('health checks and mirrors cannot reach it either', async () => {
  const mine = await target()
  const gateway = await start({ network: { denyTargets: ['127.0.0.1'] } })
  const { url } = mine
  const port = Number(new URL(url).port)
  await node.apply(
    ...(['http', 'tcp', 'grpc'] as const).map((type) =>
      api(type, `/${type}`, { ...targets(url), health: { active: { type, interval: '50ms' } } }),
    ),
    api('other-port', '/other-port', {
      ...targets('http://127.0.0.2:9'),
      health: { active: { type: 'http', port, path: '/', interval: '50ms' } },
    }),
    {
      kind: 'Api',
      name: 'copied',
      spec: {
        routes: [{ path: '/copied', mirror: { upstream: 'mirror' } }],
        upstream: targets('http://127.0.0.2:9'),
      },
    },
    { kind: 'Upstream', name: 'mirror', spec: targets(url) },
  )
  await fetch(`http://127.0.0.1:${gateway.httpPort}/copied`)
  const reason = expect.stringContaining('127.0.0.1 is an address')
  const reports = await until('all of them tried', async () => {
    const found = await upstreams(gateway)
    const tried = found.filter(({ targets: [first] }) => first?.lastCheck?.failure ?? first?.denied)
    return tried.length >= 5 ? found : null
  })
  const byName = new Map(reports.map((report) => [report.upstream, report]))
  for (const type of ['http', 'tcp', 'grpc']) {
    expect(byName.get(`Api/${type}`)?.targets).toMatchObject([{ lastCheck: { failure: reason } }])
  }
  expect(byName.get('Upstream/mirror')?.targets).toMatchObject([{ denied: reason }])
  expect(mine.requests).toEqual([])
})

test('no Stream can reach it', async () => {
  const port = await freePort()
  const gateway = await start({ network: { streamPorts: [String(port)], streamHost: '127.0.0.1' } })
  await node.apply(stream('s', port, [gateway.statusPort]))
  // The reset may arrive before the client has noticed that it is connected.
  const response = openRaw(port).then((socket) => {
    socket.write('GET /status HTTP/1.0\r\n\r\n')
    return readToEnd(socket)
  })
  expect(await response.catch(() => '')).toBe('')
  const metrics = await fetch(`http://127.0.0.1:${gateway.statusPort}/metrics`)
  expect(await metrics.text()).toMatch(/stream_errors_total\{stream="s",code="UPSTREAM_DENIED"\} 2/)
})
