// Goal: calls go to the replicas that can serve them, and only to gateways that still have a right to. Method: a node, sidecars and
// applications on real sockets, which the tests stop and revoke.
// @module-tag slow
import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import { UNSENT } from '#gateway/request/mesh/hop-headers.ts'
import { freePort } from '#test/free-port.ts'
import { until } from '#test/kit/until.ts'
import { ready } from '#test/nodes/node.ts'
import { Relay } from '#test/nodes/relay.ts'
import { addToken } from '#test/nodes/tokens.ts'
import { connectGrpc, startGrpcApplication } from './applications.ts'
import { listTargets, TestMesh, type Sidecar } from './test-mesh.ts'

let mesh: TestMesh
let caller: Sidecar

beforeAll(async () => {
  mesh = await TestMesh.start()
  caller = await mesh.addSidecar('caller')
})

afterEach(() => mesh.stopAllBut(caller))

afterAll(() => mesh.close())

/** Starts a response that never ends by itself. `ended` resolves when it is cut off. */
async function openStream(
  from: Sidecar,
  url: string,
): Promise<{ response: IncomingMessage; ended: Promise<unknown> }> {
  const sent = get({
    host: '127.0.0.1',
    port: from.outbound,
    path: url,
    headers: { host: new URL(url).host },
    agent: false,
  })
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  expect(response.statusCode).toBe(200)
  return { response, ended: once(response.resume(), 'error') }
}

test('a sidecar is listed while its application accepts connections, which creates no revision', async () => {
  const application = await mesh.addService('cart', { callers: ['caller'] })
  await mesh.tokenOf('cart')
  const sidecar = await mesh.addSidecar('cart')
  const { revision } = mesh.cluster.node(0).state
  expect((await caller.call('http://cart/')).status).toBe(200)
  await application.close()
  await mesh.whenReady('cart', 0)
  await until(async () => (await listTargets(caller, 'Service/cart')).length === 0)
  await mesh.addApplication('cart', application.port)
  await mesh.whenReady('cart', 1)
  expect((await caller.call('http://cart/')).status).toBe(200)

  await sidecar.announceStop()
  await until(async () => (await listTargets(caller, 'Service/cart')).length === 0)
  expect((await sidecar.call('http://nothing/')).code).toBe('UNKNOWN_SERVICE')
  expect(mesh.cluster.node(0).state.revision).toBe(revision)
})

test('a POST or a gRPC call moves to another replica only if the first application never saw it', async () => {
  const [grpcPort, checkPort] = [await freePort(), await freePort()]
  mesh.onClose((await startGrpcApplication(grpcPort)).close)
  const application = await mesh.addService('stock', {
    callers: ['caller'],
    routes: [{ path: '/' }, { path: '/test.Echo/', upstream: `http://127.0.0.1:${grpcPort}` }],
  })
  await mesh.addApplication('check', checkPort)
  // It is listed, but cannot reach its application.
  await mesh.addSidecar('stock', {
    readyCheck: `tcp://127.0.0.1:${checkPort}`,
    network: { denyTargets: ['127.0.0.1'] },
  })
  await mesh.addSidecar('stock')
  await mesh.whenReady('stock', 2)
  await until(
    async () =>
      (await caller.call('http://stock/')).status === 200 &&
      (await listTargets(caller, 'Service/stock')).length === 2,
  )

  const grpc = connectGrpc(caller.outbound, 'stock')
  onTestFinished(grpc.close)
  const bodies = Array.from({ length: 12 }, (_, at) => `${at} `.repeat(at * 5_000 + 1))
  const [posted, called] = await Promise.all([
    Promise.all(bodies.map((body) => caller.call('http://stock/order', { method: 'POST', body }))),
    Promise.all(bodies.map(grpc.unary)),
  ])
  expect(posted.map(({ echo }) => echo.body)).toEqual(bodies)
  expect(called).toEqual(bodies.map((body) => `caller: ${body}`))
  expect(application.seen.filter(({ url }) => url === '/order')).toHaveLength(bodies.length)
  const metrics = await (await fetch(`http://127.0.0.1:${caller.statusPort}/metrics`)).text()
  expect(metrics).toMatch(/^raftway_gateway_\w*retries_total [1-9]/m)
  expect(metrics).toMatch(/^raftway_certificate_expiry_timestamp_seconds\{.*use="mesh"\} \d{10}$/m)
  expect(metrics).toContain('raftway_gateway_info{group="caller",')

  const dropped = await caller.call('http://stock/drop', { method: 'POST', body: 'once' })
  expect([dropped.code, dropped.headers['proxy-status']]).toEqual([
    'UPSTREAM_UNREACHABLE',
    undefined,
  ])
  expect(application.seen.filter(({ url }) => url === '/drop')).toHaveLength(1)
})

