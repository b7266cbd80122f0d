// Goal: an operator sees that discovery fails, and why. Method: a real node and gateway, and a registry that fails.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { raftway } from '#test/cli/terminal.ts'
import { call } from '#test/conformance/api-client.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { LineLogger } from '#test/nodes/line-logger.ts'
import { clusterForTest } from '#test/nodes/support.ts'

test('targets lists the upstreams whose discovery fails or finds nothing, until it works', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1)
  const url = cluster.url(0)
  let list: readonly string[] | null = null
  const registry = await startTarget((request, response) => {
    const found = list ?? (request.url === '/empty' ? [] : null)
    response.writeHead(found === null ? 500 : 200).end(JSON.stringify(found))
  })
  onTestFinished(() => registry.close())
  for (const name of ['broken', 'empty']) {
    const spec = { discover: { http: { url: `${registry.url}/${name}`, interval: '100ms' } } }
    await call(url, `PUT /v1/upstreams/${name}`, { json: { spec } })
    const api = { routes: [{ path: `/${name}` }], upstream: name }
    await call(url, `PUT /v1/apis/${name}`, { json: { spec: api } })
  }
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const gateway = await startGateway(
    { name: 'gw1', controlUrls: [url], dataDir: temporaryFolder(), workers: 1, ...ports },
    new LineLogger(),
  )
  onTestFinished(() => gateway.stop())
  const failures = async () => (await call(url, 'GET /v1/targets')).body.discoveryFailures
  await expect.poll(failures).toHaveLength(2)
  expect((await raftway(['get', 'targets', '--control', url])).out.split('\n').slice(1, 3)).toEqual(
    [
      expect.stringMatching(/^Upstream\/broken +\(discovery\) +failing +1 +since \S+Z +.*500/),
      expect.stringMatching(/^Upstream\/empty +\(discovery\) .* no targets were found$/),
    ],
  )
  list = [registry.authority]
  await expect.poll(failures).toEqual([])
})
