// Goal: the options limit the time, connections and bytes of each client. Method: options as from the command line, and
// raw HTTP/1.1 and HTTP/2 clients that exceed them.
// @module-tag slow
import { connect as connectHttp2Session } from 'node:http2'
import { connect } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import type { ClientBounds } from '#gateway/downstream/client-bounds.ts'
import { ClientCount } from '#gateway/base/metrics/client-count.ts'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { makeMetrics } from '#gateway/base/metrics/worker-metrics.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { invalidOptions, settingsWith, USUAL_CLIENTS } from '../support/settings.ts'
import { api, targets } from '../support/definitions.ts'
import { startHttp2Target } from '../support/http2-target.ts'
import { responseOf, connectHttp2, fetchHttp2 } from '../support/http2-client.ts'
import { startImpatientWorker, type OneWorker } from '../support/one-worker.ts'
import { openRaw, readToEnd, readUntil, sendRaw } from '../support/raw-client.ts'
import { startTarget, type TestTarget } from '../support/target.ts'
import { until } from '../../kit/until.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

const GET = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n'
const CHUNKED = 'POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n'

/** A gateway with these limits. Its target reads every body and then responds with ok. */
async function gatewayWith(bounds: Partial<ClientBounds>): Promise<OneWorker> {
  const target: TestTarget = await startTarget((request, response) => {
    request.resume()
    request.on('end', () => response.end('ok'))
  })
  closing.push(() => target.close())
  const gateway = await startImpatientWorker(bounds, api('a', '/', targets(target.url)))
  closing.push(() => gateway.stop())
  return gateway
}

function issuesOf(clients: Partial<ClientBounds>): readonly string[] {
  return invalidOptions({ clients })
}

