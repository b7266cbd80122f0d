// Goal: a response before the end of an upload reaches the client, and does not count as a failure. Method: targets that respond to
// the first bytes and then close, keep reading or stop, and clients that keep sending.
// @module-tag slow
import type { ClientHttp2Stream, ServerHttp2Stream } from 'node:http2'
import type { AddressInfo, Socket } from 'node:net'
import { createServer } from 'node:tls'
import { afterEach, describe, expect, test } from 'vitest'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { until } from '../kit/until.ts'
import { api, targets } from './support/definitions.ts'
import { responseOf, connectHttp2 } from './support/http2-client.ts'
import { startHttp2Target } from './support/http2-target.ts'
import { startOneWorker, type OneWorker } from './support/one-worker.ts'
import { openRaw, readUntil } from './support/raw-client.ts'
import { startRawTarget, startTarget } from './support/target.ts'
import { TestAuthority } from './support/test-authority.ts'

const MIB = 1024 * 1024
const PIECE = Buffer.alloc(64 * 1024, 'x')
const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function gatewayTo(url: string, upstream: Omit<UpstreamSpec, 'targets'> = {}) {
  const gateway = await startOneWorker(api('a', '/', { ...targets(url), ...upstream }))
  closing.push(() => gateway.stop())
  return gateway
}

function failuresOf(gateway: OneWorker): number | undefined {
  return [...gateway.upstreams.all()][0]?.targets[0]?.state.failures
}

/** Sends an upload of known length as fast as possible, and reads until the connection closes. */
async function upload(port: number, size: number): Promise<string> {
  const socket = await openRaw(port)
  let text = ''
  socket.on('data', (bytes: Buffer) => (text += bytes.toString('latin1')))
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()))
  socket.write(`POST / HTTP/1.1\r\nHost: x\r\nContent-Length: ${size}\r\n\r\n`)
  await sendBody(socket, size)
  socket.end()
  await closed
  return text
}

async function sendBody(socket: Socket | ClientHttp2Stream, size: number): Promise<void> {
  const closed = new Promise((resolve) => socket.once('close', resolve))
  for (let sent = 0; sent < size && socket.writable; sent += PIECE.length) {
    if (!socket.write(PIECE)) {
      await Promise.race([closed, new Promise((resolve) => socket.once('drain', resolve))])
    }
  }
}

/** Responds to the first bytes of a request, and closes without reading the rest. */
async function hasty(answer: string): Promise<string> {
  const target = await startRawTarget((socket) => sayAndClose(socket, answer))
  closing.push(() => target.close())
  return target.url
}

function sayAndClose(socket: Socket, answer: string): void {
  if (socket.writableEnded) return
  socket.pause()
  socket.end(answer, () => socket.destroy())
}

const REFUSALS = {
  'with a length': 'HTTP/1.1 413 x\r\nContent-Length: 9\r\nConnection: close\r\n\r\ntoo large',
  'with a length, and no word of closing': 'HTTP/1.1 413 x\r\nContent-Length: 9\r\n\r\ntoo large',
  'in chunks': 'HTTP/1.1 413 x\r\nTransfer-Encoding: chunked\r\n\r\n9\r\ntoo large\r\n0\r\n\r\n',
  'that ends with the connection': 'HTTP/1.0 413 x\r\n\r\ntoo large',
}

test.each(Object.entries(REFUSALS))(
  'the response of a target that rejects an upload early and closes always reaches the client (%s)',
  async (_what, refusal) => {
    const gateway = await gatewayTo(await hasty(refusal))
    for (let i = 0; i < 20; i++) {
      expect(await upload(gateway.port, 30 * MIB)).toMatch(/^HTTP\/1.1 413 [^]*too large/)
    }
    expect(failuresOf(gateway)).toBe(0)
  },
)

test('the early response of a TLS target reaches the client too', async () => {
  const { certificate: cert, key } = await (await TestAuthority.make('a')).issue(['a.test'])
  const target = createServer({ cert, key }, (socket) => {
    socket.on('error', () => {})
    socket.once('data', () => sayAndClose(socket, REFUSALS['with a length']))
  })
  await new Promise<void>((resolve) => target.listen(0, '127.0.0.1', () => resolve()))
  closing.push(() => void target.close())
  const { port } = target.address() as AddressInfo
  const gateway = await gatewayTo(`https://127.0.0.1:${port}`, { tls: { verify: false } })
  for (let i = 0; i < 20; i++) {
    expect(await upload(gateway.port, 30 * MIB)).toMatch(/^HTTP\/1.1 413 [^]*too large/)
  }
  expect(failuresOf(gateway)).toBe(0)
})

