// Goal: connections to targets are reused, replayed and closed as RFC 9110 and 9112 allow, and only lead to the right
// target. Method: raw targets that count their connections.
// @module-tag slow
import type { Socket } from 'node:net'
import { createServer as createTcpServer } from 'node:net'
import { createServer } from 'node:https'
import { writeFile } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { randomBytes } from 'node:crypto'
import { afterEach, expect, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { UpstreamTls } from '#shared/definitions/upstreams/upstream-tls.ts'
import { anAuthority, aPair } from '../../control-plane/tls/certificates.ts'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { Http1Call } from '#gateway/upstream/connections/http1-call.ts'
import type {
  UpstreamHandler,
  UpstreamRequest,
} from '#gateway/upstream/connections/upstream-connection.ts'
import { assert } from '#shared/base/assert.ts'
import { compileUpstream } from '#shared/routing/compile/compile-upstream.ts'
import { api, targets } from '../support/definitions.ts'
import { startOneWorker, type OneWorker } from '../support/one-worker.ts'
import { openRaw, readUntil } from '../support/raw-client.ts'
import { startRawTarget, startTarget, type TestTarget } from '../support/target.ts'
import { TestAuthority } from '../support/test-authority.ts'
import { until } from '../../kit/until.ts'
import { temporaryFolder } from '../../kit/folders.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function rawTarget(onData: (socket: Socket, data: Buffer) => void): Promise<TestTarget> {
  const started = await startRawTarget(onData)
  closing.push(() => started.close())
  return started
}

async function worker(...definitions: readonly DefinitionInput[]): Promise<OneWorker> {
  const started = await startOneWorker(...definitions)
  closing.push(() => started.stop())
  return started
}

function answer(text: string, fields = ''): string {
  return `HTTP/1.1 200 OK\r\n${fields}Content-Length: ${text.length}\r\n\r\n${text}`
}

/** A target that numbers its connections. Its response depends on the connection and on the request's number. */
async function numbered(
  say: (connection: number, request: number, socket: Socket) => void,
): Promise<TestTarget> {
  const known = new Map<Socket, { number: number; requests: number }>()
  return rawTarget((socket) => {
    const seen = known.get(socket) ?? { number: known.size + 1, requests: 0 }
    known.set(socket, seen)
    seen.requests += 1
    say(seen.number, seen.requests, socket)
  })
}

const GET: UpstreamRequest = {
  method: 'GET',
  path: '/',
  host: 'x',
  lines: '',
  bodyLength: 0,
  expectsContinue: false,
  upgrade: null,
  needsHttp2: false,
  proxyHeader: null,
  firstByteMs: 5_000,
  idleMs: 5_000,
  context: null,
}
const nothing = (): void => {}
const UNHEARD: UpstreamHandler = {
  onReady: nothing,
  onInterim: nothing,
  onStart: nothing,
  onData: () => true,
  onPause: nothing,
  onWritable: nothing,
  onEnd: nothing,
  onUpgrade: nothing,
  onError: nothing,
}

async function ask(gateway: OneWorker, init: RequestInit = {}): Promise<string> {
  const response = await fetch(gateway.url, init)
  return `${response.status} ${await response.text()}`
}

