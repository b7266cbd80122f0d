// Goal: a test request passes through a real gateway, and gives its caller no new powers. Method: two nodes with tokens, a gateway
// that watches the second, and calls to the first.
// @module-tag slow
import '../kit/test-plugins.ts'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { SILENT } from '#shared/base/logger.ts'
import { TEST_RESPONSE_BYTES_MAX } from '#shared/protocols/test-request-protocol.ts'
import { startTarget } from '../gateway/support/target.ts'
import { TestAuthority } from '../gateway/support/test-authority.ts'
import { until } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { startCluster, type Cluster } from './cluster.ts'
import { addTeam, addToken, callAs } from './tokens.ts'
import { SEAL_KEYS } from './watched-node.ts'

const KEY = 'the-key-of-ada-0123456789'

let cluster: Cluster
let gateway: RunningGateway
let target: Awaited<ReturnType<typeof startTarget>>
const reached: string[] = []

beforeAll(async () => {
  cluster = await startCluster(2, { auth: 'on', sealKeys: SEAL_KEYS })
  target = await startTarget((request, response) => {
    reached.push(request.url ?? '')
    if (request.url === '/open/endless') response.write('é'.repeat(TEST_RESPONSE_BYTES_MAX))
    else if (request.url === '/open/binary') response.end(Buffer.from([0xff, 0xfe]))
    else request.pipe(response.setHeader('X-Seen-Id', request.headers['x-request-id'] ?? ''))
  })
  gateway = await startGateway(
    {
      name: 'gw',
      dataDir: temporaryFolder(),
      workers: 1,
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      controlUrls: [cluster.url(1)],
      token: await addToken(cluster, 'gw', { role: 'gateway' }),
    },
    SILENT,
  )
  const api = (name: string, plugins: object) => ({
    op: 'put',
    kind: 'Api',
    name,
    spec: {
      routes: [{ path: `/${name}/` }],
      upstream: { targets: [{ url: target.url }] },
      plugins,
    },
  })
  const credentials = { keys: [{ name: 'main', hash: hashApiKey(KEY) }] }
  const ada = { op: 'put', kind: 'Consumer', name: 'ada', spec: { credentials } }
  await callAs(
    cluster.adminToken,
    cluster.url(0),
    'POST /v1/transactions?wait=applied&timeoutMs=30000',
    {
      json: { operations: [api('open', {}), api('shop', { 'test-key': {} }), ada] },
    },
  )
  await until(
    'the API is served',
    async () => (await send({ url: '/open/' })).body.result?.status === 200,
  )
})

afterAll(async () => {
  await gateway.stop()
  await Promise.all([cluster.close(), target.close()])
})

function send(json: object, token = cluster.adminToken, node = 0) {
  return callAs(token, cluster.url(node), 'POST /v1/test-requests', { json })
}

test.each([0, 1])('a test request to node %i passes the checks of the gateway', async (node) => {
  const request = { method: 'POST', url: '/shop/a?b=1', body: 'héllo' }
  const refused = await send(request, cluster.adminToken, node)
  expect(refused.body.result).toMatchObject({
    status: 401,
    body: expect.stringContaining('API_KEY_MISSING'),
  })
  const { body } = await send(
    { ...request, headers: [`X-Api-Key: ${KEY}`] },
    cluster.adminToken,
    node,
  )
  expect(body).toMatchObject({
    gateway: 'gw',
    result: { status: 200, body: 'héllo', isComplete: true },
  })
  expect(body.result.headers).toContainEqual({ name: 'X-Seen-Id', value: body.requestId })
  expect(reached.at(-1)).toBe('/shop/a?b=1')
})

test('the host of the URL is never dialed', async () => {
  const { body } = await send({ url: `${target.url}/private` })
  expect(body.result.status).toBe(404)
  expect(reached).not.toContain('/private')
})

test('an endless body is cut off, and a binary one is not shown', async () => {
  expect((await send({ url: '/open/endless' })).body.result).toMatchObject({
    body: 'é'.repeat(TEST_RESPONSE_BYTES_MAX / 2),
    isComplete: false,
  })
  expect((await send({ url: '/open/binary' })).body.result).toMatchObject({
    body: null,
    bodyBytes: 2,
  })
})

