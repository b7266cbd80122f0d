// Goal: the calls that the console's lists depend on say what happened, and hide nothing that was asked for.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { confirming } from '#test/kit/put.ts'
import { createSelfSigned } from '#shared/net/self-signed.ts'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { call, type Reply } from '#test/conformance/api-client.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'

const SEAL_KEYS = readSealKeys('5'.repeat(64))
const DAY_MS = 86_400_000

let running: Cluster
beforeAll(async () => {
  running = await startCluster(1, { sealKeys: SEAL_KEYS.ok ? SEAL_KEYS.keys : [] })
})
afterAll(() => running.close())

function ask(line: string, json?: object, author = 'ci'): Promise<Reply> {
  return call(running.url(0), line, {
    ...(json && { json }),
    headers: { 'raftway-author': author },
  })
}

test('the history says what was added, changed and deleted, and can be searched', async () => {
  const write = (author: string, message: string, operation: object) =>
    ask(
      'POST /v1/transactions',
      { message, operations: [{ kind: 'Plan', name: 'gold', ...operation }] },
      author,
    )
  await write('ada', 'A new offer', { op: 'put', spec: {} })
  await write('bob', 'More for gold', { op: 'put', spec: { priority: 1 } })
  await write('ada', 'Offer withdrawn', { op: 'delete' })
  const effects = async (query: string) =>
    (await ask(`GET /v1/history?effects=true&${query}`)).body.items.map(
      ({ changes }: Reply['body']) => changes[0].effect,
    )
  expect(await effects('kind=Plan')).toEqual(['deleted', 'changed', 'added'])
  expect(await effects('author=ada')).toEqual(['deleted', 'added'])
  expect(await effects('author=bob&limit=1')).toEqual(['changed'])
  expect(await effects('search=OFFER+gold')).toEqual(['deleted', 'added'])
  expect(await effects('search=offer&author=bob')).toEqual([])
})

test.each([
  ['valid', 50, 90],
  ['expiring', 70, 90],
  ['valid', 1, 6],
  ['expiring', 5, 6],
  ['valid', 300, 365],
  ['expired', 91, 90],
  ['not yet valid', -1, 90],
])('a certificate is %s on day %d of %d', async (state, day, days) => {
  const options = { name: 'Test issuer', lifetimeMs: days * DAY_MS }
  const { cert, key } = await createSelfSigned(['shop.example'], Date.now() - day * DAY_MS, options)
  await confirming('PUT /v1/certificates/shop', (line) =>
    ask(line, { spec: { certificate: cert, key } }),
  )
  const { body } = await ask('GET /v1/certificate-status')
  expect(body.items).toMatchObject([
    { name: 'shop', hosts: ['shop.example'], issuer: 'Test issuer', state },
  ])
})

test('a key is restricted to APIs that exist, and its successor to the same ones', async () => {
  await ask('PUT /v1/consumers/ada', { spec: {} })
  const create = () => ask('POST /v1/consumers/ada/keys', { name: 'web', apis: ['shop'] })
  expect((await create()).body.detail).toBe('There is no Api named shop.')
  await ask('PUT /v1/apis/shop', {
    spec: { routes: [{ path: '/' }], upstream: 'http://127.0.0.1:1' },
  })
  expect((await create()).body.key.apis).toEqual(['shop'])
  expect((await ask('POST /v1/consumers/ada/keys/web/rotate', {})).body.key).toMatchObject({
    name: 'web-1',
    apis: ['shop'],
  })
})
