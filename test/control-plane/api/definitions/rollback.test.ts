// Goal: a rollback does not restore removed access, unless the request asks for it. Then the response names the
// restored credentials.
// @module-tag slow
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { call, type Reply } from '#test/conformance/api-client.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { emptyConfig } from '#test/kit/put.ts'

const SEAL_KEYS = readSealKeys('5'.repeat(64))
const HOUR_MS = 3_600_000

let running: Cluster
beforeAll(async () => {
  running = await startCluster(2, { sealKeys: SEAL_KEYS.ok ? SEAL_KEYS.keys : [] })
})
beforeEach(() => emptyConfig(running.url(1)))
afterAll(() => running.close())

async function ask(line: string, json?: object): Promise<Reply> {
  const reply = await call(running.url(1), line, json === undefined ? {} : { json })
  if (reply.status >= 300) throw new Error(reply.text)
  return reply
}

async function specOf(name: string, kind = 'consumers'): Promise<Record<string, unknown>> {
  return (await ask(`GET /v1/${kind}/${name}`)).body.spec
}

function revision(): number {
  return running.node(0).state.revision
}

const rollback = (to: number, more: object = {}, query = ''): Promise<Reply> =>
  ask(`POST /v1/rollback${query}`, { revision: to, ...more })

/** Ways to remove access, and the credentials that a rollback with `access` names afterwards. */
const SHUT_OUT: readonly (readonly [string, () => Promise<unknown>, readonly object[]])[] = [
  ['a key was revoked', () => ask('DELETE /v1/consumers/a/keys/phone'), [{ key: 'phone' }]],
  [
    'a key was rotated and its old one expires',
    () => ask('POST /v1/consumers/a/keys/phone/rotate', { overlapSeconds: 60 }),
    [{ key: 'phone' }],
  ],
  [
    'a password was changed',
    () => ask('POST /v1/consumers/a/passwords', { username: 'al', password: 'another-one' }),
    [{ username: 'al' }],
  ],
  ['a password was taken', () => ask('DELETE /v1/consumers/a/passwords/al'), [{ username: 'al' }]],
  ['an HMAC secret was deleted', () => ask('DELETE /v1/consumers/a/hmac/one'), [{ keyId: 'one' }]],
  ...[
    { enabled: false },
    { expiresAt: new Date(Date.now() - HOUR_MS).toISOString() },
    { emailVerified: false },
    { allow: { ips: ['10.0.0.0/8'] } },
  ].map((change): (typeof SHUT_OUT)[number] => [
    `it was given ${JSON.stringify(Object.keys(change))}`,
    async () => ask('PUT /v1/consumers/a', { spec: { ...(await specOf('a')), ...change } }),
    [{}, { key: 'phone' }, { username: 'al' }, { keyId: 'one' }, { keyId: 'two' }],
  ]),
]

describe('a rollback to before', () => {
  beforeEach(async () => {
    await ask('PUT /v1/consumers/a', {
      labels: { team: 'old' },
      spec: { roles: ['old'], emailVerified: true },
    })
    await ask('POST /v1/consumers/a/keys', { name: 'phone' })
    await ask('POST /v1/consumers/a/passwords', { username: 'al' })
    for (const keyId of ['one', 'two']) await ask('POST /v1/consumers/a/hmac', { keyId })
  })

  test.each(SHUT_OUT)(
    '%s restores no removed access, and names it if access is requested',
    async (...row) => {
      const [, shutOut, named] = row
      const then = { revision: revision(), spec: await specOf('a') }
      await shutOut()
      const now = await specOf('a')
      await ask('PUT /v1/consumers/a', { spec: { ...now, roles: ['new'] } })
      const regained = named.map((each) => ({ consumer: 'a', ...each }))
      const dry = await rollback(then.revision, { access: true }, '?dryRun=true')
      expect(dry.body.access).toEqual(regained)

      const plain = await rollback(then.revision)
      expect(plain.body).toMatchObject({ withheld: regained, results: [{ name: 'a' }] })
      const restored = await ask('GET /v1/consumers/a')
      expect(restored.body).toMatchObject({
        labels: { team: 'old' },
        spec: { ...now, roles: ['old'] },
      })

      const full = await rollback(then.revision, { access: true })
      expect(full.body.access).toEqual(regained)
      expect(await specOf('a')).toEqual(then.spec)
    },
  )

  test('a Consumer was deleted leaves it deleted, and keeps a new Consumer of the same name', async () => {
    const then = revision()
    await ask('DELETE /v1/consumers/a')
    const plain = await rollback(then)
    expect(plain.body).toMatchObject({ unchanged: true, withheld: expect.any(Array) as unknown[] })
    expect(plain.body.withheld).toContainEqual({ consumer: 'a', key: 'phone' })
    await ask('PUT /v1/consumers/a', { spec: { roles: ['guest'] } })
    expect((await rollback(then)).body.unchanged).toBe(true)
    expect(await specOf('a')).toEqual({ roles: ['guest'] })
    const full = await rollback(then, { access: true })
    expect(full.body.access).toContainEqual({ consumer: 'a', key: 'phone' })
    expect(await specOf('a')).toMatchObject({ roles: ['old'] })
  })

  test('a key moved to another Consumer leaves it there, unless access is requested', async () => {
    const then = revision()
    const { credentials, ...spec } = await specOf('a')
    const { keys } = credentials as { keys: object[] }
    await ask('PUT /v1/consumers/a', { spec: { ...spec, credentials: {} } })
    await ask('PUT /v1/consumers/b', { spec: { credentials: { keys } } })
    await rollback(revision() - 1)
    expect(await specOf('b')).toEqual({ credentials: { keys } })
    expect(await specOf('a')).toMatchObject({ credentials: {} })
    const full = await rollback(then, { access: true })
    expect(full.body.shutOut).toEqual([{ consumer: 'b' }])
    expect((await call(running.url(0), 'GET /v1/consumers/b')).status).toBe(404)
    expect(await specOf('a')).toMatchObject({ credentials: { keys } })
  })
})

