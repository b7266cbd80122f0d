// Goal: Listeners, and the features that depend on a port, work in a whole gateway without `--https`. Method: one gateway with two
// workers and a real node. Each test has its own ports and names.
// @module-tag slow
import '../../kit/test-plugins.ts'
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { createServer } from 'node:net'
import { connect, type ConnectionOptions, type TLSSocket } from 'node:tls'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { ListenerSpec } from '#shared/definitions/listener.ts'
import { SILENT } from '#shared/base/logger.ts'
import { freePort } from '../../free-port.ts'
import { SEAL_KEYS, WatchedNode } from '../../nodes/watched-node.ts'
import { api, targets } from '../support/definitions.ts'
import { connectHttp2, fetchHttp2 } from '../support/http2-client.ts'
import { startHttp2Target } from '../support/http2-target.ts'
import { startTcp, stream } from '../support/one-streams.ts'
import { openRaw, readToEnd, readUntil } from '../support/raw-client.ts'
import { startSecureTarget } from '../support/secure-target.ts'
import { startRawTarget, startTarget } from '../support/target.ts'
import { TestAuthority } from '../support/test-authority.ts'
import { until } from '../../kit/until.ts'
import { temporaryFolder } from '../../kit/folders.ts'

let node: WatchedNode
let gateway: RunningGateway
let directory: string
let authority: TestAuthority

beforeAll(async () => {
  node = await WatchedNode.start()
  directory = temporaryFolder()
  authority = await TestAuthority.make('listeners')
  const ports = ['1024-65535']
  const network = { listenerPorts: ports, streamPorts: ports, streamHost: '127.0.0.1' }
  const addresses = { http: '127.0.0.1:0', status: '127.0.0.1:0', controlUrls: [node.url] }
  const options = {
    name: 'gw1',
    group: 'edge',
    dataDir: directory,
    workers: 2,
    sealKeys: SEAL_KEYS,
  }
  gateway = await startGateway({ ...options, ...addresses, network }, SILENT)
})

afterAll(async () => {
  await gateway.stop()
  await node.close()
})

/** Writes definitions for the gateway's group, and returns what it has quarantined among them. */
async function apply(...definitions: readonly DefinitionInput[]) {
  const grouped = definitions.map((each) =>
    each.kind === 'Secret' || 'internal' in each.spec
      ? each
      : ({ ...each, spec: { ...each.spec, groups: ['edge'] } } as DefinitionInput),
  )
  const { quarantined } = await node.apply(...grouped)
  return quarantined.filter(({ name }) => definitions.some((each) => each.name === name))
}

function listener(name: string, port: number, more: Partial<ListenerSpec> = {}): DefinitionInput {
  return { kind: 'Listener', name, spec: { port, protocol: 'http', ...more } }
}

/** An API that responds with its name. */
function named(name: string, more: Partial<ApiSpec>): DefinitionInput {
  return {
    kind: 'Api',
    name,
    spec: { routes: [{ path: '/' }], plugins: { 'test-reply': { body: name } }, ...more },
  }
}

async function certificate(name: string, hosts: string[], more = {}): Promise<DefinitionInput> {
  return { kind: 'Certificate', name, spec: { ...(await authority.issue(hosts)), ...more } }
}

function closed<T extends { close(): unknown }>(server: T): T {
  onTestFinished(async () => void (await server.close()))
  return server
}

/** Returns the whole response. Uses TLS if `tls` is given. */
async function get(
  port: number,
  host: string,
  tls?: ConnectionOptions,
  path = '/',
): Promise<string> {
  const socket = tls
    ? connect({ host: '127.0.0.1', port, servername: host, ca: authority.pem, ...tls })
    : await openRaw(port)
  socket.on('error', () => {})
  socket.write(`GET ${path} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`)
  return readToEnd(socket)
}

test('a gateway whose group has no definitions is ready', async () => {
  const url = `http://127.0.0.1:${gateway.statusPort}/readyz`
  await expect.poll(async () => (await fetch(url)).status).toBe(200)
})

