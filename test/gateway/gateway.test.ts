// @module-tag slow
/**
 * Goal: a whole gateway works, with its worker threads. Method: `startGateway`, as the command line calls it, with real
 * targets and a real node.
 */
import '../kit/test-plugins.ts'
import { readFile, writeFile } from 'node:fs/promises'
import type { ServerResponse } from 'node:http'
import { createServer, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { request } from 'undici'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import { catalog } from '#shared/registry/catalog.ts'
import { isRaftwayError } from '#shared/base/errors.ts'
import { SILENT } from '#shared/base/logger.ts'
import { VERSION } from '#shared/base/version.ts'
import { gatewayReportSchema, type WatchLine } from '#shared/protocols/watch-protocol.ts'
import { consumer, withKey } from './support/plugin-bench.ts'
import { until } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { api, targets } from './support/definitions.ts'
import { openRaw, readToEnd, readUntil, sendRaw } from './support/raw-client.ts'
import type { UpstreamReport } from '#gateway/upstream/report.ts'
import { deadUrl, startTarget, type TestTarget } from './support/target.ts'
import { TestAuthority } from './support/test-authority.ts'
import { WatchedNode } from '../nodes/watched-node.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'

/** Each further worker starts a thread. Tests of the supervisor alone need only one. */
const ONE_WORKER = { workers: 1 }

let node: WatchedNode
let directory: string
const closing: (() => Promise<void>)[] = []

beforeEach(async () => {
  node = await WatchedNode.start()
  directory = temporaryFolder()
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
  await node.close()
  vi.restoreAllMocks()
})

async function start(more: Partial<GatewayOptions> = {}): Promise<RunningGateway> {
  const gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: [node.url],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: directory,
      workers: 2,
      drainMs: 5_000,
      ...more,
    },
    SILENT,
  )
  closing.push(() => gateway.stop())
  return gateway
}

async function target(name: string): Promise<TestTarget> {
  const started = await startTarget((_request, response) => response.end(name))
  closing.push(() => started.close())
  return started
}

function ask(gateway: RunningGateway, path: string): Promise<Response> {
  return fetch(`http://127.0.0.1:${gateway.httpPort}${path}`)
}

type TargetsDocument = { readonly workers: number; readonly upstreams: readonly UpstreamReport[] }

type Status = {
  readonly revision: number
  readonly source: string
  readonly workers: number
  readonly routes: number
  readonly controlPlane: {
    readonly connected: boolean
    readonly url: string
    readonly awaySince?: string
  }
  readonly quarantined: readonly {
    readonly kind: string
    readonly name: string
    readonly reason: string
  }[]
  readonly lastGood: { readonly notices: readonly string[] }
}

async function statusOf(gateway: RunningGateway): Promise<Status> {
  const answer = await fetch(`http://127.0.0.1:${gateway.statusPort}/status`)
  return (await answer.json()) as Status
}

async function ready(gateway: RunningGateway): Promise<number> {
  return (await fetch(`http://127.0.0.1:${gateway.statusPort}/readyz`)).status
}

async function applied(gateway: RunningGateway, revision: number): Promise<Status> {
  return until(`revision ${revision}`, async () => {
    const status = await statusOf(gateway)
    return status.revision >= revision ? status : null
  })
}

test("every worker serves the node's config, and the node gets a report", async () => {
  const [a, b] = [await target('a'), await target('b')]
  await node.put(api('a', '/a', targets(a.url)))
  const gateway = await start({ labels: { zone: 'x' } })
  const report = await node.reported(1)
  expect(gatewayReportSchema.parse(report)).toEqual({
    revision: 1,
    installation: expect.stringMatching(/^[0-9a-f]{16}$/),
    instance: expect.stringMatching(/^\w{9}\.[\w-]{8}$/),
    hash: node.hash,
    version: VERSION,
    workers: 2,
    routes: 1,
    source: 'control-plane',
    status: 'serving',
    labels: { zone: 'x' },
    quarantined: [],
    alarms: [],
    http: '127.0.0.1:0',
    failing: [],
    plugins: catalog().custom,
  })
  await node.put(api('b', '/b', targets(b.url)))
  await node.reported(2)
  // Enough connections that both workers get some.
  const answers = await Promise.all(Array.from({ length: 40 }, () => ask(gateway, '/b')))
  expect(answers.every(({ status }) => status === 200)).toBe(true)
})

