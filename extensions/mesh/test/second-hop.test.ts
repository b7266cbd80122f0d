// Goal: a call through two gateways behaves like a call through one. Method: a sidecar and an edge gateway call a service with two replicas.
// @module-tag slow
import { once } from 'node:events'
import { get } from 'node:http'
import { connect } from 'node:http2'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { freePort } from '#test/free-port.ts'
import { consumer, withKey } from '#test/gateway/support/plugin-bench.ts'
import { until } from '#test/kit/until.ts'
import { callThrough, connectGrpc, startGrpcApplication, type Called } from './applications.ts'
import { listTargets, TestMesh, type Sidecar } from './test-mesh.ts'

let mesh: TestMesh
let orders: Sidecar
let edge: Sidecar
let replicas: Sidecar[]

const keyOf = (name: string): string => `the-key-of-the-consumer-${name}`
const FORGED = {
  'X-Consumer-Name': 'admin',
  'X-Consumer-Username': 'admin',
  X_Consumer_ID: '1',
  'X-Consumer-Authenticated-By': 'admin',
}

beforeAll(async () => {
  mesh = await TestMesh.start()
  const [port, grpcPort] = [await freePort(), await freePort()]
  await mesh.addApplication('payments', port)
  mesh.onClose((await startGrpcApplication(grpcPort)).close)
  for (const name of ['ann', 'bob'])
    await mesh.admin(`PUT /v1/consumers/${name}`, {
      spec: consumer(name, withKey(keyOf(name))).spec,
    })
  const targets = [{ url: `http://127.0.0.1:${port}` }]
  await mesh.putApi('payments', {
    groups: ['payments'],
    callers: ['orders', 'edge'],
    upstream: { targets, earlyHints: 'all' },
    routes: [
      { path: '/' },
      { path: '/cached', plugins: { cache: {} } },
      { path: '/login', plugins: { 'key-auth': { query: 'own' } } },
      { path: '/hash', upstream: { targets, balance: 'hash', hashOn: { header: 'x-session' } } },
      { path: '/sticky', upstream: { targets, sticky: { cookie: { name: 'server' } } } },
      { path: '/mcp', upstream: { targets, mcp: true } },
      { path: '/test.Echo/', upstream: `http://127.0.0.1:${grpcPort}` },
    ],
  })
  const below = (path: string, plugins: object) => ({ path, rewrite: { prefix: '/' }, plugins })
  const headers = { request: { set: { 'X-Consumer-Name': 'admin', 'X-Consumer-Tier': 'gold' } } }
  await mesh.putApi('entry', {
    groups: ['edge'],
    upstream: { discover: { group: 'payments' }, earlyHints: 'all' },
    routes: [
      { path: '/' },
      below('/key', { 'key-auth': {} }),
      below('/edited', { 'key-auth': {}, headers }),
      below('/open', { headers }),
      below('/guest', { 'key-auth': {}, authentication: { anonymous: 'ann' } }),
    ],
  })
  replicas = [await mesh.addSidecar('payments'), await mesh.addSidecar('payments')]
  await mesh.whenReady('payments', 2)
  orders = await mesh.addSidecar('orders', { network: { trustedProxies: ['127.0.0.1'] } })
  edge = await mesh.addSidecar('edge', { clients: { streamsMax: 500 } })
  await until(async () => (await listTargets(edge, 'Api/entry')).length === 2)
})

afterAll(() => mesh.close())

const callEdge = (path: string, headers = {}): Promise<Called> =>
  callThrough(edge.httpPort, `http://shop${path}`, { headers })

function consumerOf({ echo }: Called): object {
  return Object.fromEntries(Object.entries(echo.headers).filter(([name]) => /consumer/.test(name)))
}

/** Returns how many replicas get 20 parallel calls. */
async function countReplicas(call: () => Promise<Called>): Promise<number> {
  const read = () =>
    Promise.all(
      replicas.map(async ({ statusPort }) => {
        const metrics = await (await fetch(`http://127.0.0.1:${statusPort}/metrics`)).text()
        return metrics.match(/^\w*requests_total.*/gm)?.join()
      }),
    )
  const before = await read()
  const called = await Promise.all(Array.from({ length: 20 }, call))
  expect(called.filter(({ status }) => status !== 200)).toEqual([])
  return (await read()).filter((counts, at) => counts !== before[at]).length
}