/** Calls `send` every 5 ms until the condition holds, at most 2,000 times. */
async function drip(isOver: () => boolean, send: () => void): Promise<void> {
  for (let i = 0; i < 2_000 && !isOver(); i++) {
    send()
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
}

test('missing limits get their defaults, and each invalid one is named', () => {
  expect(settingsWith({ clients: { headMs: 5 } }).clients).toEqual({ ...USUAL_CLIENTS, headMs: 5 })
  expect(issuesOf({})).toEqual([])
  const zeros = Object.fromEntries(Object.keys(USUAL_CLIENTS).map((name) => [name, -1]))
  const names = Object.keys(USUAL_CLIENTS).map((name) => `clients.${name}`)
  expect(issuesOf(zeros)).toEqual(names)
  expect(issuesOf({ headMs: 1.5, idleMs: Number.NaN })).toEqual([
    'clients.headMs',
    'clients.idleMs',
  ])
  expect(issuesOf({ bodyRateMin: 0 })).toEqual([])
})

test('the limit for the request target is lower than the limit for the head', () => {
  expect(issuesOf({ headBytesMax: 4_096 })).toEqual(['clients.targetBytesMax'])
  expect(issuesOf({ headBytesMax: 4_096, targetBytesMax: 2_048 })).toEqual([])
})

// The test times out before any default timeout would expire.
test('an idle connection stays open for the configured time, and no longer', async () => {
  const gateway = await gatewayWith({ keepAliveMs: 150 })
  const socket = await openRaw(gateway.port)
  const startedAt = performance.now()
  socket.write(GET)
  await readUntil(socket, (text) => text.endsWith('ok'))
  expect(await readToEnd(socket)).toBe('')
  expect(performance.now() - startedAt).toBeGreaterThan(140)
}, 30_000)

test.each([
  ['HTTP/1.1', GET],
  ['HTTP/1.0', 'GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n'],
])(
  'a client of %s is sent the keep-alive timeout, and the connection stays open that long',
  async (_, get) => {
    const gateway = await gatewayWith({ keepAliveMs: 1_200 })
    const socket = await openRaw(gateway.port)
    const startedAt = performance.now()
    socket.write(get)
    const answer = await readUntil(socket, (text) => text.endsWith('ok'))
    expect(answer).toContain('\r\nConnection: keep-alive\r\nKeep-Alive: timeout=1\r\n')
    expect(await readToEnd(socket)).toBe('')
    expect(performance.now() - startedAt).toBeGreaterThan(1_200)
  },
)

test('no keep-alive timeout is announced below one second, or when the connection closes', async () => {
  const gateway = await gatewayWith({ keepAliveMs: 999 })
  const last = GET.replace('\r\n\r\n', '\r\nConnection: close\r\n\r\n')
  expect(await sendRaw(gateway.port, GET, last)).not.toMatch(/^keep-alive:/im)
})

// The test times out before any default timeout would expire.
test('an idle HTTP/2 connection is closed too', async () => {
  const gateway = await gatewayWith({ keepAliveMs: 150 })
  const session = await connectHttp2(gateway.url)
  const closed = new Promise<void>((resolve) => session.once('close', () => resolve()))
  const startedAt = performance.now()
  await fetchHttp2(session, { ':path': '/' })
  await closed
  expect(performance.now() - startedAt).toBeGreaterThan(140)
}, 30_000)

test('an HTTP/2 connection closes even if the client never closes its side', async () => {
  const gateway = await gatewayWith({ keepAliveMs: 150, headMs: 150, idleMs: 150 })
  const socket = connect({ port: gateway.port, host: '127.0.0.1', allowHalfOpen: true })
  closing.push(async () => void socket.destroy())
  socket.on('error', () => {})
  socket.resume()
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1')
  await until('the first frame of the gateway', () => socket.bytesRead > 0)
  await until('the end', () => gateway.slots[SLOT.clients] === 0)
  expect(socket.destroyed).toBe(false)
})

test('a connection serves a limited number of requests, and the last response says so', async () => {
  const gateway = await gatewayWith({ requestsMax: 3 })
  const answers = await sendRaw(gateway.port, GET.repeat(5))
  const [, ...each] = answers.split('HTTP/1.1 200')
  expect(each.map((text) => text.includes('Connection: close'))).toEqual([false, false, true])
  const session = await connectHttp2(gateway.url)
  const closed = new Promise<void>((resolve) => session.once('close', () => resolve()))
  for (let i = 0; i < 3; i++) {
    expect((await fetchHttp2(session, { ':path': '/' })).status).toBe(200)
  }
  await closed
})

test('connections beyond the total limit are closed immediately, whatever their protocol', async () => {
  const gateway = await gatewayWith({ connectionsMax: 2 })
  const first = await openRaw(gateway.port)
  const second = connectHttp2Session(gateway.url)
  closing.push(async () => second.destroy())
  await until('both', () => gateway.slots[SLOT.clients] === 2)
  expect(await sendRaw(gateway.port, GET)).toBe('')
  expect(gateway.slots[SLOT.clientsRefused]).toBe(1)
  first.destroy()
  await until('a place', () => gateway.slots[SLOT.clients] === 1)
  const third = await openRaw(gateway.port)
  third.write(GET)
  expect(await readUntil(third, (text) => text.endsWith('ok'))).toMatch(/^HTTP\/1.1 200/)
  third.destroy()
})

test('connections are counted over all workers, without those of a dead worker', () => {
  const memory = makeMetrics(3, 'off')
  const [a, b] = [new ClientCount(memory, 0), new ClientCount(memory, 2)]
  a.opened()
  b.opened()
  b.opened()
  a.closed()
  a.opened()
  expect([a.inAll, b.inAll]).toEqual([3, 3])
  expect(new ClientCount(memory, 2).inAll).toBe(1)
})

test('heads are limited in bytes, fields and bytes of the target', async () => {
  const gateway = await gatewayWith({ headBytesMax: 2_000, headFieldsMax: 20, targetBytesMax: 300 })
  const head = (target: string, fields: string): string =>
    `GET ${target} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n${fields}\r\n`
  const status = async (target: string, fields: string): Promise<string> =>
    (await sendRaw(gateway.port, head(target, fields))).slice(9, 12)
  expect(await status(`/${'a'.repeat(299)}`, 'X: y\r\n'.repeat(18))).toBe('200')
  expect(await status(`/${'a'.repeat(300)}`, '')).toBe('414')
  expect(await status('/', 'X: y\r\n'.repeat(19))).toBe('431')
  expect(await status('/', `X: ${'y'.repeat(1_900)}\r\n`)).toBe('200')
  expect(await status('/', `X: ${'y'.repeat(2_000)}\r\n`)).toBe('431')
})

test('HTTP/2 heads have the same limits', async () => {
  const gateway = await gatewayWith({ headBytesMax: 2_000, headFieldsMax: 20, targetBytesMax: 300 })
  const session = await connectHttp2(gateway.url)
  closing.push(async () => session.destroy())
  const fields = (count: number): Record<string, string> =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`x-${i}`, 'y']))
  const status = async (path: string, more: Record<string, string>): Promise<number> =>
    (await fetchHttp2(session, { ':path': path, ...more })).status
  expect(await status(`/${'a'.repeat(299)}`, fields(20))).toBe(200)
  expect(await status(`/${'a'.repeat(300)}`, {})).toBe(414)
  expect(await status('/', fields(21))).toBe(431)
  expect(await status('/', { x: 'y'.repeat(2_000) })).toBe(431)
})