test('the status port has the format that tools rely on', async () => {
  const a = await target('a')
  const gateway = await start()
  await node.put(api('a', '/a', targets(a.url)))
  await applied(gateway, 1)
  expect(await statusOf(gateway)).toEqual({
    name: 'gw1',
    group: 'default',
    rollout: null,
    version: VERSION,
    revision: 1,
    hash: node.hash,
    source: 'control-plane',
    controlPlane: { connected: true, url: node.url },
    workers: 2,
    routes: 1,
    quarantined: [],
    alarms: [],
    targets: { upstreams: 0, targets: 0, failing: 0, down: 0, ejected: 0, panic: 0, open: 0 },
    labels: {},
    records: [],
    lastGood: { notices: [] },
  })
  await ask(gateway, '/a')
  await ask(gateway, '/nothing')
  const base = `http://127.0.0.1:${gateway.statusPort}`
  const metrics = await until('the counters', async () => {
    const text = await (await fetch(`${base}/metrics`)).text()
    // A response is counted after it was sent, so the last one may be missing in the sums.
    const isCounted = ['2xx', '4xx'].every((one) =>
      text.includes(`requests_total{class="${one}"} 1`),
    )
    return isCounted ? text : null
  })
  expect(metrics).toContain('raftway_gateway_config_revision 1')
  expect(metrics).toContain('raftway_gateway_control_plane_connected 1')
  expect(metrics).toContain('raftway_gateway_request_duration_seconds_bucket{le="+Inf"} 2')
  expect((await fetch(`${base}/healthz`)).status).toBe(200)
  expect((await fetch(`${base}/else`)).status).toBe(404)
  expect((await fetch(`${base}/status`, { method: 'POST' })).status).toBe(405)
  const rebound = 'GET /status HTTP/1.1\r\nHost: rebound.example\r\nConnection: close\r\n\r\n'
  expect(await sendRaw(gateway.statusPort, rebound)).toMatch(/^HTTP\/1\.1 421 /)
})

test('a gateway that never had a config opens its ports when it has one', async () => {
  await node.put(api('a', '/a', targets((await target('a')).url)))
  const gateway = await start(ONE_WORKER)
  expect([await ready(gateway), (await ask(gateway, '/a')).status]).toEqual([200, 200])
})

test('without a config the gateway is not ready, responds with NO_CONFIG, and keeps trying', async () => {
  node.disconnect()
  const gateway = await start(ONE_WORKER)
  expect(await ready(gateway)).toBe(503)
  const answer = await ask(gateway, '/')
  expect(answer.status).toBe(503)
  expect(await answer.json()).toMatchObject({ error: { code: 'NO_CONFIG' } })
  await node.reconnect()
  await until('readiness', async () => (await ready(gateway)) === 200)
  expect((await ask(gateway, '/')).status).toBe(404)
})

test('300 changes under load cause no response other than 200', async () => {
  const [a, b] = [await target('a'), await target('b')]
  await node.put(api('stable', '/stable', targets(a.url)))
  const gateway = await start()
  await applied(gateway, 1)
  const load = { isOver: false }
  const statuses = new Map<number, number>()
  const clients = Array.from({ length: 4 }, async () => {
    while (!load.isOver) {
      const { statusCode: status, body } = await request(
        `http://127.0.0.1:${gateway.httpPort}/stable`,
      )
      await body.dump()
      statuses.set(status, (statuses.get(status) ?? 0) + 1)
    }
  })
  for (let i = 0; i < 300; i++) {
    const url = i % 2 === 0 ? b.url : a.url
    await node.put(
      api('stable', '/stable', targets(url)),
      api(`n${i % 7}`, `/n${i}`, targets(a.url)),
    )
    if (i % 20 === 0) await applied(gateway, node.revision)
  }
  const status = await applied(gateway, 301)
  load.isOver = true
  await Promise.all(clients)
  expect([...statuses.keys()]).toEqual([200])
  expect(statuses.get(200)).toBeGreaterThan(100)
  expect(status.routes).toBe(8)
})

