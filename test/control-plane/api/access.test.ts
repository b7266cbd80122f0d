// Goal: no caller can make a request without the right to it, on any path into the API. Method: the list of calls comes
// from the API itself, so a call that is missing in this table fails the test. The rules do not know that failing rows
// print their input, nor that expectRefusal asserts.
// @module-tag slow
/* oxlint-disable vitest/valid-expect, vitest/expect-expect */
import '../../kit/test-plugins.ts'
import { Agent, request } from 'undici'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { encodeCaller, type Caller } from '#control-plane/access/caller.ts'
import { ATTEMPTS_BURST } from '#control-plane/access/attempts.ts'
import { SILENT, type Logger } from '#shared/base/logger.ts'
import { apiSpec, call, TestWatch, type Reply } from '../../conformance/api-client.ts'
import { until } from '../../kit/until.ts'
import { writerOf, type Kind } from '#shared/definitions/kinds.ts'
import { CALLS, EVERYBODY, MAY } from './rights-table.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { addToken, callAs, makeToken } from '../../nodes/tokens.ts'
import { startRelayed, type RelayedCluster } from '../../nodes/network.ts'

let running: RelayedCluster
const tokens = { admin: '', editor: '', viewer: '', gateway: '', node: '' }
beforeAll(async () => {
  running = await startRelayed(3, { auth: 'on' })
  tokens.admin = running.adminToken
  for (const role of ['editor', 'viewer', 'gateway', 'node'] as const) {
    tokens[role] = await addToken(running, `the-${role}`, { role })
  }
})

afterAll(() => running.close())

const agent = new Agent({ connections: 32 })

/** The status of a call whose response may never end. */
async function statusOf(line: string, token: string | null, at = 0): Promise<number> {
  const [method = '', path = ''] = line.split(' ')
  const reply = await request(running.url(at) + path.replace('{name}', 'some-name'), {
    method: method as 'GET',
    dispatcher: agent,
    headers: token === null ? {} : { authorization: `Bearer ${token}` },
  })
  reply.body.on('error', () => {})
  reply.body.destroy()
  return reply.statusCode
}

function expectRefusal(reply: Reply, status: number, code: string): void {
  expect(reply.body, reply.text).toMatchObject({ status, code })
  expect(reply.status).toBe(status)
}

describe('every call', () => {
  // One of the calls transfers leadership, and the other tests need n1 to lead.
  afterAll(() => running.lead(0))

  test('is in the table of rights', () => {
    expect(CALLS.length).toBeGreaterThan(30)
    expect(CALLS.toSorted()).toEqual(Object.keys(MAY).toSorted())
  })

  test.each(CALLS)(
    '%s: refused without a token, with a wrong one and with a malformed one',
    async (line) => {
      const wrong = makeToken('the-editor', { role: 'editor' }).text
      for (const token of [null, wrong, makeToken('nobody', { role: 'admin' }).text, 'nonsense']) {
        // A node without TLS responds with 404 for its authority, and with 400 for a session without a token.
        const allowed = MAY[line] === 'open' ? [200, 204, 400, 404, 503] : [401, 429]
        expect(allowed).toContain(await statusOf(line, token))
      }
    },
  )

  test.each(CALLS)('%s: allowed only for roles with the right', async (line) => {
    for (const at of [0, 1]) {
      for (const role of EVERYBODY) {
        const may = MAY[line]
        const isAllowed = may === 'open' || (may ?? []).includes(role)
        const status = await statusOf(line, tokens[role], at)
        const outcome = [401, 403, 429].includes(status) ? `refused ${status}` : 'let in'
        expect(outcome, `${role} at ${at}`).toBe(isAllowed ? 'let in' : 'refused 403')
      }
    }
  })

  test('HEAD needs the same right as GET', async () => {
    expect((await call(running.url(0), 'HEAD /v1/config')).status).toBe(401)
    const reply = await callAs(tokens.gateway, running.url(0), 'HEAD /v1/config')
    expect(reply.status).toBe(403)
  })
})

