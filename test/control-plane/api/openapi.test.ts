// @module-tag slow
import { afterAll, beforeAll, expect, inject, test } from 'vitest'
import { call, type Reply } from '../../conformance/api-client.ts'
import { checkReply } from '../../conformance/described.ts'
import { apiCalls, loadCalls } from '#control-plane/api/call-table.ts'
import { openApi } from '#control-plane/api/openapi/document.ts'
import { CALLS, GATEWAY_CALLS } from './rights-table.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'

const described = inject('openApi')
let running: Cluster

beforeAll(async () => {
  running = await startCluster(1)
})
afterAll(() => running.close())

test('a node describes its own API, even before it belongs to a cluster', async () => {
  const { status, text } = await call(running.url(0), 'GET /openapi.json')
  expect(status).toBe(200)
  await loadCalls()
  const contracts = apiCalls().map(({ contract }) => contract)
  expect(JSON.parse(text)).toEqual(
    openApi(contracts.filter(({ isInternal }) => isInternal !== true)),
  )
  const unformed = await running.start('n2', { join: ['127.0.0.1:1'] })
  expect((await call(unformed.url, 'GET /openapi.json')).status).toBe(200)
})

test('the public document has servers, and no call that only gateways and nodes make', async () => {
  const { text, body } = await call(running.url(0), 'GET /openapi.json')
  expect(body.servers).toContainEqual(expect.objectContaining({ url: '.' }))
  const internal = [...GATEWAY_CALLS, 'POST /v1/usage-reports', 'POST /v1/enrolments']
  expect(internal.filter((route) => Object.hasOwn(body.paths, route.split(' ')[1]!))).toEqual([])
  expect(text).not.toMatch(/"name":"(gateway|label\.\*)","in"|x-component|isInternal/)
})

test('every call is described, and no other', () => {
  const found = Object.entries(described.paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
  )
  expect(new Set(found)).toEqual(new Set(CALLS))
})

test('every reference resolves to a schema', () => {
  const { schemas } = described.components
  const referred = [...JSON.stringify(described).matchAll(/"\$ref":"([^"]+)"/g)]
  const names = new Set(referred.map(([, uri = '']) => uri.replace('#/components/schemas/', '')))
  expect(names.size).toBeGreaterThan(50)
  expect([...names].filter((name) => !Object.hasOwn(schemas, name))).toEqual([])
})

test('operations have unique names', () => {
  const ids = [...JSON.stringify(described.paths).matchAll(/"operationId":"(\w+)"/g)].map(
    ([, id]) => id,
  )
  expect(new Set(ids).size).toBe(CALLS.length)
})

test('a response with a member that is not described fails its test', () => {
  const body = { status: 'up', version: '1', mood: 'good' }
  const reply: Reply = {
    status: 200,
    headers: { 'raftway-revision': '0', 'content-type': 'application/json; charset=utf-8' },
    text: JSON.stringify(body),
    body,
  }
  expect(() => checkReply({ method: 'GET', path: '/healthz' }, reply)).toThrow(/mood/)
  expect(() => checkReply({ method: 'GET', path: '/healthz' }, { ...reply, status: 202 })).toThrow(
    'GET /healthz: 202 is not described',
  )
})