test('a config with a wrong hash is loaded again, and every request still succeeds', async () => {
  const [a, b] = [await target('a'), await target('b')]
  await node.put(api('stays', '/stays', targets(a.url)), api('moves', '/moves', targets(a.url)))
  const gateway = await start()
  await applied(gateway, 1)
  const load = { isOver: false }
  const statuses = new Set<number>()
  const client = (async () => {
    while (!load.isOver) statuses.add((await ask(gateway, '/stays')).status)
  })()
  // The node sends a wrong hash, so the gateway's config must differ from the node's.
  node.spoilNextHash()
  await node.put(api('moves', '/moves', targets(b.url)))
  const { hash } = await node.reported(2)
  expect(hash).toBe(node.hash)
  // The config came as a snapshot, not as changes.
  expect(node.watches.map((query) => query.has('from'))).toEqual([false, false])
  await until('every worker has it', async () => {
    const answers = await Promise.all(Array.from({ length: 20 }, () => ask(gateway, '/moves')))
    const texts = await Promise.all(answers.map((answer) => answer.text()))
    return texts.every((text) => text === 'b')
  })
  // Changes arrive as before.
  await node.put(api('later', '/later', targets(b.url)))
  await applied(gateway, 3)
  expect(node.watches).toHaveLength(2)
  load.isOver = true
  await client
  expect([...statuses]).toEqual([200])
})

test('a dead worker is replaced, and its successor never serves without a config', async () => {
  // The test finds the threads through one of Node's own events, and changes nothing in them.
  const seen = vi.spyOn(Worker.prototype, 'postMessage')
  const a = await target('a')
  await node.put(api('a', '/a', targets(a.url)))
  const gateway = await start()
  await applied(gateway, 1)
  const workers = (): Worker[] => [...new Set(seen.mock.contexts as Worker[])]
  expect(workers()).toHaveLength(2)
  await Promise.all(Array.from({ length: 40 }, () => ask(gateway, '/a')))
  await workers()[0]?.terminate()
  await until('one worker', async () => (await statusOf(gateway)).workers === 1)
  expect((await ask(gateway, '/a')).status).toBe(200)
  // The new worker gets changes from the meantime too.
  await node.put(api('b', '/b', targets(a.url)))
  await until('two workers', async () => (await statusOf(gateway)).workers === 2)
  await applied(gateway, 2)
  expect(workers()).toHaveLength(3)
  const answers = await Promise.all(Array.from({ length: 40 }, () => ask(gateway, '/b')))
  expect(answers.map(({ status }) => status).filter((status) => status !== 200)).toEqual([])
  const metrics = await (await fetch(`http://127.0.0.1:${gateway.statusPort}/metrics`)).text()
  expect(metrics).toContain('raftway_gateway_worker_restarts_total 1')
  // Counts survive the worker and the swap.
  expect(metrics).toContain('route_requests_total{api="a",route="a /a",class="2xx"} 41')
})

