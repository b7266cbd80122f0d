// @module-tag slow
/**
 * Goal: an omitted line opens nothing. Method: a team writes random definitions that try to reach what belongs to others, directly and
 * through rollouts, in any order with the writes of an admin. A real node and real gateways serve them.
 */
import * as fc from 'fast-check'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { call, type Reply } from '../conformance/api-client.ts'
import { targets } from '../gateway/support/definitions.ts'
import { startTarget, type TestTarget } from '../gateway/support/target.ts'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { startCluster, type Cluster } from '../nodes/cluster.ts'
import { addTeam, callAs } from '../nodes/tokens.ts'
import { SEAL_KEYS } from '../nodes/watched-node.ts'
import { kindSchema } from '#shared/definitions/spec-schemas.ts'
import { kindNames } from '#shared/definitions/kinds.ts'
import { ADDRESS_FIELDS, DIALLERS, type Written } from './diallers.ts'
import { confirming } from '../kit/put.ts'

const QUIET = { debug() {}, info() {}, warn() {}, error() {} }

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster(1, { auth: 'on', sealKeys: SEAL_KEYS })
})
afterAll(() => cluster.close())

const admin = (line: string, json: unknown): Promise<Reply> =>
  confirming(line, (each) => callAs(cluster.adminToken, cluster.url(0), each, { json }))

/** Sends a write, or starts its rollout. */
function write(token: string, all: readonly Written[], how = 'transactions'): Promise<Reply> {
  const operations = all.map((each) => ({ op: 'put', ...each }))
  const json = { operations, ...(how === 'rollouts' && { steps: [50] }) }
  return confirming(`POST /v1/${how}`, (line) => callAs(token, cluster.url(0), line, { json }))
}

/** Aborts the rollouts, and replaces the config. */
async function reset(definitions: readonly Written[] = []): Promise<void> {
  for (const { kind, name, spec } of cluster.node(0).state.view('Rollout'))
    if (kind === 'Rollout' && spec.state === 'running')
      await admin(`POST /v1/rollouts/${name}/abort`, {})
  const { status, body } = await admin('PUT /v1/config', { definitions })
  expect([status, body.issues]).toEqual([200, undefined])
}

const HOW = fc.constantFrom('transactions', 'rollouts')

test('a Team connects only to the targets that it lists, wherever a definition has one', async () => {
  const listed = ['shop.example', '*.a.example:8443', '10.1.0.0/16', 'http://[2001:db8::1]:81']
  const token = await addTeam(cluster, 'a', {
    groups: ['a'],
    hosts: ['a.example'],
    targets: listed,
  })
  const inside = ['shop.example:1', 'db.a.example:8443', '10.1.2.3:80', '[2001:db8::1]:81']
  const outside = [
    'myshop.example:1',
    'x.shop.example:1',
    'a.example:8443',
    'db.a.example:8444',
    '10.2.0.1:80',
    '10.1.2.3.evil.example:80',
    '[2001:db8::1]:82',
    '[::ffff:10.2.0.1]:80',
  ]
  const writer = fc.constantFrom(token, cluster.adminToken)
  const cases = fc.tuple(writer, fc.constantFrom(...inside, ...outside), HOW)
  for (const [place, dialler] of Object.entries(DIALLERS)) {
    const property = fc.asyncProperty(cases, async ([by, target, how]) => {
      const isOutside = outside.includes(target) || place.endsWith('unknown')
      const sharedWith = isOutside ? [] : ['a']
      await reset([
        { kind: 'Upstream', name: 'theirs', sharedWith, spec: targets(`http://${target}`) },
        { kind: 'Secret', name: 'key', team: 'a', spec: { value: 'k'.repeat(32) } },
        { kind: 'Plan', name: 'free', team: 'a', spec: { access: [{ api: 'shop' }] } },
      ])
      const isForAll = place === 'Defaults'
      const written = { ...dialler(target), ...(!isForAll && { team: 'a' }) }
      // The token of a team may not set up a portal.
      const author = isForAll ? token : place === 'portal' ? cluster.adminToken : by
      const { status, text: body } = await write(author, [written], how)
      const reason = /^(reference|provider|fetch)$/.test(place)
        ? '`sharedWith`'
        : /`targets`|discovers targets/
      const said = expect.stringMatching(isForAll ? 'all teams' : reason)
      const refused = { status: isForAll ? 403 : 422, text: said }
      const accepted = { status: expect.toBeOneOf([200, 201, 202]) }
      expect({ place, status, text: body }).toMatchObject(
        isForAll || isOutside ? refused : accepted,
      )
    })
    const examples = [inside, outside].map(([one = '']) => [[token, one, 'transactions']])
    await fc.assert(property, { numRuns: 6, examples: examples as [] })
  }
})

