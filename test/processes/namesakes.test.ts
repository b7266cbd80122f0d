// Goal: two gateways with one name are two gateways, and a restart or a reload is not a second one. Method: real processes.
// @module-tag processes
import { cp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { raftway } from '../cli/terminal.ts'
import { freePort } from '../free-port.ts'
import { put } from '../kit/put.ts'
import { until } from '../kit/until.ts'
import { Relay } from '../nodes/relay.ts'
import { call, Process } from './processes.ts'
import { admin, fleet, prepareReloads, reload, shop, started, yaml } from './reloads.ts'

prepareReloads()

type Listed = { name: string; connected: boolean; http: string; alarms: { name: string }[] }

/** Starts a gateway named `edge`. */
async function edge(dataDir: string, control: string): Promise<Process & { http: string }> {
  const [http, status] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`]
  const line = `gateway start --name edge --workers 1 --learn-members off --control ${control}`
  const args = [...line.split(' '), '--http', http, '--status', status, '--data-dir', dataDir]
  const gateway = Object.assign(new Process('edge', `http://${status}`, dataDir, args), { http })
  onTestFinished(async () => void (await gateway.kill('SIGKILL')))
  gateway.start()
  return started(gateway)
}

/** One line for each gateway that a node lists: its address, whether it is connected, and the alarm about its name. */
async function listed({ url }: Process): Promise<string[]> {
  const items = (await call(`${url}/v1/gateways`)).body['items'] as Listed[]
  const lines = items.map(({ alarms, connected, http }) => {
    const isAlarmed = alarms.some(({ name }) => name === 'name')
    return `${http} ${connected ? 'connected' : 'away'}${isAlarmed ? ' alarm' : ''}`
  })
  return lines.toSorted()
}

async function formCluster(count: number): Promise<[Process, Process]> {
  await fleet.form(count)
  await admin('apply -f -', yaml([shop({ plugins: { 'key-auth': {} } })]))
  return [fleet.nodes[0] as Process, fleet.nodes.at(-1) as Process]
}

test('a copy of a data directory is listed, raises an alarm, and a revocation waits for it', async () => {
  const [first, second] = await formCluster(2)
  await admin('consumer create eve')
  await admin('key create eve --name k')
  const original = await edge(join(fleet.dir, 'original'), first.url)
  const relay = await Relay.to(Number(new URL(second.url).port))
  onTestFinished(() => relay.close())
  const copyDir = join(fleet.dir, 'copy')
  await cp(original.dataDir, copyDir, {
    recursive: true,
    filter: (path) => !/\.sock$|lock|pid/.test(path),
  })
  const copy = await edge(copyDir, `http://127.0.0.1:${relay.port}`)
  const both = [`${original.http} connected alarm`, `${copy.http} connected alarm`].toSorted()
  for (const node of [first, second]) await expect.poll(() => listed(node)).toEqual(both)
  const { rollout } = (await put(first.url, 'plans/free?wait=applied', {})).body
  expect(rollout).toMatchObject({ applied: 2, behind: [] })

  relay.close()
  await expect.poll(() => listed(first)).toContain(`${copy.http} away alarm`)
  const env = { RAFTWAY_CONTROL: first.url }
  const revoked = await raftway('key revoke eve k --wait'.split(' '), { env })
  expect(revoked.exit).toBe(6)
  expect(revoked.out + revoked.said).toContain(`one of several with this name, at ${copy.http}`)

  await copy.kill('SIGKILL')
  await admin('gateway forget edge')
  for (const node of [first, second])
    await expect.poll(() => listed(node)).toEqual([`${original.http} connected`])
})

test('two processes in one data directory stay apart through a restart, a crash and a reload', async () => {
  const [node] = await formCluster(1)
  const relay = await Relay.to(Number(new URL(node.url).port))
  onTestFinished(() => relay.close())
  const dataDir = join(fleet.dir, 'data')
  const first = await edge(dataDir, `http://127.0.0.1:${relay.port}`)
  const expectBoth = async (state: string, { http }: { http: string }) => {
    const both = [`${first.http} ${state} alarm`, `${http} connected alarm`].toSorted()
    await expect.poll(() => listed(node)).toEqual(both)
  }
  let second = await edge(dataDir, node.url)
  await expectBoth('connected', second)
  relay.close()
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    await second.kill(signal)
    second = await edge(dataDir, node.url)
    await expectBoth('away', second)
  }
  await reload(second)
  await until('the old process has ended', () => !second.isRunning)
  await expectBoth('away', second)
})

test.for(['the same node', 'another node'])(
  'a clone with the same machine and path, which follows %s, is a gateway of its own',
  async (which) => {
    const [first, last] = await formCluster(which === 'the same node' ? 1 : 2)
    const dataDir = join(fleet.dir, 'data')
    const original = await edge(dataDir, first.url)
    // Stands in for the separate disk of a clone.
    await rename(dataDir, join(fleet.dir, 'aside'))
    const clone = await edge(dataDir, last.url)
    const both = [`${original.http} connected alarm`, `${clone.http} connected alarm`].toSorted()
    for (const node of [first, last]) await expect.poll(() => listed(node)).toEqual(both)
    expect(original.output).toContain('is a clone of this machine')
  },
)

test('a reload, a restart, a crash and a move to another directory leave one gateway without an alarm', async () => {
  const [first, second] = await formCluster(2)
  const dataDir = join(fleet.dir, 'data')
  const expectOnly = async ({ http }: { http: string }) => {
    for (const node of [first, second])
      await expect.poll(() => listed(node)).toEqual([`${http} connected`])
  }
  const crashed = await edge(dataDir, first.url)
  await expectOnly(crashed)
  await crashed.kill('SIGKILL')
  await rm(dataDir, { recursive: true })
  const stopped = await edge(dataDir, second.url)
  await expectOnly(stopped)
  await stopped.kill('SIGTERM')
  const moved = await edge(join(fleet.dir, 'elsewhere'), first.url)
  await expectOnly(moved)
  await reload(moved)
  await until('the old process has ended', () => !moved.isRunning)
  await expectOnly(moved)
  const logs = [first, second, crashed, stopped, moved].map(({ output }) => output).join('')
  expect(logs).not.toMatch(/its own --name/)
})
