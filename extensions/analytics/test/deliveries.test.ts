// @module-tag processes
/**
 * Goal: the records of all requests reach the nodes, whatever stops in between. Method: `startGateway` with real worker
 * threads, and real nodes behind proxies that record the batches they accept.
 */
import { globSync } from 'node:fs'
import { access } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { startTarget, type TestTarget } from '#test/gateway/support/target.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'
import { decodeRecords } from '#shared/records/codec.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { ANALYTICS } from './store/store-options.ts'
import type { NodeOptions } from '#test/nodes/node.ts'

let directory: string
let behind: TestTarget
const nodes: Receiver[] = []
const gateways: RunningGateway[] = []

beforeEach(async () => {
  directory = temporaryFolder()
  behind = await startTarget((_request, response) => response.end('hello'))
})

afterEach(async () => {
  for (const gateway of gateways.splice(0)) await gateway.stop()
  for (const node of nodes.splice(0)) await node.close()
  await behind.close()
})

type Batch = { readonly id: string; readonly sentTo: string; readonly paths: readonly string[] }

/** A node, and the batches that it has accepted. While `losesResponses`, gateways get no acknowledgement. */
type Receiver = WatchedNode & { readonly batches: Batch[]; losesResponses: boolean }

async function startNode(options: NodeOptions = { analytics: ANALYTICS }): Promise<Receiver> {
  const extra = { batches: [] as Batch[], losesResponses: false }
  const node = Object.assign(await WatchedNode.start(options), extra)
  nodes.push(node)
  node.onResponse = ({ request: { url = '', headers }, body, response }) => {
    if (!url.endsWith('/records') || response.statusCode !== 204) return true
    const paths = decodeRecords(body).columns.path
    if (paths.length === 0) return true
    const sentTo = String(headers['raftway-batch-sent-to'] ?? '')
    node.batches.push({ id: String(headers['raftway-batch']), sentTo, paths })
    return !node.losesResponses
  }
  await node.put(api('a', '/', targets(behind.url)))
  return node
}

async function start(...watched: readonly Receiver[]): Promise<RunningGateway> {
  const gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: watched.map(({ url }) => url),
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: directory,
      workers: 2,
    },
    SILENT,
  )
  gateways.push(gateway)
  return gateway
}

/** Sends requests with different paths. Returns the paths. */
async function ask(gateway: RunningGateway, name: string, count = 20): Promise<readonly string[]> {
  const paths = Array.from({ length: count }, (_, at) => `/${name}/${at}`)
  const send = async (path: string): Promise<void> => {
    const headers = { Connection: 'close' }
    const response = await fetch(`http://127.0.0.1:${gateway.httpPort}${path}`, { headers })
    expect(await response.text()).toBe('hello')
  }
  for (const path of paths) await send(path)
  return paths
}

type DeliveryStatus = {
  readonly to: string
  readonly pending: number
  readonly error: string | null
}

async function statusOf(gateway: RunningGateway): Promise<readonly DeliveryStatus[]> {
  const response = await fetch(`http://127.0.0.1:${gateway.statusPort}/status`)
  return ((await response.json()) as { readonly records: readonly DeliveryStatus[] }).records
}

/** The paths of all batches, each id once, in order. */
function pathsAt(...at: readonly Receiver[]): readonly string[] {
  const byId = new Map(at.flatMap(({ batches }) => batches.map(({ id, paths }) => [id, paths])))
  return [...byId.values()].flat().toSorted()
}

const isOn = (gateway: RunningGateway) => async (): Promise<boolean> =>
  (await statusOf(gateway)).length > 0

test('a node that keeps analytics gets every request once, also the last ones before a stop', async () => {
  const node = await startNode()
  const gateway = await start(node)
  await until('the node is asked', isOn(gateway))
  const first = await ask(gateway, 'first')
  await until('the first ones', () => pathsAt(node).length === first.length)
  const last = await ask(gateway, 'last')
  await gateway.stop()
  expect(node.batches.flatMap(({ paths }) => paths).toSorted()).toEqual(
    [...first, ...last].toSorted(),
  )
})