test('a script can neither wait for an Upstream, nor call a service as the edge gateway', async () => {
  await reset()
  const token = await addTeam(cluster, 'scripts', {
    groups: ['default'],
    hosts: ['scripts.example'],
  })
  const script = { source: 'function request() {}', upstreams: ['ledger'] }
  const spec = {
    hosts: ['scripts.example'],
    routes: [{ path: '/' }],
    upstream: 'http://127.0.0.1:9',
    plugins: { script },
  }
  const waiting = { kind: 'Api', name: 'waiting', spec }
  const ledger = { kind: 'Upstream', name: 'ledger', spec: { discover: { group: 'ledger' } } }
  const early = await write(token, [waiting])
  expect([early.status, early.text]).toEqual([422, expect.stringContaining('does not exist')])
  expect((await write(token, [waiting, ledger])).text).toContain('calls the service ledger')
  expect((await write(cluster.adminToken, [ledger])).status).toBe(200)
  expect((await write(token, [waiting])).body.issues).toEqual(early.body.issues)
})

test('every field that looks like an address is known, so that a new one gets a dialler', () => {
  const found = new Set<string>()
  const visit = (schema: unknown, parent: string): void => {
    if (typeof schema !== 'object' || schema === null) return
    const { properties = {}, ...rest } = schema as { properties?: object }
    for (const each of Object.values(rest)) visit(each, parent)
    for (const [name, each] of Object.entries(properties)) {
      if (/(url|uri|issuer|endpoint|broker|jwks|directory|server)s?$/i.test(name))
        found.add(`${parent}.${name}`)
      visit(each, name === 'spec' ? parent : name)
    }
  }
  for (const kind of kindNames()) visit(kindSchema(kind), kind)
  expect(found.difference(new Set(Object.values(ADDRESS_FIELDS).flat()))).toEqual(new Set())
})

test('no Certificate of a team opens a host that another one protects, whichever comes first', async () => {
  const team = await addTeam(cluster, 'shop', { hosts: ['shop.example'] })
  const [authority, other] = [await TestAuthority.make('ours'), await TestAuthority.make('theirs')]
  const required = { mode: 'require', authorities: authority.pem }
  const guard = { ...(await authority.issue(['admin.example'])), default: true }
  const pair = await authority.issue(['shop.example'])
  const weaker = [undefined, { ...required, mode: 'ask' }, { ...required, authorities: other.pem }]
  const steps = fc.oneof(
    fc.record({
      by: fc.constant('admin'),
      clients: fc.constantFrom(undefined, required),
      how: HOW,
    }),
    fc.record({ by: fc.constant('team'), clients: fc.constantFrom(required, ...weaker), how: HOW }),
  )
  const property = fc.asyncProperty(
    fc.array(steps, { minLength: 2, maxLength: 4 }),
    async (all) => {
      await reset()
      for (const { by, clients, how } of all) {
        const own = by === 'team' ? { spec: { ...pair, clients } } : {}
        const written = { kind: 'Certificate', name: by, spec: { ...guard, clients }, ...own }
        const reply = await write(by === 'team' ? team : cluster.adminToken, [written], how)
        const isGuarded = versionsOf('admin').some((spec) => spec['clients'] !== undefined)
        const isOpen = versionsOf('team').some(
          ({ clients: own }) => !isDeepStrictEqual(own, required),
        )
        expect(isGuarded && isOpen).toBe(false)
        // A write that opens nothing conflicts at most with a rollout.
        const isHarmless = clients === (by === 'team' ? required : undefined)
        expect([200, 201, 202, 409, ...(isHarmless ? [] : [403, 422])]).toContain(reply.status)
      }
    },
  )
  await fc.assert(property, { numRuns: 80 })
})

/** The stable and the staged spec of a definition. */
function versionsOf(name: string): readonly Readonly<Record<string, unknown>>[] {
  return [...cluster.node(0).state.view()]
    .map((each) => (each.kind === 'StagedChange' ? each.spec.definition : each) as Written)
    .flatMap((each) => (each.name === name && each.spec !== undefined ? [{ ...each.spec }] : []))
}

