// Goal: other protocols pass unchanged, on the route that they began with. Method: raw sockets on both sides of a gateway; the
// protocol in between is an echo, because the gateway must not care.
// @module-tag slow
import { createHash, randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { api, targets } from '../../support/definitions.ts'
import { startImpatientWorker, startOneWorker, type OneWorker } from '../../support/one-worker.ts'
import { openRaw, readToEnd, readUntil, sendRaw } from '../../support/raw-client.ts'
import { startRawTarget, type TestTarget } from '../../support/target.ts'
import { until } from '#test/kit/until.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function worker(...definitions: readonly DefinitionInput[]): Promise<OneWorker> {
  const started = await startOneWorker(...definitions)
  closing.push(() => started.stop())
  return started
}

/** A target that upgrades to an echo protocol, and records the request heads. */
async function echoTarget(heads: string[] = []): Promise<TestTarget> {
  const changed = new WeakSet<Socket>()
  const started = await startRawTarget((socket, data) => {
    if (changed.has(socket)) {
      socket.write(data)
      return
    }
    const end = data.indexOf('\r\n\r\n') + 4
    heads.push(data.toString('latin1', 0, end))
    changed.add(socket)
    socket.write(
      'HTTP/1.1 101 Switching Protocols\r\nUpgrade: echo\r\nConnection: Upgrade\r\nX: 1\r\n\r\nhello',
    )
    socket.write(data.subarray(end))
  })
  closing.push(() => started.close())
  return started
}

const UPGRADE =
  'GET /w HTTP/1.1\r\nHost: x\r\nConnection: keep-alive, Upgrade\r\nUpgrade: echo\r\nSec-X: y\r\n\r\n'

async function openTunnel(gateway: OneWorker): Promise<Socket> {
  const socket = await openRaw(gateway.port)
  socket.write(UPGRADE)
  await readUntil(socket, (text) => text.endsWith('hello'))
  return socket
}

test('an upgrade is forwarded both ways, with the bytes that follow the heads', async () => {
  const heads: string[] = []
  const gateway = await worker(api('a', '/', targets((await echoTarget(heads)).url)))
  const socket = await openRaw(gateway.port)
  socket.write(`${UPGRADE}ping`)
  const text = await readUntil(socket, (all) => all.endsWith('ping'))
  expect(text).toMatch(
    /^HTTP\/1.1 101 Switching Protocols\r\nX: 1\r\nDate: [^\r]+\r\nVia: 1.1 raftway\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\nhelloping$/,
  )
  expect(heads[0]).toContain('\r\nConnection: Upgrade\r\nUpgrade: echo\r\n')
  expect(heads[0]).toContain('\r\nSec-X: y\r\n')
  expect(gateway.slots[SLOT.active]).toBe(1)
  socket.end()
  await until('the end', () => gateway.slots[SLOT.active] === 0)
  expect(gateway.slots[SLOT.requestBytes]).toBe(4)
  expect(gateway.slots[SLOT.responseBytes]).toBe(9)
})

test('a client that closes its side before the 101 ends the tunnel too', async () => {
  const gateway = await worker(api('a', '/', targets((await echoTarget()).url)))
  const socket = await openRaw(gateway.port)
  const response = readToEnd(socket)
  socket.end(UPGRADE)
  await until('the end', () => socket.closed)
  expect(await response).toMatch(/^HTTP\/1.1 101 .*hello$/s)
})

// Over TLS and after a PROXY header, a paused socket may still report its end.
test('bytes that a client sent before its end and before the 101 reach the target', async () => {
  const trusted = { networks: ['127.0.0.1'], field: 'x-forwarded-for' } as const
  const definition = api('a', '/', targets((await echoTarget()).url))
  const gateway = await startImpatientWorker({ trusted, proxyProtocol: 'require' }, definition)
  closing.push(() => gateway.stop())
  const socket = await openRaw(gateway.port)
  socket.end(`PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n${UPGRADE}ping`)
  expect(await readToEnd(socket)).toMatch(/helloping$/)
  await until('the end', () => gateway.slots[SLOT.active] === 0)
})

test('a half-closed client sees a reset if its target aborts', async () => {
  const trusted = { networks: ['127.0.0.1'], field: 'x-forwarded-for' } as const
  const upgraded: Socket[] = []
  const target = await startRawTarget((socket) => {
    socket.allowHalfOpen = true
    if (upgraded.push(socket) > 1) return
    socket.write('HTTP/1.1 101 x\r\nUpgrade: echo\r\nConnection: Upgrade\r\n\r\n')
  })
  closing.push(() => target.close())
  const definition = api('a', '/', targets(target.url))
  const gateway = await startImpatientWorker({ trusted, proxyProtocol: 'require' }, definition)
  closing.push(() => gateway.stop())
  const socket = await openRaw(gateway.port)
  const errors: unknown[] = []
  socket.on('error', (error) => errors.push(error))
  socket.end(`PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n${UPGRADE}ping`)
  await readUntil(socket, (text) => text.endsWith('\r\n\r\n'))
  await until('the bytes', () => upgraded.length === 2)
  upgraded[0]?.resetAndDestroy()
  socket.resume()
  await until('the end', () => socket.closed)
  expect(errors).toMatchObject([{ code: 'ECONNRESET' }])
})

