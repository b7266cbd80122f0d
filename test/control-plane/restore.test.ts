// Goal: a restore or a recovery undoes nothing on a gateway without an operator's consent. Method: a whole gateway, and a cluster that
// goes back to an earlier state at the same address.
// @module-tag slow
import '../kit/test-plugins.ts'
import { randomBytes } from 'node:crypto'
import { cp, rm } from 'node:fs/promises'
import { get, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { describe, expect, onTestFinished, test } from 'vitest'
import { startGateway } from '#gateway/main.ts'
import { deriveSealKey } from '#shared/definitions/secrets/seal.ts'
import { SILENT } from '#shared/base/logger.ts'
import { COMPARED_PER_PAGE_MAX } from '#shared/protocols/comparison-protocol.ts'
import { raftway, type Ran } from '../cli/terminal.ts'
import { call, TestWatch } from '../conformance/api-client.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { confirming, put } from '../kit/put.ts'
import { Cluster } from '../nodes/cluster.ts'
import { ready } from '../nodes/node.ts'

const WAYS = ['backup restore', 'server recover'] as const

function replyWith(body: string) {
  return {
    routes: [{ path: '/' }],
    plugins: { 'test-key': {}, 'test-reply': { status: 200, body } },
  }
}

/** A node and a gateway. `save` keeps the state of the node, and `goBack` creates a new cluster from it. */
async function startInstallation(way: (typeof WAYS)[number]) {
  const sealKeys = [deriveSealKey(randomBytes(32))]
  const cluster = new Cluster(() => ({ sealKeys }))
  onTestFinished(() => cluster.close())
  await cluster.found(1)
  const node = cluster.node(0)
  const { url, dataDir } = node
  const saved = join(cluster.dir, 'saved')
  const run = (line: string, stdin = ''): Promise<Ran> =>
    raftway(line.split(' '), { env: { RAFTWAY_CONTROL: url }, stdin })
  await put(url, 'apis/a', replyWith('old'))
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const options = { name: 'gw1', controlUrls: [url], dataDir: temporaryFolder(), workers: 1 }
  const gateway = await startGateway({ ...options, ...ports }, SILENT)
  onTestFinished(() => gateway.stop())
  return {
    cluster,
    url,
    run,
    async createKey(consumer: string, name: string): Promise<string> {
      await put(url, `consumers/${consumer}`, {})
      const made = await call(url, `POST /v1/consumers/${consumer}/keys?wait=applied`, {
        json: { name },
      })
      return made.body.secret
    },
    /** The body, or the status of a refusal. */
    served: async (key: string): Promise<string | number> => {
      const headers = { 'x-api-key': key }
      const response = await fetch(`http://127.0.0.1:${gateway.httpPort}/`, { headers })
      const text = await response.text()
      return response.ok ? text : response.status
    },
    listed: async () => (await call(url, 'GET /v1/gateways')).body.items[0],
    async save(): Promise<void> {
      if (way === 'backup restore') return void (await run(`backup save ${saved}`))
      await node.stop()
      await cp(dataDir, saved, { recursive: true })
      await ready(await node.start())
    },
    async goBack(): Promise<Ran> {
      await node.stop()
      await rm(dataDir, { recursive: true })
      if (way === 'server recover') await cp(saved, dataDir, { recursive: true })
      const ran = await run(
        way === 'server recover'
          ? `${way} --data-dir ${dataDir} --force-new-cluster --yes`
          : `${way} ${saved} --data-dir ${dataDir} --name n1 --advertise-peer ${node.peer}`,
      )
      expect(ran.exit).toBe(0)
      await ready(await node.start())
      return ran
    },
  }
}

const WAITING = { connected: true, alarms: [{ name: 'cluster' }] }

describe.each(WAYS)('%s', (way) => {
  test('aborts running rollouts, and says what gateways cannot know', async () => {
    const site = await startInstallation(way)
    const key = await site.createKey('alice', 'phone')
    const definition = { kind: 'Api', name: 'a', spec: replyWith('staged') }
    const started = await call(site.url, 'POST /v1/rollouts', {
      json: { operations: [{ op: 'put', ...definition }], steps: [100], bakeMs: 3_600_000 },
    })
    expect(started.status).toBeLessThan(300)
    await expect.poll(() => site.served(key)).toBe('staged')
    await site.save()

    const { said } = await site.goBack()
    const { state } = site.cluster.node(0).plane
    expect([...state.view('Rollout')]).toMatchObject([{ spec: { state: 'aborted' } }])
    expect(state.view('StagedChange').count).toBe(0)
    expect(said).toMatch(/rollout \d+ was aborted/)
    expect(said).toMatch(/Gateways do not know.*Tokens/s)
    await expect.poll(site.listed).toMatchObject({ otherCluster: null, behind: 0, alarms: [] })
    expect(await site.served(key)).toBe('old')
  })

  test('a gateway that is ahead waits for a confirmation, which can repeat its revocations', async () => {
    const site = await startInstallation(way)
    const { url, run, served } = site
    const kept = await site.createKey('alice', 'kept')
    const revoked = await site.createKey('alice', 'leaked')
    const ofDeleted = await site.createKey('bob', 'phone')
    await site.save()
    await run('key revoke alice leaked')
    await call(url, 'DELETE /v1/consumers/bob')
    const lost = await site.createKey('carol', 'phone')
    await put(url, 'apis/a?wait=applied', replyWith('new'))

    await site.goBack()
    await expect.poll(site.listed).toMatchObject(WAITING)
    const later = await site.createKey('alice', 'later')
    const ofNew = await site.createKey('dave', 'phone')
    const keys = [kept, revoked, ofDeleted, lost, later, ofNew]
    const waited = await run('key create dave --wait')
    expect(waited).toMatchObject({ exit: 6, said: expect.stringContaining('confirm gw1') })

    const listed = await run('gateway confirm --all --dry-run -o json')
    expect(JSON.parse(listed.out)).toMatchObject({
      differences: [
        { effect: 'reverted', kind: 'Api', name: 'a', gateways: ['gw1'] },
        { effect: 'updated', kind: 'Consumer', name: 'alice' },
        { effect: 'revived', kind: 'Consumer', name: 'bob' },
        { effect: 'lost', kind: 'Consumer', name: 'carol' },
        { effect: 'updated', kind: 'Consumer', name: 'dave' },
      ],
      revocations: [
        { consumer: 'alice', action: 'revoke', credential: { type: 'keys', id: 'leaked' } },
        { consumer: 'bob', action: 'disable' },
      ],
    })
    const declined = await run('gateway confirm --all', 'no\n')
    expect(declined).toMatchObject({ exit: 1, said: expect.stringContaining('key leaked') })
    expect(await Promise.all(keys.map(served))).toEqual(['new', 401, 401, 'new', 401, 401])

    const confirmed = await run('gateway confirm --all --repeat-revocations', 'confirm\n')
    expect(confirmed.exit).toBe(0)
    expect(await Promise.all(keys.map(served))).toEqual(['old', 401, 403, 401, 'old', 'old'])
    expect(await site.listed()).toMatchObject({ otherCluster: null, alarms: [] })
  })
})

test('a stopped gateway that knows later revocations blocks --all until it is forgotten', async () => {
  const site = await startInstallation('backup restore')
  const { url, run } = site
  const key = await site.createKey('alice', 'phone')
  await site.save()
  await put(url, 'apis/a?wait=applied', replyWith('new'))
  await site.goBack()
  await expect.poll(site.listed).toMatchObject(WAITING)
  const { revision, hash, otherCluster } = await site.listed()
  const watch = await TestWatch.open(url, '?gateway=gw2')
  const json = { revision: revision + 1, hash, otherCluster, version: '1', quarantined: [] }
  await call(url, 'POST /v1/gateways/gw2/report', { json: { ...json, status: 'stopped' } })
  watch.close()

  const line = 'gateway confirm --all --repeat-revocations --yes'
  expect(await run(line)).toMatchObject({ exit: 6, said: expect.stringContaining('forget gw2') })
  expect(await site.served(key)).toBe('new')
  expect((await run('doctor')).out).toContain('Gateway gw2 has stopped')
  await expect.poll(() => run('gateway forget gw2')).toMatchObject({ exit: 0 })
  expect(await run(line)).toMatchObject({ exit: 0 })
  expect(await site.served(key)).toBe('old')
})

test('a gateway follows at once if only other groups have changed, but not after a second restore', async () => {
  const site = await startInstallation('backup restore')
  const key = await site.createKey('alice', 'phone')
  await site.save()
  const other = {
    groups: ['other'],
    routes: [{ path: '/' }],
    plugins: { 'test-reply': { status: 200 } },
  }
  const { revision } = (await put(site.url, 'apis/b', other)).body
  await site.cluster.node(0).stop()
  await ready(await site.cluster.node(0).start({ bounds: { bookmarkMs: 20 } }))
  await expect.poll(site.listed, { timeout: 20_000 }).toMatchObject({ revision })

  await site.goBack()
  await site.run('key revoke alice phone')
  await expect.poll(() => site.served(key)).toBe(401)

  await site.goBack()
  for (const body of ['1', '2', '3']) await put(site.url, 'apis/a', replyWith(body))
  await expect.poll(site.listed).toMatchObject(WAITING)
  expect((await site.run('gateway confirm gw1 --repeat-revocations --yes')).exit).toBe(0)
  expect(await site.served(key)).toBe(401)
})

test('the report of a gateway concerns only its group, and can only remove access', async () => {
  const site = await startInstallation('backup restore')
  const { url } = site
  await site.createKey('alice', 'phone')
  await put(url, 'consumers/foreign', { groups: ['other'] })
  await put(url, 'consumers/blocked', { enabled: false, expiresAt: '2099-01-01T00:00:00Z' })
  await site.save()
  await site.goBack()
  const { state } = site.cluster.node(0).plane
  const watch = await new Promise<IncomingMessage>((resolve) =>
    get(`${url}/v1/watch?gateway=evil`, resolve),
  )
  onTestFinished(() => void watch.destroy())
  const report = {
    revision: 99,
    hash: '0'.repeat(64),
    otherCluster: 'c',
    version: '1',
    quarantined: [],
  }
  await call(url, 'POST /v1/gateways/evil/report', { json: report })
  const served = { clusterId: 'c', revision: 99 }
  const before = state.revision
  const compared = call(url, 'POST /v1/gateways/evil/compare')
  const keys = [{ name: 'planted', hash: 'a'.repeat(64) }]
  const differences = [
    {
      kind: 'Consumer',
      name: 'alice',
      isServed: true,
      spec: { roles: ['admin'], credentials: { keys } },
    },
    { kind: 'Consumer', name: 'blocked', isServed: true, spec: { enabled: true } },
    { kind: 'Consumer', name: 'foreign', isServed: false },
  ]
  for await (const line of createInterface(watch)) {
    const { type, ask } = JSON.parse(line)
    if (type !== 'compare') continue
    // Another gateway cannot respond in its place.
    await call(url, 'POST /v1/gateways/gw1/differences', {
      json: { ask, served, differences: [], next: null },
    })
    await call(url, 'POST /v1/gateways/evil/differences', {
      json: { ask, served, differences, next: null },
    })
    break
  }
  expect((await compared).body).toMatchObject({
    differences: [{ name: 'alice' }, { name: 'blocked' }],
    revocations: [{ consumer: 'alice', action: 'revoke', credential: { id: 'phone' } }],
  })
  expect(state.revision).toBe(before)
})

test('every type of revocation is repeated, on more than one page', async () => {
  const site = await startInstallation('backup restore')
  const { url, run } = site
  const names = Array.from({ length: COMPARED_PER_PAGE_MAX }, (_, at) => `c${at}`)
  const writeAll = (operation: object) =>
    confirming('POST /v1/transactions', (line) =>
      call(url, line, {
        json: { operations: names.map((name) => ({ kind: 'Consumer', name, ...operation })) },
      }),
    )
  await writeAll({ op: 'put', spec: {} })
  const keys = ['rotated', 'disabled'].map((name, at) => ({ name, hash: String(at).repeat(64) }))
  const hmac = ['gone', 'kept', 'replaced'].map((keyId) => ({ keyId, secret: keyId.repeat(9) }))
  const certificates = [{ fingerprint: 'f'.repeat(64) }]
  const subjects = [{ subject: 'zoe' }, { subject: 'zoe', issuer: 'https://id.example.com' }]
  await put(url, 'consumers/zoe', { credentials: { keys, hmac, certificates, subjects } })
  await call(url, 'POST /v1/consumers/zoe/passwords', { json: { username: 'zoe' } })
  await site.save()
  await writeAll({ op: 'delete' })
  const expiresAt = '2098-01-01T00:00:00.000Z'
  const credentials = {
    keys: [
      { ...keys[0], expiresAt },
      { ...keys[1], enabled: false },
    ],
    hmac: [hmac[1], { keyId: 'replaced', secret: 'another'.repeat(9) }],
    subjects: subjects.slice(1),
    certificates: [],
    basic: [],
  }
  await put(url, 'consumers/zoe?wait=applied', { expiresAt, credentials })

  await site.goBack()
  await expect.poll(site.listed).toMatchObject(WAITING)
  expect((await run('gateway confirm --all --repeat-revocations --yes')).exit).toBe(0)
  const { state } = site.cluster.node(0).plane
  expect(names.map((name) => state.get('Consumer', name)?.spec)).toEqual(
    names.map(() => ({ enabled: false })),
  )
  expect(state.get('Consumer', 'zoe')?.spec).toEqual({
    expiresAt,
    credentials: {
      ...credentials,
      hmac: [{ keyId: 'kept', secret: { sealed: expect.any(String) } }],
    },
  })
})