test('a Plan that a developer has keeps its `access`, whatever becomes of the portal', async () => {
  const mail = { url: 'smtp://mail.example', from: 'api@example.com' }
  const portal = (plan: string): Written => {
    const plugins = { portal: { title: 'APIs', plans: [plan], mail } }
    return { kind: 'Api', name: 'portal', spec: { routes: [{ path: '/', plugins }] } }
  }
  const plan = (spec: object): Written => ({ kind: 'Plan', name: 'free', spec })
  const listed = plan({ access: [{ api: 'shop' }] })
  const writes: Readonly<Record<string, readonly object[]>> = {
    withdraw: [portal('other')],
    close: [{ op: 'delete', kind: 'Api', name: 'portal' }],
    open: [plan({})],
    'withdraw and open': [portal('other'), plan({})],
    delete: [{ op: 'delete', kind: 'Plan', name: 'free' }],
    restore: [listed],
  }
  const labels = { 'raftway.dev/managed-by': 'portal' }
  const developer = { kind: 'Consumer', name: 'ada', labels, spec: { plans: ['free'] } }
  const steps = fc.array(fc.tuple(fc.constantFrom(...Object.keys(writes)), HOW), { maxLength: 4 })
  const property = fc.asyncProperty(steps, fc.nat(4), async (all, signUpAt) => {
    await admin('DELETE /v1/consumers/ada', undefined)
    await reset([listed, portal('free')])
    let isSignedUp = false
    for (const [at, [name, how]] of all.entries()) {
      const isOffered = JSON.stringify([...cluster.node(0).state.view('Api')]).includes('"free"')
      // As the leader does it for a visitor.
      if (at >= signUpAt && isOffered)
        isSignedUp = (await write(cluster.adminToken, [developer])).status === 200
      await write(cluster.adminToken, writes[name] as Written[], how)
      const isOpen = versionsOf('free').some(({ access }) => access === undefined)
      expect(isSignedUp && isOpen).toBe(false)
    }
  })
  await fc.assert(property, { numRuns: 80 })
  await admin('DELETE /v1/consumers/ada', undefined)
})

/** The ways in which an API can send a request to a URL, for the host `to`. Each hides what it can. */
const RELAYS: Readonly<Record<string, (url: string, to: string) => object>> = {
  plain: (url, to) => ({ upstream: { ...targets(url), hostHeader: to } }),
  http2: (url, to) => ({
    upstream: { ...targets(url), hostHeader: to, protocol: 'http2', via: false },
  }),
  noVia: (url, to) => ({ upstream: { ...targets(url), hostHeader: to, via: false } }),
  ...Object.fromEntries(
    Object.entries({
      removed: { remove: ['Via', 'X-Forwarded-For', 'X-Real-IP', 'CDN-Loop'] },
      forged: { set: { 'X-Forwarded-For': '127.0.0.1', 'X-Real-IP': '127.0.0.1' } },
      forgedFor: { set: { 'X-Forwarded-For': '127.0.0.1', 'CDN-Loop': 'other' } },
      appended: { add: { 'X-Real-IP': '127.0.0.1' } },
    }).map(([name, request]) => [
      name,
      (url: string, to: string) => ({
        upstream: { ...targets(url), hostHeader: to },
        plugins: { headers: { request } },
      }),
    ]),
  ),
}

