// Goal: an application calls a service by its name with any usual client, only allowed services get through, and the outbound port
// leads nowhere else. Method: a node, sidecars and applications on real sockets, with the clients of node:http, undici, ws and grpc-js.
// @module-tag slow
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { get, request } from 'node:http'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { fetch as fetchWith, ProxyAgent } from 'undici'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { raftway } from '#test/cli/terminal.ts'
import { freePort } from '#test/free-port.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { until } from '#test/kit/until.ts'
import { callThrough, connectGrpc, startGrpcApplication } from './applications.ts'
import { TestMesh, type Sidecar } from './test-mesh.ts'

let mesh: TestMesh
let payments: Sidecar
let orders: Sidecar
let stranger: Sidecar
let edge: Sidecar
let paymentsUrl: string
let externalPort: number
const accessLog = join(temporaryFolder(), 'access.log')

beforeAll(async () => {
  mesh = await TestMesh.start()
  const [grpcPort, listedPort] = [await freePort(), await freePort()]
  externalPort = listedPort
  const { port } = await mesh.addService('payments', {
    callers: ['orders', 'edge'],
    routes: [
      { path: '/' },
      { path: '/refunds', callers: ['edge'] },
      {
        path: '/limited',
        plugins: { 'rate-limit': { limits: [{ name: 'each', limit: 1, window: '1h' }] } },
      },
      {
        path: '/host',
        plugins: { headers: { request: { set: { 'X-Host': '{{request.host}}' } } } },
      },
      { path: '/cached', plugins: { cache: {} } },
      { path: '/test.Echo/', upstream: `http://127.0.0.1:${grpcPort}` },
    ],
  })
  paymentsUrl = `http://127.0.0.1:${port}`
  mesh.onClose((await startGrpcApplication(grpcPort)).close)
  await mesh.addApplication('external', externalPort)
  await mesh.putApi('public', {
    groups: ['payments'],
    routes: [{ path: '/public' }],
    upstream: paymentsUrl,
  })
  await mesh.putApi('entry', {
    groups: ['edge', 'stranger'],
    routes: [{ path: '/' }],
    upstream: { discover: { group: 'payments' } },
  })
  payments = await mesh.addSidecar('payments', { zone: 'a', records: { to: accessLog } })
  orders = await mesh.addSidecar('orders', {
    mesh: { outbound: '127.0.0.1:0', outboundHosts: [`127.0.0.1:${externalPort}`] },
  })
  stranger = await mesh.addSidecar('stranger')
  edge = await mesh.addSidecar('edge', { mesh: {} })
  await mesh.whenReady('payments', 1)
})

afterAll(() => mesh.close())

/** Sends CONNECT to the outbound port of `orders`. */
async function tunnel(authority: string): Promise<{ status: number; socket: Socket }> {
  const sent = request({
    host: '127.0.0.1',
    port: orders.outbound,
    method: 'CONNECT',
    path: authority,
  })
  const [response, socket] = await once(sent.end(), 'connect')
  onTestFinished(() => void socket.destroy())
  return { status: response.statusCode, socket }
}

test.each([
  ['http://payments/a?b', {}],
  ['http://payments.mesh:8080/a?b', {}],
  ['http://PAYMENTS:3000/', { path: '/a?b' }],
])('the application gets the call to %s with the name of its caller', async (url, options) => {
  const { status, echo } = await orders.call(url, { ...options, method: 'POST', body: 'pay' })
  expect([status, echo]).toMatchObject([
    200,
    {
      url: '/a?b',
      body: 'pay',
      headers: { 'x-caller-service': 'orders', 'x-forwarded-proto': 'http' },
    },
  ])
})

test("undici's proxy agent, WebSocket and gRPC work through CONNECT", async () => {
  const dispatcher = new ProxyAgent({
    uri: `http://127.0.0.1:${orders.outbound}`,
    proxyTunnel: true,
  })
  onTestFinished(() => dispatcher.close())
  expect(await (await fetchWith('http://payments/x', { dispatcher })).json()).toMatchObject({
    url: '/x',
  })

  const { socket } = await tunnel('payments:80')
  const client = new WebSocket('ws://payments/chat', { createConnection: () => socket })
  await once(client, 'open')
  client.send('hello')
  expect(String((await once(client, 'message'))[0])).toBe('orders: hello')
  client.terminate()

  const grpc = connectGrpc(orders.outbound, 'payments')
  onTestFinished(grpc.close)
  expect(await grpc.unary('hello')).toBe('orders: hello')
})