test.each([
  { url: '/open/ HTTP/1.1\r\n' },
  { url: 'file:///etc/passwd' },
  { headers: ['A: b\r\nC: d'] },
  { headers: ['Transfer-Encoding: chunked'] },
  { headers: ['X-Forwarded-For: 10.0.0.1'] },
  { url: 'http://a.example.com/open/', headers: ['Host: b.example.com'] },
  { headers: ['Host:'] },
  { method: 'CONNECT' },
])('%j is rejected', async (given) => {
  expect((await send({ url: '/open/', ...given })).body.code).toBe('INVALID_REQUEST')
})

test('a missing gateway or listener is reported', async () => {
  expect((await send({ url: '/open/', group: 'edge' })).body).toMatchObject({
    code: 'GATEWAY_NOT_CONNECTED',
    detail: 'No gateway of the group edge is connected.',
  })
  expect((await send({ url: 'https://a.example.com/open/' })).body.result).toEqual({
    type: 'failure',
    reason: expect.stringContaining('no HTTPS listener'),
  })
})

test('an https URL goes to the TLS listener, with its host as the server name', async () => {
  const secure = await startGateway(
    {
      name: 'secure',
      group: 'secure',
      dataDir: temporaryFolder(),
      workers: 1,
      http: '127.0.0.1:0',
      https: '127.0.0.1:0',
      status: '127.0.0.1:0',
      controlUrls: [cluster.url(0)],
      sealKeys: SEAL_KEYS,
      token: await addToken(cluster, 'secure', { role: 'gateway', groups: ['secure'] }),
    },
    SILENT,
  )
  onTestFinished(() => secure.stop())
  const pair = await (await TestAuthority.make('test')).issue(['a.example.com'])
  const served = { groups: ['secure'], hosts: ['a.example.com'] }
  const spec = { ...served, https: 'redirect', routes: [{ path: '/' }], upstream: target.url }
  const operations = [
    { op: 'put', kind: 'Certificate', name: 'secure', spec: { ...served, ...pair } },
    { op: 'put', kind: 'Api', name: 'secure', spec },
  ]
  const written = await callAs(cluster.adminToken, cluster.url(0), 'POST /v1/transactions', {
    json: { operations },
  })
  expect(written.body).not.toHaveProperty('issues')
  const statusOf = async (url: string) => (await send({ url, group: 'secure' })).body.result?.status
  await expect.poll(() => statusOf('https://a.example.com/')).toBe(200)
  expect(await statusOf('http://a.example.com/')).toBe(301)
})

test('a token may test only the APIs that it may change', async () => {
  const team = await addTeam(cluster, 'team', { hosts: ['team.test'] })
  await putTeamApi('team', 'team', { hosts: ['team.test'], routes: [{ path: '/open/' }] })
  const others = [
    await addToken(cluster, 'viewer', { role: 'viewer' }),
    await addToken(cluster, 'plans', { role: 'editor', kinds: ['Plan'] }),
    await addTeam(cluster, 'other'),
  ]
  const sendTo = async (path: string, token: string) =>
    (await send({ url: `http://team.test${path}` }, token)).body
  await expect.poll(async () => (await sendTo('/open/', team)).result?.status).toBe(200)
  for (const path of ['/shop/', '/%73hop/', '/nothing'])
    expect((await sendTo(path, team)).code).toBe('FORBIDDEN')
  expect((await sendTo('/open/../shop/', team)).result?.status).not.toBe(401)
  for (const token of others) expect((await sendTo('/open/', token)).code).toBe('FORBIDDEN')
})

function putTeamApi(name: string, team: string, spec: object) {
  const json = { team, spec: { upstream: target.url, ...spec } }
  const line = `PUT /v1/apis/${name}?wait=applied&timeoutMs=30000`
  return callAs(cluster.adminToken, cluster.url(0), line, { json })
}

test.each(['x-request-id', 'connection', 'content-length'])(
  'a token is authorized for the route that matches with %s, which the node adds',
  async (header) => {
    const hosts = [`${header}.test`]
    const team = await addTeam(cluster, header, { hosts })
    const routes = [{ path: '/open/', headers: { [header]: { present: false } } }]
    expect((await putTeamApi(header, header, { hosts, routes })).status).toBe(201)
    const request = { method: 'POST', url: `http://${header}.test/open/` }
    await expect.poll(async () => (await send(request, team)).body.code).toBe('FORBIDDEN')
  },
)