const HASTY_STREAMS: Readonly<Record<string, (stream: ServerHttp2Stream) => void>> = {
  'asks for no more': (stream) => stream.close(0),
  'closes the connection': (stream) => stream.session?.close(),
  'cuts the connection': (stream) => stream.session?.destroy(),
}

test.each(Object.entries(HASTY_STREAMS))(
  'the early response of an HTTP/2 target that %s reaches the client too',
  async (_what, leave) => {
    const target = await startHttp2Target((stream) => {
      stream.respond({ ':status': 413 })
      stream.end('too large', () => leave(stream))
    })
    closing.push(() => target.close())
    const gateway = await gatewayTo(target.url, { protocol: 'http2' })
    for (let i = 0; i < 20; i++) {
      expect(await upload(gateway.port, 30 * MIB)).toMatch(/^HTTP\/1.1 413 [^]*too large/)
    }
    expect(failuresOf(gateway)).toBe(0)
  },
)

test('HTTP/2 clients get the response too', async () => {
  const gateway = await gatewayTo(await hasty(REFUSALS['with a length']))
  const session = await connectHttp2(gateway.url)
  closing.push(() => session.destroy())
  for (let i = 0; i < 20; i++) {
    const stream = session.request({ ':method': 'POST' }, { endStream: false })
    const answer = responseOf(stream)
    await sendBody(stream, 30 * MIB)
    stream.end()
    expect(await answer).toMatchObject({ status: 413, body: 'too large', code: 0 })
  }
  expect(failuresOf(gateway)).toBe(0)
})

type Accepting = {
  readonly url: string
  readonly taken: () => number
  readonly wholes: () => number
}

/** Responds to the head of a request, and continues to read its body. */
async function accepting(protocol: 'http1' | 'http2', status = 202): Promise<Accepting> {
  let taken = 0
  let wholes = 0
  const onData = (bytes: Buffer): void => void (taken += bytes.length)
  const onEnd = (): void => void (wholes += 1)
  const target =
    protocol === 'http1'
      ? await startTarget((request, response) => {
          response.writeHead(status).end(status === 204 ? '' : 'accepted')
          request.on('data', onData).on('end', onEnd)
        })
      : await startHttp2Target((stream, { expect: asked }) => {
          if (asked !== undefined) stream.additionalHeaders({ ':status': 100 })
          stream.respond({ ':status': status }, { endStream: status === 204 })
          if (status !== 204) stream.end('accepted')
          stream.on('data', onData).on('end', onEnd)
        })
  closing.push(() => target.close())
  return { url: target.url, taken: () => taken, wholes: () => wholes }
}

const CLIENTS = {
  'HTTP/1.1': 'HTTP/1.1\r\nHost: x\r\n',
  'HTTP/1.1, once': 'HTTP/1.1\r\nHost: x\r\nConnection: close\r\n',
  'HTTP/1.0': 'HTTP/1.0\r\nHost: x\r\n',
}