test('requests reuse one connection, as long as the target keeps it', async () => {
  const behind = await numbered((connection, request, socket) => {
    const isLast = request === 3
    socket.write(answer(`${connection}`, isLast ? 'Connection: close\r\n' : ''))
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  const seen: string[] = []
  for (let i = 0; i < 7; i++) seen.push(await ask(gateway))
  expect(seen).toEqual(['1', '1', '1', '2', '2', '2', '3'].map((text) => `200 ${text}`))
})

test('a request on a connection that the target has closed is replayed on a new one', async () => {
  let requests = 0
  const behind = await numbered((connection, request, socket) => {
    requests += 1
    // The second request finds the connection closed, without a response.
    if (connection === 1 && request === 2) socket.destroy()
    else socket.write(answer(`${connection}`))
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  expect(await ask(gateway)).toBe('200 1')
  expect(await ask(gateway)).toBe('200 2')
  expect(requests).toBe(3)
  expect(gateway.slots[SLOT.upstreamErrors]).toBe(0)
})

test.each(['small', 'in pieces'])(
  'a request with a small body is replayed too, if its method is idempotent (%s)',
  async (form) => {
    const bodies: string[] = []
    const behind = await startTarget((request, response) => {
      // The second request finds the connection closed, without a response.
      if (bodies.length === 1) request.socket.destroy()
      bodies.push('')
      let body = ''
      request.on('data', (bytes: Buffer) => (body += bytes.toString()))
      request.on('end', () => response.end(body))
    })
    closing.push(() => behind.close())
    const gateway = await worker(api('a', '/', targets(behind.url)))
    expect(await ask(gateway)).toBe('200 ')
    const socket = await openRaw(gateway.port)
    const answered = readUntil(socket, (text) => text.endsWith('}') || text.endsWith('abc'))
    if (form === 'small') {
      socket.write('PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc')
    } else {
      socket.write('PUT / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n')
      await until('the second attempt', () => bodies.length === 3)
      socket.write('2\r\nbc\r\n0\r\n\r\n')
    }
    expect(await answered).toMatch(/^HTTP\/1.1 200 [^]*abc$/)
    expect(bodies).toHaveLength(3)
    expect(gateway.slots[SLOT.upstreamErrors]).toBe(0)
    socket.destroy()
  },
)

test('a call that is cancelled while it waits for a replay is dropped', async () => {
  const behind = await numbered((connection, request, socket) => {
    if (connection === 1 && request === 2) socket.destroy()
    else socket.write(answer(`${connection}`))
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  expect(await ask(gateway)).toBe('200 1')
  const [live] = gateway.upstreams.all()
  const call = live?.targets[0]?.connection.call(GET, UNHEARD)
  assert(call instanceof Http1Call, 'it goes over HTTP/1.1')
  call.start()
  // Before the new connection can open.
  while (call.replays === 0) await new Promise(setImmediate)
  call.abort()
  expect(await ask(gateway)).toMatch(/^200 [23]$/)
})

test('a request is not replayed if the target may have acted on it, or if its body is too large to keep', async () => {
  const behind = await numbered((_connection, request, socket) => {
    if (request === 2) socket.destroy()
    else socket.write(answer('ok'))
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  const large = 'x'.repeat(100_000)
  for (const init of [
    { method: 'POST' },
    { method: 'POST', body: 'x' },
    { method: 'PUT', body: large },
    { method: 'PATCH' },
  ]) {
    expect(await ask(gateway)).toBe('200 ok')
    expect(await ask(gateway, init)).toMatch(/^502 /)
  }
})

test('a request is not replayed on a new connection, or after a partial response', async () => {
  let requests = 0
  const behind = await numbered((connection, request, socket) => {
    requests += 1
    if (request === 1 && connection === 1) socket.write(answer('ok'))
    else socket.end('HTTP/1.1 200 OK\r\nContent-')
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  const put = { method: 'PUT', body: 'x' }
  expect(await ask(gateway)).toBe('200 ok')
  expect(await ask(gateway, put)).toMatch(/^502 /)
  expect(await ask(gateway, put)).toMatch(/^502 /)
  expect(requests).toBe(3)
})

test('unsolicited bytes of a target are never used as a response', async () => {
  const behind = await numbered((connection, _request, socket) => {
    socket.write(answer(`${connection}`))
    if (connection === 1) setImmediate(() => socket.write(answer('poison')))
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  expect(await ask(gateway)).toBe('200 1')
  await new Promise((resolve) => setTimeout(resolve, 50))
  expect(await ask(gateway)).toBe('200 2')
})

test('bytes after a response are never used as another response', async () => {
  const behind = await numbered((connection, _request, socket) => {
    socket.write(answer(`${connection}`) + (connection === 1 ? answer('poison') : ''))
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  expect(await ask(gateway)).toBe('200 1')
  expect(await ask(gateway)).toBe('200 2')
})

test.each([
  ['a length and a coding', 'Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n'],
  ['two lengths', 'Content-Length: 2\r\nContent-Length: 3\r\n\r\nok'],
  ['another coding', 'Transfer-Encoding: gzip\r\n\r\nok'],
])('a response with %s gets 502', async (_what, rest) => {
  const behind = await rawTarget((socket) => void socket.end(`HTTP/1.1 200 OK\r\n${rest}`))
  const gateway = await worker(api('a', '/', targets(behind.url)))
  expect(await ask(gateway)).toMatch(/^502 .*UPSTREAM_BAD_RESPONSE/)
})

test('endless interim responses are refused', async () => {
  const behind = await rawTarget((socket) => void socket.write('HTTP/1.1 102 x\r\n\r\n'.repeat(40)))
  const gateway = await worker(api('a', '/', targets(behind.url)))
  expect(await ask(gateway)).toMatch(/^502 /)
})

test('an unrequested protocol switch is a bad response', async () => {
  const behind = await rawTarget((socket) => {
    socket.write('HTTP/1.1 101 x\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n')
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  expect(await ask(gateway)).toMatch(/^502 .*UPSTREAM_BAD_RESPONSE/)
})

test('a TLS target must prove its identity', async () => {
  const { cert, key } = await aPair(await anAuthority(randomBytes(32)))
  const requests: string[] = []
  const server = createServer({ cert, key }, (request, response) => {
    requests.push(request.url ?? '')
    response.end('secret')
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()))
  closing.push(() => new Promise((resolve) => void server.close(() => resolve())))
  const { port } = server.address() as AddressInfo
  const gateway = await worker(api('a', '/', targets(`https://localhost:${port}`)))
  expect(await ask(gateway)).toMatch(/^502 .*UPSTREAM_UNREACHABLE/)
  expect(requests).toEqual([])
})

test('the upstream sets the trusted CAs and the client certificate for a TLS target', async () => {
  const authority = await TestAuthority.make('a')
  const ca = authority.pem
  const { certificate: cert, key } = await authority.issue(['pets.internal'])
  const own = await authority.issue(['gw1'])
  const server = createServer(
    { cert, key, ca, requestCert: true, rejectUnauthorized: false },
    (request, response) => {
      const { authorized } = request.socket as TLSSocket
      response.end(String(authorized))
    },
  )
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()))
  closing.push(() => new Promise((resolve) => void server.close(() => resolve())))
  const { port } = server.address() as AddressInfo
  const dir = temporaryFolder()
  const [certFile, keyFile] = [join(dir, 'cert.pem'), join(dir, 'key.pem')]
  const upstream = (tls: UpstreamTls) => ({ ...targets(`https://127.0.0.1:${port}`), tls })
  const named = { ca, serverName: 'pets.internal' }
  const shown = { ...named, clientCertificate: { certFile, keyFile } }
  const gateway = await worker(api('a', '/', upstream({ ca })))
  expect(await ask(gateway)).toMatch(/^502 /)
  gateway.adopt(api('a', '/', upstream(named)))
  expect(await ask(gateway)).toBe('200 false')
  gateway.adopt(api('a', '/', upstream({ verify: false })))
  expect(await ask(gateway)).toBe('200 false')
  // Without the files the gateway would have no client certificate.
  gateway.adopt(api('a', '/', upstream(shown)))
  expect(await ask(gateway)).toMatch(/^502 /)
  await writeFile(certFile, own.certificate)
  await writeFile(keyFile, own.key)
  expect(await ask(gateway)).toBe('200 true')
})

/** A worker with an open connection to a target that has not carried a call yet. */
async function connectedInVain(target: Counted, keepAlive: { readonly idleTimeout?: string } = {}) {
  const upstream = { ...targets(target.url), keepAlive, retries: { attempts: 0 } }
  const gateway = await worker(api('a', '/', upstream))
  const compiled = compileUpstream('Api/a', upstream)
  const [first] = compiled.targets
  assert(first !== undefined, 'there is a target')
  const connection = gateway.connections.open(first, compiled)
  closing.push(async () => connection.release())
  const call = connection.call(GET, UNHEARD)
  call.start()
  call.abort()
  await until('the connection', () => target.seen.opened === 1)
  return gateway
}

type Counted = { readonly url: string; readonly seen: { opened: number; open: number } }

/** A target that counts its connections, and sends a given text to each request. */
async function counted(answers: readonly string[]): Promise<Counted> {
  const seen = { opened: 0, open: 0 }
  const server = createTcpServer((socket) => {
    const text = answers[seen.opened] ?? ''
    seen.opened += 1
    seen.open += 1
    socket.on('error', () => {})
    socket.on('close', () => (seen.open -= 1))
    socket.on('data', () => socket.write(text))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', () => resolve()))
  closing.push(() => new Promise((resolve) => void server.close(() => resolve())))
  const { port } = server.address() as AddressInfo
  return { seen, url: `http://127.0.0.1:${port}` }
}

test('a connection that was never used is closed like any other', async () => {
  const target = await counted([])
  await connectedInVain(target, { idleTimeout: '100ms' })
  await until('its end', () => target.seen.open === 0)
  expect(target.seen.opened).toBe(1)
})

const TOO_LATE = 'HTTP/1.1 408 Request Timeout\r\nConnection: close\r\nContent-Length: 0\r\n\r\n'

test.each([{}, { method: 'POST', body: 'x' }, { method: 'DELETE' }])(
  'a target that has waited too long on an unused connection gets the request again (%o)',
  async (init) => {
    const target = await counted([TOO_LATE, answer('ok')])
    const gateway = await connectedInVain(target)
    expect(await ask(gateway, init)).toBe('200 ok')
    expect(target.seen.opened).toBe(2)
    expect(gateway.slots[SLOT.upstreamErrors]).toBe(0)
  },
)

test('a 408 to a sent request reaches the client', async () => {
  const behind = await numbered((_connection, request, socket) => {
    socket.write(request === 1 ? answer('ok') : TOO_LATE)
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  expect(await ask(gateway)).toBe('200 ok')
  expect(await ask(gateway, { method: 'POST', body: 'x' })).toBe('408 ')
  const late = await rawTarget((socket) => void socket.end(TOO_LATE))
  expect(await ask(await worker(api('a', '/', targets(late.url))))).toBe('408 ')
})
