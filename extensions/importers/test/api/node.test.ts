// Goal: a node converts an OpenAPI document, and fetches nothing that it references. Method: a real node.
// @module-tag slow
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { call } from '#test/conformance/api-client.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster(1)
})

afterAll(async () => {
  await cluster.close()
})

function convert(json: object) {
  return call(cluster.url(0), 'POST /v1/imports/openapi', { json })
}

test('a document becomes definitions, and a reference to a URL becomes a loss', async () => {
  let calls = 0
  const other = await startTarget((_, response) => response.end(String(++calls)))
  onTestFinished(() => other.close())
  const paths = { '/pets': { get: {} }, '/toys': { $ref: `${other.url}/toys.json` } }
  const document = JSON.stringify({ openapi: '3.1.0', info: { title: 'Pet Store' }, paths })
  const { body } = await convert({ document, target: 'http://10.0.0.7:9000' })
  expect(body).toMatchObject({
    definitions: [{ kind: 'Api', name: 'pet-store', spec: { routes: [{ path: '/pets' }] } }],
    losses: [{ place: 'paths./toys', kind: 'lost' }],
  })
  expect(calls).toBe(0)
  expect((await call(cluster.url(0), 'GET /v1/apis')).body.items).toEqual([])
})

test('a syntax error is reported with its line', async () => {
  expect((await convert({ document: 'openapi: 3.1.0\npaths: [' })).body).toMatchObject({
    code: 'INVALID_REQUEST',
    issues: [{ path: 'document', message: expect.stringContaining('line 2') }],
  })
})
