// Goal: nodes create restorable backups automatically, and never lose a good one. Method: complete nodes with short intervals, and a
// real folder.
// @module-tag isolated
// @module-tag slow
import { copyFile, mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { call } from '#test/conformance/api-client.ts'
import { raftway } from '#test/cli/terminal.ts'
import { ready } from '#test/nodes/node.ts'
import { clusterForTest, putUpstream } from '#test/nodes/support.ts'
import { until } from '#test/kit/until.ts'
import { backupOf, definitionsOf, OFTEN, restored, untilSaved } from './support.ts'

afterEach(() => vi.unstubAllEnvs())

test.concurrent('each node keeps its newest backups in a folder, touches no other file, and a backup can be restored', async (context) => {
  const cluster = clusterForTest(context)
  const folder = join(cluster.dir, 'backups')
  await mkdir(folder)
  const foreign = [
    'notes.txt',
    'raftway-00000000-n1-20200101T000000.000Z-1.backup',
    'raftway.backup',
  ]
  for (const name of foreign) await writeFile(join(folder, name), 'not ours')
  const servers = await cluster.found(3, { backups: { to: folder, ...OFTEN } })
  const [first, second] = servers
  if (!first || !second) throw new Error('no node')
  const { body } = await putUpstream(first.apiUrl, 'kept', 1)
  const names = ['n1', 'n2', 'n3']
  // Any node knows the backups of all.
  const saved = await Promise.all(names.map((name) => untilSaved(second, name, body.revision)))
  expect(new Set(saved).size).toBe(3)
  // The nodes delete it after three more.
  const copy = join(cluster.dir, 'copy.backup')
  await copyFile(join(folder, (await backupOf(second, 'n1')).last.name), copy)
  const definitions = await definitionsOf(first)
  expect(await restored(cluster, copy)).toEqual(definitions)
  // Between a new backup and the deletion of the oldest, a node has one extra.
  await until(async () => {
    const files = (await readdir(folder)).filter((file) => !foreign.includes(file))
    const counts = names.map((name) => files.filter((file) => file.includes(`-${name}-2`)).length)
    return !files.includes(saved[0] ?? '') && counts.every((count) => count === OFTEN.keep)
  })
  for (const server of servers) await server.stop()
  const files = await readdir(folder)
  for (const name of foreign) expect(files).toContain(name)
  expect(files.filter((file) => file.startsWith('.'))).toEqual([])
})

test.concurrent('a failed backup is reported and counted, deletes nothing, and is tried again', async (context) => {
  const cluster = clusterForTest(context)
  const folder = join(cluster.dir, 'backups')
  // A file where the folder should be.
  await writeFile(folder, '')
  const servers = await cluster.found(1, { backups: { to: folder, ...OFTEN } })
  const [server] = servers
  if (!server) throw new Error('no node')
  await until(async () => (await backupOf(server, 'n1'))?.failure !== null)
  expect(await backupOf(server, 'n1')).toMatchObject({
    to: folder,
    last: null,
    failure: { reason: expect.stringContaining('EEXIST') },
  })
  const { text } = await call(server.apiUrl, 'GET /metrics')
  expect(text).toMatch(/^raftway_backup_failures_total [1-9]/m)
  expect(text).toContain(`raftway_backup_last_success_timestamp_seconds{to="${folder}"} 0`)
  const status = await raftway(['cluster', 'status', '--control', server.apiUrl])
  expect(status.out).toMatch(
    /last backup: none yet in .*\nn1 has failed to create backups since 20.*EEXIST/,
  )
  await rm(folder)
  await untilSaved(server, 'n1', 0)
  expect((await backupOf(server, 'n1')).failure).toBe(null)
  expect((await raftway(['cluster', 'status', '--control', server.apiUrl])).out).toMatch(
    /last backup: 20.*Z in .*backups, by n1/,
  )
})

test.concurrent('a restarted node continues the schedule, and removes what a killed process left unfinished', async (context) => {
  const cluster = clusterForTest(context)
  const folder = join(cluster.dir, 'backups')
  const options = { backups: { to: folder, everyMs: 3_600_000 } }
  const servers = await cluster.found(1, options)
  const nodes = [...cluster.nodes]
  const [server] = servers
  const [node] = nodes
  if (!server || !node) throw new Error('no node')
  const saved = await untilSaved(server, 'n1', 0)
  await server.stop()
  await writeFile(join(folder, `.${saved}.1.partial`), 'half')
  const again = await node.start(options)
  await ready(again)
  expect(await untilSaved(again, 'n1', 0)).toBe(saved)
  expect(await readdir(folder)).toEqual([saved])
})

test('a node stops in time, although the server of its backups accepts calls and never responds', async (context) => {
  const connected = Promise.withResolvers<void>()
  const silent = createServer(() => connected.resolve())
  silent.listen(0, '127.0.0.1')
  await once(silent, 'listening')
  onTestFinished(() => void silent.close())
  vi.stubEnv('AWS_ENDPOINT_URL', `http://127.0.0.1:${(silent.address() as AddressInfo).port}`)
  vi.stubEnv('AWS_REGION', 'test')
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'a')
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'b')
  const cluster = clusterForTest(context)
  const servers = await cluster.found(1, { backups: { to: 's3://silent', ...OFTEN } })
  await connected.promise
  await expect(servers[0]?.stop()).resolves.toBeUndefined()
})