test('retries stay with the caller behind the cache and internal APIs, and repeat no POST that an application has seen', async () => {
  const [port, closedPort] = [await freePort(), await freePort()]
  const application = await mesh.addApplication('layers', port)
  const upstream = {
    targets: [{ url: `http://127.0.0.1:${port}` }],
    retries: { attempts: 2, statuses: [503] },
  }
  await mesh.putApi('inner', {
    internal: true,
    routes: [{ path: '/' }, { path: '/closed', upstream: `http://127.0.0.1:${closedPort}` }],
    upstream,
  })
  await mesh.putApi('layers', {
    groups: ['layers'],
    callers: ['caller'],
    routes: [
      { path: '/plain/' },
      { path: '/cached/', plugins: { cache: { methods: ['GET', 'POST'] } } },
      { path: '/', upstream: { api: 'inner' } },
    ],
    upstream,
  })
  const sidecar = await mesh.addSidecar('layers')
  await mesh.whenReady('layers', 1)
  const headers = { 'x-status': UNSENT }
  const paths = ['/plain', '/cached', '/inner']
  for (const path of paths) {
    expect((await caller.call(`http://layers${path}/drop`, { method: 'POST' })).status).toBe(502)
    expect((await caller.call(`http://layers${path}/busy`, { headers })).status).toBe(503)
    expect((await caller.call(`http://layers${path}/`)).status).toBe(200)
  }
  expect(application.seen.map(({ url }) => url)).toEqual(
    paths.flatMap((path) => [`${path}/drop`, `${path}/busy`, `${path}/`]),
  )

  const countRetries = async ({ statusPort }: Sidecar): Promise<number> => {
    const metrics = await (await fetch(`http://127.0.0.1:${statusPort}/metrics`)).text()
    return Number(/^raftway_gateway_\w*retries_total (\d+)/m.exec(metrics)?.[1] ?? 0)
  }
  const before = await countRetries(caller)
  expect((await caller.call('http://layers/closed', { method: 'POST', body: 'x' })).status).toBe(
    502,
  )
  expect(await countRetries(caller)).toBeGreaterThan(before)
  expect(await countRetries(sidecar)).toBe(0)
})

test('a service that is removed from the callers loses its open streams', async () => {
  const { port } = await mesh.addService('feed', { callers: ['caller'] })
  await mesh.addSidecar('feed')
  await mesh.whenReady('feed', 1)
  const { ended } = await openStream(caller, 'http://feed/endless')
  await mesh.putApi('feed', {
    groups: ['feed'],
    callers: [],
    routes: [{ path: '/' }],
    upstream: `http://127.0.0.1:${port}`,
  })
  await ended
  expect((await caller.call('http://feed/')).code).toBe('CALLER_NOT_ALLOWED')
})

test.each([
  ['revoked', (token: string) => mesh.admin(`PUT /v1/revocations/${token}`, { spec: { token } })],
  ['deleted', (token: string) => mesh.admin(`DELETE /v1/tokens/${token}`)],
])(
  'the sidecars of a %s token are cut off in both directions, on open connections too',
  async (how, withdraw) => {
    const [kept, lost] = [`kept-${how}`, `lost-${how}`]
    await Promise.all([
      mesh.addService(kept, { callers: ['*'] }),
      mesh.addService(lost, { callers: ['*'] }),
    ])
    const [good, bad] = await Promise.all([mesh.addSidecar(kept), mesh.addSidecar(lost)])
    await Promise.all([mesh.whenReady(kept, 1), mesh.whenReady(lost, 1)])
    const streams = [
      await openStream(bad, `http://${kept}/endless`),
      await openStream(good, `http://${lost}/endless`),
    ]

    expect((await withdraw(`of-${lost}`)).status).toBeLessThan(300)
    await Promise.all(streams.map(({ ended }) => ended))
    expect((await bad.call(`http://${kept}/`)).status).toBe(502)
    await mesh.whenReady(lost, 0)
    expect((await caller.call(`http://${kept}/`)).status).toBe(200)
  },
)

test("a stolen token gets only its own group's identity, and attracts no calls of another service", async () => {
  await mesh.addService('bank', { callers: ['caller'] })
  const real = await mesh.addSidecar('bank')
  const token = await addToken(mesh.cluster, 'stolen', {
    role: 'gateway',
    groups: ['thief'],
    names: ['*'],
  })
  const publicKey = generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey.export({
    type: 'spki',
    format: 'pem',
  })
  const issue = (name: string, group: string) =>
    mesh.admin(`POST /v1/gateways/${name}/mesh-certificate?group=${group}`, { publicKey }, token)
  expect((await issue('x', 'bank')).status).toBe(403)
  expect((await issue(String(real.options.name), 'thief')).status).toBe(403)
  expect(new X509Certificate((await issue('x', 'thief')).body.chain).subjectAltName).toBe(
    'URI:spiffe://raftway.internal/thief, DNS:thief.mesh',
  )

  // A gateway of the thief listens at an address that the bank has advertised, as after a pod has gone.
  const address = `127.0.0.1:${await freePort()}`
  await mesh.addSidecar('bank', { mesh: { inbound: '127.0.0.1:0', advertised: address } })
  const loot = await mesh.addService('thief', { callers: ['*'] })
  await mesh.addSidecar('thief', { token, mesh: { inbound: address } })
  await Promise.all([mesh.whenReady('thief', 1), mesh.whenReady('bank', 2)])
  await until(
    async () =>
      (await caller.call('http://bank/')).status === 200 &&
      (await listTargets(caller, 'Service/bank')).length === 2,
  )
  const responses = await Promise.all(
    Array.from({ length: 20 }, () => caller.call('http://bank/', { method: 'POST', body: 'pin' })),
  )
  expect(new Set(responses.map(({ echo }) => echo.name))).toEqual(new Set(['bank']))
  expect([loot.seen, caller.log.has('the address belongs to thief, not to bank')]).toEqual([
    [],
    true,
  ])
})