test('a request that follows CONNECT at once goes to the service of the tunnel, whatever its Host', async () => {
  const socket = connect(orders.outbound, '127.0.0.1')
  socket.write(
    'CONNECT payments:443 HTTP/1.1\r\nHost: payments\r\n\r\nGET /early HTTP/1.1\r\nHost: other\r\nConnection: close\r\n\r\n',
  )
  expect((await socket.toArray()).join('')).toMatch(
    /^HTTP\/1.1 200 OK\r\n\r\nHTTP\/1.1 200 OK.*"url":"\/early"/s,
  )
})

test('a client cannot set X-Caller-Service on any port, in any spelling, nor have it removed', async () => {
  const headers = {
    'X-Caller-Service': 'admin',
    x_caller_service: 'admin',
    connection: 'x-caller-service',
  }
  const callersIn = ({ echo }: Awaited<ReturnType<typeof callThrough>>) =>
    Object.entries(echo.headers).flatMap(([name, value]) => (/caller/.test(name) ? value : []))
  const { connection: _, ...forged } = headers
  expect(callersIn(await orders.call('http://payments/', { headers }))).toEqual(['orders'])
  expect(callersIn(await callThrough(edge.httpPort, 'http://shop/', { headers: forged }))).toEqual([
    'edge',
  ])
  expect(
    callersIn(await callThrough(payments.httpPort, 'http://shop/public', { headers: forged })),
  ).toEqual([])
})

test('only APIs with callers are served on the mesh port, and on no other', async () => {
  expect((await callThrough(payments.httpPort, 'http://payments/')).code).toBe('NOT_FOUND')
  await mesh.putApi('public', {
    groups: ['payments'],
    routes: [{ path: '/public', rewrite: { prefix: '/by-public' } }],
    upstream: paymentsUrl,
  })
  expect((await orders.call('http://payments/public')).echo.url).toBe('/public')
})

test('a service that is not a caller gets 403 from its own sidecar, which has no address to call', async () => {
  expect(await stranger.call('http://payments/')).toMatchObject({
    status: 403,
    code: 'CALLER_NOT_ALLOWED',
  })
  expect(await callThrough(stranger.httpPort, 'http://shop/')).toMatchObject({
    status: 403,
    code: 'CALLER_NOT_ALLOWED',
  })
  const grpc = connectGrpc(stranger.outbound, 'payments')
  onTestFinished(grpc.close)
  expect(await grpc.unary('hello')).toMatch(
    /^7 PERMISSION_DENIED: CALLER_NOT_ALLOWED: the service stranger/,
  )
  const stored = await until(() =>
    readFile(join(stranger.options.dataDir ?? '', 'mesh.json'), 'utf8').then(
      (text) => text.includes('"payments"') && text,
      () => null,
    ),
  )
  expect(stored).not.toContain(`127.0.0.1:${payments.otherPorts['mesh']}`)
})

test('the callee checks the certificate of every caller again', async () => {
  const file = join(stranger.options.dataDir ?? '', 'mesh.json')
  const { credential, trust } = await until(() =>
    readFile(file, 'utf8')
      .then(JSON.parse)
      .then(
        (state) => state.credential && state,
        () => null,
      ),
  )
  const port = payments.otherPorts['mesh'] ?? 0
  const send = (own: object) =>
    callThrough(port, 'http://payments/', {
      path: '/',
      agent: undefined,
      createConnection: () =>
        connectTls({
          port,
          host: '127.0.0.1',
          servername: 'payments.mesh',
          ca: trust.roots,
          ...own,
        }),
    })
  expect(await send({ cert: credential.chain, key: credential.key })).toMatchObject({
    status: 403,
    code: 'CALLER_NOT_ALLOWED',
  })
  await expect(send({})).rejects.toThrow(/certificate required|socket hang up|ECONNRESET/)
})

test('the callers of a route replace those of its API, however the path is spelled', async () => {
  expect((await callThrough(edge.httpPort, 'http://shop/refunds')).status).toBe(200)
  expect((await orders.call('http://payments/refunds')).code).toBe('CALLER_NOT_ALLOWED')
  for (const path of ['//refunds', '/Refunds'])
    expect((await orders.call(`http://payments${path}`)).code).toBe('AMBIGUOUS_PATH')
})

