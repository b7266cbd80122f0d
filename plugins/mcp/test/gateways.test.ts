// @module-tag slow
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { call } from '#test/conformance/api-client.ts'
import { startMcpServer } from './mcp-server.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const closing: (() => Promise<unknown>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

test('a session continues at other gateways, and after restarts', async () => {
  const directory = temporaryFolder()
  const cluster = await startCluster(2)
  closing.push(() => cluster.close())
  const servers = [await startMcpServer('a'), await startMcpServer('b')]
  for (const server of servers) closing.push(() => server.close())
  const upstream = { targets: servers.map(({ url }) => ({ url })), mcp: true }
  const spec = { routes: [{ path: '/' }], upstream }
  expect((await call(cluster.url(0), 'PUT /v1/apis/x', { json: { spec } })).status).toBe(201)
  const first = await start(cluster, directory, 0)
  const second = await start(cluster, directory, 1)
  const sessions: string[] = []
  for (let i = 0; i < 4; i++) sessions.push((await ask(first, 'initialize', null)).session)
  for (const session of sessions) {
    expect(await ask(first, 'tools/list', session)).toEqual({ status: 200, session })
    expect(await ask(second, 'tools/list', session)).toEqual({ status: 200, session })
  }
  await second.stop()
  for (const node of cluster.nodes.toReversed()) await node.stop()
  const again = await start(cluster, directory, 1)
  for (const session of sessions) {
    expect(await ask(again, 'tools/list', session)).toEqual({ status: 200, session })
  }
})

async function start(cluster: Cluster, directory: string, node: number): Promise<RunningGateway> {
  const gateway = await startGateway(
    {
      name: `gw${node}`,
      controlUrls: [cluster.url(node)],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: join(directory, `gw${node}`),
      workers: 2,
      drainMs: 100,
    },
    SILENT,
  )
  closing.push(() => gateway.stop())
  await until('the config', async () => (await ask(gateway, 'ping', null)).status === 200)
  return gateway
}

async function ask(
  { httpPort }: RunningGateway,
  method: string,
  session: string | null,
): Promise<{ readonly status: number; readonly session: string }> {
  const headers: Record<string, string> = session === null ? {} : { 'Mcp-Session-Id': session }
  const response = await fetch(`http://127.0.0.1:${httpPort}`, {
    method: 'POST',
    headers,
    body: JSON.stringify({ jsonrpc: '2.0', id: 1, method }),
  })
  await response.text()
  return { status: response.status, session: response.headers.get('mcp-session-id') ?? '' }
}
