// Goal: a gateway needs one connection to its node, and works as well behind a proxy that blocks upgrades. Method: the follower and
// the reporters of a gateway, the real API of a node, and small proxies between them.
// @module-tag slow
import { once } from 'node:events'
import { createServer, request, type Server } from 'node:http'
import { connect, createServer as createRelay, type AddressInfo, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { ConfigReplica } from '#gateway/config/config-replica.ts'
import { CountReporter } from '#gateway/control/count-reporter.ts'
import { ConfigFollower } from '#gateway/config/sources/follower.ts'
import { ControlAccess } from '#gateway/control/control-access.ts'
import { SILENT } from '#shared/base/logger.ts'
import type { SharedCount } from '#shared/protocols/count-sum.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { apiSpec, call } from '../../conformance/api-client.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { until } from '../../kit/until.ts'

const WAIT_MS = 60_000

let running: Cluster

beforeEach(async () => {
  running = await startCluster(1)
  // Registered first, so it runs after the gateways and proxies of the test have stopped.
  onTestFinished(() => running.close())
})

/** Starts what a gateway's supervisor runs. Resolves when the node has sent the seed of shared counts. */
async function startGateway(name: string, url: string) {
  const logger = SILENT
  const access = new ControlAccess({ name, dataDir: '', token: null, ca: null, logger })
  const seen = { responses: 0, heard: 0, hasLink: false, more: {} as Partial<GatewayReport> }
  const counts = new CountReporter({
    name,
    access: () => access,
    onResponse(response) {
      seen.responses++
      for (const counted of response.counts) seen.heard += counted[6]
    },
    logger,
  })
  const replica = new ConfigReplica()
  const options = { name, controlUrls: [url], access, labels: {}, logger }
  const follower: ConfigFollower = new ConfigFollower(options, replica, {
    onDelta({ revision, hash }) {
      follower.report({ revision, hash, version: '1', quarantined: [], ...seen.more })
    },
    onConnection({ isConnected }, link) {
      seen.hasLink = link !== null
      counts.follow(isConnected ? url : null, link)
    },
  })
  follower.start()
  counts.add([])
  onTestFinished(() => {
    follower.stop()
    counts.close()
  })
  await until(() => seen.responses > 0 && replica.revision !== null)
  return { seen, counts, replica }
}

async function listen(server: Server | ReturnType<typeof createRelay>): Promise<string> {
  const sockets: Socket[] = []
  server.on('connection', (socket: Socket) => sockets.push(socket.on('error', () => {})))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** A proxy that drops the headers of an upgrade, or else gives such requests to `onUpgrade`. */
function startProxy(onUpgrade: ((socket: Duplex) => void) | null): Promise<string> {
  const proxy = createServer((incoming, response) => {
    const { upgrade: _, connection: __, ...headers } = incoming.headers
    const outgoing = request(running.url(0) + incoming.url, { method: incoming.method, headers })
    outgoing.on('response', (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders()
      answer.on('error', () => response.destroy()).pipe(response)
    })
    incoming.pipe(outgoing.on('error', () => response.destroy()))
  })
  if (onUpgrade !== null) proxy.on('upgrade', (_, socket) => onUpgrade(socket))
  return listen(proxy)
}

async function write(name: string) {
  const line = `PUT /v1/apis/${name}?wait=applied&timeoutMs=${WAIT_MS}`
  return (await call(running.url(0), line, { json: { spec: apiSpec(name) } })).body.rollout
}

function counted(key: number, count: number): SharedCount {
  return [key, -key, 0, 100, 60_000, 100, count]
}

/** Passes bytes to the node and back. `sent` has the text of each connection. */
async function startRelay() {
  const sent: string[] = []
  const received = { bytes: 0 }
  const relay = createRelay((socket) => {
    const at = sent.push('') - 1
    const node = connect(Number(new URL(running.url(0)).port), '127.0.0.1')
    socket.on('data', (data) => (sent[at] += data.toString()))
    node.on('data', (data) => (received.bytes += data.length))
    socket.on('close', () => node.destroy())
    socket.pipe(node.on('error', () => {})).pipe(socket)
  })
  return { url: await listen(relay), sent, received }
}

test('a large config arrives whole in a fraction of its bytes', async () => {
  const operations = Array.from({ length: 1_000 }, (_, at) => {
    const upstream = { targets: [{ url: `http://127.0.0.1:${9_000 + at}` }] }
    return {
      op: 'put',
      kind: 'Api',
      name: `u${at}`,
      spec: { routes: [{ path: `/u${at}/` }], upstream },
    }
  })
  await call(running.url(0), 'POST /v1/transactions', { json: { operations } })
  const { url, received } = await startRelay()
  const { replica } = await startGateway('gw', url)
  const { revision, hash, count } = running.node(0).state
  expect([replica.revision, replica.hash, count]).toEqual([revision, hash, 1_000])
  expect(received.bytes).toBeLessThan(JSON.stringify(operations).length / 4)
})

test('watch, reports and counts share one connection, and changes are reported in short lines', async () => {
  const { url, sent } = await startRelay()
  await startGateway('gw', url)
  // Every few seconds a full report is sent, so one of several changes is enough.
  for (const name of ['a', 'b', 'c', 'd', 'e'])
    expect(await write(name)).toMatchObject({ applied: 1 })
  expect(sent).toHaveLength(1)
  expect(sent[0]).toMatch(/\n\{"link":"applied","body":\{"revision":\d,"hash":"\w+"\}\}\n/)
})

test.each([
  ['short', 1],
  ['too long for a line', 40],
])('a report with a new quarantine arrives whole if it is %s', async (_, count) => {
  const { seen } = await startGateway('gw', running.url(0))
  await write('a')
  const refused = { kind: 'Api', name: 'b', reason: 'x'.repeat(4_000) } as const
  seen.more = { quarantined: Array.from({ length: count }, () => refused) }
  const { behind } = await write('b')
  expect(behind).toMatchObject([{ reason: expect.stringContaining('quarantined Api/b') }])
  seen.more = {}
  expect(await write('c')).toMatchObject({ applied: 1 })
  expect((await call(running.url(0), 'GET /v1/gateways')).body.items[0].quarantined).toEqual([])
})

test.each<[string, Parameters<typeof startProxy>[0]]>([
  ['ignores', null],
  ['refuses', (socket) => socket.end('HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n')],
  ['cuts', (socket) => socket.destroy()],
  ['swallows', () => {}],
])(
  'behind a proxy that %s upgrades, a gateway watches plainly and posts its reports',
  async (_, onUpgrade) => {
    const { seen } = await startGateway('gw', await startProxy(onUpgrade))
    expect(await write('a')).toMatchObject({ gateways: 1, applied: 1 })
    expect(seen.hasLink).toBe(false)
  },
)

test("gateways with and without a link receive each other's counts, and not their own", async () => {
  const one = await startGateway('one', running.url(0))
  const two = await startGateway('two', running.url(0))
  const polling = await startGateway('polling', await startProxy(null))
  const all = [one, two, polling]
  expect(all.map(({ seen }) => seen.hasLink)).toEqual([true, true, false])
  for (const round of [1, 2]) {
    // More keys than fit into one line.
    one.counts.add(Array.from({ length: 3_000 }, (_, key) => counted(key, 1)))
    two.counts.add([counted(1, 20_000)])
    polling.counts.add([counted(1, 400_000)])
    const expected = [420_000, 403_000, 23_000].map((sum) => sum * round)
    await until(() => all.every(({ seen }, at) => seen.heard >= (expected[at] ?? 0)))
    expect(all.map(({ seen }) => seen.heard)).toEqual(expected)
  }
})