test('limits, the cache and access records know the calling service', async () => {
  const callAsBoth = async (path: string) => [
    await orders.call(`http://payments${path}`),
    await callThrough(edge.httpPort, `http://payments${path}`),
    await orders.call(`http://payments${path}`),
  ]
  expect((await callAsBoth('/limited')).map(({ status }) => status)).toEqual([200, 200, 429])
  const cached = await callAsBoth('/cached')
  expect(cached.map(({ echo }) => echo.headers['x-caller-service'])).toEqual([
    'orders',
    'edge',
    'orders',
  ])
  const record = await until(async () =>
    (await readFile(accessLog, 'utf8')).split('\n').find((line) => line.includes('"status":429')),
  )
  expect(JSON.parse(record)).toMatchObject({
    callerService: 'orders',
    host: 'payments',
    api: 'payments',
  })
})

test('an unknown service gets a clear error, and other hosts are refused unless they are listed', async () => {
  expect(await orders.call('http://paymnets/')).toMatchObject({
    status: 404,
    code: 'UNKNOWN_SERVICE',
  })
  const grpc = connectGrpc(orders.outbound, 'paymnets')
  onTestFinished(grpc.close)
  expect(await grpc.unary('hello')).toContain('there is no service paymnets')
  for (const authority of ['example.com:80', 'localhost:80', new URL(paymentsUrl).host]) {
    expect(await orders.call(`http://${authority}/`)).toMatchObject({
      status: 403,
      code: 'HOST_NOT_ALLOWED',
    })
    expect((await tunnel(authority)).status).toBe(403)
  }
  const listed = `127.0.0.1:${externalPort}`
  expect((await orders.call(`http://${listed}/`)).echo.name).toBe('external')
  expect((await stranger.call(`http://${listed}/`)).status).toBe(403)
  const { socket } = await tunnel(listed)
  const [response] = await once(
    get('http://anything/raw', { createConnection: () => socket }),
    'response',
  )
  expect(JSON.parse((await response.toArray()).join(''))).toMatchObject({
    url: '/raw',
    headers: { host: 'anything:80' },
  })
})

test('no definition reaches an outbound port, of its own gateway or of another one on the machine', async () => {
  const upstream = {
    targets: [{ url: `http://127.0.0.1:${orders.outbound}` }],
    hostHeader: 'payments',
    via: false,
  }
  await mesh.putApi('borrow', {
    groups: ['orders', 'stranger'],
    routes: [{ path: '/borrow' }],
    upstream,
  })
  expect((await callThrough(orders.httpPort, 'http://shop/borrow')).code).toBe('UPSTREAM_DENIED')
  expect((await callThrough(stranger.httpPort, 'http://shop/borrow')).code).toBe('RELAYED_CALL')
  // An application may copy the headers of the request that it serves.
  expect((await orders.call('http://payments/', { headers: { via: '1.1 raftway' } })).status).toBe(
    200,
  )
})

test('no Stream of another gateway on the machine reaches an outbound port', async () => {
  const port = await freePort()
  const upstream = `tcp://127.0.0.1:${orders.outbound}`
  await mesh.admin('PUT /v1/streams/borrow', { spec: { groups: ['relay'], port, upstream } })
  const { statusPort } = await mesh.addSidecar('relay', {
    network: { streamPorts: [String(port)], streamHost: '127.0.0.1' },
  })
  await until(async () => {
    expect(await callThrough(port, 'http://payments/').catch(() => null)).toBeNull()
    const metrics = await (await fetch(`http://127.0.0.1:${statusPort}/metrics`)).text()
    return metrics.includes('stream_errors_total{stream="borrow",code="UPSTREAM_DENIED"}')
  })
})

test('plugins see the host that was called', async () => {
  expect((await orders.call('http://payments.mesh/host')).echo.headers['x-host']).toBe(
    'payments.mesh',
  )
})

test('two ports of a sidecar cannot be the same', async () => {
  const address = `127.0.0.1:${await freePort()}`
  await expect(
    mesh.addSidecar('twice', { mesh: { inbound: address, outbound: address } }),
  ).rejects.toThrow('two options specify the port')
})