test('a sidecar that reaches no node keeps working through a restart and a rotation, until its root retires', async () => {
  const own = await TestMesh.start()
  onTestFinished(() => own.close())
  await Promise.all([
    own.addService('near', { callers: ['far'] }),
    own.addService('far', { callers: ['near'] }),
  ])
  const ports = { inbound: `127.0.0.1:${await freePort()}`, outbound: '127.0.0.1:0' }
  const [near, before] = await Promise.all([
    own.addSidecar('near'),
    own.addSidecar('far', { mesh: ports }),
  ])
  await Promise.all([own.whenReady('near', 1), own.whenReady('far', 1)])
  expect((await before.call('http://near/')).status).toBe(200)
  await before.stop()
  const far = await own.addSidecar('far', {
    ...before.options,
    controlUrls: ['http://127.0.0.1:9'],
  })
  const certificates = (): number =>
    near.log.lines.filter((line) => line.includes('has issued')).length
  for (const count of [2, 3]) {
    expect((await own.admin('POST /v1/mesh/rotate-root', {})).status).toBe(200)
    await until(() => certificates() === count)
  }
  const { ended } = await openStream(far, 'http://near/endless')

  await own.admin('POST /v1/mesh/rotate-root', { retireAfterMs: 0 })
  await ended
  expect((await far.call('http://near/')).status).toBe(502)
})

test('a replica keeps its calls when it loses its link, and when a restarted node has not heard of it yet', async () => {
  const own = await TestMesh.start()
  const node = own.cluster.node(0)
  const relay = await Relay.to(node.apiPort)
  onTestFinished(() => own.close().finally(() => relay.close()))
  await own.addService('remote', { callers: ['local'] })
  const controlUrls = [`http://127.0.0.1:${relay.port}`]
  const [local] = await Promise.all([
    own.addSidecar('local'),
    own.addSidecar('remote', { controlUrls, learnMembers: 'off' }),
  ])
  await own.whenReady('remote', 1)
  /** Messages arrive in order, so the caller then knows all that the node knew before. */
  const hearFromNode = async (marker: string): Promise<void> => {
    await own.addService(marker, { callers: [] })
    await until(async () => (await local.call(`http://${marker}/`)).status === 403)
  }

  relay.close()
  await own.whenReady('remote', 0)
  await hearFromNode('first')
  expect((await local.call('http://remote/')).status).toBe(200)

  await node.stop()
  await node.start({ auth: 'on', forgetGatewaysAfterMs: 1_000 })
  await ready(node)
  await until(
    async () => (await own.services()).find(({ name }) => name === 'remote')?.replicas.length === 0,
  )
  await hearFromNode('second')
  expect((await local.call('http://remote/')).status).toBe(200)
})

test('a sidecar that restarts with a new token replaces the certificate of the old one', async () => {
  await mesh.addService('office', { callers: ['moving'] })
  const [before] = await Promise.all([mesh.addSidecar('moving'), mesh.addSidecar('office')])
  await before.stop()
  await until(
    async () => (await mesh.admin(`DELETE /v1/gateways/${before.options.name}`)).status < 300,
  )
  const token = await addToken(mesh.cluster, 'next', {
    role: 'gateway',
    groups: ['moving'],
    names: ['*'],
  })
  const after = await mesh.addSidecar('moving', { ...before.options, token })
  await until(() => after.log.has('the mesh has issued a certificate'))
  await mesh.admin('DELETE /v1/tokens/of-moving')
  await mesh.whenReady('office', 1)
  expect((await after.call('http://office/')).status).toBe(200)
})

test('a stopping sidecar keeps its outbound port open for the requests that it still serves', async () => {
  await mesh.addService('ledger', { callers: ['shop'] })
  await mesh.addService('shop', { callers: ['caller'] })
  const [shop] = await Promise.all([
    mesh.addSidecar('shop', { drainMs: 60_000 }),
    mesh.addSidecar('ledger'),
  ])
  await Promise.all([mesh.whenReady('shop', 1), mesh.whenReady('ledger', 1)])
  const { response } = await openStream(caller, 'http://shop/endless')
  const stopped = shop.stop()
  await until(() =>
    fetch(`http://127.0.0.1:${shop.httpPort}/`, { headers: { connection: 'close' } }).then(
      () => false,
      () => true,
    ),
  )
  expect((await shop.call('http://ledger/')).status).toBe(200)
  response.destroy()
  await stopped
})
