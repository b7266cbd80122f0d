// Goal: a node's analytics survive a wrong clock, a full disk and a frozen process. Method: real nodes, libfaketime, a small
// disk and SIGSTOP.
// @module-tag processes
import { mkdir, readdir, readFile, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { encodeRecords } from '#shared/records/codec.ts'
import { call } from '#test/conformance/api-client.ts'
import { freePort } from '#test/free-port.ts'
import { pathOf } from '#test/programs.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { needs } from '#test/skips/needs.ts'
import { FakeClock } from '#test/processes/chaos/fake-clock.ts'
import { SmallDisk } from '#test/processes/chaos/small-disk.ts'
import { Fleet, type Process } from '#test/processes/processes.ts'

/** A node accepts such a record from any gateway. */
const UNMATCHED = { api: null, route: null, upstream: null, consumer: null }
const ON = ['--analytics', 'on']

let fleet: Fleet
let ids = 0

beforeEach(() => {
  fleet = new Fleet()
})
afterEach(() => fleet.close())

async function send({ url }: Process): Promise<number> {
  const text = Buffer.from(encodeRecords([accessRecord({ time: Date.now(), ...UNMATCHED })]))
  const headers = { 'raftway-batch': `batch-${++ids}` }
  return (await call(url, 'POST /v1/gateways/gw1/records', { text, headers })).status
}

async function totals({ url }: Process): Promise<unknown> {
  return (await call(url, 'GET /v1/analytics?from=-60d')).body
}

test(
  'a node that starts with its clock 40 days ahead keeps its records',
  needs('libfaketime'),
  async () => {
    const clock = new FakeClock(join(fleet.dir, 'clock'), pathOf('libfaketime'))
    await clock.set(0)
    const [apiPort, peer] = [await freePort(), `127.0.0.1:${await freePort()}`]
    const node = fleet.addNode({ apiPort, peer, options: ON, env: clock.env })
    node.start()
    await node.ready()
    expect(await send(node)).toBe(204)
    await node.kill('SIGTERM')
    await clock.set(40 * 86_400)
    node.start()
    await node.ready()
    expect(await send(node)).toBe(204)
    await expect.poll(() => node.output).toContain('which expires 2 records')
    expect(await send(node)).toBe(204)
    await clock.set(0)
    const files = async () =>
      (await readdir(join(node.dataDir, 'analytics'))).filter((name) => name.endsWith('.parquet'))
    await expect.poll(files).toHaveLength(2)
    expect(await send(node)).toBe(204)
    await expect.poll(() => totals(node)).toMatchObject({ rows: [{ requests: 4 }], missing: [] })
  },
)

test(
  'a frozen analytics process is missing, raises an alarm, and recovers',
  needs('linux'),
  async () => {
    await fleet.form(2, ON)
    const [frozen, other] = fleet.nodes as [Process, Process]
    const alarms = async () => (await call(other.url, 'GET /v1/cluster')).body.members[0].alarms
    for (const node of fleet.nodes) expect(await send(node)).toBe(204)
    const pid = Number(await readFile(`/proc/${frozen.pid}/task/${frozen.pid}/children`, 'utf8'))
    expect(pid).toBeGreaterThan(0)
    // The first time it resumes on its own. The second time, the node has to replace it.
    for (const resume of [() => process.kill(pid, 'SIGCONT'), () => {}]) {
      process.kill(pid, 'SIGSTOP')
      expect(await totals(frozen)).toMatchObject({ rows: [{ requests: 1 }], missing: ['n1'] })
      expect(await send(frozen)).toBe(503)
      await expect
        .poll(alarms, { interval: 200 })
        .toMatchObject([
          { name: 'analytics', reason: expect.stringContaining('is not responding') },
        ])
      resume()
      await expect.poll(alarms, { interval: 200 }).toEqual([])
      expect(await totals(frozen)).toMatchObject({ rows: [{ requests: 2 }], missing: [] })
    }
    expect(frozen.output.match(/alarm raised/g)).toHaveLength(2)
    expect(frozen.output).not.toContain('/records')
  },
)

test(
  'a disk that fills up while an hour is closed costs no record',
  needs('root', 'libfaketime'),
  async () => {
    const disk = await SmallDisk.mount(join(fleet.dir, 'small'), 48)
    const clock = new FakeClock(join(fleet.dir, 'clock'), pathOf('libfaketime'))
    await clock.set(0)
    const [apiPort, peer] = [await freePort(), `127.0.0.1:${await freePort()}`]
    const options = [...ON, '--disk-reserve', '1MiB']
    const node = fleet.addNode({ apiPort, peer, options, env: clock.env })
    await mkdir(node.dataDir)
    await symlink(disk.path, join(node.dataDir, 'analytics'))
    const alarms = async () => (await call(node.url, 'GET /v1/cluster')).body.members[0].alarms
    try {
      node.start()
      await node.ready()
      expect(await send(node)).toBe(204)
      await disk.fill(0)
      await clock.set(3_600)
      expect(await send(node)).toBe(503)
      await expect
        .poll(alarms, { interval: 200 })
        .toMatchObject([
          { name: 'analytics', reason: expect.stringMatching(/disk is full.*current hour/) },
        ])
      await disk.empty()
      await expect.poll(alarms, { interval: 200 }).toEqual([])
      expect(await send(node)).toBe(204)
      expect(await totals(node)).toMatchObject({ rows: [{ requests: 2 }] })
      expect((await readdir(disk.path)).filter((name) => name.includes('.parquet'))).toHaveLength(1)
    } finally {
      await node.kill('SIGTERM')
      await disk.unmount()
    }
  },
)