test('the status port shows every target, over all workers and across changes', async () => {
  const [a, dead] = [await target('a'), await deadUrl()]
  const health = { active: { type: 'tcp' as const, interval: '50ms', unhealthyAfter: 1 } }
  const upstream = { targets: [{ url: a.url, weight: 3 }, { url: dead }], health }
  await node.put(api('a', '/', upstream))
  const gateway = await start()
  await applied(gateway, 1)
  const base = `http://127.0.0.1:${gateway.statusPort}`
  const targetsOf = async () => {
    const document = (await (await fetch(`${base}/targets`)).json()) as TargetsDocument
    return new Map(document.upstreams[0]?.targets.map((target) => [target.url, target]))
  }
  await until('both workers to know', async () => {
    const told = await targetsOf()
    return told.get(dead)?.workersUp === 0 && told.get(a.url)?.workersUp === 2
  })
  const answers = await Promise.all(Array.from({ length: 20 }, () => ask(gateway, '/')))
  expect(answers.every(({ status }) => status === 200)).toBe(true)
  await node.put(api('a', '/', { ...upstream, timeouts: { idle: '1s234ms' } }))
  await applied(gateway, 2)
  const told = await targetsOf()
  expect(told.get(a.url)).toMatchObject({ state: 'up', weight: 3, requests: 20, failures: 0 })
  expect(told.get(dead)).toMatchObject({ state: 'down', requests: 0, inFlight: 0 })
  expect(told.get(dead)?.lastCheck?.failure).toBe('ECONNREFUSED')
  const status = (await (await fetch(`${base}/status`)).json()) as Record<string, unknown>
  expect(status['targets']).toEqual({
    upstreams: 1,
    targets: 2,
    down: 1,
    ejected: 0,
    failing: 0,
    panic: 0,
    open: 0,
  })
  const metrics = await (await fetch(`${base}/metrics`)).text()
  const labels = `{upstream="Api/a",target="${a.url}"}`
  expect(metrics).toContain(`raftway_gateway_target_requests_total${labels} 20\n`)
  expect(metrics).toContain(`raftway_gateway_target_workers_up${labels} 2\n`)
})

test('an unknown definition is quarantined; its last good version stays, even after a restart', async () => {
  const [a, b] = [await target('a'), await target('b')]
  node.claimNewerVersion()
  await node.put(api('x', '/x', targets(a.url)), api('y', '/y', targets(a.url)))
  const gateway = await start(ONE_WORKER)
  await applied(gateway, 1)
  const future = {
    ...api('x', '/x', targets(b.url)),
    spec: { ...api('x', '/x', targets(b.url)).spec, warp: 9 },
  }
  await node.putUnchecked(future, api('y', '/y', targets(b.url)))
  const report = await node.reported(2)
  expect(report.quarantined).toEqual([
    { kind: 'Api', name: 'x', reason: expect.stringContaining('spec.warp') },
  ])
  expect(await (await ask(gateway, '/x')).text()).toBe('a')
  expect(await (await ask(gateway, '/y')).text()).toBe('b')
  expect((await statusOf(gateway)).quarantined).toHaveLength(1)

  await gateway.stop()
  node.disconnect()
  const again = await start(ONE_WORKER)
  expect((await statusOf(again)).quarantined).toHaveLength(1)
  expect(await (await ask(again, '/x')).text()).toBe('a')
  await node.reconnect()
  await node.put(api('x', '/x', targets(b.url)))
  const status = await applied(again, 3)
  expect(status.quarantined).toEqual([])
  expect(await (await ask(again, '/x')).text()).toBe('b')
})

/** A node rejects dangling references, so the proxy removes a definition and adjusts the hash in both directions. */
function omitFromNextChange(kind: string): void {
  node.alterLine = (text) => {
    const line = JSON.parse(text) as WatchLine
    if (line.type !== 'change') return text
    const hash = ConfigHash.fromHex(line.hash)
    const changes = line.changes.filter((change) => {
      if (change.op !== 'put' || change.definition.kind !== kind) return true
      hash.remove(JSON.stringify(change.definition))
      return false
    })
    node.alterLine = (next) => next
    node.alterGatewayLine = (report) => report.replace(hash.toHex(), line.hash)
    return JSON.stringify({ ...line, changes, hash: hash.toHex() })
  }
}