describe('a refusal', () => {
  test('a refusal names the missing right or the ways to authenticate, and nothing else', async () => {
    const none = await call(running.url(0), 'GET /v1/apis')
    expectRefusal(none, 401, 'UNAUTHENTICATED')
    expect(none.body).toMatchObject({ detail: expect.stringContaining('RAFTWAY_TOKEN') as unknown })
    expect(none.headers['www-authenticate']).toBe('Bearer realm="raftway"')
    const viewer = await callAs(tokens.viewer, running.url(0), 'PUT /v1/apis/a', {
      json: { spec: apiSpec('a') },
    })
    expectRefusal(viewer, 403, 'FORBIDDEN')
    expect(viewer.body.detail).toContain('token:the-viewer')
    expect(viewer.body.missing).toEqual({ right: 'write', kind: 'Api' })
  })

  test('the refusal is the same for an unknown name and for a wrong secret', async () => {
    const unknown = makeToken('never-made', { role: 'admin' }).text
    const wrong = makeToken('the-editor', { role: 'admin' }).text
    const own = await startCluster(1, { auth: 'on' })
    await addToken(own, 'the-editor', { role: 'editor' })
    const [a, b] = await Promise.all(
      [unknown, wrong].map((token) => callAs(token, own.url(0), 'GET /v1/apis')),
    )
    await own.close()
    expect(a?.status).toBe(401)
    expect(a?.body).toEqual(b?.body)
  })

  test('authentication happens before the body is read', async () => {
    const reply = await call(running.url(0), 'POST /v1/transactions', { text: '{', headers: {} })
    expectRefusal(reply, 401, 'UNAUTHENTICATED')
  })

  test.each([
    ['basic', 'Basic YTpi'],
    ['empty', 'Bearer'],
    ['two', 'Bearer a, Bearer b'],
  ])('accepts only a single bearer token: %s', async (_, authorization) => {
    const reply = await call(running.url(0), 'GET /v1/apis', { headers: { authorization } })
    expect([401, 429]).toContain(reply.status)
  })
})

