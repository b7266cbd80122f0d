// Goal: a token for the definitions of one team reads, changes and prunes only those, and cannot take over traffic of
// others. Method: two teams on one cluster. Every read, and every way to write, goes to a follower. The rule does not
// know that an unexpected refusal is printed whole.
/* oxlint-disable vitest/valid-expect */
import '../../kit/test-plugins.ts'
import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import type { Reply } from '../../conformance/api-client.ts'
import { CALLS } from './rights-table.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { addTeam, addToken, callAs } from '../../nodes/tokens.ts'
import { confirming } from '#test/kit/put.ts'
import { catalog } from '#shared/registry/catalog.ts'

const A = { team: 'a' }
const B = { team: 'b' }
const UPSTREAM = { targets: [{ url: 'http://127.0.0.1:9001' }] }

let running: Cluster
const tokens = { admin: '', a: '', forApis: '', viewer: '' }
type Who = keyof typeof tokens

beforeAll(async () => {
  const read = readSealKeys(randomBytes(32).toString('hex'))
  if (!read.ok) throw new Error(read.message)
  running = await startCluster(2, { auth: 'on', sealKeys: read.keys })
  tokens.admin = running.adminToken
  const add = (name: string, spec: Parameters<typeof addToken>[2]) => addToken(running, name, spec)
  const hosts = ['b.example/shop/', '*.a.example', 'shop.example', 'new.example', 'lobby.example']
  tokens.a = await addTeam(running, 'a', { hosts })
  await addTeam(running, 'b', { hosts: ['payroll.example'] })
  tokens.forApis = await add('apis-a', { role: 'editor', kinds: ['Api'], ...A })
  tokens.viewer = await add('sees-a', { role: 'viewer', ...A })
})
afterAll(() => running.close())

beforeEach(async () => {
  const reply = await confirming('PUT /v1/config', (line) =>
    as('admin', line, { definitions: [...OF_A, ...OF_B] }),
  )
  if (reply.status !== 200) throw new Error(reply.text)
})

function as(who: Who, line: string, json?: unknown): Promise<Reply> {
  return callAs(tokens[who], running.url(1), line, json === undefined ? {} : { json })
}

function api(host: string, path = '/', more: object = {}): object {
  return { hosts: [host], routes: [{ path, ...more }], upstream: UPSTREAM }
}

/** Names that begin with `shop` belong to team a, names with `payroll` to team b. */
const OF_A = [
  { kind: 'Upstream', name: 'shop-pool', ...A, spec: UPSTREAM },
  { kind: 'Api', name: 'shop', ...A, spec: api('shop.example') },
  { kind: 'Consumer', name: 'shop-till', ...A, spec: { plans: ['payroll-plan'] } },
]
const LIMITED = {
  'test-limit': { limits: [{ name: 'payroll-limit', limit: 5, window: '1s' }] },
}
const OF_B = [
  { kind: 'Upstream', name: 'payroll-pool', ...B, spec: UPSTREAM },
  {
    kind: 'Api',
    name: 'payroll',
    ...B,
    spec: { ...api('payroll.example'), plugins: { 'test-key': {}, ...LIMITED } },
  },
  { kind: 'Api', name: 'payroll-rest', spec: api('b.example') },
  {
    kind: 'Stream',
    name: 'payroll-db',
    ...B,
    spec: { port: 5432, sni: ['payroll.example'], upstream: UPSTREAM },
  },
  { kind: 'Plan', name: 'payroll-plan', ...B, sharedWith: ['a'], spec: {} },
  {
    kind: 'Consumer',
    name: 'payroll-clerk',
    ...B,
    spec: { credentials: { keys: [{ name: 'payroll-key', hash: 'ab'.repeat(32) }] } },
  },
  { kind: 'Secret', name: 'payroll-secret', ...B, spec: { value: 'hunter2' } },
]

function expectForbidden(reply: Reply, path: string, ...texts: readonly string[]): void {
  expect(reply.body, reply.text).toMatchObject({ status: 403, code: 'FORBIDDEN' })
  expect(reply.body.issues[0]?.path, reply.text).toBe(path)
  for (const text of texts) expect(reply.body.issues[0].message).toContain(text)
}

/** The names of all definitions, as an admin reads them. */
async function names(): Promise<readonly string[]> {
  const { body } = await as('admin', 'GET /v1/config')
  return (body.definitions as { kind: string; name: string }[])
    .filter(({ kind }) => kind !== 'Token' && kind !== 'Team')
    .map(({ name }) => name)
}

