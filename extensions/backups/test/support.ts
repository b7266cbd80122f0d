import { expect } from 'vitest'
import type { Server } from '#control-plane/main.ts'
import { call } from '#test/conformance/api-client.ts'
import { raftway } from '#test/cli/terminal.ts'
import type { Cluster } from '#test/nodes/cluster.ts'
import { ready } from '#test/nodes/node.ts'
import { configOf } from '#test/nodes/support.ts'
import { until } from '#test/kit/until.ts'

/** Options for a backup every second. */
export const OFTEN = { everyMs: 1_000, keep: 3 }

/** Returns the backup status of the member `name`, as `server` reports it. */
export async function backupOf(server: Server, name: string) {
  const { body } = await call(server.apiUrl, 'GET /v1/cluster')
  return body.members.find((member: { name: string }) => member.name === name)?.backup
}

/** Waits for a backup that contains this revision. */
export async function untilSaved(server: Server, name: string, revision: number): Promise<string> {
  await until(async () => (await backupOf(server, name))?.last?.revision >= revision)
  return (await backupOf(server, name)).last.name
}

/** Returns the config of a node, without its revision. */
export async function definitionsOf(server: Server) {
  const { revision: _revision, ...definitions } = await configOf(server.apiUrl)
  return definitions
}

/** Restores a backup into a new node, and returns the node's definitions. */
export async function restored(cluster: Cluster, file: string) {
  const node = await cluster.prepare('restored')
  const args = ['--data-dir', node.dataDir, '--name', node.name]
  const { exit, said } = await raftway(['backup', 'restore', file, ...args])
  expect(said).toContain('are undone, including revocations')
  expect(exit).toBe(0)
  const server = await node.start()
  await ready(server)
  return definitionsOf(server)
}