test('a definition that does not compile is quarantined, until its missing part arrives', async () => {
  const [a, b] = [await target('a'), await target('b')]
  await node.put(api('x', '/x', targets(a.url)))
  const gateway = await start()
  await applied(gateway, 1)
  omitFromNextChange('Upstream')
  await node.put(api('x', '/x', 'missing'), {
    kind: 'Upstream',
    name: 'missing',
    spec: targets(a.url),
  })
  const report = await node.reported(2)
  expect(report.quarantined).toMatchObject([{ kind: 'Api', name: 'x' }])
  expect(await (await ask(gateway, '/x')).text()).toBe('a')

  await gateway.stop()
  node.disconnect()
  const again = await start(ONE_WORKER)
  expect(await (await ask(again, '/x')).text()).toBe('a')
  expect((await statusOf(again)).quarantined).toMatchObject([{ kind: 'Api', name: 'x' }])
  await node.reconnect()
  await node.put({ kind: 'Upstream', name: 'missing', spec: targets(b.url) })
  expect((await applied(again, 3)).quarantined).toEqual([])
  expect(await (await ask(again, '/x')).text()).toBe('b')
})

test('without its control plane it keeps serving, reports since when, and restarts from its file', async () => {
  const startedMs = Date.now()
  const a = await target('a')
  await node.put(api('a', '/a', targets(a.url)))
  const gateway = await start(ONE_WORKER)
  await applied(gateway, 1)
  node.disconnect()
  const away = await until('the loss', async () => {
    const { controlPlane } = await statusOf(gateway)
    return controlPlane.connected ? null : controlPlane
  })
  expect(Date.parse(away.awaySince ?? '')).toBeGreaterThanOrEqual(startedMs)
  expect(Date.parse(away.awaySince ?? '')).toBeLessThanOrEqual(Date.now())
  expect((await ask(gateway, '/a')).status).toBe(200)
  expect(await ready(gateway)).toBe(200)
  await gateway.stop()

  const again = await start(ONE_WORKER)
  expect(await ready(again)).toBe(200)
  expect((await ask(again, '/a')).status).toBe(200)
  expect(await statusOf(again)).toMatchObject({
    revision: 1,
    hash: node.hash,
    source: 'last-good-file',
    controlPlane: { connected: false, url: node.url, awaySince: null },
    routes: 1,
  })
  await node.reconnect()
  await until('the control plane', async () => (await statusOf(again)).source === 'control-plane')
  expect(node.watches.at(-1)?.get('from')).toBe('1')
})

/** Still waits after the gateway has served something else. */
async function waits(gateway: RunningGateway, answer: Promise<Response>): Promise<boolean> {
  const other = statusOf(gateway).then(() => true)
  return Promise.race([answer.then(() => false), other])
}

test('a gateway that was cut off loads missed changes before it serves new requests', async () => {
  const a = await target('a')
  await node.put(api('revoked', '/a', targets(a.url)))
  const gateway = await start()
  await applied(gateway, 1)
  for (const again of [false, true]) {
    node.disconnect()
    await until('the loss', async () => !(await statusOf(gateway)).controlPlane.connected)
    expect((await ask(gateway, '/a')).status).toBe(again ? 404 : 200)
    if (again) await node.put(api('allowed', '/a', targets(a.url)))
    else await node.delete('Api', 'revoked')
    node.hold()
    await node.reconnect()
    await until('the node', async () => (await statusOf(gateway)).controlPlane.connected)
    const answers = Array.from({ length: 20 }, () => ask(gateway, '/a'))
    expect(await waits(gateway, Promise.race(answers))).toBe(true)
    node.release()
    const statuses = new Set((await Promise.all(answers)).map(({ status }) => status))
    expect([...statuses]).toEqual([again ? 200 : 404])
  }
})