test('an API with ports is served only there, and other ports fall through to less specific hosts', async () => {
  const [a, b, c] = [await freePort(), await freePort(), await freePort()]
  const problems = await apply(
    listener('a', a),
    listener('b', b),
    listener('c', c),
    named('on-a', { hosts: ['x.ports.test'], ports: [a] }),
    named('on-b', { hosts: ['x.ports.test'], ports: [b] }),
    named('wide', { hosts: ['*.ports.test'], ports: [a, c] }),
  )
  expect(problems).toEqual([])
  for (let round = 0; round < 8; round++) expect(await get(a, 'x.ports.test')).toMatch(/on-a$/)
  expect(await get(b, 'x.ports.test')).toMatch(/on-b$/)
  expect(await get(c, 'x.ports.test')).toMatch(/wide$/)
  expect(await get(gateway.httpPort, 'x.ports.test')).toMatch(/^HTTP\/1.1 404/)
})

test('a request in flight finishes after its Listener is deleted, and the port is closed', async () => {
  const port = await freePort()
  const arrived = Promise.withResolvers<ServerResponse>()
  const target = closed(await startTarget((_, response) => arrived.resolve(response)))
  await apply(
    listener('gone', port),
    api('slow', '/', targets(target.url), { hosts: ['slow.test'] }),
  )
  const response = get(port, 'slow.test')
  const held = await arrived.promise
  await node.reported(await node.delete('Listener', 'gone'))
  await expect(openRaw(port)).rejects.toThrow('ECONNREFUSED')
  held.end('finished')
  expect(await response).toMatch(/^HTTP\/1.1 200.*finished$/s)
})

test('a port changes from http to https, to a Stream, and back', async () => {
  const port = await freePort()
  const db = closed(await startTcp((socket) => socket.end('db')))
  await apply(
    listener('turn', port),
    named('turn', { hosts: ['turn.test'] }),
    await certificate('turn', ['turn.test']),
  )
  expect(await apply(listener('turn', port, { protocol: 'https' }))).toEqual([])
  for (let round = 0; round < 4; round++) expect(await get(port, 'turn.test', {})).toMatch(/turn$/)
  await node.delete('Listener', 'turn')
  expect(await apply(stream('turn', port, [db.port]))).toEqual([])
  expect(await readToEnd(await openRaw(port))).toBe('db')
  // Both in one revision.
  expect(await apply(stream('turn', await freePort(), [db.port]), listener('turn', port))).toEqual(
    [],
  )
  for (let round = 0; round < 4; round++) expect(await get(port, 'turn.test')).toMatch(/turn$/)
  expect(await apply(stream('turn', port, [db.port]), listener('turn', await freePort()))).toEqual(
    [],
  )
  for (let round = 0; round < 4; round++) expect(await readToEnd(await openRaw(port))).toBe('db')
})

test('a Stream takes its server names from an https Listener, and keeps the port without it', async () => {
  const port = await freePort()
  const { certificate: cert, key } = await authority.issue(['pod.test'])
  const pod = closed(await startSecureTarget({ cert, key }))
  const passed = stream('passed', port, [pod.port], { sni: ['pod.test'] })
  const https = listener('shared', port, { protocol: 'https' })
  await apply(
    passed,
    named('shared', { hosts: ['shared.test'] }),
    await certificate('shared', ['shared.test']),
  )
  expect(await apply(https)).toEqual([])
  for (let round = 0; round < 4; round++) {
    expect(await get(port, 'pod.test', {})).toMatch(/hello$/)
    expect(await get(port, 'shared.test', {})).toMatch(/shared$/)
  }
  await node.delete('Listener', 'shared')
  await expect.poll(() => get(port, 'pod.test', {}).catch(String)).toMatch(/hello$/)
  await node.delete('Stream', 'passed')
})

test('a port that cannot be opened quarantines only its Listener, which keeps its previous port', async () => {
  const [old, taken] = [await freePort(), await freePort()]
  const squatter = createServer().listen(taken, '127.0.0.1')
  await once(squatter, 'listening')
  await apply(listener('moved', old), named('moved', { hosts: ['moved.test'] }))
  const problems = await apply(
    listener('moved', taken),
    listener('low', 81),
    listener('own', gateway.httpPort),
  )
  expect(Object.fromEntries(problems.map(({ name, reason }) => [name, reason]))).toEqual({
    moved: expect.stringContaining('EADDRINUSE'),
    low: 'port 81 is not opened: --listener-ports of this gateway is 1024-65535',
    own: `port ${gateway.httpPort} is used by the gateway itself`,
  })
  expect(await get(old, 'moved.test')).toMatch(/moved$/)
  squatter.close()
})