test('nodes without analytics get nothing, until one keeps them', async () => {
  const node = await startNode({})
  const gateway = await start(node)
  await ask(gateway, 'unseen')
  expect(await statusOf(gateway)).toEqual([])
  await expect(access(join(directory, 'records'))).rejects.toThrow('ENOENT')
  await node.restart({ analytics: ANALYTICS })
  await until('the node is asked again', isOn(gateway))
  const seen = await ask(gateway, 'seen')
  await until('all records', () => pathsAt(node).length >= seen.length)
  expect(pathsAt(node)).toEqual(seen.toSorted())
  // A restart would make the gateway probe immediately, before it has records to send.
  node.refusals.set('records', 501)
  await ask(gateway, 'late')
  await until('the gateway notices', async () => (await statusOf(gateway)).length === 0)
  await until(
    'no record is left on disk',
    () => globSync('records/*', { cwd: directory }).length === 0,
  )
})

test('while no node responds, records wait on disk, also when the gateway restarts', async () => {
  const node = await startNode()
  const gateway = await start(node)
  await until('the node is asked', isOn(gateway))
  node.disconnect()
  const before = await ask(gateway, 'before')
  await until('an attempt fails', async () => (await statusOf(gateway))[0]?.error)
  await gateway.stop()
  const next = await start(node)
  const after = await ask(next, 'after')
  await node.reconnect()
  await until('all records', () => pathsAt(node).length === before.length + after.length)
  expect(pathsAt(node)).toEqual([...before, ...after].toSorted())
})

test('another node gets the same batch, and learns which node may have it', async () => {
  const [first, second] = [await startNode(), await startNode()]
  for (const node of nodes) node.losesResponses = true
  const gateway = await start(first, second)
  await until('a node is asked', isOn(gateway))
  const paths = await ask(gateway, 'x')
  await until('both were tried', () => first.batches.length > 0 && second.batches.length > 0)
  for (const node of nodes) node.losesResponses = false
  await until('all are taken', async () => (await statusOf(gateway))[0]?.pending === 0)
  expect(pathsAt(first, second)).toEqual(paths.toSorted())
  const [one, other] = [first.batches[0], second.batches[0]]
  expect(one?.id).toBe(other?.id)
  expect(`${one?.sentTo}${other?.sentTo}`).toMatch(/^n1$/)
})

test.each([503, 401])('%i keeps the records for later, with an alarm', async (status) => {
  const node = await startNode()
  const gateway = await start(node)
  await until('the node is asked', isOn(gateway))
  node.refusals.set('records', status)
  const paths = await ask(gateway, 'x')
  await until('an attempt fails', async () => (await statusOf(gateway))[0]?.error)
  const alarms = async (): Promise<unknown> => {
    const response = await fetch(`http://127.0.0.1:${gateway.statusPort}/status`)
    return ((await response.json()) as { readonly alarms: unknown }).alarms
  }
  await expect.poll(alarms).toMatchObject([{ name: 'records' }])
  node.refusals.clear()
  await expect.poll(alarms).toEqual([])
  await until('all records', () => pathsAt(node).length === paths.length)
  expect(node.batches.map(({ sentTo }) => sentTo)).toEqual(node.batches.map(() => ''))
})

test('batches that have queued up are merged, and a repeat has the same id and records', async () => {
  const node = await startNode()
  const gateway = await start(node)
  await until('the node is asked', isOn(gateway))
  node.refusals.set('records', 503)
  const paths: string[] = []
  for (let batch = 0; batch < 6; batch++) {
    paths.push(...(await ask(gateway, `batch-${batch}`, 1)))
    await until('it is queued', async () => (await statusOf(gateway))[0]?.pending === paths.length)
  }
  // The first batch was attempted alone, so it is sent alone again. The response for the others is lost once.
  const record = node.onResponse
  node.onResponse = (exchange) => record(exchange) && node.batches.length !== 2
  node.refusals.clear()
  await until('all are taken', async () => (await statusOf(gateway))[0]?.pending === 0)
  const [first, merged, repeat] = node.batches
  expect([first?.paths, merged?.paths]).toEqual([paths.slice(0, 1), paths.slice(1)])
  expect(repeat).toEqual({ ...merged, sentTo: 'n1' })
})