test('a Stream cannot lead to a service', async () => {
  const spec = { port: 5432, upstream: { discover: { group: 'payments' } } }
  expect((await mesh.admin('PUT /v1/streams/raw', { spec })).body.issues).toMatchObject([
    { path: 'spec.upstream.discover.group' },
  ])
})

test.for([
  ['apis', { groups: ['payments'], callers: ['*'] }, 422],
  ['apis', { groups: ['payments'], hosts: ['b.example'] }, 422],
  ['apis', { groups: ['*'], hosts: ['b.example'] }, 422],
  ['streams', { groups: ['edge', 'payments'], port: 7001, sni: ['b.example'] }, 422],
  ['apis', { groups: ['edge', 'default'], hosts: ['b.example'] }, 201],
] as const)(
  "a team writes %s with %j, and gets %i, to keep off another team's sidecars",
  async ([plural, given, status]) => {
    const lists = { groups: ['edge', 'default'], hosts: ['b.example'], targets: ['127.0.0.1'] }
    await mesh.admin('PUT /v1/teams/b', { spec: lists })
    const rest =
      plural === 'apis'
        ? { routes: [{ path: '/' }], upstream: paymentsUrl }
        : { upstream: paymentsUrl.replace('http', 'tcp') }
    const { body, ...response } = await mesh.admin(`PUT /v1/${plural}/intruder?dryRun=true`, {
      team: 'b',
      spec: { ...given, ...rest },
    })
    expect([response.status, body.issues?.[0].path]).toEqual([
      status,
      status === 201 ? undefined : 'spec.groups',
    ])
  },
)

test('no Team can list the group of a service of another team', async () => {
  for (const groups of [['payments'], ['*']])
    expect((await mesh.admin('PUT /v1/teams/taker', { spec: { groups } })).status).toBe(422)
})

test('a group cannot become a service while another team may use it', async () => {
  const token = await mesh.addTeam('early', { groups: ['ledger'], targets: ['127.0.0.1'] })
  const common = { groups: ['ledger'], upstream: paymentsUrl }
  const early = { spec: { ...common, routes: [{ path: '/early' }] } }
  expect((await mesh.admin('PUT /v1/apis/early', early, token)).status).toBe(201)
  const spec = { ...common, callers: ['orders'], routes: [{ path: '/' }] }
  const put = (team: string) => mesh.admin('PUT /v1/apis/ledger?dryRun=true', { team, spec })
  // What the team has written stays when its token is gone.
  expect((await mesh.admin('DELETE /v1/tokens/team-early')).status).toBe(200)
  expect((await put('default')).body.issues).toMatchObject([
    { path: 'spec.groups', message: expect.stringContaining('Team "early" also uses it') },
  ])
  expect((await put('early')).status).toBe(201)
  expect((await mesh.admin('PUT /v1/teams/early', { spec: {} })).status).toBe(200)
  expect((await put('default')).status).toBe(201)
  expect((await mesh.admin('DELETE /v1/apis/early')).status).toBe(200)
})

test('a team no longer sees a service whose group it has lost', async () => {
  const token = await mesh.addTeam('former', { groups: ['archive'] })
  const spec = { groups: ['archive'], callers: ['*'], routes: [{ path: '/old' }], upstream: 'app' }
  expect((await mesh.admin('PUT /v1/apis/former', { spec }, token)).status).toBe(201)
  expect(await mesh.services(token)).toMatchObject([{ name: 'archive' }])
  await mesh.admin('PUT /v1/teams/former', { spec: {} })
  await mesh.putApi('archive', { ...spec, callers: ['orders'], routes: [{ path: '/' }] })
  expect(await mesh.services(token)).toEqual([])
  expect(await mesh.services()).toContainEqual({
    name: 'archive',
    replicas: [],
    callers: ['orders'],
  })
  for (const name of ['former', 'archive']) await mesh.admin(`DELETE /v1/apis/${name}`)
})