test('limits may be higher than their defaults', async () => {
  const wide = { headBytesMax: 200_000, headFieldsMax: 900, targetBytesMax: 60_000 }
  const gateway = await gatewayWith(wide)
  const path = `/${'a'.repeat(50_000)}`
  const socket = await openRaw(gateway.port)
  socket.write(`GET ${path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`)
  // The target of this test accepts a head of 64 KiB.
  expect(await readToEnd(socket)).toMatch(/^HTTP\/1.1 200/)
  const session = await connectHttp2(gateway.url)
  closing.push(async () => session.destroy())
  expect((await fetchHttp2(session, { ':path': path })).status).toBe(200)
})

test('a slow head has a total time limit, not per byte', async () => {
  const gateway = await gatewayWith({ headMs: 100 })
  const socket = await openRaw(gateway.port)
  const answer = readToEnd(socket)
  socket.write('GET / HTTP/1.1\r\nX: ')
  await drip(
    () => socket.readableEnded || socket.destroyed,
    () => socket.write('a'),
  )
  socket.destroy()
  expect(await answer).toMatch(/^HTTP\/1.1 408 /)
})

test.each([
  ['sized', `POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n`, 'a'],
  ['chunked', CHUNKED, '1\r\na\r\n'],
])('a %s body that trickles in is cut off', async (_how, head, drop) => {
  const gateway = await gatewayWith({ idleMs: 100, bodyRateMin: 1_000 })
  const socket = await openRaw(gateway.port)
  socket.write(head)
  await drip(
    () => socket.destroyed,
    () => socket.write(drop),
  )
  // It was cut off while bytes still arrived, not by the idle timeout afterwards.
  expect(socket.destroyed).toBe(true)
  await until('the end', () => gateway.slots[SLOT.active] === 0)
})

// Longer than any pause on a busy machine.
const UNHURRIED_MS = 700

test('a client that is fast enough, or has no minimum rate, is not cut off', async () => {
  const drips = async (bodyRateMin: number, chunk: string): Promise<string> => {
    const gateway = await gatewayWith({ idleMs: UNHURRIED_MS, bodyRateMin })
    const socket = await openRaw(gateway.port)
    socket.write(CHUNKED)
    const answer = readToEnd(socket)
    const startedAt = performance.now()
    await drip(
      () => socket.destroyed || performance.now() - startedAt > 1.5 * UNHURRIED_MS,
      () => socket.write(chunk),
    )
    socket.end('0\r\n\r\n')
    return answer
  }
  const answers = await Promise.all([
    drips(1_000, `a0\r\n${'a'.repeat(160)}\r\n`),
    drips(0, '1\r\na\r\n'),
  ])
  for (const answer of answers) expect(answer).toMatch(/^HTTP\/1.1 200/)
})