describe('a token', () => {
  test('an expired or revoked token is refused with the reason', async () => {
    const base = running.url(0)
    const expired = await addToken(running, 'expired', {
      role: 'admin',
      expiresAt: '2020-01-01T00:00:00Z',
    })
    const reply = await callAs(expired, base, 'GET /v1/apis')
    expectRefusal(reply, 401, 'UNAUTHENTICATED')
    expect(reply.body.detail).toBe('The token has expired.')
    const revoked = await addToken(running, 'revoked', { role: 'admin' })
    for (const at of [0, 1]) {
      expect((await callAs(revoked, running.url(at), 'GET /v1/apis')).status).toBe(200)
    }
    const revocation = { spec: { token: 'revoked', reason: 'test' } }
    await callAs(running.adminToken, running.url(1), 'PUT /v1/revocations/any-name', {
      json: revocation,
    })
    for (const at of [0, 1]) {
      const after = await callAs(revoked, running.url(at), 'GET /v1/apis')
      expectRefusal(after, 401, 'UNAUTHENTICATED')
      expect(after.body.detail).toBe('The token was revoked.')
    }
  })

  test('a token that was revoked while a node was offline is refused once that node installs a snapshot', async () => {
    const token = await addToken(running, 'outlived', { role: 'admin' })
    expect((await callAs(token, running.url(1), 'GET /v1/apis')).status).toBe(200)
    await running.network.hold(1)
    const revocation = { spec: { token: 'outlived', reason: 'test' } }
    await callAs(running.adminToken, running.url(0), 'PUT /v1/revocations/outlived', {
      json: revocation,
    })
    await running.network.releaseWithSnapshot(1)
    expectRefusal(await callAs(token, running.url(1), 'GET /v1/apis'), 401, 'UNAUTHENTICATED')
  })

  test('a deleted token is unknown immediately', async () => {
    const token = await addToken(running, 'deleted', { role: 'viewer' })
    await callAs(running.adminToken, running.url(0), 'DELETE /v1/tokens/deleted')
    expect([401, 429]).toContain((await callAs(token, running.url(0), 'GET /v1/apis')).status)
  })

  test('a new token works immediately on every node, even on one that lags', async () => {
    await running.network.hold(1)
    using barriers = vi.spyOn(running.node(1).plane.node, 'readBarrier')
    const token = await addToken(running, 'fresh', { role: 'viewer' })
    const early = callAs(token, running.url(1), 'GET /v1/cluster')
    await until(() => barriers.mock.calls.length > 0)
    running.network.release(1)
    expect((await early).status).toBe(200)
  })

  test('a token limited to some kinds writes only those, by any call', async () => {
    const base = running.url(1)
    const token = await addToken(running, 'apis-only', { role: 'editor', kinds: ['Api'] })
    const put = (kind: string, name: string, spec: unknown): object => ({
      op: 'put',
      kind,
      name,
      spec,
    })
    const upstream = { targets: [{ url: 'http://127.0.0.1:9001' }] }
    const ok = { json: { operations: [put('Api', 'kinds-a', apiSpec('kinds-a'))] } }
    expect((await callAs(token, base, 'POST /v1/transactions', ok)).status).toBe(200)
    for (const [line, json] of [
      ['PUT /v1/upstreams/u', { spec: upstream }],
      ['DELETE /v1/upstreams/u', undefined],
      ['POST /v1/transactions', { operations: [put('Upstream', 'u', upstream)] }],
      [
        'POST /v1/transactions',
        { operations: [put('Api', 'kinds-b', apiSpec('kinds-b')), put('Upstream', 'u', upstream)] },
      ],
      ['POST /v1/transactions', { operations: [{ op: 'delete', kind: 'Upstream', name: 'u' }] }],
      ['PUT /v1/config', { definitions: [] }],
      ['POST /v1/rollback', { revision: 1 }],
    ] as const) {
      const reply = await callAs(token, base, line, json === undefined ? {} : { json })
      expectRefusal(reply, 403, 'FORBIDDEN')
    }
    expect((await callAs(running.adminToken, base, 'GET /v1/apis/kinds-b')).status).toBe(404)
  })

  test('a token of an editor cannot write access definitions by any call', async () => {
    const planted = makeToken('planted', { role: 'admin' })
    const definition = { kind: 'Token', name: 'planted', spec: planted.spec }
    for (const at of [0, 1]) {
      for (const [line, json] of [
        ['PUT /v1/tokens/planted', { spec: planted.spec }],
        ['POST /v1/transactions', { operations: [{ op: 'put', ...definition }] }],
        ['POST /v1/transactions?dryRun=true', { operations: [{ op: 'put', ...definition }] }],
        [
          'POST /v1/transactions',
          { operations: [{ op: 'delete', kind: 'Token', name: 'the-viewer' }] },
        ],
        ['PUT /v1/config', { definitions: [definition] }],
      ] as const) {
        const reply = await callAs(tokens.editor, running.url(at), line, { json })
        expectRefusal(reply, 403, 'FORBIDDEN')
      }
    }
    expect([401, 429]).toContain(
      (await callAs(planted.text, running.url(0), 'GET /v1/apis')).status,
    )
  })

  test('a token of a viewer cannot open the watch of a gateway, in any spelling of the query', async () => {
    const status = async (line: string): Promise<number> =>
      (await callAs(tokens.viewer, running.url(0), line)).status
    expect(await status('HEAD /v1/watch')).toBe(200)
    // Only gateways receive sealed secrets.
    expect(await status('HEAD /v1/watch?gateway=gw')).toBe(403)
    // These queries are ambiguous. The authorization check and the handler could read them differently.
    expect(await status('HEAD /v1/watch??gateway=gw')).toBe(400)
    expect(await status('HEAD /v1/history??kind=Token')).toBe(400)
  })

  test('an API that adopts keys requires the right to write Consumers', async () => {
    const base = running.url(0)
    const token = await addToken(running, 'no-consumers', { role: 'editor', kinds: ['Api'] })
    const adopt = { url: 'http://old.example/', until: '2999-01-01T00:00:00Z', plans: ['gold'] }
    const plugins = { 'test-key': { adopt } }
    const { routes, ...spec } = apiSpec('adopts') as { routes: object[] }
    const whole = { json: { spec: { ...spec, routes, plugins } } }
    const inRoute = { json: { spec: { ...spec, routes: [{ path: '/adopts', plugins }] } } }
    for (const body of [whole, inRoute]) {
      const refused = await callAs(token, base, 'PUT /v1/apis/adopts', body)
      expect([refused.status, refused.body.missing]).toEqual([
        403,
        { right: 'write', kind: 'Consumer' },
      ])
      expect(
        (await callAs(running.adminToken, base, 'PUT /v1/apis/adopts', body)).status,
      ).toBeLessThan(300)
    }
  })

  test('a viewer token limited to some kinds reads only those, by any call', async () => {
    const base = running.url(0)
    const token = await addToken(running, 'sees-apis', { role: 'viewer', kinds: ['Api'] })
    await callAs(running.adminToken, base, 'PUT /v1/apis/seen', { json: { spec: apiSpec('seen') } })
    expect((await callAs(token, base, 'GET /v1/apis/seen')).status).toBe(200)
    expectRefusal(await callAs(token, base, 'GET /v1/tokens'), 403, 'FORBIDDEN')
    expectRefusal(await callAs(token, base, 'GET /v1/watch'), 403, 'FORBIDDEN')
    expectRefusal(await callAs(token, base, 'GET /v1/history?kind=Token'), 403, 'FORBIDDEN')
    for (const line of ['GET /v1/config', 'GET /v1/diff?from=0', 'GET /v1/history?limit=1000']) {
      const reply = await callAs(token, base, line)
      expect(reply.status, line).toBe(200)
      expect(reply.text).toContain('seen')
      expect(reply.text, line).not.toMatch(/"kind":"(Token|Revocation)"/)
    }
  })
})

