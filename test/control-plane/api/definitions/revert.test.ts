// Goal: a change can be undone without touching what others changed since. It never restores access.
// @module-tag slow
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { call, type Reply } from '#test/conformance/api-client.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { confirming, emptyConfig } from '#test/kit/put.ts'

const SEAL_KEYS = readSealKeys('5'.repeat(64))

let running: Cluster
beforeAll(async () => {
  running = await startCluster(2, { sealKeys: SEAL_KEYS.ok ? SEAL_KEYS.keys : [] })
})
beforeEach(() => emptyConfig(running.url(1)))
afterAll(() => running.close())

const ask = (line: string, json?: object): Promise<Reply> =>
  call(running.url(1), line, json === undefined ? {} : { json })

const api = (name: string, path: string): object => ({
  op: 'put',
  kind: 'Api',
  name,
  spec: { routes: [{ path }], upstream: { targets: [{ url: 'http://127.0.0.1:1' }] } },
})

async function write(...operations: readonly object[]): Promise<number> {
  const reply = await confirming('POST /v1/transactions', (line) => ask(line, { operations }))
  expect(reply.text).toContain('"revision"')
  return Number(reply.body.revision)
}

async function pathOf(name: string): Promise<string | null> {
  const { status, body } = await ask(`GET /v1/apis/${name}`)
  return status === 404 ? null : body.spec.routes[0].path
}

test('undoes puts and deletes of a revision, and keeps later changes of others', async () => {
  await write(api('changed', '/old'), api('deleted', '/gone'))
  const revision = await write(api('changed', '/new'), api('created', '/created'), {
    op: 'delete',
    kind: 'Api',
    name: 'deleted',
  })
  await write(api('other', '/other'))
  expect(await ask('POST /v1/revert', { revision })).toMatchObject({ status: 200 })
  expect(await pathOf('changed')).toBe('/old')
  expect(await pathOf('deleted')).toBe('/gone')
  expect(await pathOf('created')).toBeNull()
  expect(await pathOf('other')).toBe('/other')
})

test('undoes several revisions as one', async () => {
  await write(api('a', '/0'))
  const revisions = [await write(api('a', '/1'), api('b', '/b1')), await write(api('a', '/2'))]
  expect(await ask('POST /v1/revert', { revisions })).toMatchObject({ status: 200 })
  expect([await pathOf('a'), await pathOf('b')]).toEqual(['/0', null])
})

test('is rejected entirely if a definition has changed since', async () => {
  await write(api('a', '/0'), api('b', '/b0'))
  const revision = await write(api('a', '/1'), api('b', '/b1'))
  await write(api('b', '/b2'))
  const reply = await ask('POST /v1/revert', { revisions: [revision] })
  expect(reply).toMatchObject({ status: 412, body: { code: 'REVISION_CONFLICT' } })
  expect(reply.text).toContain('Api \\"b\\"')
  expect([await pathOf('a'), await pathOf('b')]).toEqual(['/1', '/b2'])
})

test('is rejected if it would also undo a revision in between', async () => {
  await write(api('a', '/0'))
  const [first, between, last] = [
    await write(api('a', '/1')),
    await write(api('a', '/2')),
    await write(api('a', '/3')),
  ]
  const reply = await ask('POST /v1/revert', { revisions: [first, last] })
  expect(reply).toMatchObject({ status: 412, body: { currentRevision: between } })
  expect(await pathOf('a')).toBe('/3')
})

test('an issue refers to a definition, not to an operation', async () => {
  const upstream = {
    op: 'put',
    kind: 'Upstream',
    name: 'u',
    spec: { targets: [{ url: 'http://127.0.0.1:1' }] },
  }
  await write(upstream, { ...api('a', '/'), spec: { routes: [{ path: '/' }], upstream: 'u' } })
  const revision = await write(api('a', '/1'))
  await write({ op: 'delete', kind: 'Upstream', name: 'u' })
  const { body } = await ask('POST /v1/revert', { revision })
  expect(body).toMatchObject({
    code: 'INVALID_DEFINITION',
    issues: [{ path: 'Api/a.spec.upstream' }],
  })
})

test('does not restore the earlier value of a Secret', async () => {
  const secret = (value: string): object => ({
    op: 'put',
    kind: 'Secret',
    name: 's',
    spec: { value },
  })
  await write(secret('leaked-value'))
  const revision = await write(secret('rotated-value'))
  const { body } = await ask('POST /v1/revert', { revision })
  expect(body).toMatchObject({ unchanged: true, kept: ['Secret/s'] })
})

test('does not restore a revoked key or a deleted Consumer', async () => {
  const consumer = (name: string, spec: object): object => ({
    op: 'put',
    kind: 'Consumer',
    name,
    spec,
  })
  await write(consumer('stays', { roles: ['old'] }), consumer('goes', {}))
  for (const name of ['stays', 'goes'])
    await ask(`POST /v1/consumers/${name}/keys`, { name: 'key' })
  const revision = await write(consumer('stays', { roles: ['new'], credentials: {} }), {
    op: 'delete',
    kind: 'Consumer',
    name: 'goes',
  })
  expect(await ask('POST /v1/revert', { revisions: [revision] })).toMatchObject({ status: 200 })
  const { spec } = (await ask('GET /v1/consumers/stays')).body
  expect(spec).toMatchObject({ roles: ['old'] })
  expect(spec.credentials?.keys ?? []).toEqual([])
  expect(await ask('GET /v1/consumers/goes')).toMatchObject({ status: 404 })
})

test.for([
  [{ revisions: [999] }, 404, 'REVISION_NOT_FOUND'],
  [{}, 400, 'INVALID_REQUEST'],
  [{ revision: 1, revisions: [1] }, 400, 'INVALID_REQUEST'],
  [{ revisions: [] }, 400, 'INVALID_REQUEST'],
  [{ revisions: ['1'] }, 400, 'INVALID_REQUEST'],
] as const)('%j is refused', async ([body, status, code]) => {
  expect(await ask('POST /v1/revert', body)).toMatchObject({ status, body: { code } })
})