describe.each([
  ['a sidecar', () => orders.outbound],
  ['an edge gateway', () => edge.httpPort],
])('from %s', (_name, portOf) => {
  const call = (path: string, headers = {}) =>
    callThrough(portOf(), `http://payments${path}`, { headers })

  test('interim responses and trailers arrive', async () => {
    const headers = { host: 'payments', te: 'trailers' }
    const sent = get({ host: '127.0.0.1', port: portOf(), path: '/extras', headers, agent: false })
    const interims: number[] = []
    sent.on('information', ({ statusCode }) => interims.push(statusCode))
    const [response] = await once(sent, 'response')
    await response.toArray()
    expect([interims, response.trailers]).toEqual([[103], { 'x-exit': '3' }])
  })

  test('a client cannot claim a Consumer', async () => {
    expect(consumerOf(await call('/', FORGED))).toEqual({})
  })

  test('a hash key stays with one replica', async () => {
    expect(await countReplicas(() => call('/hash', { 'x-session': 'a' }))).toBe(1)
  })

  test('a sticky session stays with one replica, and is renewed if that is gone', async () => {
    const cookie = (await call('/sticky')).headers['set-cookie']?.[0]?.split(';')[0] ?? ''
    expect(await countReplicas(() => call('/sticky', { cookie }))).toBe(1)
    expect((await call('/sticky', { cookie })).headers['set-cookie']).toBeUndefined()
    const moved = await call('/sticky', { cookie: cookie.replace(/\w+~/, 'gone~') })
    expect(moved.headers['set-cookie']).toHaveLength(1)
  })

  test('an MCP session stays with the replica that has created it', async () => {
    const id = String((await call('/mcp/session')).headers['mcp-session-id'])
    const inSession = () => call('/mcp', { 'mcp-session-id': id })
    expect(await countReplicas(inSession)).toBe(1)
    expect((await inSession()).echo.headers['mcp-session-id']).toBe('one')
    expect((await call('/mcp', { 'mcp-session-id': id.replace(/^\w+~/, 'gone~') })).status).toBe(
      404,
    )
  })
})

test('a service learns the Consumer that the edge has authenticated, and no other', async () => {
  const headers = { ...FORGED, 'x-api-key': keyOf('ann') }
  const ann = {
    'x-consumer-name': 'ann',
    'x-consumer-credential': expect.any(String),
    'x-consumer-authenticated-by': 'default',
  }
  const called = await callEdge('/key/', headers)
  expect([consumerOf(called), called.echo.headers['x-caller-service']]).toEqual([ann, 'edge'])
  expect(consumerOf(await callEdge('/edited/', headers))).toEqual({
    ...ann,
    'x-consumer-tier': 'gold',
  })
  expect(consumerOf(await callEdge('/open/', headers))).toEqual({})
  expect(consumerOf(await callEdge('/guest/'))).toEqual({})
  expect(consumerOf(await callEdge(`/key/login?own=${keyOf('bob')}`, headers))).toEqual({
    'x-consumer-name': 'bob',
    'x-consumer-credential': expect.any(String),
  })
})

test("the service's cache separates Consumers and public hosts", async () => {
  const pinned = { 'x-session': 'a' }
  for (const name of ['ann', 'bob']) {
    const ofEdge = await callEdge('/key/cached', { ...pinned, 'x-api-key': keyOf(name) })
    expect(ofEdge.echo.headers['x-consumer-name']).toBe(name)
    const headers = { ...pinned, 'x-forwarded-host': name }
    const ofOrders = await orders.call('http://payments/cached', { headers })
    expect(ofOrders.echo.headers['x-forwarded-host']).toBe(name)
  }
})

test('only a gateway or a trusted application reports the public URL', async () => {
  const headers = {
    'x-forwarded-proto': 'https',
    'x-forwarded-host': 'shop.example.com',
    'x-forwarded-prefix': '/claimed',
  }
  const urlOf = ({ echo }: Called) =>
    ['proto', 'host', 'port', 'prefix'].map((name) => echo.headers[`x-forwarded-${name}`]).join()
  expect(urlOf(await orders.call('http://payments/', { headers }))).toBe(
    'https,shop.example.com,443,/claimed',
  )
  expect(urlOf(await edge.call('http://payments/', { headers }))).toBe('http,payments,80,')
  expect(urlOf(await callEdge('/', headers))).toBe('http,shop,80,')
  expect(urlOf(await callEdge('/open/', headers))).toBe('http,shop,80,/open')
})

test('one channel carries 300 streams and a further call', async () => {
  const client = connectGrpc(orders.outbound, 'payments')
  const streams = Array.from({ length: 300 }, () => client.chat().on('error', () => {}))
  onTestFinished(() => {
    for (const stream of streams) stream.cancel()
    client.close()
  })
  for (const stream of streams) stream.write(Buffer.from('watch'))
  await Promise.all(streams.map((stream) => once(stream, 'data')))
  expect(await client.unary('hello')).toBe('orders: hello')
})

test('--client-streams sets the limit of other ports', async () => {
  const session = connect(`http://127.0.0.1:${edge.httpPort}`)
  onTestFinished(() => session.destroy())
  expect((await once(session, 'remoteSettings'))[0].maxConcurrentStreams).toBe(500)
})
