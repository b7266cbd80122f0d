// Goal: only the limits for clients apply to a slow upload. The target's timeout pauses meanwhile, and no failure is counted for the
// target. Method: targets with short timeouts, and clients that take longer.
// @module-tag slow
import { afterEach, expect, test } from 'vitest'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { until } from '../kit/until.ts'
import { api, targets } from './support/definitions.ts'
import { responseOf, connectHttp2 } from './support/http2-client.ts'
import { startHttp2Target } from './support/http2-target.ts'
import { startOneWorker, type OneWorker } from './support/one-worker.ts'
import { openRaw, readUntil } from './support/raw-client.ts'
import { startTarget } from './support/target.ts'

const TARGET_MS = 150
const PROTOCOLS = ['http1', 'http2'] as const
const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

type Behind = { readonly url: string; close(): Promise<void> }

/** A gateway with a target, and the number of its counted failures. */
async function gatewayTo(
  behind: Behind,
  upstream: Omit<UpstreamSpec, 'targets'>,
): Promise<{ readonly gateway: OneWorker; readonly failures: () => number | undefined }> {
  closing.push(() => behind.close())
  const gateway = await startOneWorker(api('a', '/', { ...targets(behind.url), ...upstream }))
  closing.push(() => gateway.stop())
  return {
    gateway,
    failures: () => [...gateway.upstreams.all()][0]?.targets[0]?.state.failures,
  }
}

/** Responds with the number of received bytes when the body is complete. */
function counting(protocol: (typeof PROTOCOLS)[number]): Promise<Behind> {
  if (protocol === 'http1') {
    return startTarget((request, response) => {
      let size = 0
      request.on('data', (bytes: Buffer) => (size += bytes.length))
      request.on('end', () => response.end(`${size} bytes`))
    })
  }
  return startHttp2Target((stream, { expect: expected }) => {
    if (expected !== undefined) stream.additionalHeaders({ ':status': 100 })
    let size = 0
    stream.on('data', (bytes: Buffer) => (size += bytes.length))
    stream.on('end', () => {
      stream.respond({ ':status': 200 })
      stream.end(`${size} bytes`)
    })
  })
}

async function pause(ms: number): Promise<void> {
  const startedAt = performance.now()
  await until('a pause', () => performance.now() - startedAt > ms)
}

test.each(PROTOCOLS)('a pause in an upload is not blamed on the target (%s)', async (protocol) => {
  const timeouts = { firstByte: `${TARGET_MS}ms` }
  const { gateway, failures } = await gatewayTo(await counting(protocol), { protocol, timeouts })
  const socket = await openRaw(gateway.port)
  const answer = readUntil(socket, (text) => text.includes('bytes'))
  socket.write('POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n')
  await pause(2 * TARGET_MS)
  socket.write('a')
  await pause(2 * TARGET_MS)
  socket.write('b')
  expect(await answer).toMatch(/^HTTP\/1.1 200 [^]*2 bytes/)
  expect(failures()).toBe(0)
  socket.destroy()
})

test.each(PROTOCOLS)(
  'a pause after 100 Continue is not blamed on the target either (%s)',
  async (protocol) => {
    const timeouts = { firstByte: `${TARGET_MS}ms` }
    const { gateway } = await gatewayTo(await counting(protocol), { protocol, timeouts })
    const socket = await openRaw(gateway.port)
    socket.write('POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\nExpect: 100-continue\r\n\r\n')
    expect(await readUntil(socket, (text) => text.endsWith('\r\n\r\n'))).toMatch(/^HTTP\/1.1 100 /)
    const answer = readUntil(socket, (text) => text.includes('bytes'))
    for (const piece of ['a', 'b', 'c']) {
      await pause(TARGET_MS)
      socket.write(piece)
    }
    expect(await answer).toMatch(/^HTTP\/1.1 200 [^]*3 bytes/)
    socket.destroy()
  },
)

test.each(PROTOCOLS)(
  'a target that has received the whole request must respond in time (%s)',
  async (protocol) => {
    const silent =
      protocol === 'http1'
        ? await startTarget((request) => void request.resume())
        : await startHttp2Target((stream) => void stream.resume())
    const timeouts = { firstByte: `${TARGET_MS}ms` }
    const { gateway, failures } = await gatewayTo(silent, { protocol, timeouts })
    const socket = await openRaw(gateway.port)
    const answer = readUntil(socket, (text) => text.includes('UPSTREAM_TIMEOUT'))
    socket.write('POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\na')
    await pause(2 * TARGET_MS)
    socket.write('b')
    expect(await answer).toMatch(/^HTTP\/1.1 504 /)
    expect(failures()).toBe(1)
    socket.destroy()
  },
)

test.each(PROTOCOLS)(
  'a response that has begun may wait for the rest of the request, as long as it keeps arriving (%s)',
  async (protocol) => {
    const early =
      protocol === 'http1'
        ? await startTarget((request, response) => {
            response.write('early ')
            request.on('end', () => response.end('whole')).resume()
          })
        : await startHttp2Target((stream) => {
            stream.respond({ ':status': 200 })
            stream.write('early ')
            stream.on('end', () => stream.end('whole')).resume()
          })
    // Longer than any pause on a busy machine.
    const timeouts = { idle: '700ms' }
    const { gateway, failures } = await gatewayTo(early, { protocol, timeouts })
    const session = await connectHttp2(gateway.url)
    closing.push(() => session.destroy())
    const stream = session.request({ ':method': 'POST' }, { endStream: false })
    const answer = responseOf(stream)
    const startedAt = performance.now()
    while (performance.now() - startedAt < 1_000 && !stream.closed) {
      stream.write('a')
      await pause(50)
    }
    stream.end()
    expect(await answer).toMatchObject({ status: 200, body: 'early whole', code: 0 })
    expect(failures()).toBe(0)
  },
)

test('a request that its client sends too slowly does not count as a failure of the target', async () => {
  const timeouts = { request: `${TARGET_MS}ms` }
  const { gateway, failures } = await gatewayTo(await counting('http1'), { timeouts })
  const socket = await openRaw(gateway.port)
  socket.write('POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\na')
  expect(await readUntil(socket, (text) => text.includes('}'))).toMatch(/^HTTP\/1.1 504 /)
  expect(failures()).toBe(0)
  socket.destroy()
})
