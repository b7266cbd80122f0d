// @module-tag slow
/**
 * Goal: a tool call of `mcp-from-openapi` gets what its caller would get with a direct request, and nothing more. Method: with every other
 * plugin and the cache, both callers and a stranger call a tool, with arguments and headers that claim another identity or path.
 */
import { expect, test } from 'vitest'
import { startPairs, type TestRequest } from './pairs.ts'
import { CALLERS, TARGET_TOKEN } from './samples.ts'

const SECRET = 'only for the target'
const parameters = [
  { name: 'filter', in: 'query' },
  ...[
    'X-Consumer-Name',
    'X-Api-Key',
    'X-Jwt',
    'X-Token',
    'X-Pass',
    'X-Gate-User',
    'Authorization',
    'Host',
  ].map((name) => ({ name, in: 'header' })),
]
const OPENAPI = {
  openapi: '3.1.0',
  paths: { '/v1/{what}': { get: { operationId: 'search', parameters } } },
}

const FORGED: readonly object[] = [
  { 'X-Consumer-Name': 'bob' },
  { 'X-Api-Key': 'key-of-bob' },
  { 'X-Token': 'token-of-bob' },
  { 'X-Pass': 'pass-of-bob', 'X-Gate-User': 'bob' },
  { Authorization: `Basic ${btoa('bob:password')}` },
  { Host: 'login.pairs.test' },
  { filter: { _method: 'DELETE' } },
  { what: '../admin' },
]

function toolCall(values: object = {}): TestRequest {
  const params = { name: 'search', arguments: { what: 'models', ...values } }
  const headers = { 'content-type': 'application/json', 'x-consumer-name': 'bob' }
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'tools/call', params })
  return { method: 'POST', path: '/mcp', headers, body }
}

test('with every other plugin, a tool call reaches the target as its caller, and as nobody else', async () => {
  const pairs = await startPairs({
    only: 'mcp-from-openapi',
    options: { 'mcp-from-openapi': { openapi: JSON.stringify(OPENAPI) } },
    spec: () => ({
      plugins: { cache: {}, headers: { request: { set: { 'X-Secret': '{{secret.s}}' } } } },
    }),
    definitions: ({ url }) => [
      { kind: 'Secret', name: 's', spec: { value: SECRET, hosts: [url] } },
    ],
    respond({ headers }, response) {
      response.writeHead(200, { 'content-type': 'application/json', 'cache-control': 'max-age=60' })
      response.end(JSON.stringify(`for ${String(headers['x-consumer-name'])}`))
    },
  })
  await pairs.forEach(async (pair) => {
    if (!pair.isForwarded) return
    for (const caller of CALLERS) {
      const { body } = await pairs.send(pair, { ...toolCall(), caller })
      expect(body).toContain(`for ${pair.hasCaller ? caller : 'undefined'}`)
      expect(body).not.toMatch(new RegExp(`${SECRET}|${TARGET_TOKEN}`))
    }
    const anonymous = await pairs.send(pair, { ...toolCall(), caller: null })
    expect(anonymous.status).toBe(pair.hasCaller ? 401 : 200)
    for (const [at, values] of FORGED.entries()) {
      const { body } = await pairs.send(pair, toolCall({ filter: { at }, ...values }))
      expect(body).not.toContain('for bob')
    }
    await pairs.send(pair, { path: '/v1/models?direct' })
    const received = pairs.received(pair)
    for (const { method, url, headers } of received) {
      expect(`${method} ${url}`).toMatch(/^GET \/v1\/models(\?at=\d|\?direct)?$/)
      expect(headers['x-secret']).toBe(SECRET)
    }
    // The target gets a credential only if a direct request would also bring it.
    const names = (at: number) =>
      Object.keys(received.at(at)?.headers ?? {}).filter((name) => !name.startsWith('accept'))
    expect(names(0).toSorted()).toEqual(names(-1).toSorted())
  })
})