describe('an open stream', () => {
  test.each(['revoked', 'deleted', 'rewritten', 'expired'])(
    'an open stream ends with the reason once its token is %s',
    async (what) => {
      const name = `stream-${what}`
      const base = running.url(1)
      const expiresAt = new Date(Date.now() + 3_000).toISOString()
      const token = await addToken(running, name, {
        role: 'gateway',
        ...(what === 'expired' ? { expiresAt } : {}),
      })
      const watch = await TestWatch.open(base, '', { authorization: `Bearer ${token}` })
      await watch.nextOf('snapshot-end')
      const admin = (line: string, json?: unknown): Promise<Reply> =>
        callAs(running.adminToken, running.url(0), line, json === undefined ? {} : { json })
      if (what === 'revoked') await admin(`PUT /v1/revocations/${name}`, { spec: { token: name } })
      if (what === 'deleted') await admin(`DELETE /v1/tokens/${name}`)
      if (what === 'rewritten')
        await admin(`PUT /v1/tokens/${name}`, { spec: makeToken(name, { role: 'gateway' }).spec })
      const closed = await watch.nextOf('closed')
      expect(closed.code).toBe('UNAUTHENTICATED')
      expect(closed.reason).toContain(name)
      await watch.ended()
    },
  )

  test('a backup in progress is cut off once its token is revoked', async () => {
    const [base, name] = [running.url(1), 'backs-up']
    const token = await addToken(running, name, { role: 'admin' })
    const piece = Buffer.alloc(64 * 1024)
    let isClosed = false
    const backup = {
      clusterId: 'a'.repeat(32),
      revision: 1,
      async *pieces() {
        for (;;) yield await Promise.resolve(piece)
      },
      close() {
        isClosed = true
        return Promise.resolve()
      },
    }
    // A backup without an end, so that the revocation always comes first.
    using _ = vi.spyOn(running.node(1).plane.node, 'openBackup').mockResolvedValue(backup)
    const { body } = await request(`${base}/v1/snapshot`, {
      headers: { authorization: `Bearer ${token}` },
    })
    const pieces = body[Symbol.asyncIterator]()
    expect((await pieces.next()).done).toBe(false)
    await callAs(running.adminToken, running.url(0), `PUT /v1/revocations/${name}`, {
      json: { spec: { token: name } },
    })
    await expect(
      (async () => {
        while ((await pieces.next()).done !== true);
      })(),
    ).rejects.toThrow(/terminated|closed|aborted/)
    await until(() => isClosed)
  })

  test('an open stream continues when another token is revoked', async () => {
    const base = running.url(0)
    const token = await addToken(running, 'stays', { role: 'viewer' })
    const watch = await TestWatch.open(base, '', { authorization: `Bearer ${token}` })
    await watch.nextOf('snapshot-end')
    const revocation = { spec: { token: 'somebody-else' } }
    const reply = await callAs(running.adminToken, base, 'PUT /v1/revocations/other', {
      json: revocation,
    })
    expect((await watch.nextOf('change')).revision).toBe(reply.body.revision)
    expect(watch.isOver).toBe(false)
    watch.close()
  })
})