test("keys created since then are kept, with their Consumers and those Consumers' Plans", async () => {
  const api = { routes: [{ path: '/' }], upstream: { targets: [{ url: 'http://127.0.0.1:9' }] } }
  await ask('PUT /v1/plans/gold', { spec: { priority: 1 } })
  await ask('PUT /v1/consumers/a', { spec: { plans: ['gold'] } })
  const then = revision()
  await ask('PUT /v1/apis/mistake', { spec: api })
  await ask('PUT /v1/plans/gold', { spec: { priority: 2 } })
  for (const plan of ['trial', 'unused']) await ask(`PUT /v1/plans/${plan}`, { spec: {} })
  await ask('PUT /v1/consumers/a', { spec: { plans: ['gold', 'unused'] } })
  await ask('PUT /v1/consumers/b', { spec: { plans: ['gold', 'trial'] } })
  for (const name of ['a', 'b']) await ask(`POST /v1/consumers/${name}/keys`, { name: 'new' })
  const made = { keys: [{ name: 'new' }] }
  const b = await specOf('b')

  await rollback(then)
  expect(await specOf('a')).toMatchObject({ plans: ['gold'], credentials: made })
  expect(await specOf('b')).toEqual(b)
  const plans = (await ask('GET /v1/plans')).body.items as readonly { name: string }[]
  expect(plans).toMatchObject([{ name: 'gold', spec: { priority: 1 } }, { name: 'trial' }])
  expect((await call(running.url(0), 'GET /v1/apis/mistake')).status).toBe(404)
  expect((await rollback(then)).body.unchanged).toBe(true)

  const shutOut = [{ consumer: 'a', key: 'new' }, { consumer: 'b' }]
  for (const query of ['?dryRun=true', ''])
    expect((await rollback(then, { access: true }, query)).body).toMatchObject({ shutOut })
  expect(await specOf('a')).toEqual({ plans: ['gold'] })
})

test('Secrets that were created, replaced or deleted since then are left unchanged, unless access is requested', async () => {
  await ask('PUT /v1/secrets/replaced', { spec: { value: 'leaked' } })
  await ask('PUT /v1/secrets/deleted', { spec: { value: 'leaked' } })
  const then = revision()
  const leaked = await specOf('replaced', 'secrets')
  await ask('PUT /v1/secrets/replaced', { spec: { value: 'fresh' } })
  await ask('PUT /v1/secrets/made', { spec: { value: 'fresh' } })
  await ask('DELETE /v1/secrets/deleted')
  const now = (await ask('GET /v1/secrets')).body.items
  const plain = await rollback(then)
  const regained = [{ secret: 'deleted' }, { secret: 'replaced' }]
  expect(plain.body).toMatchObject({ unchanged: true, withheld: regained })
  expect((await ask('GET /v1/secrets')).body.items).toEqual(now)
  expect((await rollback(then, { access: true })).body.access).toEqual(regained)
  expect(await specOf('replaced', 'secrets')).toEqual(leaked)
  expect((await call(running.url(0), 'GET /v1/secrets/made')).status).toBe(404)
})

test('a repeated rollback names the same restored access as the first attempt', async () => {
  await ask('PUT /v1/consumers/a', { spec: {} })
  await ask('POST /v1/consumers/a/keys', { name: 'phone' })
  const then = revision()
  await ask('DELETE /v1/consumers/a/keys/phone')
  const headers = { 'idempotency-key': 'once' }
  const json = { revision: then, access: true }
  const first = await call(running.url(0), 'POST /v1/rollback', { headers, json })
  expect(first.body.access).toEqual([{ consumer: 'a', key: 'phone' }])
  await ask('PUT /v1/consumers/a', { spec: {} })
  const repeat = await call(running.url(1), 'POST /v1/rollback', { headers, json })
  expect(repeat.body).toEqual(first.body)
})

test('access must be true or false', async () => {
  const reply = await call(running.url(0), 'POST /v1/rollback', {
    json: { revision: 0, access: 'yes' },
  })
  expect(reply.body).toMatchObject({
    code: 'INVALID_REQUEST',
    issues: [{ path: 'access', message: 'must be true or false' }],
  })
})
