// Goal: Streams work in a whole gateway: all workers share their ports, and nodes and operators get reports. Method:
// `startGateway`, as the command line calls it, with a real node.
// @module-tag slow
import { readFile } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import { SILENT } from '#shared/base/logger.ts'
import { freePort } from '#test/free-port.ts'
import { startTcp, stream } from '../../support/one-streams.ts'
import { openRaw, readUntil } from '../../support/raw-client.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

let node: WatchedNode
let directory: string
const closing: (() => Promise<unknown>)[] = []

beforeEach(async () => {
  node = await WatchedNode.start()
  directory = temporaryFolder()
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
  await node.close()
})

async function start(more: Partial<GatewayOptions>): Promise<RunningGateway> {
  const gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: [node.url],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: directory,
      workers: 2,
      drainMs: 2_000,
      ...more,
    },
    SILENT,
  )
  closing.push(() => gateway.stop())
  return gateway
}

async function status(gateway: RunningGateway): Promise<Record<string, unknown>> {
  const answer = await fetch(`http://127.0.0.1:${gateway.statusPort}/status`)
  return (await answer.json()) as Record<string, unknown>
}

async function echo(): Promise<number> {
  const server = await startTcp((socket) => {
    socket.write('db:')
    socket.pipe(socket)
  })
  closing.push(() => server.close())
  return server.port
}

async function greets(port: number): Promise<void> {
  const socket = await openRaw(port)
  await readUntil(socket, (text) => text === 'db:')
  socket.destroy()
}

test('a step is applied when its ports are open in every worker; connections are counted and recorded', async () => {
  const port = await freePort()
  const path = join(directory, 'access.log')
  const network = { streamPorts: [String(port)], streamHost: '127.0.0.1' }
  const gateway = await start({ network, records: { to: path } })
  const report = await node.apply(stream('db', port, [await echo()]))
  expect(report.quarantined).toEqual([])
  for (let call = 0; call < 20; call++) await greets(port)
  const metrics = await until('all of them counted', async () => {
    const answer = await fetch(`http://127.0.0.1:${gateway.statusPort}/metrics`)
    const text = await answer.text()
    return text.includes('raftway_gateway_stream_active_connections{stream="db"} 0') ? text : null
  })
  expect(metrics).toContain('raftway_gateway_stream_connections_total{stream="db"} 20')
  expect(metrics).toContain('raftway_gateway_stream_sent_bytes_total{stream="db"} 60')
  const lines = await until('all of them recorded', async () => {
    const list = (await readFile(path, 'utf8')).trim().split('\n')
    return list.length === 20 ? list : null
  })
  expect(JSON.parse(lines[0] ?? '')).toMatchObject({
    gateway: 'gw1',
    client: '127.0.0.1',
    protocol: 'TCP',
    stream: 'db',
    port,
    serverName: null,
    code: null,
    sentBytes: 3,
  })
})

test('a port that cannot be opened is in the report and in /status, until it can', async () => {
  const [port, other] = [await freePort(), await freePort()]
  const squatter = createServer()
  await new Promise<void>((resolve) => squatter.listen(port, '127.0.0.1', () => resolve()))
  const network = { streamPorts: [String(port)], streamHost: '127.0.0.1' }
  const gateway = await start({ network })
  const target = await echo()
  const revision = await node.put(stream('db', port, [target]), stream('other', other, [target]))
  const { quarantined } = await node.reported(revision)
  expect(quarantined.map(({ name }) => name)).toEqual(['db', 'other'])
  expect(quarantined[0]?.reason).toContain('EADDRINUSE')
  expect(quarantined[1]?.reason).toContain(`--stream-ports of this gateway is ${port}`)
  expect((await status(gateway))['quarantined']).toEqual(quarantined)
  await new Promise((resolve) => squatter.close(resolve))
  const healed = await until('a report without it', () => {
    const last = node.reports.at(-1)
    return last?.quarantined.length === 1 ? last : null
  })
  expect(healed.quarantined[0]?.name).toBe('other')
  await greets(port)
})

test('a gateway without the option opens no Stream ports, and never its own', async () => {
  const own = await freePort()
  const gateway = await start({ http: `127.0.0.1:${own}` })
  const report = await node.apply(stream('own', own, [await echo()]))
  expect(report.quarantined[0]?.reason).toContain('is used by the gateway itself')
  await node.apply(stream('own', await freePort(), [await echo()]))
  const shown = JSON.stringify((await status(gateway))['quarantined'])
  expect(shown).toContain('started without --stream-ports')
})

test('a Stream reaches no port of its gateway, by any name, and no status port of another', async () => {
  const [port, inner, listener] = [await freePort(), await freePort(), await freePort()]
  const streamPorts = [String(port), String(inner)]
  const network = { streamPorts, listenerPorts: [String(listener)], streamHost: '0.0.0.0' }
  const gateway = await start({ network })
  const other = await start({ name: 'gw2', dataDir: temporaryFolder(), workers: 1 })
  await node.apply(stream('inner', inner, [await echo()]), {
    kind: 'Listener',
    name: 'extra',
    spec: { port: listener, protocol: 'http' },
  })
  const own = [gateway.httpPort, gateway.statusPort, other.statusPort, listener, inner, port]
  const targets = own.flatMap((each) =>
    ['127.0.0.1', 'localhost', '0.0.0.0', '[::ffff:127.0.0.1]'].map((host) => `${host}:${each}`),
  )
  for (const target of [...targets, `127.0.0.9:${inner}`]) {
    const upstream = { targets: [{ url: `tcp://${target}` }] }
    await node.apply({ kind: 'Stream', name: 'outer', spec: { port, upstream } })
    const socket = connect(port, '127.0.0.1').on('error', () => {})
    socket.write('GET /status HTTP/1.0\r\n\r\n')
    const received = await new Promise((resolve) =>
      socket.once('data', resolve).once('close', () => resolve(null)),
    )
    socket.destroy()
    expect([target, received]).toEqual([target, null])
  }
  await greets(inner)
})