describe.each(['http1', 'http2'] as const)(
  'a target that responds immediately and keeps reading (%s)',
  (protocol) => {
    test.each(Object.entries(CLIENTS))(
      'gets all of an upload from a client of %s',
      async (_what, head) => {
        const target = await accepting(protocol)
        const gateway = await gatewayTo(target.url, { protocol })
        const socket = await openRaw(gateway.port)
        const answer = readUntil(socket, (text) => text.includes('accepted'))
        socket.write(`POST / ${head}Content-Length: ${30 * MIB}\r\n\r\n`)
        socket.write(PIECE)
        expect(await answer).toMatch(/^HTTP\/1.1 202 /)
        await sendBody(socket, 30 * MIB - PIECE.length)
        await until('the end of the upload', () => target.wholes() === 1)
        expect(target.taken()).toBe(30 * MIB)
        expect(failuresOf(gateway)).toBe(0)
        socket.destroy()
      },
    )

    test("gets it in chunks, and the client's connection is reused", async () => {
      const target = await accepting(protocol)
      const gateway = await gatewayTo(target.url, { protocol })
      const socket = await openRaw(gateway.port)
      for (let i = 1; i <= 3; i++) {
        const answer = readUntil(socket, (text) => text.includes('accepted'))
        socket.write('POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n')
        expect(await answer).toMatch(/^HTTP\/1.1 202 /)
        socket.write('2\r\nbc\r\n0\r\n\r\n')
        await until('the end of the upload', () => target.wholes() === i)
      }
      expect(target.taken()).toBe(9)
      socket.destroy()
    })

    test('gets all of it from an HTTP/2 client', async () => {
      const target = await accepting(protocol)
      const gateway = await gatewayTo(target.url, { protocol })
      const session = await connectHttp2(gateway.url)
      closing.push(() => session.destroy())
      const woken = new Promise((resolve) => session.once('ping', resolve))
      const stream = session.request({ ':method': 'POST' }, { endStream: false })
      const answer = responseOf(stream)
      await sendBody(stream, 30 * MIB)
      stream.end()
      expect(await answer).toMatchObject({ status: 202, body: 'accepted', code: 0 })
      await until('the end of the upload', () => target.wholes() === 1)
      expect(target.taken()).toBe(30 * MIB)
      // Without this, curl 7.88 does not notice the end.
      await woken
    })

    test('gets it from a client that received 100 Continue at the same time', async () => {
      const target = await accepting(protocol)
      const gateway = await gatewayTo(target.url, { protocol })
      const socket = await openRaw(gateway.port)
      const answer = readUntil(socket, (text) => text.includes('accepted'))
      socket.write(
        'POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\nExpect: 100-continue\r\n\r\n',
      )
      expect(await answer).toMatch(/^HTTP\/1.1 100 [^]*\r\n\r\nHTTP\/1.1 202 /)
      socket.write('abc')
      await until('the end of the upload', () => target.wholes() === 1)
      socket.destroy()
    })

    test('gets all of it after a response without a body', async () => {
      const target = await accepting(protocol, 204)
      const gateway = await gatewayTo(target.url, { protocol })
      const socket = await openRaw(gateway.port)
      const answer = readUntil(socket, (text) => text.includes('204'))
      socket.write('POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\na')
      await answer
      socket.write('bc')
      await until('the end of the upload', () => target.wholes() === 1)
      const inFlight = () => [...gateway.upstreams.all()][0]?.targets[0]?.state.inFlight
      expect(inFlight()).toBe(0)
      socket.destroy()
    })

    test('gets all of a mirrored upload', async () => {
      const target = await accepting(protocol)
      const main = await accepting('http1')
      const mirror = { ...targets(target.url), protocol }
      const gateway = await startOneWorker(
        { kind: 'Upstream', name: 'copies', spec: mirror },
        api('a', '/', targets(main.url), {
          routes: [{ path: '/', mirror: { upstream: 'copies' } }],
        }),
      )
      closing.push(() => gateway.stop())
      const socket = await openRaw(gateway.port)
      const answer = readUntil(socket, (text) => text.includes('accepted'))
      socket.write('POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\na')
      await answer
      await until('the response to the copy', () => target.taken() === 1)
      socket.write('bc')
      await until('the end of the copy', () => target.wholes() === 1)
      await until('the end of the upload', () => main.wholes() === 1)
      expect(target.taken()).toBe(3)
      socket.destroy()
    })

    test('notices when the client stops', async () => {
      const target = await accepting(protocol)
      const gateway = await gatewayTo(target.url, { protocol })
      const socket = await openRaw(gateway.port)
      const answer = readUntil(socket, (text) => text.includes('accepted'))
      socket.write('POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nabc')
      await answer
      socket.destroy()
      await until(
        'the end of the request',
        () => [...gateway.upstreams.all()][0]?.targets[0]?.state.inFlight === 0,
      )
      expect(target.wholes()).toBe(0)
    })
  },
)

test('a target that responds immediately, keeps reading and then closes does not affect the client', async () => {
  let requests = 0
  const target = await startRawTarget((socket, data) => {
    const text = data.toString('latin1')
    if (text.startsWith('POST')) socket.write('HTTP/1.1 202 x\r\nContent-Length: 2\r\n\r\nok')
    else if (text.startsWith('GET'))
      socket.write('HTTP/1.1 200 x\r\nContent-Length: 5\r\n\r\nagain')
    else socket.destroy()
    requests += 1
  })
  closing.push(() => target.close())
  const gateway = await gatewayTo(target.url)
  const socket = await openRaw(gateway.port)
  const answer = readUntil(socket, (text) => text.endsWith('ok'))
  socket.write(`POST / HTTP/1.1\r\nHost: x\r\nContent-Length: ${3 * MIB}\r\n\r\n`)
  expect(await answer).not.toContain('Connection: close')
  const next = readUntil(socket, (text) => text.endsWith('again'))
  await sendBody(socket, 3 * MIB)
  socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n')
  expect(await next).toMatch(/^HTTP\/1.1 200 /)
  expect(requests).toBeGreaterThan(2)
  expect(failuresOf(gateway)).toBe(0)
  socket.destroy()
})