test('Certificates and their rules for clients apply per port', async () => {
  const [open, asking, strict] = [await freePort(), await freePort(), await freePort()]
  const clients = (mode: string) => ({ mode, authorities: authority.pem })
  const problems = await apply(
    ...[open, asking, strict].map((port) => listener(`tls-${port}`, port, { protocol: 'https' })),
    await certificate('open', ['m.test'], { ports: [open] }),
    await certificate('asking', ['m.test'], { ports: [asking], clients: clients('ask') }),
    await certificate('strict', ['m.test'], { ports: [strict], clients: clients('require') }),
    named('mutual', { hosts: ['m.test'] }),
  )
  expect(problems).toEqual([])
  const own = await authority.issue(['client'])
  const foreign = await (await TestAuthority.make('foreign')).issue(['client'])
  expect(await get(open, 'm.test', {})).toMatch(/mutual$/)
  expect(await get(asking, 'm.test', { cert: foreign.certificate, key: foreign.key })).toMatch(
    /mutual$/,
  )
  expect(await get(strict, 'm.test', { cert: own.certificate, key: own.key })).toMatch(/mutual$/)
  expect(await get(strict, 'm.test', {}).catch(() => '')).toBe('')
})

test('a host of another server name gets 421, and redirects go to an https Listener of the API', async () => {
  const [port, plain] = [await freePort(), await freePort()]
  const serverNames = ['a.sni.test', '*.sni.test']
  const redirect = '{{request.scheme}}://{{request.host}}:8443{{request.uri}}'
  await apply(
    listener('sni', port, { protocol: 'https', serverNames }),
    listener('plain', plain),
    await certificate('sni', ['*.sni.test']),
    named('sni', { hosts: ['*.sni.test'], ports: [plain, port], https: 'redirect' }),
    named('away', { hosts: ['away.test'], plugins: { 'test-reply': { redirect } } }),
  )
  const status = async (servername: string, host: string) =>
    (await get(port, host, { servername })).slice(9, 12)
  expect(await status('a.sni.test', 'a.sni.test')).toBe('200')
  expect(await status('a.sni.test', 'b.sni.test')).toBe('421')
  expect(await status('b.sni.test', 'a.sni.test.')).toBe('421')
  expect(await status('b.sni.test', 'c.d.sni.test')).toBe('200')
  expect(await status('b.sni.test', 'unknown.test')).toBe('404')
  expect(await get(plain, 'a.sni.test')).toContain(`Location: https://a.sni.test:${port}/\r\n`)
  expect(await get(plain, 'away.test:80', undefined, '/a?b')).toContain(
    'Location: http://away.test:8443/a?b\r\n',
  )
})

test('gRPC with trailers and WebSocket pass a Listener, a split and an internal API', async () => {
  const port = await freePort()
  const grpc = closed(
    await startHttp2Target((call) => {
      call.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true })
      call.on('wantTrailers', () => call.sendTrailers({ 'grpc-status': '0', extra: 'yes' }))
      call.pipe(call)
    }),
  )
  const switched =
    'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n'
  const chat = closed(
    await startRawTarget((socket, data) => socket.write(data.includes('GET') ? switched : data)),
  )
  const via = (name: string) => ({
    path: `/${name}`,
    split: { branches: [{ upstream: { api: name } }] },
  })
  await apply(
    listener('calls', port),
    api('grpc', '/', { ...targets(grpc.url), protocol: 'http2' }, { internal: true }),
    api('chat', '/', targets(chat.url), { internal: true }),
    { kind: 'Api', name: 'calls', spec: { ports: [port], routes: [via('grpc'), via('chat')] } },
  )
  const session = await connectHttp2(`http://127.0.0.1:${port}`)
  const head = {
    ':method': 'POST',
    ':path': '/grpc/Echo',
    'content-type': 'application/grpc',
    te: 'trailers',
  }
  const response = await fetchHttp2(session, head, '\0\0\0\0\0')
  session.destroy()
  expect(response).toMatchObject({
    body: '\0\0\0\0\0',
    trailers: { 'grpc-status': '0', extra: 'yes' },
  })
  const socket = await openRaw(port)
  socket.write('GET /chat HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n')
  expect(await readUntil(socket, (text) => text.includes('\r\n\r\n'))).toMatch(/^HTTP\/1.1 101/)
  socket.write('ping')
  await readUntil(socket, (text) => text === 'ping')
  socket.destroy()
})