test('a slow HTTP/2 stream is cut off, and a gRPC stream is not', async () => {
  const target = await startHttp2Target((stream) => {
    stream.resume()
    stream.on('end', () => {
      stream.respond({ ':status': 200 })
      stream.end('ok')
    })
  })
  closing.push(() => target.close())
  const upstream: UpstreamSpec = { ...targets(target.url), protocol: 'http2' }
  const bounds = { idleMs: UNHURRIED_MS, bodyRateMin: 1_000 }
  const gateway = await startImpatientWorker(bounds, api('a', '/', upstream))
  closing.push(() => gateway.stop())
  const session = await connectHttp2(gateway.url)
  closing.push(async () => session.destroy())
  const dripping = async (type: string): Promise<number> => {
    const head = { ':method': 'POST', ':path': '/', te: 'trailers', 'content-type': type }
    const stream = session.request(head, { endStream: false })
    const answer = responseOf(stream)
    const startedAt = performance.now()
    await drip(
      () => stream.closed || performance.now() - startedAt > 1.5 * UNHURRIED_MS,
      () => stream.write('a'),
    )
    stream.end()
    return (await answer).status
  }
  const statuses = await Promise.all([dripping('text/plain'), dripping('application/grpc')])
  expect(statuses).toEqual([0, 200])
})

test('a gRPC client that only receives stays connected as long as data flows', async () => {
  const target = await startHttp2Target((stream) => {
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' })
    stream.resume()
    const telling = setInterval(() => stream.write('news'), 50)
    stream.on('close', () => clearInterval(telling))
  })
  closing.push(() => target.close())
  const upstream: UpstreamSpec = { ...targets(target.url), protocol: 'http2' }
  const gateway = await startImpatientWorker({ idleMs: UNHURRIED_MS }, api('a', '/', upstream))
  closing.push(() => gateway.stop())
  const session = await connectHttp2(gateway.url)
  closing.push(async () => session.destroy())
  const head = { ':method': 'POST', te: 'trailers', 'content-type': 'application/grpc' }
  const stream = session.request(head, { endStream: false })
  stream.on('error', () => {})
  stream.write('a question')
  stream.resume()
  const startedAt = performance.now()
  await until('a while', () => stream.closed || performance.now() - startedAt > 3 * UNHURRIED_MS)
  expect(stream.closed).toBe(false)
})

test('an HTTP/1.0 client that stops reading does not mistake half a response for a complete one', async () => {
  const behind = await startTarget((_request, response) => {
    const write = (): void => {
      while (response.write(Buffer.alloc(64 * 1024)));
      response.once('drain', write)
    }
    write()
  })
  closing.push(() => behind.close())
  const gateway = await startImpatientWorker({ idleMs: 200 }, api('a', '/', targets(behind.url)))
  closing.push(() => gateway.stop())
  const socket = await openRaw(gateway.port)
  const failed = new Promise((resolve) => socket.once('error', resolve))
  socket.pause()
  socket.write('GET / HTTP/1.0\r\n\r\n')
  await until('the request', () => behind.requests.length === 1)
  await until('its end', () => gateway.slots[SLOT.active] === 0)
  socket.resume()
  expect(await failed).toMatchObject({ code: 'ECONNRESET' })
})

test('a client that reads its response byte by byte is cut off, and costs no more than its buffers', async () => {
  let written = 0
  const target = await startTarget((_request, response) => {
    const piece = Buffer.alloc(64 * 1_024)
    const more = (): void => {
      while (!response.destroyed && written < 256 * 1_024 * 1_024) {
        written += piece.length
        if (!response.write(piece)) return
      }
    }
    response.on('drain', more)
    more()
  })
  closing.push(() => target.close())
  const gateway = await startImpatientWorker({ idleMs: 150 }, api('a', '/', targets(target.url)))
  closing.push(() => gateway.stop())
  const socket = await openRaw(gateway.port)
  socket.write(GET)
  socket.pause()
  await until('the request', () => target.requests.length === 1)
  await drip(
    () => gateway.slots[SLOT.active] === 0,
    () => socket.read(1),
  )
  await until('the cut', () => gateway.slots[SLOT.active] === 0)
  expect(gateway.slots[SLOT.statusClass]).toBe(1)
  // The system's buffers of four sockets, and at most one read and one buffer of the gateway.
  expect(written).toBeLessThan(32 * 1_024 * 1_024)
  socket.destroy()
})