describe('headers between nodes', () => {
  const forged: Caller = {
    via: 'token',
    name: 'root',
    role: 'admin',
    kinds: null,
    address: '10.9.9.9',
  }

  test('a client that sends the headers of a node gains no rights', async () => {
    const target = '/v1/apis/forged'
    const json = { spec: apiSpec('forged') }
    for (const token of [null, tokens.viewer]) {
      for (const at of [0, 1]) {
        const headers = {
          'raftway-caller': encodeCaller(forged),
          'raftway-forwarded': 'n2',
          'idempotency-key': 'k',
          ...(token === null ? {} : { authorization: `Bearer ${token}` }),
        }
        const reply = await call(running.url(at), `PUT ${target}`, { json, headers })
        expect([401, 429], reply.text).toContain(reply.status)
      }
    }
    expect((await callAs(running.adminToken, running.url(0), `GET ${target}`)).status).toBe(404)
  })

  test('a forged forwarding header alone does not change the rights of a request', async () => {
    const headers = { 'raftway-forwarded': 'n2' }
    const json = { spec: apiSpec('forged') }
    const reply = await call(running.url(0), 'PUT /v1/apis/forged', { json, headers })
    expect([401, 429]).toContain(reply.status)
    const viewer = await callAs(tokens.viewer, running.url(0), 'PUT /v1/apis/forged', {
      json,
      headers,
    })
    expectRefusal(viewer, 403, 'FORBIDDEN')
  })

  test('a forwarded request carries its caller to the leader: history has the name, role and address', async () => {
    const json = { spec: apiSpec('by-editor') }
    await callAs(tokens.editor, running.url(1), 'PUT /v1/apis/by-editor', { json })
    await callAs(tokens.editor, running.url(1), 'PUT /v1/apis/by-editor', {
      json: { ...json, labels: { v: '2' } },
      headers: { 'raftway-author': 'alice' },
    })
    const { body } = await callAs(
      tokens.viewer,
      running.url(0),
      'GET /v1/history?kind=Api&name=by-editor',
    )
    const origin = { caller: 'token:the-editor', role: 'editor', address: '127.0.0.1' }
    expect(body.items).toMatchObject([
      { author: 'alice via token:the-editor', origin },
      { author: 'token:the-editor', origin },
    ])
  })
})

describe('replacing the whole config', () => {
  test('tokens and revocations that the new config does not contain stay', async () => {
    const base = running.url(0)
    const token = await addToken(running, 'survivor', { role: 'viewer' })
    await callAs(running.adminToken, base, 'PUT /v1/revocations/survives', {
      json: { spec: { token: 'gone-for-good' } },
    })
    const { body: before } = await callAs(running.adminToken, base, 'GET /v1/config')
    const reply = await callAs(tokens.editor, base, 'PUT /v1/config', { json: { definitions: [] } })
    expect(reply.status, reply.text).toBe(200)
    const { body } = await callAs(token, base, 'GET /v1/config')
    const kinds: Kind[] = body.definitions.map(({ kind }: { kind: Kind }) => kind)
    // Kinds with a call of their own stay too.
    expect(new Set(kinds.filter((kind) => writerOf(kind) === null))).toEqual(
      new Set(['Token', 'Revocation']),
    )
    // Rolls back to before the revocation. The revocation stays.
    const { body: history } = await callAs(
      token,
      base,
      'GET /v1/history?kind=Revocation&name=survives',
    )
    const revision = history.items[0].revision - 1
    const back = await callAs(running.adminToken, base, 'POST /v1/rollback', { json: { revision } })
    expect(back.status, back.text).toBe(200)
    expect((await callAs(token, base, 'GET /v1/revocations/survives')).status).toBe(200)
    expect(before.definitions.length).toBeGreaterThan(body.definitions.length)
  })
})

