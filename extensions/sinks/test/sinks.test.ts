// @module-tag slow
/**
 * Goal: a Sink gets the record of every request, whatever stops in between. Method: a whole gateway with real worker threads, and a
 * receiver that can be taken down.
 */
import { access } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { SinkSpec } from '../spec.ts'
import { SILENT } from '#shared/base/logger.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { textOf } from '#test/gateway/support/openid-provider.ts'
import { startTarget, type TestTarget } from '#test/gateway/support/target.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import type { LineRecord } from './support.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'

let directory: string
let behind: TestTarget
let receiver: TestTarget
let node: WatchedNode
let gateway: RunningGateway
let isAway: boolean
let taken: LineRecord[]

beforeEach(async () => {
  directory = temporaryFolder()
  behind = await startTarget((_request, response) => response.end('hello'))
  taken = []
  isAway = false
  const take = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const lines = (await textOf(request)).split('\n').slice(0, -1)
    if (!isAway) taken.push(...lines.map((line) => JSON.parse(line) as LineRecord))
    response.writeHead(isAway ? 503 : 204).end(isAway ? request.headers.authorization : '')
  }
  receiver = await startTarget((request, response) => void take(request, response))
  node = await WatchedNode.start()
  gateway = await start()
})

afterEach(async () => {
  await gateway.stop()
  await node.close()
  await receiver.close()
  await behind.close()
})

function start(): Promise<RunningGateway> {
  return startGateway(
    {
      name: 'gw1',
      controlUrls: [node.url],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: directory,
      workers: 2,
    },
    SILENT,
  )
}

function sink(spec: Partial<SinkSpec> = {}, path = '/'): DefinitionInput {
  const http = { url: `${receiver.url}${path}`, authorization: { secret: 'logs' } }
  return { kind: 'Sink', name: 'logs', spec: { http, batch: { interval: '1s' }, ...spec } }
}

const SECRET: DefinitionInput = { kind: 'Secret', name: 'logs', spec: { value: 'Bearer x' } }

/** Resolves when the gateway serves these definitions. */
async function apply(...definitions: readonly DefinitionInput[]): Promise<void> {
  await node.apply(...definitions)
}

async function ask(path: string, count: number): Promise<readonly string[]> {
  const paths = Array.from({ length: count }, (_, at) => `${path}/${at}`)
  for (const each of paths) {
    const headers = { connection: 'close' }
    const response = await fetch(`http://127.0.0.1:${gateway.httpPort}${each}`, { headers })
    expect(await response.text()).toBe('hello')
  }
  return paths.toSorted()
}

async function alarms(): Promise<unknown> {
  const response = await fetch(`http://127.0.0.1:${gateway.statusPort}/status`)
  return ((await response.json()) as { readonly alarms: unknown }).alarms
}

const pathsTaken = () => taken.map(({ path }) => path).toSorted()

test('a new Sink gets the records that it selects, from the first request on', async () => {
  const { kind, name, spec } = api('a', '/a', targets(behind.url))
  // In the order of a canonical definition.
  const labelled = { kind, name, labels: { team: 'x},"y' }, spec } as DefinitionInput
  await apply(labelled, api('b', '/b', targets(behind.url)), SECRET)
  await ask('/a/before', 3)
  await apply(sink({ only: { labels: { team: 'x},"y' } }, without: ['client'] }))
  const expected = await ask('/a/after', 10)
  await ask('/b', 3)
  await until('the records', () => taken.length >= expected.length)
  expect(pathsTaken()).toEqual(expected)
  expect(taken[0]).toMatchObject({ gateway: 'gw1', api: 'a', status: 200 })
  expect(taken[0]).not.toHaveProperty('client')
  expect(receiver.requests[0]?.headers.authorization).toBe('Bearer x')
})

test('while the receiver is down, records wait on disk, also when the gateway restarts', async () => {
  await apply(api('a', '/', targets(behind.url)), SECRET, sink())
  isAway = true
  const first = await ask('/first', 10)
  await until('an attempt', () => receiver.requests.length > 0)
  await gateway.stop()
  gateway = await start()
  const second = await ask('/second', 10)
  isAway = false
  await until('all records', () => taken.length >= 20)
  expect(pathsTaken()).toEqual([...first, ...second])
})

test('a changed Sink receives the pending records, and a deleted one leaves neither files nor an alarm', async () => {
  await apply(api('a', '/', targets(behind.url)), SECRET, sink({}, '/old'))
  isAway = true
  const paths = await ask('/x', 5)
  await until('an attempt', () => receiver.requests.length > 0)
  await apply(sink({}, '/new'))
  isAway = false
  await until('all records', () => taken.length >= paths.length)
  expect(pathsTaken()).toEqual(paths)
  expect(receiver.requests.at(-1)?.url).toBe('/new')
  isAway = true
  await ask('/y', 5)
  const folder = join(directory, 'records/sink-logs')
  await until('they are on disk', () =>
    access(folder).then(
      () => true,
      () => false,
    ),
  )
  // The receiver echoes the Secret in its response.
  await expect
    .poll(alarms)
    .toMatchObject([{ name: 'Sink/logs', reason: expect.stringMatching(/: status 503\.$/) }])
  await node.reported(await node.delete('Sink', 'logs'))
  expect(await alarms()).toEqual([])
  await until('the folder is gone', () =>
    access(folder).then(
      () => false,
      () => true,
    ),
  )
})

test('a stuck Sink keeps only the records that it selects', async () => {
  const apis = ['a', 'b'].map((name) => api(name, `/${name}`, targets(behind.url)))
  await apply(...apis, SECRET, sink({ only: { apis: ['a'] } }))
  isAway = true
  await ask('/b', 20)
  const paths = await ask('/a', 1)
  await until('an attempt', () => receiver.requests.length > 0)
  const metrics = await (await fetch(`http://127.0.0.1:${gateway.statusPort}/metrics`)).text()
  expect(metrics).toContain('waiting_records{to="sink-logs"} 1\n')
  isAway = false
  await until('the record', () => taken.length > 0)
  expect(pathsTaken()).toEqual(paths)
})

test('a Sink that leaves the group with its last API still gets the pending records', async () => {
  await apply(
    api('a', '/a', targets(behind.url)),
    SECRET,
    sink({ only: { apis: ['a'] }, batch: { interval: '1h' } }),
  )
  const expected = await ask('/a', 3)
  await until('the records wait', async () => {
    const response = await fetch(`http://127.0.0.1:${gateway.statusPort}/status`)
    return JSON.stringify(await response.json()).includes('"pending":3')
  })
  await node.delete('Api', 'a')
  await until('the records', () => taken.length >= expected.length)
  expect(pathsTaken()).toEqual(expected)
  expect(receiver.requests[0]?.headers.authorization).toBe('Bearer x')
})
