// Goal: damage on disk is found, reported and repaired while a node runs. Method: complete nodes that check their
// stored data continuously, and bits flipped in their files.
// @module-tag slow
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Server } from '#control-plane/main.ts'
import { call } from '../conformance/api-client.ts'
import { until } from '../kit/until.ts'
import { filesOf, flipFileBit, flipLogBit } from './storage/damage.ts'
import { ready } from '../nodes/node.ts'
import { clusterForTest, configOf, putUpstream } from '../nodes/support.ts'

const EAGER = { scrubBytesPerSecond: 64 * 1024 * 1024, scrubRestMs: 100 }

async function metric(server: Server, name: string): Promise<number> {
  const { text } = await call(server.apiUrl, 'GET /metrics')
  return Number(new RegExp(`^raftway_${name} (\\d+)$`, 'm').exec(text)?.[1] ?? Number.NaN)
}

/** Waits for the end of a pass that starts after now. */
async function scrubbed(server: Server): Promise<void> {
  const passes = await metric(server, 'scrub_passes')
  await until(async () => (await metric(server, 'scrub_passes')) > passes + 1)
}

async function flipInMiddle(file: string): Promise<void> {
  await flipFileBit(file, Math.floor((await stat(file)).size / 2), 3)
}

test.concurrent('a damaged table under a running member: the member ends, and returns as a new member with all data', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(3)
  const nodes = [...cluster.nodes]
  const [first, second] = servers
  const node = nodes[2]
  if (!first || !second || !node) throw new Error('no node')
  for (let n = 0; n < 20; n++) await putUpstream(first.apiUrl, `u${n}`, n + 1)
  const idOf = async (): Promise<number> => {
    const { body } = await call(first.apiUrl, 'GET /v1/cluster')
    return body.members.find(({ name }: { name: string }) => name === node.name)?.id
  }
  const before = await idOf()
  // A start moves the database log into a table.
  await servers[2]?.stop()
  const server = await node.start(EAGER)
  await ready(server)
  const db = join(node.dataDir, 'db')
  await scrubbed(server)
  expect(await metric(server, 'scrub_damages')).toBe(0)
  for (const table of await filesOf(db, /\.ldb$/)) await flipInMiddle(table)
  await expect(server.ended).resolves.toMatchObject({ code: 'STORAGE_CORRUPT' })
  // The others accept writes while it is down.
  await server.stop()
  await putUpstream(first.apiUrl, 'meanwhile', 1)
  const back = await node.start()
  await ready(back)
  await until(async () => {
    const { body } = await call(first.apiUrl, 'GET /v1/cluster')
    const own = body.members.find(({ name }: { name: string }) => name === node.name)
    return own?.role === 'voter' && own.id !== before
  })
  expect(await configOf(back.apiUrl)).toEqual(await configOf(second.apiUrl))
})

test.concurrent('data that is still in memory is written again: the log, and the definition files', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(1, EAGER)
  const nodes = [...cluster.nodes]
  const [server] = servers
  const [node] = nodes
  if (!server || !node) throw new Error('no node')
  for (let n = 0; n < 20; n++) await putUpstream(server.apiUrl, `u${n}`, n + 1)
  const db = join(node.dataDir, 'db')
  const segments = join(db, 'raft-log')
  const [segment = ''] = await filesOf(segments, /\.segment$/)
  await flipLogBit(db)
  await until(async () => (await metric(server, 'scrub_damages')) === 1)
  await until(async () => (await metric(server, 'scrub_damaged')) === 0)
  expect(await filesOf(segments, /\.segment$/)).not.toContain(segment)
  // At the next start nothing is missing.
  await server.stop()
  const again = await node.start()
  await ready(again)
  expect((await configOf(again.apiUrl)).names).toHaveLength(20)
})

test.concurrent('a node without other members keeps running with a damaged table, and reports the damage', async (context) => {
  const cluster = clusterForTest(context)
  const servers = await cluster.found(1, EAGER)
  const nodes = [...cluster.nodes]
  const [first] = servers
  const [node] = nodes
  if (!first || !node) throw new Error('no node')
  for (let n = 0; n < 20; n++) await putUpstream(first.apiUrl, `u${n}`, n + 1)
  await first.stop()
  const server = await node.start(EAGER)
  await ready(server)
  for (const table of await filesOf(join(node.dataDir, 'db'), /\.ldb$/)) await flipInMiddle(table)
  await until(async () => (await metric(server, 'scrub_damaged')) === 1)
  await scrubbed(server)
  expect((await putUpstream(server.apiUrl, 'after', 1)).status).toBe(201)
  expect((await configOf(server.apiUrl)).names).toHaveLength(21)
  expect(await Promise.race([server.ended, Promise.resolve('goes on')])).toBe('goes on')
})