test('a restarted gateway loads missed changes before it serves the first request', async () => {
  const a = await target('a')
  await node.put(api('revoked', '/a', targets(a.url)))
  const gateway = await start(ONE_WORKER)
  await applied(gateway, 1)
  await gateway.stop()
  await node.delete('Api', 'revoked')
  node.hold()
  const again = await start()
  const answer = ask(again, '/a')
  await until('the node', async () => (await statusOf(again)).controlPlane.connected)
  expect(await waits(again, answer)).toBe(true)
  node.release()
  expect((await answer).status).toBe(404)
})

test('a node that never sends its changes does not stop the service', async () => {
  const a = await target('a')
  await node.put(api('a', '/a', targets(a.url)))
  const gateway = await start(ONE_WORKER)
  await applied(gateway, 1)
  node.disconnect()
  await node.delete('Api', 'a')
  node.hold()
  await node.reconnect()
  await until('the node', async () => (await statusOf(gateway)).controlPlane.connected)
  expect((await ask(gateway, '/a')).status).toBe(200)
})

test('a damaged last-good file is refused and reported, and no older config is used', async () => {
  const a = await target('a')
  await node.put(api('a', '/a', targets(a.url)))
  const first = await start(ONE_WORKER)
  await applied(first, 1)
  await first.stop()
  const second = await start(ONE_WORKER)
  await node.put(api('b', '/b', targets(a.url)))
  await applied(second, 2)
  await second.stop()
  node.disconnect()
  const path = join(directory, 'last-good.json')
  const bytes = await readFile(path)
  bytes[bytes.length - 20] = bytes[bytes.length - 20]! ^ 1
  await writeFile(path, bytes)
  const third = await start(ONE_WORKER)
  expect((await ask(third, '/a')).status).toBe(503)
  const status = await statusOf(third)
  expect(status.revision).toBe(0)
  expect(status.lastGood.notices[0]).toMatch(/^last-good\.json was refused: its checksum/)
})

test('a stop finishes open requests, closes idle connections, and accepts nothing new', async () => {
  let finish: () => void = () => {}
  const slow = await startTarget((_request, response) => {
    response.write('begun ')
    finish = () => response.end('and finished')
  })
  closing.push(() => slow.close())
  await node.put(api('a', '/a', targets(slow.url)))
  const gateway = await start()
  await applied(gateway, 1)
  const idle = await openRaw(gateway.httpPort)
  const closed = readToEnd(idle)
  const busy = await openRaw(gateway.httpPort)
  busy.write('GET /a HTTP/1.1\r\nHost: x\r\n\r\n')
  await readUntil(busy, (text) => text.includes('begun'))
  const stopped = gateway.stop()
  expect(await closed).toBe('')
  await until('the port to be closed', () =>
    openRaw(gateway.httpPort).then(
      (socket) => void socket.destroy(),
      () => true,
    ),
  )
  const rest = readToEnd(busy)
  finish()
  expect(await rest).toContain('and finished')
  await stopped
})

/** A target that starts responses and ends them on command, and a gateway that requires keys from eve and bob. */
async function startWithCallers(): Promise<{
  readonly gateway: RunningGateway
  readonly finish: () => void
  /** Sends a request over its own connection. */
  readonly ask: (key: string) => Promise<Socket>
}> {
  const replies: ServerResponse[] = []
  const slow = await startTarget((_request, response) => {
    response.write('begun ')
    replies.push(response)
  })
  closing.push(() => slow.close())
  await node.put(api('a', '/a', targets(slow.url), { plugins: { 'test-key': {} } }))
  for (const name of ['eve', 'bob']) await node.put(consumer(name, withKey(`the-key-of-${name}`)))
  const gateway = await start({ drainMs: 20_000 })
  await node.reported(3)
  return {
    gateway,
    finish: () => replies.forEach((reply) => reply.end('and finished')),
    ask: async (name) => {
      const socket = await openRaw(gateway.httpPort)
      socket.write(`GET /a HTTP/1.1\r\nHost: x\r\nX-Api-Key: the-key-of-${name}\r\n\r\n`)
      return socket
    },
  }
}

