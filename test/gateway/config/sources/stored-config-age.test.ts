// Goal: a stopped gateway cannot bring back a revoked key unnoticed, or for longer than its operator allows. Method: a whole gateway
// that restarts without a way to its node.
// @module-tag slow
import '#test/kit/test-plugins.ts'
import { expect, onTestFinished, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { raftway } from '#test/cli/terminal.ts'
import { call } from '#test/conformance/api-client.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { put } from '#test/kit/put.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { Relay } from '#test/nodes/relay.ts'

const DAY_MS = 86_400_000

async function startInstallation() {
  const cluster = await startCluster(1)
  const url = cluster.url(0)
  const relay = await Relay.to(cluster.node(0).apiPort)
  const dataDir = temporaryFolder()
  let gateway: RunningGateway | null = null
  const stop = async (): Promise<void> => {
    await gateway?.stop()
    gateway = null
  }
  onTestFinished(async () => {
    await stop()
    relay.close()
    await cluster.close()
  })
  const plugins = { 'test-key': {}, 'test-reply': { status: 200 } }
  await put(url, 'apis/a', { routes: [{ path: '/' }], plugins })
  await put(url, 'consumers/alice', {})
  const made = await call(url, 'POST /v1/consumers/alice/keys', { json: { name: 'phone' } })
  const headers = { 'x-api-key': made.body.secret }
  return {
    relay,
    stop,
    run: (line: string) => raftway(line.split(' '), { env: { RAFTWAY_CONTROL: url } }),
    async restart(storedConfigAgeMaxMs?: number): Promise<void> {
      await stop()
      const controlUrls = [`http://127.0.0.1:${relay.port}`]
      const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
      const options = { name: 'gw1', controlUrls, dataDir, workers: 1, storedConfigAgeMaxMs }
      gateway = await startGateway({ ...options, ...ports, learnMembers: 'off' }, SILENT)
    },
    /** The status of a request with the key, that of `/readyz`, and the alarms. */
    observe: async (): Promise<unknown> => {
      const served = await fetch(`http://127.0.0.1:${gateway?.httpPort}/`, { headers })
      const ready = await fetch(`http://127.0.0.1:${gateway?.statusPort}/readyz`)
      const status = await fetch(`http://127.0.0.1:${gateway?.statusPort}/status`)
      const body = JSON.parse(await status.text())
      return [served.status, ready.status, ...body.alarms.map(({ name }: { name: string }) => name)]
    },
  }
}

test('--wait names a stopped gateway that lacks the write, until it is forgotten', async () => {
  const site = await startInstallation()
  await site.restart()
  expect((await site.run('key create alice --wait')).said).not.toContain('stopped')
  await site.stop()
  const revoked = await site.run('key revoke alice phone --wait')
  expect(revoked.exit).toBe(0)
  expect(revoked.said).toMatch(/stopped without this change: gw1.*--stored-config-max-age/s)
  await site.run('gateway forget gw1')
  expect((await site.run('key create alice --wait')).said).not.toContain('stopped')
})

test('a stored config is served only up to its maximum age, also across restarts', async () => {
  const site = await startInstallation()
  await site.restart(DAY_MS)
  await expect.poll(site.observe).toEqual([200, 200])
  await site.stop()
  await site.run('key revoke alice phone')
  site.relay.close()

  await site.restart(DAY_MS)
  expect(await site.observe()).toEqual([200, 200])
  await site.restart(3_000)
  await expect.poll(site.observe).toEqual([503, 503, 'stored-config'])
  await site.restart(3_000)
  expect(await site.observe()).toEqual([503, 503, 'stored-config'])

  await site.relay.open()
  await expect.poll(site.observe).toEqual([401, 200])
})

test('a stored config of unknown age is not served', async () => {
  const site = await startInstallation()
  await site.restart()
  await expect.poll(site.observe).toEqual([200, 200])
  site.relay.close()
  await site.restart(DAY_MS)
  expect(await site.observe()).toEqual([503, 503, 'stored-config'])
})
