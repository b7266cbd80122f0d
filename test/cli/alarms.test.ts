// Goal: status commands show a lasting fault with its reason, until it is resolved. Method: real nodes and a gateway, with faults
// caused from outside.
// @module-tag slow
import { existsSync, renameSync, writeFileSync } from 'node:fs'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { call } from '../conformance/api-client.ts'
import { startCluster, type Cluster } from '../nodes/cluster.ts'
import { LineLogger } from '../nodes/line-logger.ts'
import { putApi, putUpstream } from '../nodes/support.ts'
import { SmallDisk } from '../processes/chaos/small-disk.ts'
import { Fleet } from '../processes/processes.ts'
import { needs } from '../skips/needs.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { raftway } from './terminal.ts'

async function shown(url: string, command: string): Promise<string> {
  return (await raftway([...command.split(' '), '--control', url])).out
}

async function cluster(count: number): Promise<Cluster> {
  const started = await startCluster(count)
  onTestFinished(() => started.close())
  return started
}

async function gateway(url: string, dataDir: string, log: LineLogger): Promise<RunningGateway> {
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const options = { name: 'gw1', controlUrls: [url], dataDir, workers: 1, ...ports }
  const started = await startGateway(options, log)
  onTestFinished(() => started.stop())
  return started
}

test('a lost gateway is shown until it is forgotten, and a stopped one is not', async () => {
  const nodes = await cluster(1)
  const url = nodes.url(0)
  const fleet = new Fleet()
  onTestFinished(() => fleet.close())
  const lost = await fleet.gateway(['--control', url])
  await (await gateway(url, temporaryFolder(), new LineLogger())).stop()
  await expect.poll(() => shown(url, 'get gateways')).toMatch(/^gw1 +n1 +yes +0 /m)
  await lost.kill('SIGKILL')
  await expect.poll(() => shown(url, 'cluster status')).toContain('gateways: 0 connected, 1 lost')
  for (const command of ['cluster status', 'get gateways'])
    expect(await shown(url, command)).toMatch(/gw1 +connection +.*raftway gateway forget gw1/)
  await shown(url, 'gateway forget gw1')
  expect(await shown(url, 'cluster status')).not.toMatch(/lost|ALARM/)
})

test('the alarm of one node is shown by another until it is cleared', async () => {
  const nodes = await cluster(2)
  const obstacle = join(nodes.node(1).dataDir, 'definitions')
  await expect.poll(() => existsSync(join(obstacle, 'REVISION'))).toBe(true)
  // The node repairs whatever is inside the folder, but not a file in its place.
  renameSync(obstacle, `${obstacle}.old`)
  writeFileSync(obstacle, '')
  await putUpstream(nodes.url(0), 'a', 1)
  const status = (): Promise<string> => shown(nodes.url(0), 'cluster status')
  await expect.poll(status).toMatch(/^n2 +definition-files +.*(EEXIST|ENOTDIR)/m)
  expect((await call(nodes.url(1), 'GET /metrics')).text).toMatch(/^raftway_alarms 1$/m)
  await rm(obstacle)
  await expect.poll(status).not.toContain('ALARM')
})

test(
  'a gateway reports its full disk, and saves its config when there is space again',
  needs('root'),
  async () => {
    const nodes = await cluster(1)
    const url = nodes.url(0)
    const disk = await SmallDisk.mount(join(nodes.dir, 'gw1'), 8)
    onTestFinished(() => disk.unmount())
    const log = new LineLogger()
    const { statusPort } = await gateway(url, disk.path, log)
    await disk.fill(0)
    for (let n = 1; n <= 5; n++) await putApi(url, `u${n}`, 'http://127.0.0.1:9')
    for (const command of ['cluster status', 'get gateways']) {
      await expect.poll(() => shown(url, command)).toMatch(/gw1 +disk +.*bytes free/)
      await expect.poll(() => shown(url, command)).toMatch(/gw1 +last-good-file +.*ENOSPC/)
    }
    const metrics = await fetch(`http://127.0.0.1:${statusPort}/metrics`)
    expect(await metrics.text()).toMatch(/^raftway_gateway_alarms [2-9]$/m)
    await disk.empty()
    await expect.poll(() => shown(url, 'get gateways')).not.toContain('ALARM')
    expect(await readFile(join(disk.path, 'last-good.json'), 'utf8')).toContain('"u5"')
    expect(log.lines.filter((line) => line.includes('ENOSPC'))).toHaveLength(1)
  },
)