const begins = (text: string): boolean => text.includes('begun')

test('when a gateway reports a revocation as applied, it has ended the requests of that key', async () => {
  const { ask, finish } = await startWithCallers()
  // Enough that both workers get some.
  const eves = await Promise.all(Array.from({ length: 12 }, () => ask('eve')))
  const bob = await ask('bob')
  await Promise.all([...eves, bob].map((socket) => readUntil(socket, begins)))
  let ended = 0
  for (const socket of eves) socket.once('close', () => (ended += 1))
  await node.put(consumer('eve', { credentials: {} }))
  await node.reported(4)
  await until('the end of all', () => ended === eves.length)
  finish()
  expect(await readUntil(bob, (text) => text.includes('finished'))).not.toBe('')
  bob.destroy()
})

test('a stopping gateway applies and reports changes until its last connection has closed', async () => {
  const { gateway, finish, ask } = await startWithCallers()
  const [busy, idle] = [await ask('bob'), await openRaw(gateway.httpPort)]
  await readUntil(busy, begins)
  const stopped = gateway.stop()
  await until('the stop', async () => (await ready(gateway)) === 503)
  await node.put(consumer('eve', { ...withKey('the-key-of-eve'), enabled: false }))
  await node.reported(4)
  idle.write('GET /a HTTP/1.1\r\nHost: x\r\nX-Api-Key: the-key-of-eve\r\n\r\n')
  expect(await readToEnd(idle)).toMatch(/^HTTP\/1.1 403 [^]*"CONSUMER_DISABLED"/)
  await node.put(consumer('eve', { credentials: {} }))
  await node.reported(5)
  const rest = readToEnd(busy)
  finish()
  expect(await rest).toContain('and finished')
  expect(node.reports.map(({ status }) => status)).not.toContain('stopped')
  await stopped
  expect(node.reports.at(-1)).toMatchObject({ revision: 5, status: 'stopped' })
  await until('the end of the watch', () => node.watchers === 0)
})

// The test times out before the default drain time would expire.
test('at the end of its drain time a stop refuses requests without a response, and ends', async () => {
  const stuck = await startTarget(() => {})
  closing.push(() => stuck.close())
  await node.put(api('a', '/a', targets(stuck.url)))
  const gateway = await start({ drainMs: 100 })
  await applied(gateway, 1)
  const answer = ask(gateway, '/a')
  await until('the request', () => stuck.requests.length === 1)
  await gateway.stop()
  expect((await answer).status).toBe(503)
  expect(await (await answer).json()).toMatchObject({ error: { code: 'GATEWAY_STOPPING' } })
}, 30_000)

test('a directory of definitions is enough', async () => {
  const a = await target('a')
  const definitions = temporaryFolder()
  await writeFile(join(definitions, 'a.json'), JSON.stringify(api('a', '/a', targets(a.url))))
  const gateway = await start({ ...ONE_WORKER, controlUrls: [], definitionSource: definitions })
  expect((await ask(gateway, '/a')).status).toBe(200)
  expect(await statusOf(gateway)).toMatchObject({ source: 'definitions', routes: 1 })
  await writeFile(join(definitions, 'b.json'), JSON.stringify(api('b', '/b', targets(a.url))))
  await until('the second', async () => (await ask(gateway, '/b')).status === 200)
})

test('a port in use is reported, and nothing keeps running', async () => {
  const other = createServer()
  await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', () => resolve()))
  closing.push(() => new Promise((resolve) => other.close(() => resolve())))
  const address = other.address()
  const port = address !== null && typeof address === 'object' ? address.port : 0
  const failure = await start({ http: `127.0.0.1:${port}` }).then(
    () => null,
    (error: unknown) => error,
  )
  expect(isRaftwayError(failure) && failure.message).toContain(`127.0.0.1:${port}`)
})