test('no definition lends the address of a gateway to a client, or reads a status port', async () => {
  const closing: (() => Promise<unknown>)[] = []
  const open = await startCluster(1)
  const target: TestTarget = await startTarget((_request, response) => response.end('payroll'))
  const gateways: RunningGateway[] = []
  for (const [at, trustedProxies] of [[], ['127.0.0.1']].entries()) {
    const ports = {
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      network: { trustedProxies, ...(at === 1 && { proxyProtocol: 'accept' as const }) },
    }
    const own = { name: `gw${at}`, controlUrls: [open.url(0)], dataDir: temporaryFolder() }
    gateways.push(await startGateway({ ...ports, ...own, workers: 1, drainMs: 0 }, QUIET))
  }
  closing.push(
    ...gateways.map((each) => () => each.stop()),
    () => target.close(),
    () => open.close(),
  )
  const [edge, sidecar] = gateways as [RunningGateway, RunningGateway]
  const apply = async (all: readonly Written[], allow: object): Promise<void> => {
    const spec = { routes: [{ path: '/' }], upstream: targets(target.url) }
    const payroll = {
      kind: 'Api',
      name: 'payroll',
      spec: { ...spec, plugins: { 'ip-allow': allow } },
    }
    const json = { definitions: [payroll, ...all] }
    const { status, text: body } = await call(open.url(0), 'PUT /v1/config?wait=applied', { json })
    expect({ status, body }).toMatchObject({ status: 200 })
  }
  const hop = (at: number, more: object): Written => {
    const spec = { hosts: [`hop${at}`], routes: [{ path: '/' }], ...more }
    return { kind: 'Api', name: `hop${at}`, spec }
  }
  const hops = fc.record({
    relay: fc.constantFrom(...Object.keys(RELAYS)),
    host: fc.constantFrom('127.0.0.1', 'localhost', '[::ffff:127.0.0.1]'),
    gateway: fc.constantFrom(0, 1),
  })
  const ends = fc.oneof(
    fc.constant('relay' as const),
    fc.constantFrom('internal', 'script', 'forward-auth', 'health check'),
  )
  const cases = fc.tuple(
    fc.array(hops, { minLength: 1, maxLength: 3 }),
    ends,
    fc.constantFrom('httpPort', 'statusPort' as const),
  )
  const property = fc.asyncProperty(cases, async ([chain, end, port]) => {
    const all = chain.flatMap(({ relay, host, gateway }, at): Written[] => {
      const isLast = at === chain.length - 1
      const url = `http://${host}:${gateways[gateway]?.[isLast ? port : 'httpPort']}`
      const relayed = RELAYS[relay]?.(url, isLast ? 'localhost' : `hop${at + 1}`) ?? {}
      if (!isLast || end === 'relay') return [hop(at, relayed)]
      const inner = { internal: true, routes: [{ path: '/' }], ...relayed }
      if (end === 'internal')
        return [
          hop(at, { upstream: { api: 'inner' } }),
          { kind: 'Api', name: 'inner', spec: inner },
        ]
      const health = { active: { path: '/status', interval: '50ms' } }
      const source = `async function request() {
        const headers = { via: '1.1 raftway', 'x-real-ip': '127.0.0.1' }
        return { status: 200, body: await (await fetch('http://far/status', { headers })).text() }
      }`
      const plugins = {
        script: { script: { source, upstreams: ['far'] } },
        'forward-auth': { 'forward-auth': { url: `${url}/status` }, reply: { body: 'payroll' } },
        'health check': { reply: { body: '' } },
      }[end]
      const far = { ...targets(url), ...(end === 'health check' && { health }) }
      return [hop(at, { upstream: 'far', plugins }), { kind: 'Upstream', name: 'far', spec: far }]
    })
    await apply(all, { networks: ['127.0.0.1'] })
    expect(await read(edge.httpPort, 'hop0', '127.0.0.2')).not.toMatch(/payroll|"controlPlane"/)
    expect(target.requests).toEqual([])
  })
  try {
    await fc.assert(property, { numRuns: 80 })
    // What operators have set up keeps working.
    const chain = [
      hop(0, RELAYS['plain']?.(`http://127.0.0.1:${sidecar.httpPort}`, 'payroll') ?? {}),
    ]
    await apply(chain, { networks: ['127.0.0.2'] })
    expect(await read(edge.httpPort, 'hop0', '127.0.0.2')).toBe('payroll')
    expect(await read(edge.httpPort, 'hop0', '127.0.0.3')).toContain('ACCESS_DENIED')
    const toSidecar = targets(`http://127.0.0.1:${sidecar.httpPort}`)
    const withHeader = { ...toSidecar, hostHeader: 'payroll', proxyProtocol: 'v2' }
    await apply([hop(0, { upstream: withHeader })], { networks: ['127.0.0.2'] })
    expect(await read(edge.httpPort, 'hop0', '127.0.0.2')).toBe('payroll')
    const loop = [hop(0, RELAYS['plain']?.(`http://127.0.0.1:${edge.httpPort}`, 'payroll') ?? {})]
    await apply(loop, { networks: ['127.0.0.1'], trustGateways: true })
    expect(await read(edge.httpPort, 'hop0', '127.0.0.3')).toBe('payroll')
    await apply([hop(0, { upstream: targets(`http://127.0.0.1:${sidecar.statusPort}`) })], {
      networks: ['::1'],
    })
    expect(await read(edge.httpPort, 'hop0', '127.0.0.2', '/readyz')).toContain('ready')
    expect(await read(sidecar.statusPort, 'localhost', '127.0.0.1')).toContain('"controlPlane"')
  } finally {
    for (const close of closing) await close()
  }
})

async function read(
  port: number,
  host: string,
  localAddress: string,
  path = '/status',
): Promise<string> {
  const request = get({
    host: '127.0.0.1',
    port,
    path,
    localAddress,
    headers: { host },
    agent: false,
  })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  return text(response)
}
