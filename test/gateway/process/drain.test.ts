// @module-tag slow
/**
 * Goal: a stop loses no request. A response that ends in time is complete. Others are refused or aborted, so that no
 * client mistakes a part for the whole. Method: a worker that stops while raw sockets, TLS and HTTP/2 clients wait for
 * responses.
 */
import '../../kit/test-plugins.ts'
import type { ServerResponse } from 'node:http'
import type { ClientHttp2Session } from 'node:http2'
import type { Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { afterEach, expect, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { api, targets } from '../support/definitions.ts'
import { responseOf, connectHttp2, fetchHttp2 } from '../support/http2-client.ts'
import { startImpatientWorker, type OneWorker } from '../support/one-worker.ts'
import { openRaw, readUntil } from '../support/raw-client.ts'
import { startTarget } from '../support/target.ts'
import { TestAuthority } from '../support/test-authority.ts'
import { until } from '../../kit/until.ts'

const RECORDS = {
  gateway: 'gw',
  format: '{path} {status} {code}',
  query: 'none',
  sample: 1,
} as const
const DRAIN_MS = 400

const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

type Stage = {
  readonly gateway: OneWorker
  /** Responses that the target has not sent yet, in the order of their requests. */
  readonly replies: ServerResponse[]
}

/** A gateway whose target lets the test send the responses. */
async function stage(
  options: Parameters<typeof startImpatientWorker>[0] = {},
  ...definitions: readonly DefinitionInput[]
): Promise<Stage> {
  const replies: ServerResponse[] = []
  const target = await startTarget((request, response) => {
    request.resume()
    replies.push(response)
  })
  closing.push(() => target.close())
  const gateway = await startImpatientWorker(
    { records: RECORDS, ...options },
    api('a', '/', targets(target.url)),
    ...definitions,
  )
  closing.push(() => gateway.stop({ drainMs: 0 }))
  return { gateway, replies }
}

/** Everything received until the connection ended, and whether it was closed properly. */
async function endOf(socket: Socket): Promise<{ readonly text: string; readonly error: string }> {
  let [text, error] = ['', '']
  socket.on('data', (piece: Buffer) => (text += piece.toString('latin1')))
  socket.on('error', (given: NodeJS.ErrnoException) => (error = given.code ?? 'unknown'))
  await new Promise<void>((resolve) => socket.once('close', () => resolve()))
  return { text, error }
}

const GET = 'GET /a HTTP/1.1\r\nHost: x\r\n\r\n'
const OLD_GET = 'GET /a HTTP/1.0\r\n\r\n'

async function openTls(port: number, ca: string): Promise<Socket> {
  const socket = connectTls({ port, host: '127.0.0.1', servername: 'a.test', ca })
  await new Promise<void>((resolve, reject) => {
    socket.once('secureConnect', () => resolve())
    socket.once('error', reject)
  })
  return socket
}

test.each([
  ['HTTP/1.0', 'plain'],
  ['HTTP/1.0', 'TLS'],
  ['HTTP/1.1', 'plain'],
  ['HTTP/1.1', 'TLS'],
] as const)(
  'a response that is still streaming at the end of the drain time is aborted: %s, %s',
  async (version, by) => {
    const authority = await TestAuthority.make('servers')
    const spec = await authority.issue(['a.test'])
    const certificate = { kind: 'Certificate', name: 'a', spec } as const
    const { gateway, replies } = await stage({ https: {} }, certificate)
    const socket =
      by === 'TLS'
        ? await openTls(gateway.httpsPort ?? 0, authority.pem)
        : await openRaw(gateway.port)
    const ended = endOf(socket)
    socket.write(version === 'HTTP/1.0' ? OLD_GET : GET)
    await until('the request', () => replies.length === 1)
    replies[0]?.write('half')
    await until('half of it', () => socket.bytesRead > 100)
    const startedAt = performance.now()
    await gateway.stop({ drainMs: DRAIN_MS })
    expect(performance.now() - startedAt).toBeGreaterThan(DRAIN_MS - 10)
    const { text, error } = await ended
    expect(text).toContain('half')
    // Only HTTP/1.1 marks the end inside the response itself.
    expect(error).toBe(version === 'HTTP/1.0' ? 'ECONNRESET' : '')
    expect(text).not.toContain('\r\n0\r\n')
    expect(await until('a record', () => gateway.records[0])).toBe('/a 200 GATEWAY_STOPPING')
  },
)

test('an HTTP/2 response is aborted too, by a reset of its stream', async () => {
  const { gateway, replies } = await stage()
  const session = await openHttp2(gateway)
  const answer = fetchHttp2(session, { ':path': '/a' })
  await until('the request', () => replies.length === 1)
  replies[0]?.write('half')
  await gateway.stop({ drainMs: DRAIN_MS })
  const { body, code } = await answer
  expect(body).toBe('half')
  expect(code).not.toBe(0)
  expect(await until('a record', () => gateway.records[0])).toBe('/a 200 GATEWAY_STOPPING')
})

test('a response that its client reads slowly is aborted too', async () => {
  const { gateway, replies } = await stage()
  const socket = await openRaw(gateway.port)
  const ended = endOf(socket)
  socket.pause()
  socket.write(OLD_GET)
  await until('the request', () => replies.length === 1)
  // Far more than the system's buffers hold. They take 4 MiB, and would deliver a response of that size completely.
  replies[0]?.write(Buffer.alloc(32 * 1024 * 1024))
  replies[0]?.end()
  await gateway.stop({ drainMs: DRAIN_MS })
  socket.resume()
  expect((await ended).error).toBe('ECONNRESET')
})

test('a request without a response is then refused, and the client is not told to retry', async () => {
  const { gateway, replies } = await stage()
  const socket = await openRaw(gateway.port)
  const ended = endOf(socket)
  socket.write('POST /order HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nhi')
  const session = await openHttp2(gateway)
  const other = fetchHttp2(session, { ':method': 'POST', ':path': '/order' }, 'hi')
  await until('both requests', () => replies.length === 2)
  await gateway.stop({ drainMs: DRAIN_MS })
  const { text, error } = await ended
  expect(text).toMatch(/^HTTP\/1.1 503 [^]*\r\nConnection: close\r\n[^]*"GATEWAY_STOPPING"/)
  expect(text).not.toMatch(/retry-after/i)
  expect(error).toBe('')
  expect(await other).toMatchObject({ status: 503, code: 0 })
  expect((await other).headers['retry-after']).toBeUndefined()
  await until('two records', () => gateway.records.length === 2)
  expect(gateway.records).toEqual(Array(2).fill('/order 503 GATEWAY_STOPPING'))
  expect(replies).toHaveLength(2)
})

test('a request that is still waiting for authentication is rejected too', async () => {
  const target = await startTarget((_request, response) => void replies.push(response))
  const replies: ServerResponse[] = []
  closing.push(() => target.close())
  const plugins = { 'test-guard': { holdsQuery: 'hold' } }
  const { gateway } = await stage({}, api('b', '/b', targets(target.url), { plugins }))
  const [first, second] = [await openRaw(gateway.port), await openRaw(gateway.port)]
  first.write(GET.replace('/a', '/b'))
  await until('the first', () => replies.length === 1)
  const ended = endOf(second)
  second.write(GET.replace('/a', '/b?hold'))
  await gateway.stop({ drainMs: DRAIN_MS })
  expect((await ended).text).toMatch(/^HTTP\/1.1 503 [^]*"GATEWAY_STOPPING"/)
})

async function openHttp2(gateway: OneWorker): Promise<ClientHttp2Session> {
  const session = await connectHttp2(gateway.url)
  closing.push(() => session.destroy())
  return session
}

/** Records when the client is told that its connection ends. */
function whenTold(session: ClientHttp2Session): { readonly atMs: () => number | null } {
  let at: number | null = null
  session.once('goaway', () => (at = performance.now()))
  return { atMs: () => at }
}

test('an HTTP/2 client gets GOAWAY when it has no open request', async () => {
  const { gateway, replies } = await stage()
  const session = await openHttp2(gateway)
  const told = whenTold(session)
  const answers = [fetchHttp2(session, { ':path': '/a' }), fetchHttp2(session, { ':path': '/a' })]
  await until('the requests', () => replies.length === 2)
  const stopped = gateway.stop({ quietMs: 50 })
  replies[0]?.end('one')
  expect((await answers[0])?.body).toBe('one')
  const startedAt = performance.now()
  await until('some time', () => performance.now() - startedAt > 200)
  expect(told.atMs()).toBeNull()
  replies[1]?.end('two')
  expect((await answers[1])?.body).toBe('two')
  await until('word of the end', told.atMs)
  await stopped
})

test('an HTTP/2 client that always has an open request gets GOAWAY shortly before the end', async () => {
  const { gateway, replies } = await stage()
  const session = await openHttp2(gateway)
  const told = whenTold(session)
  const answer = responseOf(session.request({ ':path': '/a' }))
  await until('the request', () => replies.length === 1)
  const startedAt = performance.now()
  await gateway.stop({ quietMs: 100, drainMs: 600 })
  expect((await answer).status).toBe(503)
  expect((told.atMs() ?? 0) - startedAt).toBeGreaterThan(450)
})

test('an HTTP/2 client gets GOAWAY after the last request that its connection may carry', async () => {
  const { gateway, replies } = await stage({ requestsMax: 2 })
  const session = await openHttp2(gateway)
  const told = whenTold(session)
  const answers = Array.from({ length: 3 }, () => fetchHttp2(session, { ':path': '/a' }))
  await until('the requests', () => replies.length === 3)
  for (const reply of replies.slice(0, 2)) reply.end('done')
  await Promise.all(answers.slice(0, 2))
  expect(told.atMs()).toBeNull()
  replies[2]?.end('done')
  expect((await answers[2])?.body).toBe('done')
  await until('word of the end', told.atMs)
})

test('a new connection is served at first, whatever its protocol', async () => {
  const { gateway, replies } = await stage()
  const sockets = [await openRaw(gateway.port), await openRaw(gateway.port)]
  const stopped = gateway.stop({ quietMs: 1_000 })
  await until('the port to be closed', () =>
    openRaw(gateway.port).then(
      (late) => void late.destroy(),
      () => true,
    ),
  )
  const startedAt = performance.now()
  await until('the end to be told', () => performance.now() - startedAt > 200)
  const [old, young] = sockets
  old?.write(GET)
  const answer = readUntil(old as Socket, (text) => text.endsWith('served'))
  const session = await connectHttp2(gateway.url, young)
  closing.push(() => session.destroy())
  const other = fetchHttp2(session, { ':path': '/a' })
  await until('both requests', () => replies.length === 2)
  for (const reply of replies) reply.end('served')
  expect(await answer).toContain('Connection: close')
  expect(await other).toMatchObject({ status: 200, body: 'served', code: 0 })
  await stopped
})

test('a response announces no shorter keep-alive time, because undici would reconnect while the port closes', async () => {
  const { gateway, replies } = await stage()
  const socket = await openRaw(gateway.port)
  socket.write(GET)
  const answer = readUntil(socket, (text) => text.endsWith('served'))
  await until('the request', () => replies.length === 1)
  const stopped = gateway.stop({ quietMs: 20_000, drainMs: 60_000 })
  replies[0]?.end('served')
  const text = await answer
  socket.destroy()
  await stopped
  expect(text).toContain('Keep-Alive: timeout=75\r\n')
})