test('connections are limited over all workers', async () => {
  const gateway = await start({ drainMs: 50, clients: { connectionsMax: 4 } })
  const sockets = await Promise.all(Array.from({ length: 4 }, () => openRaw(gateway.httpPort)))
  await Promise.all(
    sockets.map((socket) => {
      socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n')
      return readUntil(socket, (text) => text.includes('"error"'))
    }),
  )
  for (let i = 0; i < 8; i++) expect(await sendRaw(gateway.httpPort)).toBe('')
  const metrics = await (await fetch(`http://127.0.0.1:${gateway.statusPort}/metrics`)).text()
  expect(metrics).toMatch(/^raftway_gateway_client_connections 4$/m)
  expect(metrics).toMatch(/^raftway_gateway_clients_refused_total 8$/m)
  for (const socket of sockets) socket.destroy()
})

test('all invalid options are reported together', async () => {
  const failure = await start({
    name: 'gw 1',
    controlUrls: [],
    http: 'nowhere',
    workers: 0,
    https: 'nowhere',
  }).then(
    () => null,
    (error: unknown) => error,
  )
  const issues = isRaftwayError(failure, 'INVALID_REQUEST') ? failure.issues : []
  expect(issues.map(({ path }) => path).toSorted()).toEqual([
    'controlUrls',
    'http',
    'https',
    'name',
    'workers',
  ])
})

test('after a stop the access log has every request of every worker', async () => {
  const behind = await target('x')
  await node.put(api('a', '/', targets(behind.url)))
  const path = join(directory, 'access.log')
  const gateway = await start({ records: { to: path, format: '{path} {status}' } })
  await node.reported(1)
  const paths = Array.from({ length: 100 }, (_, at) => `/${at}`)
  await Promise.all(
    paths.map((one) =>
      sendRaw(gateway.httpPort, `GET ${one} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`),
    ),
  )
  await gateway.stop()
  const lines = (await readFile(path, 'utf8')).split('\n').filter((line) => line !== '')
  expect(lines.toSorted()).toEqual(paths.map((one) => `${one} 200`).toSorted())
})

test('invalid options for access records are refused, each by its name', async () => {
  const records = { to: '', format: '{nope}', sample: 2, fileBytesMax: 1, filesKept: 0 }
  const refused = await start({ records }).catch((error: unknown) => error)
  expect(isRaftwayError(refused, 'INVALID_REQUEST')).toBe(true)
  const issues = isRaftwayError(refused) ? (refused.issues ?? []) : []
  expect(issues.map(({ path }) => path)).toEqual(
    ['to', 'format', 'sample', 'fileBytesMax', 'filesKept'].map((name) => `records.${name}`),
  )
})

test("every worker serves TLS with the node's certificates, and resumes sessions of the others", async () => {
  const authority = await TestAuthority.make('servers')
  const a = await target('a')
  const pair = await authority.issue(['one.test'])
  await node.put(api('a', '/a', targets(a.url)), { kind: 'Certificate', name: 'one', spec: pair })
  const gateway = await start({ https: '127.0.0.1:0' })
  await applied(gateway, 1)
  const options = {
    port: gateway.httpsPort ?? 0,
    host: '127.0.0.1',
    servername: 'one.test',
    ca: authority.pem,
    maxVersion: 'TLSv1.2',
  } as const
  let session: Buffer | undefined
  let resumed = 0
  for (let round = 0; round < 10; round++) {
    const socket = connectTls({ ...options, ...(session === undefined ? {} : { session }) })
    socket.write('GET /a HTTP/1.1\r\nHost: one.test\r\nConnection: close\r\n\r\n')
    socket.once('secureConnect', () => {
      if (socket.isSessionReused()) resumed += 1
      session ??= socket.getSession()
    })
    expect(await readToEnd(socket)).toMatch(/^HTTP\/1\.1 200 /)
  }
  expect(resumed).toBe(9)
  expect((await statusOf(gateway)).quarantined).toEqual([])
})
