// Goal: large definitions neither inflate the history and backups, nor prevent a rollback. Method: real nodes, and texts that do not
// compress.
// @module-tag processes
import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import { call } from '#test/conformance/api-client.ts'
import { configOf, clusterForTest, putApi } from '#test/nodes/support.ts'

const MIB = 1_024 * 1_024

/** Writes a Publication of about this size, and returns the revision. */
async function publish(url: string, name: string, bytes: number): Promise<number> {
  const info = {
    title: name,
    version: '1',
    description: randomBytes(0.75 * bytes).toString('base64'),
  }
  const spec = {
    api: 'pets',
    title: name,
    openapi: JSON.stringify({ openapi: '3.1.0', info, paths: {} }),
  }
  const operations = [{ op: 'put', kind: 'Publication', name, spec }]
  const { status, body } = await call(url, 'POST /v1/transactions', { json: { operations } })
  expect({ status, body }).toMatchObject({ status: 200 })
  return body.revision
}

test('the history keeps the newest revisions that fit into its size, however few they are', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1, { retention: { historyBytes: 4 * MIB, historyCheckMs: 100 } })
  const url = cluster.url(0)
  await putApi(url, 'pets', 'http://127.0.0.1:9')
  const revisions: number[] = []
  for (let version = 0; version < 6; version++) revisions.push(await publish(url, 'pets', MIB))
  const diffFrom = async (at: number) =>
    (await call(url, `GET /v1/diff?from=${revisions.at(at)}`)).body.code
  await expect.poll(() => diffFrom(0)).toBe('REVISION_COMPACTED')
  expect(await diffFrom(-2)).toBeUndefined()
})

test('earlier versions of a large definition do not inflate a backup', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(1)
  await putApi(cluster.url(0), 'pets', 'http://127.0.0.1:9')
  for (let version = 0; version < 4; version++) await publish(cluster.url(0), 'pets', MIB)
  const response = await fetch(`${cluster.url(0)}/v1/snapshot`)
  expect(response.status).toBe(200)
  expect((await response.bytes()).length).toBeLessThan(5 * MIB)
})

test('a rollback restores three Publications of 8.8 MB on every node', async (context) => {
  const cluster = clusterForTest(context)
  await cluster.found(2)
  const url = cluster.url(0)
  await putApi(url, 'pets', 'http://127.0.0.1:9')
  const names = ['a', 'b', 'c']
  let revision = 0
  for (const name of names) revision = await publish(url, name, 8_800_000)
  for (const name of names) await publish(url, name, 100)
  expect(await call(url, 'POST /v1/rollback', { json: { revision } })).toMatchObject({
    status: 200,
  })
  const { revision: to } = await configOf(cluster.url(1))
  const { body } = await call(cluster.url(1), `GET /v1/diff?from=${revision}`)
  expect(body).toEqual({ from: revision, to, changes: [] })
})