describe('failed attempts', () => {
  test('failed attempts from one address are delayed, while valid tokens pass', async () => {
    const own = await startCluster(1, { auth: 'on' })
    try {
      const wrong = makeToken('nobody', { role: 'admin' }).text
      const statuses: number[] = []
      for (let i = 0; i < ATTEMPTS_BURST + 5; i++) {
        statuses.push((await callAs(wrong, own.url(0), 'GET /v1/apis')).status)
      }
      expect(statuses.slice(0, ATTEMPTS_BURST)).toEqual(
        Array.from({ length: ATTEMPTS_BURST }, () => 401),
      )
      const last = await callAs(wrong, own.url(0), 'GET /v1/apis')
      expectRefusal(last, 429, 'TOO_MANY_ATTEMPTS')
      expect(Number(last.headers['retry-after'])).toBeGreaterThan(0)
      expect((await callAs(own.adminToken, own.url(0), 'GET /v1/apis')).status).toBe(200)
      // A delayed attempt causes no read in the cluster.
      using barriers = vi.spyOn(own.node(0).plane.node, 'readBarrier')
      await callAs(wrong, own.url(0), 'GET /v1/apis')
      expect(barriers).not.toHaveBeenCalled()
    } finally {
      await own.close()
    }
  })
})

describe('an open API', () => {
  let open: Cluster
  beforeAll(async () => {
    open = await startCluster(1)
  })
  afterAll(() => open.close())

  test('an open API treats every caller as local, but still verifies a token that is sent', async () => {
    const json = { spec: apiSpec('local') }
    expect((await call(open.url(0), 'PUT /v1/apis/local', { json })).status).toBe(201)
    const { body } = await call(open.url(0), 'GET /v1/history')
    expect(body.items[0].author).toBe('anonymous')
    const wrong = makeToken('nobody', { role: 'admin' }).text
    expectRefusal(await callAs(wrong, open.url(0), 'GET /v1/apis'), 401, 'UNAUTHENTICATED')
    const made = makeToken('reader', { role: 'viewer' })
    await call(open.url(0), 'PUT /v1/tokens/reader', { json: { spec: made.spec } })
    const refused = await callAs(made.text, open.url(0), 'PUT /v1/apis/local', { json })
    expectRefusal(refused, 403, 'FORBIDDEN')
  })

  test('an open API refuses cross-site pages in a local browser', async () => {
    for (const headers of [
      { 'sec-fetch-site': 'cross-site' },
      { 'sec-fetch-site': 'same-site' },
      { host: 'rebound.example.com' },
      { host: 'rebound.example.com:7400' },
      { host: 'rebound' },
      { host: 'rebound.example.com', origin: 'http://rebound.example.com' },
      { origin: 'https://evil.example' },
      { origin: 'http://localhost:3000' },
      { origin: 'null' },
    ]) {
      for (const asked of ['POST /v1/cluster/leader', 'GET /v1/apis', 'GET /metrics'] as const) {
        expectRefusal(await call(open.url(0), asked, { headers }), 401, 'UNAUTHENTICATED')
      }
      expect((await call(open.url(0), 'GET /healthz', { headers })).status).toBe(200)
    }
    for (const headers of [
      { 'sec-fetch-site': 'none' },
      { 'sec-fetch-site': 'same-origin' },
      { host: 'localhost:7400' },
      { host: '[::1]:7400' },
      { host: 'console.localhost' },
      { host: 'localhost:7400', origin: 'http://localhost:7400' },
    ]) {
      expect((await call(open.url(0), 'GET /v1/apis', { headers })).status).toBe(200)
    }
  })

  test('a page of another origin gains nothing with the headers of a node', async () => {
    const caller = encodeCaller({
      via: 'token',
      name: 'root',
      role: 'admin',
      kinds: null,
      address: '',
    })
    const headers = { host: 'evil.example', 'raftway-caller': caller, 'raftway-forwarded': 'n2' }
    expectRefusal(await call(open.url(0), 'GET /v1/config', { headers }), 401, 'UNAUTHENTICATED')
  })

  test('a cross-site form changes nothing, whatever content type it claims', async () => {
    const headers = { origin: 'https://evil.example', 'content-type': 'text/plain' }
    const json = { operations: [{ op: 'put', kind: 'Api', name: 'evil', spec: apiSpec('evil') }] }
    const reply = await call(open.url(0), 'POST /v1/transactions', { headers, json })
    expectRefusal(reply, 401, 'UNAUTHENTICATED')
  })

  test('an open API off loopback serves programs under any host name, and browsers only under its own host names', async () => {
    const reached = await startCluster(1, ({ apiPort: port }) => ({
      api: { host: '0.0.0.0', port },
      advertiseApi: `http://127.0.0.1:${port}`,
      apiHosts: ['api.internal'],
      auth: 'off',
      insecure: true,
    }))
    const ask = async (headers: Readonly<Record<string, string>>): Promise<Reply> =>
      call(reached.node(0).advertisedUrl, 'GET /v1/apis', { headers })
    const browser = { 'accept-language': 'en' }
    try {
      expect((await ask({ host: 'raftway.svc:7400' })).status).toBe(200)
      expect((await ask({ ...browser, host: 'api.internal:7400' })).status).toBe(200)
      const refused = await ask({ ...browser, host: 'raftway.svc:7400' })
      expectRefusal(refused, 401, 'UNAUTHENTICATED')
      expect(refused.body.detail).toContain('--api-hosts raftway.svc.')
    } finally {
      await reached.close()
    }
  })
})