test('every mirror gets one copy of a request that is retried after a 4xx status', async () => {
  const start = async (status: () => number) =>
    closed(await startTarget((_, response) => response.writeHead(status()).end()))
  const statuses = [429, 200]
  const [main, ...copies] = await Promise.all([
    start(() => statuses.shift() ?? 500),
    start(() => 200),
    start(() => 200),
  ])
  const mirror = copies.map(({ url }) => ({ upstream: targets(url) }))
  const upstream = { ...targets(main.url), retries: { attempts: 1, statuses: [429] } }
  await apply(
    api('copied', '/', upstream, { hosts: ['copied.test'], routes: [{ path: '/', mirror }] }),
  )
  expect(await get(gateway.httpPort, 'copied.test')).toMatch(/^HTTP\/1.1 200/)
  await until('both copies', () => copies.every(({ requests }) => requests.length > 0) || null)
  expect([main, ...copies].map(({ requests }) => requests.length)).toEqual([2, 1, 1])
})

test('targets are verified by subjectAltNames, and get the current client certificate of a Secret', async () => {
  const { certificate: cert, key } = await authority.issue(['pod.test', 'spiffe://shop/cart'])
  const options = { cert, key, ca: authority.pem, requestCert: true, isOld: true }
  const target = closed(
    await startSecureTarget(options, (request, response) => {
      const socket = request.socket as TLSSocket
      response.setHeader('connection', 'close')
      response.end(`${String(socket.servername)} ${socket.getPeerX509Certificate()?.subject}`)
    }),
  )
  const secret = async (name: string, more = {}): Promise<DefinitionInput> => {
    const pair = await authority.issue([name])
    return {
      kind: 'Secret',
      name: 'identity',
      spec: { value: pair.certificate + pair.key, ...more },
    }
  }
  const expecting = (...subjectAltNames: string[]) => {
    const tls = {
      ca: authority.pem,
      serverName: 'sni.test',
      subjectAltNames,
      clientCertificate: { secret: 'identity' },
    }
    return api('verified', '/', { ...targets(target.url), tls }, { hosts: ['verified.test'] })
  }
  const call = () => get(gateway.httpPort, 'verified.test')
  await apply(await secret('first'), expecting('other.test', 'spiffe://shop/cart'))
  for (let round = 0; round < 4; round++) expect(await call()).toContain('sni.test CN=first')
  await apply(await secret('second'))
  for (let round = 0; round < 4; round++) expect(await call()).toContain('sni.test CN=second')
  await apply(expecting('pod.test'))
  expect(await call()).toMatch(/^HTTP\/1.1 200/)
  await apply(expecting('other.test', 'spiffe://shop'))
  expect(await call()).toMatch(/^HTTP\/1.1 502/)
  await apply(expecting('pod.test'))
  expect(await apply(await secret('third', { hosts: ['elsewhere.test'] }))).toEqual([])
  expect(await call()).toContain('UPSTREAM_DENIED')
})

test('a Stream splits connections by weight, and closes those of a branch without an upstream', async () => {
  const port = await freePort()
  const branch = async (name: string, weight: number) => {
    const server = closed(await startTcp((socket) => socket.end(name)))
    return { upstream: targets(`tcp://127.0.0.1:${server.port}`), weight }
  }
  const branches = [
    await branch('never', 0),
    await branch('a', 1),
    await branch('b', 1),
    { weight: 1 },
  ]
  await apply({ kind: 'Stream', name: 'split', spec: { port, split: { branches } } })
  const seen = new Set<string>()
  while (seen.size < 3) seen.add(await readToEnd(await openRaw(port)))
  expect(seen).toEqual(new Set(['a', 'b', '']))
})