const ALL = [...OF_A, ...OF_B].map(({ name }) => name).toSorted()

describe('the token of a team sees', () => {
  test.each(['a', 'forApis', 'viewer'] as const)(
    'only its own definitions, in every call: %s',
    async (who) => {
      const quarantined = ['payroll', 'shop'].map((name) => ({ kind: 'Api', name, reason: 'no' }))
      const report = {
        revision: 1,
        hash: 'ab'.repeat(32),
        version: '1',
        quarantined,
        plugins: catalog().custom,
      }
      expect((await as('admin', 'POST /v1/gateways/gw1/report', report)).status).toBe(204)
      const named = ['shop', 'shop-till', 'shop-pool', 'payroll', 'payroll-clerk', 'payroll-rest']
      const lines = CALLS.filter((line) => line.startsWith('GET ') && !/\/(watch|live)/.test(line))
      const asked = [
        ...lines.flatMap((line) =>
          line.includes('{name}') ? named.map((name) => line.replace('{name}', name)) : [line],
        ),
        'GET /v1/diff?from=0',
        'GET /v1/history?limit=1000',
        'GET /v1/history?kind=Api&name=payroll',
        'GET /v1/teams/b',
        ...['shop', 'payroll', 'b', 'nobody'].map(
          (host) => `GET /v1/explain?url=http://${host}.example/shop`,
        ),
        'GET /v1/explain?url=tcp://payroll.example:5432',
      ]
      const replies = await Promise.all(asked.map((line) => as(who, line)))
      const seen = replies.map(({ text }, at) => ({ line: asked[at] ?? '', text }))
      const others = seen.filter(({ line, text }) => {
        // A refusal may repeat the requested name, and a Consumer of team a uses a Plan of team b.
        const said = text.replaceAll(/There is no \w+ named [\w-]+/g, '')
        return /payroll(?!-plan|\.example)/.test(said) && !line.includes('/nobody')
      })
      expect(others).toEqual([])
      for (const line of ['/v1/config', '/v1/apis', '/v1/gateways', '/v1/diff?from=0'])
        expect(seen.find((each) => each.line === `GET ${line}`)?.text).toContain('"shop"')
    },
  )

  test('the same response for a definition of others as for a missing one', async () => {
    for (const who of ['a', 'viewer'] as const) {
      for (const path of ['apis/payroll', 'consumers/payroll-clerk/keys'] as const) {
        const there = await as(who, `GET /v1/${path}`)
        const nowhere = await as(who, `GET /v1/${path.replace('payroll', 'nowhere')}`)
        expect([there.status, there.body.code]).toEqual([404, 'DEFINITION_NOT_FOUND'])
        expect(there.text.replaceAll('payroll', 'nowhere')).toBe(nowhere.text)
      }
      expect((await as(who, 'GET /v1/watch')).body.code).toBe('FORBIDDEN')
    }
  })

  test('its own revisions, page by page, without those that changed only other definitions', async () => {
    const message = 'payroll is late'
    const put = { op: 'put', kind: 'Api', name: 'payroll', ...B, spec: api('payroll.example') }
    await as('admin', 'PUT /v1/apis/shop', { ...A, spec: api('shop.example', '/old') })
    for (const path of ['/1', '/2', '/3'])
      await as('admin', 'POST /v1/transactions', {
        message,
        operations: [{ ...put, spec: api('payroll.example', path) }],
      })
    await as('admin', 'PUT /v1/apis/shop', { ...A, spec: api('shop.example', '/new') })
    const pages: unknown[] = []
    let before = ''
    for (let page = 0; page < 2; page++) {
      const { body, text } = await as('a', `GET /v1/history?limit=1${before}`)
      expect(text).not.toContain('payroll')
      pages.push(...body.items.map((item: { changes: unknown }) => item.changes))
      before = `&before=${body.cursor}`
    }
    const change = { op: 'put', kind: 'Api', name: 'shop' }
    expect(pages).toEqual([[change], [change]])
  })

  test('that a request matches a route of others, but not which one', async () => {
    const { body } = await as('a', 'GET /v1/explain?url=http://payroll.example/')
    expect(body).toMatchObject({ matched: null, hidden: true, candidates: [] })
    const own = await as('a', 'GET /v1/explain?url=http://shop.example/')
    expect(own.body.matched).toMatchObject({ api: 'shop' })
    expect(own.body).not.toHaveProperty('hidden')
    const nothing = await as('a', 'GET /v1/explain?url=http://nobody.example/')
    expect(nothing.body).not.toHaveProperty('hidden')
  })

  test('that a request continues in an internal API of others, but not in which route', async () => {
    const routes = [{ path: '/' }]
    const stock = { internal: true, routes, upstream: { targets: [{ url: 'http://127.0.0.1:9' }] } }
    const lobby = { hosts: ['lobby.example'], routes, upstream: { api: 'stock' } }
    await as('admin', 'PUT /v1/apis/stock', { ...B, sharedWith: ['a'], spec: stock })
    await as('admin', 'PUT /v1/apis/lobby', { ...A, spec: lobby })
    const url = 'GET /v1/explain?url=http://lobby.example/'
    expect((await as('a', url)).body.matched.next).toMatchObject({ matched: null, hidden: true })
    expect((await as('admin', url)).body.matched.next.matched).toMatchObject({ api: 'stock' })
    expect((await as('admin', 'DELETE /v1/apis/stock')).body.issues).toHaveLength(1)
    await as('admin', 'DELETE /v1/apis/lobby')
    await as('admin', 'DELETE /v1/apis/stock')
  })
})

