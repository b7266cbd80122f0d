/**
 * Goal: the records of all requests reach the nodes, whatever stops in between. Method: `startGateway` with real worker
 * threads, and nodes that keep what they get.
 */
import { access, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '../../../../gateway/main.ts'
import { SILENT } from '../../../../shared/logger.ts'
import { TestControlPlane } from '../../support/control-plane.ts'
import { api, targets } from '../../support/definitions.ts'
import { startTarget, type TestTarget } from '../../support/target.ts'
import { until } from '../../support/until.ts'

let directory: string
let behind: TestTarget
const nodes: TestControlPlane[] = []
const gateways: RunningGateway[] = []

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'raftway-deliveries-'))
  behind = await startTarget((_request, response) => response.end('hello'))
})

afterEach(async () => {
  for (const gateway of gateways.splice(0)) await gateway.stop()
  for (const node of nodes.splice(0)) await node.stop()
  await behind.close()
  await rm(directory, { recursive: true })
})

async function startNode(recordsStatus: number): Promise<TestControlPlane> {
  const node = new TestControlPlane()
  node.recordsStatus = recordsStatus
  await node.start()
  node.put(api('a', '/', targets(behind.url)))
  nodes.push(node)
  return node
}

async function start(...watched: readonly TestControlPlane[]): Promise<RunningGateway> {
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
function pathsAt(...at: readonly TestControlPlane[]): readonly string[] {
  const byId = new Map(at.flatMap(({ batches }) => batches.map(({ id, paths }) => [id, paths])))
  return [...byId.values()].flat().toSorted()
}

const isOn = (gateway: RunningGateway) => async (): Promise<boolean> =>
  (await statusOf(gateway)).length > 0

test('a node that keeps analytics gets every request once, also the last ones before a stop', async () => {
  const node = await startNode(204)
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
  const node = await startNode(501)
  const gateway = await start(node)
  await ask(gateway, 'unseen')
  expect(await statusOf(gateway)).toEqual([])
  await expect(access(join(directory, 'records'))).rejects.toThrow('ENOENT')
  node.recordsStatus = 204
  node.cut()
  await until('the node is asked again', isOn(gateway))
  const seen = await ask(gateway, 'seen')
  await until('all records', () => pathsAt(node).length >= seen.length)
  expect(pathsAt(node)).toEqual(seen.toSorted())
  node.recordsStatus = 501
  await ask(gateway, 'late')
  await until('the gateway notices', async () => (await statusOf(gateway)).length === 0)
  await until(
    'the folder is gone',
    async () => (await readdir(join(directory, 'records'))).length === 0,
  )
})

test('while no node responds, records wait on disk, also when the gateway restarts', async () => {
  const node = await startNode(204)
  const gateway = await start(node)
  await until('the node is asked', isOn(gateway))
  await node.stop()
  const before = await ask(gateway, 'before')
  await until('an attempt fails', async () => (await statusOf(gateway))[0]?.error)
  await gateway.stop()
  const next = await start(node)
  const after = await ask(next, 'after')
  await node.start()
  await until('all records', () => pathsAt(node).length === before.length + after.length)
  expect(pathsAt(node)).toEqual([...before, ...after].toSorted())
})

test('another node gets the same batch, and learns which node may have it', async () => {
  const [first, second] = [await startNode(0), await startNode(0)]
  const gateway = await start(first, second)
  await until('a node is asked', isOn(gateway))
  const paths = await ask(gateway, 'x')
  await until('both were tried', () => first.batches.length > 0 && second.batches.length > 0)
  for (const node of nodes) node.recordsStatus = 204
  await until('all are taken', async () => (await statusOf(gateway))[0]?.pending === 0)
  expect(pathsAt(first, second)).toEqual(paths.toSorted())
  const [one, other] = [first.batches[0], second.batches[0]]
  expect(one?.id).toBe(other?.id)
  expect(`${one?.sentTo}${other?.sentTo}`).toMatch(/^node-\d+$/)
})

test.each([503, 401])('%i keeps the records for later', async (status) => {
  const node = await startNode(204)
  const gateway = await start(node)
  await until('the node is asked', isOn(gateway))
  node.recordsStatus = status
  const paths = await ask(gateway, 'x')
  await until('an attempt fails', async () => (await statusOf(gateway))[0]?.error)
  node.recordsStatus = 204
  await until('all records', () => pathsAt(node).length === paths.length)
  expect(node.batches.map(({ sentTo }) => sentTo)).toEqual(node.batches.map(() => ''))
})
