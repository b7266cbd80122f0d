// PATCH, and writes that change nothing. All calls go to a follower, which forwards them.
// @module-tag slow
import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { call } from '../../conformance/api-client.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'

let cluster: Cluster
let url: string
beforeAll(async () => {
  const read = readSealKeys(randomBytes(32).toString('hex'))
  cluster = await startCluster(2, { sealKeys: read.ok ? read.keys : [] })
  const { body } = await call(cluster.url(0), 'GET /v1/cluster')
  url = cluster.url(body.leader === body.node ? 1 : 0)
})
afterAll(() => cluster.close())

const put = (path: string, json: unknown, headers = {}) =>
  call(url, `PUT /v1/${path}`, { json, headers })
const patch = (path: string, json: unknown, headers = {}) =>
  call(url, `PATCH /v1/${path}`, { json, headers })
const get = async (path: string) => (await call(url, `GET /v1/${path}`)).body

test('GET / points to the console and the API', async () => {
  const { body } = await call(url, 'GET /')
  expect(body).toMatchObject({ console: '/console/', openapi: '/openapi.json' })
  for (const path of [body.cluster, body.apis])
    expect((await call(url, `GET ${path}`)).status).toBe(200)
})

test('a PUT that changes nothing creates no revision, and its guards still apply', async () => {
  const json = { spec: { value: 'the same secret' } }
  const first = await put('secrets/same', json)
  const { revision } = (await put('consumers/later', { spec: {} })).body
  const again = await put('secrets/same?wait=applied', json)
  expect(again).toMatchObject({ status: 200, body: { ...first.body, rollout: { revision } } })
  expect(again.headers['etag']).toBe(first.headers['etag'])
  expect((await put('secrets/same', first.body)).body).toEqual(first.body)
  expect((await patch('secrets/same', json)).body).toEqual(first.body)
  expect((await put('secrets/same', json, { 'if-none-match': '*' })).status).toBe(412)
  expect((await put('secrets/same', json, { 'if-match': `"${revision}"` })).status).toBe(412)
  expect((await get('config')).revision).toBe(revision)
})

test('a patch merges objects, replaces lists and removes what is null', async () => {
  const upstream = { targets: [{ url: 'http://127.0.0.1:9' }] }
  const spec = { hosts: ['a.test', 'b.test'], routes: [{ path: '/' }], upstream }
  const before = await put('apis/pets', { labels: { a: '1', b: '2' }, spec })
  const change = { labels: { a: null, c: '3' }, spec: { hosts: ['c.test'] } }
  const tried = await patch('apis/pets?dryRun=true', change)
  const invalid = await patch('apis/pets', { spec: { hots: [] } })
  expect(invalid.body).toMatchObject({ status: 422, issues: [{ path: 'spec.hots' }] })
  expect((await patch('apis/pets', change, { 'if-match': '"999"' })).status).toBe(412)
  expect((await patch('apis/pets', { name: 'other' })).status).toBe(422)
  expect((await patch('apis/pets', [])).status).toBe(422)
  expect((await patch('apis/missing', change)).status).toBe(404)
  expect(await get('apis/pets')).toEqual(before.body)
  const headers = {
    'content-type': 'application/merge-patch+json',
    'if-match': before.headers['etag'],
  }
  const { body } = await patch('apis/pets', change, headers)
  expect([body.labels, body.spec]).toEqual([
    { b: '2', c: '3' },
    { ...spec, hosts: ['c.test'] },
  ])
  expect([tried.body, await get('apis/pets')]).toEqual([body, body])
})

test('concurrent patches all take effect', async () => {
  await put('consumers/busy', { spec: {} })
  const labels = Array.from({ length: 20 }, (_, at) => ({ [`label-${at}`]: 'set' }))
  const replies = await Promise.all(labels.map((each) => patch('consumers/busy', { labels: each })))
  expect(replies).toMatchObject(labels.map((each) => ({ status: 200, body: { labels: each } })))
  expect((await get('consumers/busy')).labels).toEqual(Object.assign({}, ...labels))
})

test('a repeated patch returns its first response, whatever has happened since', async () => {
  await put('secrets/once', { spec: { value: 'first secret' } })
  const headers = { 'idempotency-key': 'once' }
  const send = (value: string) => patch('secrets/once', { spec: { value } }, headers)
  const { body } = await send('second secret')
  await patch('secrets/once', { labels: { a: '1' }, spec: { value: 'third secret' } })
  expect((await send('second secret')).body).toEqual(body)
  expect((await send('another secret')).body.code).toBe('IDEMPOTENCY_KEY_REUSED')
  await call(url, 'DELETE /v1/secrets/once')
  expect((await send('second secret')).body).toEqual(body)
})

test('a patch keeps the secrets and credentials that it omits, and removes those that are null', async () => {
  await put('consumers/ann', { spec: { enabled: false } })
  for (const type of ['keys', 'hmac'])
    await call(url, `POST /v1/consumers/ann/${type}`, { json: {} })
  const { spec } = await get('consumers/ann')
  expect(spec.credentials).toMatchObject({ keys: [{}], hmac: [{}] })
  expect((await patch('consumers/ann', { labels: { a: '1' } })).body.spec).toEqual(spec)
  const { body } = await patch('consumers/ann', {
    spec: { enabled: null, credentials: { keys: null } },
  })
  expect(body.spec).toEqual({ credentials: { hmac: spec.credentials.hmac, keys: [] } })
})