describe('the token of a team writes', () => {
  const put = { op: 'put', kind: 'Api', ...A, spec: api('new.example') }

  test('its own definitions, in every call', async () => {
    const spec = api('new.example')
    expect((await as('a', 'PUT /v1/apis/new', { ...A, spec })).status).toBe(201)
    expect((await as('a', 'PUT /v1/apis/new', { labels: { x: 'y' }, spec })).status).toBe(200)
    expect((await as('a', 'DELETE /v1/apis/new')).status).toBe(200)
    const operations = [{ ...put, name: 'new' }]
    expect((await as('a', 'POST /v1/transactions', { operations })).status).toBe(200)
    expect((await as('a', 'POST /v1/consumers/shop-till/keys', {})).status).toBe(201)
  })

  test('no definitions for other teams', async () => {
    const spec = api('new.example')
    for (const name of ['new', 'shop'])
      for (const team of ['default', 'b', 'nobody'])
        expectForbidden(
          await as('a', `PUT /v1/apis/${name}`, { team, spec }),
          'team',
          'omit `team`',
        )
    const operations = [
      { ...put, name: 'new' },
      { ...put, name: 'other', ...B },
    ]
    for (const query of ['', '?dryRun=true']) {
      const many = await as('a', `POST /v1/transactions${query}`, { operations })
      expectForbidden(many, 'operations.1.team')
    }
    expect((await names()).toSorted()).toEqual(ALL)
  })

  test('no definitions of others, even if the new version names its team', async () => {
    const before = (await as('admin', 'GET /v1/config')).body.hash
    const spec = api('payroll.example')
    expectForbidden(
      await as('a', 'PUT /v1/apis/payroll', { ...A, spec }),
      '',
      'belongs to another team',
    )
    expectForbidden(
      await as('a', 'PUT /v1/apis/payroll-rest', { ...A, spec }),
      '',
      'belongs to another team',
    )
    expectForbidden(await as('a', 'DELETE /v1/apis/payroll'), '', 'belongs to another team')
    expect((await as('a', 'PATCH /v1/apis/payroll', { ...A })).status).toBe(404)
    const same = { op: 'put', ifChanged: true, ...OF_B[6] }
    for (const operations of [
      [{ ...put, name: 'payroll' }],
      [{ op: 'delete', kind: 'Secret', name: 'payroll-secret' }],
      // The result of `ifChanged` would reveal whether the value is equal.
      [{ ...same, ...A }],
    ]) {
      const reply = await as('a', 'POST /v1/transactions', { operations })
      expectForbidden(reply, 'operations.0', 'belongs to another team')
    }
    const definitions = [{ ...OF_B[1], ...A }]
    expectForbidden(
      await as('a', 'PUT /v1/config', { definitions }),
      'definitions.0',
      'belongs to another team',
    )
    expect((await as('admin', 'GET /v1/config')).body.hash).toBe(before)
  })

  test.each([
    ['POST', 'keys', {}],
    ['DELETE', 'keys/payroll-key', undefined],
    ['DELETE', 'keys/not-there', undefined],
    ['POST', 'keys/payroll-key/rotate', {}],
    ['POST', 'passwords', { username: 'x' }],
    ['DELETE', 'passwords/x', undefined],
    ['POST', 'hmac', {}],
    ['DELETE', 'hmac/x', undefined],
    ['POST', 'quotas/q/reset', {}],
    ['POST', 'quotas/q/top-up', { amount: 1 }],
  ] as const)('no credentials of others: %s %s', async (method, path, json) => {
    const [there, nowhere] = await Promise.all(
      ['payroll-clerk', 'nobody'].map((name) =>
        as('a', `${method} /v1/consumers/${name}/${path}`, json),
      ),
    )
    expect(there?.body, there?.text).toMatchObject({ status: 404, code: 'DEFINITION_NOT_FOUND' })
    expect(there?.text.replaceAll('payroll-clerk', 'nobody')).toBe(nowhere?.text)
  })

  test('no Defaults, because they change the APIs of all', async () => {
    const plugins = { 'test-guard': {} }
    const mine = { spec: { plugins } }
    expectForbidden(await as('a', 'PUT /v1/defaults/default', mine), '', 'all teams')
    expect((await as('admin', 'PUT /v1/defaults/default', mine)).status).toBe(201)
    expectForbidden(await as('a', 'DELETE /v1/defaults/default'), '', 'all teams')
    await as('a', 'PUT /v1/config', { definitions: [] })
    expect((await as('admin', 'GET /v1/defaults/default')).status).toBe(200)
  })

  test('and prunes only those', async () => {
    const [pool, shop] = OF_A
    const reply = await as('a', 'PUT /v1/config', { definitions: [pool, shop] })
    expect(reply.body.results, reply.text).toMatchObject([{ op: 'delete', name: 'shop-till' }])
    expect((await names()).toSorted()).toEqual(ALL.filter((name) => name !== 'shop-till'))
    expect((await as('a', 'PUT /v1/config', { definitions: [] })).status).toBe(200)
    expect((await names()).toSorted()).toEqual(OF_B.map(({ name }) => name).toSorted())
  })

  test('and prunes only kinds that it may write', async () => {
    const reply = await as('forApis', 'PUT /v1/config', { definitions: [] })
    expect(reply.body.results, reply.text).toMatchObject([{ op: 'delete', name: 'shop' }])
    expect((await names()).toSorted()).toEqual(ALL.filter((name) => name !== 'shop'))
  })

  test('no rollback, and the refusal names the alternative', async () => {
    const reply = await as('a', 'POST /v1/rollback', { revision: 1 })
    expect(reply.body, reply.text).toMatchObject({ status: 403, code: 'FORBIDDEN' })
    expect(reply.body.detail).toContain('raftway get all --revision')
  })

  test('reverts of its own revisions, and learns no names from those of others', async () => {
    const created = await as('admin', 'PUT /v1/upstreams/payroll-2', { ...B, spec: UPSTREAM })
    const deleted = await as('admin', 'DELETE /v1/upstreams/payroll-2')
    const own = await as('a', 'PUT /v1/apis/new', { spec: api('new.example') })
    const revert = ({ body }: Reply) => as('a', 'POST /v1/revert', { revisions: [body.revision] })
    for (const written of [created, deleted])
      expect(await revert(written)).toMatchObject({
        status: 403,
        text: expect.not.stringContaining('payroll'),
      })
    expect((await revert(own)).status).toBe(200)
  })

  test('routes for the hosts and paths of its Team, and does not learn who serves others', async () => {
    const stream = { port: 8443, upstream: UPSTREAM }
    for (const [kind, spec, path] of [
      ['apis', api('B.Example', '/shop/carts'), undefined],
      ['apis', api('*.y.a.example'), undefined],
      ['apis', api('payroll.example'), 'spec.hosts.0'],
      ['apis', api('b.example', '/admin'), 'spec.routes.0.path'],
      ['apis', { routes: [{ path: '/' }], upstream: UPSTREAM }, 'spec.hosts'],
      ['streams', stream, 'spec.sni'],
      ['streams', { ...stream, sni: ['b.example'] }, 'spec.sni.0'],
      ['streams', { ...stream, sni: ['x.a.example'] }, undefined],
    ] as const) {
      const { body, text } = await as('a', `PUT /v1/${kind}/new`, { spec })
      expect([body.status, body.issues?.[0].path], text).toEqual([path && 422, path])
      expect(text).not.toMatch(/payroll(?!\.example)/)
    }
  })
})