test('a definition in all groups allows thousands of new services of its team, but none of another', async () => {
  const token = await mesh.addTeam('vault', { groups: ['vault'], targets: ['127.0.0.1'] })
  const common = { upstream: paymentsUrl }
  await mesh.putApi('everywhere', { ...common, groups: ['*'], routes: [{ path: '/everywhere' }] })
  const service = (name: string) => {
    const spec = { ...common, groups: [name], callers: ['orders'], routes: [{ path: '/many' }] }
    return { op: 'put', kind: 'Api', name, spec }
  }
  const put = async (operations: readonly object[], as?: string) =>
    (await mesh.admin('POST /v1/transactions?dryRun=true', { operations }, as)).body.issues
  const many = await put(Array.from({ length: 2_000 }, (_, at) => service(`many-${at}`)))
  const ofTeam = await put([service('vault')], token)
  expect((await mesh.admin('DELETE /v1/apis/everywhere')).status).toBe(200)
  expect(many?.slice(0, 3)).toBeUndefined()
  expect(ofTeam).toMatchObject([{ message: expect.stringContaining('another team also uses it') }])
  expect(await put([service('vault')], token)).toBeUndefined()
})

test('a team cannot call a service through an internal API that is not shared with it', async () => {
  await mesh.putApi('lender', {
    internal: true,
    routes: [{ path: '/' }],
    upstream: { discover: { group: 'payments' } },
  })
  const token = await mesh.addTeam('borrower', { groups: ['borrower'] })
  const spec = { groups: ['borrower'], routes: [{ path: '/lent' }], upstream: { api: 'lender' } }
  expect((await mesh.admin('PUT /v1/apis/lent', { spec }, token)).body.issues).toMatchObject([
    {
      path: 'spec.upstream.api',
      message: expect.stringContaining('is not shared with the team borrower'),
    },
  ])
})

test('a team needs a service among its targets to call it', async () => {
  const put = async (name: string, targets: readonly string[]) => {
    const token = await mesh.addTeam(name, { groups: [name], targets })
    const spec = {
      groups: [name],
      routes: [{ path: '/team' }],
      upstream: { discover: { group: 'payments' } },
    }
    return (await mesh.admin('PUT /v1/apis/team?dryRun=true', { spec }, token)).body.issues
  }
  for (const [at, targets] of [['orders'], []].entries())
    expect(await put(`refused-${at}`, targets)).toMatchObject([
      {
        path: 'spec.upstream.discover.group',
        message: expect.stringContaining('calls the service payments'),
      },
    ])
  expect(await put('allowed', ['payments'])).toBeUndefined()
})

test.each([
  [{ routes: [{ path: '/', callers: ['a'] }] }, 'spec.routes.0.callers'],
  [{ callers: ['a'], hosts: ['a.example'] }, 'spec.hosts'],
  [{ callers: ['a'], internal: true }, 'spec.internal'],
  [{ callers: ['*', 'a'] }, 'spec.callers'],
  [{ upstream: { discover: { group: 'a' }, tls: { verify: false } } }, 'spec.upstream.tls'],
  [{ groups: ['payments'], callers: [] }, 'spec.routes.0'],
])('a node refuses %j', async (given, path) => {
  const spec = { routes: [{ path: '/' }], upstream: 'http://127.0.0.1:9', ...given }
  expect((await mesh.admin('PUT /v1/apis/wrong', { spec })).body.issues).toMatchObject([{ path }])
})

test('`raftway get services` shows the replicas, the callers and the calls', async () => {
  await Promise.all([orders.call('http://payments/'), stranger.call('http://payments/')])
  const address = `127.0.0.1:${payments.otherPorts['mesh']}`
  expect((await mesh.services())[0]).toEqual({
    name: 'payments',
    replicas: [{ gateway: payments.options.name, address, ready: true, zone: 'a' }],
    callers: ['edge', 'orders'],
  })
  const env = { RAFTWAY_CONTROL: mesh.cluster.url(0), RAFTWAY_TOKEN: mesh.cluster.adminToken }
  const details = await until(async () => {
    const { out } = await raftway(['get', 'services', 'payments'], { env })
    return /^orders /m.test(out) && /^stranger /m.test(out) && out
  })
  expect(details).toMatch(/^orders +payments +[\d.]+ +100% +[\d.]+ +[\d.]+ms/m)
  expect(details).toMatch(/^stranger +payments +([\d.]+) +- +\1 +-/m)
  expect((await raftway(['get', 'services'], { env })).out).toMatch(
    /^payments +1\/1 .* edge, orders$/m,
  )
  const scoped = await mesh.addTeam('a')
  expect(await mesh.services(scoped)).toEqual([])
})