describe('the audit log', () => {
  test('the audit log has every call that changes something and every refused call, and no secret', async () => {
    const lines: Record<string, unknown>[] = []
    /** Lines of the leader about requests that another node forwarded. */
    const vouched: Record<string, unknown>[] = []
    const note = (fields: object): void => {
      if ('audit' in fields) ('vouchedBy' in fields ? vouched : lines).push({ ...fields })
    }
    const logger: Logger = { ...SILENT, info: note, warn: note }
    const own = await startCluster(2, { auth: 'on', logger })
    lines.length = 0
    try {
      const token = await addToken(own, 'ci', { role: 'editor' })
      const json = { spec: apiSpec('audited') }
      await callAs(token, own.url(1), 'PUT /v1/apis/audited?dryRun=false', { json })
      const operations = [
        { op: 'put', kind: 'Api', name: 'b', spec: apiSpec('b') },
        { op: 'delete', kind: 'Api', name: 'audited' },
      ]
      await callAs(token, own.url(1), 'POST /v1/transactions', { json: { operations } })
      await callAs(token, own.url(0), 'GET /v1/apis')
      await callAs(token, own.url(1), 'PUT /v1/tokens/x', { json: {} })
      await call(own.url(0), 'GET /v1/config?secret=in-a-query')
      const who = { audit: true, address: '127.0.0.1' }
      await until(() => lines.length >= 5)
      expect(lines).toMatchObject([
        { ...who, action: 'PUT /v1/tokens/{name}', caller: 'token:bootstrap', status: 201 },
        {
          ...who,
          action: 'PUT /v1/apis/{name}',
          path: '/v1/apis/audited',
          caller: 'token:ci',
          role: 'editor',
          status: 201,
          definitions: ['Api/audited'],
        },
        {
          ...who,
          action: 'POST /v1/transactions',
          caller: 'token:ci',
          status: 200,
          definitions: ['Api/b', 'Api/audited'],
        },
        { ...who, action: 'PUT /v1/tokens/{name}', caller: 'token:ci', code: 'FORBIDDEN' },
        { ...who, action: 'GET /v1/config', caller: null, code: 'UNAUTHENTICATED' },
      ])
      expect(lines).toHaveLength(5)
      const by = { vouchedBy: 'n2', vouchedFrom: '127.0.0.1' }
      expect(vouched).toEqual(lines.slice(1, 3).map((line) => ({ ...line, ...by })))
      expect(lines[1]?.['revision']).toBeGreaterThan(1)
      const text = JSON.stringify(lines)
      for (const secret of [token, own.adminToken]) {
        expect(text).not.toContain(secret.split('.')[1])
      }
      expect(text).not.toContain('in-a-query')
    } finally {
      await own.close()
    }
  })
})