test('many bytes pass both ways while one side reads slowly', async () => {
  const gateway = await worker(api('a', '/', targets((await echoTarget()).url)))
  const socket = await openTunnel(gateway)
  const sent = randomBytes(8 * 1024 * 1024)
  const seen = createHash('sha256')
  let received = 0
  socket.pause()
  socket.write(sent)
  socket.on('data', (piece: Buffer) => {
    received += piece.length
    seen.update(piece)
  })
  socket.resume()
  await until('all of it', () => received === sent.length)
  expect(seen.digest('hex')).toBe(createHash('sha256').update(sent).digest('hex'))
  socket.destroy()
})

test('a target that ignores the upgrade responds as usual', async () => {
  const started = await startRawTarget((socket) => {
    socket.write('HTTP/1.1 426 x\r\nContent-Length: 2\r\n\r\nno')
  })
  closing.push(() => started.close())
  const gateway = await worker(api('a', '/', targets(started.url)))
  const socket = await openRaw(gateway.port)
  for (let i = 0; i < 2; i++) {
    socket.write(UPGRADE)
    expect(await readUntil(socket, (text) => text.endsWith('no'))).toMatch(/^HTTP\/1.1 426/)
  }
  socket.destroy()
})

test.each(['h2c', 'HTTP/2.0', 'TLS/1.0', 'websocket, h2c'])(
  'an upgrade to %s is not forwarded, because requests inside it would bypass every check',
  async (protocol) => {
    const heads: string[] = []
    const started = await startRawTarget((socket, data) => {
      heads.push(data.toString('latin1'))
      socket.end('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok')
    })
    closing.push(() => started.close())
    const gateway = await worker(api('a', '/', targets(started.url)))
    const head = `GET / HTTP/1.1\r\nHost: x\r\nConnection: close, Upgrade, HTTP2-Settings\r\nHTTP2-Settings: a\r\nUpgrade: ${protocol}\r\n\r\n`
    expect(await sendRaw(gateway.port, head)).toMatch(/^HTTP\/1.1 200/)
    expect(heads[0]?.toLowerCase()).not.toMatch(/upgrade|http2-settings/)
  },
)

// The test times out before the default drain time would expire.
test('a tunnel survives config changes, and ends after the drain time when its route is removed', async () => {
  const first = api('a', '/', targets((await echoTarget()).url))
  const gateway = await startImpatientWorker({ routeDrainMs: 200 }, first)
  closing.push(() => gateway.stop())
  const socket = await openTunnel(gateway)
  gateway.adopt(api('a', '/', { ...targets((await echoTarget()).url), timeouts: { idle: '10ms' } }))
  socket.write('still there')
  await readUntil(socket, (text) => text.endsWith('still there'))
  const startedAt = performance.now()
  gateway.remove('Api', 'a')
  await readToEnd(socket)
  expect(performance.now() - startedAt).toBeGreaterThan(190)
}, 30_000)

test('a stopping gateway closes tunnels after the stop timeout, also those opened meanwhile', async () => {
  const records = { gateway: 'gw', format: '{status} {code}', query: 'none', sample: 1 } as const
  const first = api('a', '/', targets((await echoTarget()).url))
  const gateway = await startImpatientWorker({ records }, first)
  closing.push(() => gateway.stop({ drainMs: 0 }))
  const [early, late] = [await openTunnel(gateway), await openRaw(gateway.port)]
  const failed = [early, late].map(
    (socket) => new Promise((resolve) => socket.once('error', resolve)),
  )
  const startedAt = performance.now()
  const stopped = gateway.stop({ quietMs: 1_000, drainMs: 1_200 })
  late.write(UPGRADE)
  await readUntil(late, (text) => text.endsWith('hello'))
  for (const socket of [early, late]) {
    socket.write('still there')
    await readUntil(socket, (text) => text.endsWith('still there'))
  }
  await Promise.race(failed)
  expect(performance.now() - startedAt).toBeGreaterThan(1_100)
  await stopped
  expect(await Promise.all(failed)).toMatchObject([{ code: 'ECONNRESET' }, { code: 'ECONNRESET' }])
  await until('both records', () => gateway.records.length === 2)
  expect(gateway.records).toEqual(Array(2).fill('101 GATEWAY_STOPPING'))
})
