// Goal: everything that HTTP/1.1 allows between a client and the gateway works, byte by byte, and its cost is limited.
// Method: raw sockets on both sides, because the bytes matter.
// @module-tag slow
import type { Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { api, targets } from '../support/definitions.ts'
import { startImpatientWorker, startOneWorker, type OneWorker } from '../support/one-worker.ts'
import { openRaw, readToEnd, readUntil, sendRaw } from '../support/raw-client.ts'
import { startRawTarget, type TestTarget } from '../support/target.ts'
import { until } from '../../kit/until.ts'
import { CLIENT_DROPPED_BYTES_MAX } from '#gateway/downstream/client-bounds.ts'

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

/** A gateway whose target responds to every request head with `answer`. Also returns what the target received. */
async function gatewayTo(answer: string): Promise<{ gateway: OneWorker; heard: () => string }> {
  let heard = ''
  const behind = await rawTarget((socket, data) => {
    heard += data.toString('latin1')
    if (data.includes('\r\n\r\n')) socket.write(answer, 'latin1')
  })
  return { gateway: await worker(api('a', '/', targets(behind.url))), heard: () => heard }
}

const OK = 'HTTP/1.1 200 OK\r\nDate: x\r\nContent-Length: 2\r\n\r\nok'
const GET = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n'
const LAST = 'GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'

test('a response is exactly these bytes', async () => {
  const { gateway } = await gatewayTo(
    'HTTP/1.1 203 Whatever\r\nX:  a \r\nKeep-Alive: timeout=9\r\nDate: x\r\nContent-Length: 2\r\n\r\nok',
  )
  const socket = await openRaw(gateway.port)
  socket.write(GET.replace('x\r\n', 'x\r\nX-Request-Id: r1\r\n'))
  expect(await readUntil(socket, (text) => text.endsWith('ok'))).toBe(
    'HTTP/1.1 203 Non-Authoritative Information\r\nContent-Length: 2\r\nX:  a \r\nDate: x\r\nX-Request-Id: r1\r\nVia: 1.1 raftway\r\nConnection: keep-alive\r\nKeep-Alive: timeout=75\r\n\r\nok',
  )
  socket.destroy()
})

test('trailers go to clients that accept them, and never to HTTP/1.0', async () => {
  const { gateway } = await gatewayTo(
    'HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 200 OK\r\nDate: x\r\nTransfer-Encoding: chunked\r\n\r\n' +
      '2\r\nab\r\n1;x=y\r\nc\r\n0\r\nX-Sum: 9\r\n\r\n',
  )
  const answer = await sendRaw(gateway.port, LAST.replace('x\r\n', 'x\r\nTE: trailers\r\n'))
  expect(answer).toMatch(/\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\nX-Sum: 9\r\n\r\n$/)
  const old = await sendRaw(gateway.port, 'GET / HTTP/1.0\r\n\r\n')
  expect(old).toMatch(/^HTTP\/1.1 200 OK\r\n/)
  expect(old).toMatch(/\r\nConnection: close\r\n\r\nabc$/)
})

test('a chunked request reaches the target in chunks, with its trailers', async () => {
  const { gateway, heard } = await gatewayTo(OK)
  const head =
    'POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n'
  await sendRaw(gateway.port, `${head}3;a=b\r\nabc\r\n0\r\nX-Sum: 9\r\n\r\n`)
  expect(heard()).toMatch(
    /\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\nX-Sum: 9\r\n\r\n$/,
  )
})

test("a body that ends with the target's connection becomes chunks", async () => {
  const behind = await rawTarget((socket) => socket.end('HTTP/1.0 200 OK\r\nDate: x\r\n\r\nabc'))
  const gateway = await worker(api('a', '/', targets(behind.url)))
  const answer = await sendRaw(gateway.port, LAST)
  expect(answer).toMatch(/\r\nTransfer-Encoding: chunked\r\n[^]*\r\n\r\n3\r\nabc\r\n0\r\n\r\n$/)
})

test('the received part of a broken response arrives, then the connection is cut', async () => {
  const { gateway } = await gatewayTo(
    'HTTP/1.1 200 OK\r\nDate: x\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\nno size',
  )
  const answer = await sendRaw(gateway.port, GET)
  expect(answer).toMatch(/^HTTP\/1.1 200 OK\r\n[^]*\r\n\r\n2\r\nab\r\n$/)
})

/** Stops a gateway during a response whose client was not notified. Returns how the response ended. */
async function stopWhileResponding(quietMs: number): Promise<{
  readonly socket: Socket
  readonly stopped: Promise<void>
  readonly finish: () => Promise<string>
}> {
  const waiting: Socket[] = []
  const behind = await rawTarget((socket) => {
    if (waiting.push(socket) === 1) socket.write(OK.slice(0, -1), 'latin1')
    else socket.write(OK, 'latin1')
  })
  const gateway = await startOneWorker(api('a', '/', targets(behind.url)))
  const socket = await openRaw(gateway.port)
  socket.write(GET)
  const begun = await readUntil(socket, (text) => text.endsWith('o'))
  expect(begun).not.toContain('Connection: close')
  const stopped = gateway.stop({ quietMs })
  await until('the end of new connections', () =>
    openRaw(gateway.port).then(
      (late) => void late.destroy(),
      () => true,
    ),
  )
  const finish = async (): Promise<string> => {
    const end = readUntil(socket, (text) => text.endsWith('k'))
    waiting[0]?.write('k')
    return end
  }
  return { socket, stopped, finish }
}

test('a stop closes no connection before its client has been notified', async () => {
  const { socket, stopped, finish } = await stopWhileResponding(1_000)
  let answer = await finish()
  while (!answer.includes('Connection: close')) {
    socket.write(GET)
    answer = await readUntil(socket, (text) => text.endsWith('ok'))
    expect(answer).toMatch(/^HTTP\/1.1 200 OK\r\n/)
  }
  await stopped
})

test('an idle client that was not notified does not delay the stop longer than other idle clients', async () => {
  const { socket, stopped, finish } = await stopWhileResponding(100)
  await finish()
  expect(await readToEnd(socket)).toBe('')
  await stopped
})

test('a client that closed its side gets its response', async () => {
  const behind = await rawTarget((socket) => void setTimeout(() => socket.end(OK), 100))
  const gateway = await worker(api('a', '/', targets(behind.url)))
  const socket = await openRaw(gateway.port)
  socket.end(GET)
  expect(await readUntil(socket, (text) => text.endsWith('ok'))).toContain('Connection: close')
})

test('a half-closed client gets its responses, even with several requests or a body that waits for a connection', async () => {
  const { gateway } = await gatewayTo(OK)
  const socket = await openRaw(gateway.port)
  socket.end(`POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc${GET}${GET}`)
  const answer = await readToEnd(socket)
  expect(answer.match(/HTTP\/1.1 200 OK/g)).toHaveLength(3)
  expect(answer.match(/Connection: close/g)).toHaveLength(1)
})

test('an HTTP/1.0 connection stays open if the client asks and the response has a length', async () => {
  const { gateway } = await gatewayTo(OK)
  const socket = await openRaw(gateway.port)
  for (let i = 0; i < 2; i++) {
    socket.write('GET / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n')
    expect(await readUntil(socket, (text) => text.endsWith('ok'))).toContain(
      'Connection: keep-alive',
    )
  }
  socket.destroy()
})

test('100 pipelined requests get their responses in order, and reach the target one by one', async () => {
  let underWay = 0
  let mostUnderWay = 0
  const behind = await rawTarget((socket, data) => {
    underWay += 1
    mostUnderWay = Math.max(mostUnderWay, underWay)
    const path = data.toString('latin1').split(' ', 2)[1] ?? ''
    setImmediate(() => {
      underWay -= 1
      socket.write(`HTTP/1.1 200 OK\r\nContent-Length: ${path.length}\r\n\r\n${path}`)
    })
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  const paths = Array.from({ length: 100 }, (_, i) => `/${i}`)
  const requests = paths.map((path) => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`)
  const answer = await sendRaw(gateway.port, requests.join('') + LAST)
  const seen = [...answer.matchAll(/\r\n\r\n(\/\d+)/g)].map(([, path]) => path)
  expect(seen).toEqual(paths)
  expect(mostUnderWay).toBe(1)
})

test('a head may arrive byte by byte', async () => {
  const { gateway } = await gatewayTo(OK)
  const socket = await openRaw(gateway.port)
  for (const byte of LAST) {
    socket.write(byte)
    await new Promise((resolve) => setImmediate(resolve))
  }
  expect(await readUntil(socket, (text) => text.endsWith('ok'))).toMatch(/^HTTP\/1.1 200/)
})

test('a malformed body aborts its request: 400, and the target never sees a complete one', async () => {
  let heard = ''
  let isClosed = false
  const behind = await rawTarget((socket, data) => {
    heard += data.toString('latin1')
    socket.once('close', () => {
      isClosed = true
    })
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  const head = 'POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n'
  const socket = await openRaw(gateway.port)
  socket.write(`${head}3\r\nabc\r\n`)
  await until('the beginning', () => heard.includes('abc'))
  socket.write('zz\r\n0\r\n\r\n')
  expect(await readUntil(socket, (text) => text.includes('}'))).toMatch(/^HTTP\/1.1 400 /)
  await until('the end of the call', () => isClosed)
  expect(heard).not.toContain('0\r\n\r\n')
})

test('the rest of a large unwanted upload is not read', async () => {
  const gateway = await worker()
  const length = CLIENT_DROPPED_BYTES_MAX + 1
  const answer = await sendRaw(
    gateway.port,
    `POST / HTTP/1.1\r\nHost: x\r\nContent-Length: ${length}\r\n\r\nabc`,
  )
  expect(answer).toMatch(/^HTTP\/1.1 503 /)
})

test('a client that reads only after its whole upload still gets the response', async () => {
  const gateway = await worker()
  const socket = await openRaw(gateway.port)
  const length = 32 * CLIENT_DROPPED_BYTES_MAX
  socket.write(`POST / HTTP/1.1\r\nHost: x\r\nContent-Length: ${length}\r\n\r\n`)
  await new Promise((resolve) => socket.write(Buffer.alloc(length), resolve))
  expect(await readToEnd(socket)).toMatch(/^HTTP\/1.1 503 [^]*NO_CONFIG/)
})

test('a body larger than its route allows is refused as early as possible', async () => {
  let heard = ''
  const behind = await rawTarget((socket, data) => {
    heard += data.toString('latin1')
    if (heard.endsWith('abc') || heard.endsWith('0\r\n\r\n')) socket.write(OK)
  })
  const route = { path: '/', bodyBytesMax: 3 }
  const gateway = await worker(api('a', '/', targets(behind.url), { routes: [route] }))
  const post = 'POST / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n'
  expect(await sendRaw(gateway.port, `${post}Content-Length: 3\r\n\r\nabc`)).toMatch(
    /^HTTP\/1.1 200/,
  )
  heard = ''
  const known = await sendRaw(gateway.port, `${post}Content-Length: 4\r\n\r\nabcd`)
  expect(known).toMatch(/^HTTP\/1.1 413 [^]*BODY_TOO_LARGE/)
  expect(heard).toBe('')
  const chunks = `${post}Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n2\r\ncd\r\n0\r\n\r\n`
  expect(await sendRaw(gateway.port, chunks)).toMatch(/^HTTP\/1.1 413 [^]*BODY_TOO_LARGE/)
  expect(heard).not.toContain('0\r\n\r\n')
})

test('a small refused body is dropped, and the connection stays open', async () => {
  const { gateway } = await gatewayTo(OK)
  gateway.remove('Api', 'a')
  const post = 'POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabc'
  const answer = await sendRaw(gateway.port, post + post + LAST)
  expect(answer.match(/HTTP\/1.1 404 /g)).toHaveLength(3)
})

test('a target may refuse an expected body, and the connection closes', async () => {
  const behind = await rawTarget((socket) => {
    socket.write('HTTP/1.1 417 Expectation Failed\r\nContent-Length: 0\r\n\r\n')
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  const head = 'POST / HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 9\r\n\r\n'
  const answer = await sendRaw(gateway.port, head)
  expect(answer).toMatch(/^HTTP\/1.1 417 [^]*Connection: close\r\n\r\n$/)
})

test('a client that does not wait for 100 Continue is not delayed', async () => {
  let heard = ''
  const behind = await rawTarget((socket, data) => {
    heard += data.toString('latin1')
    if (heard.endsWith('ping')) socket.write(OK)
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  const head = 'POST / HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n'
  const socket = await openRaw(gateway.port)
  socket.write(`${head}ping`)
  expect(await readUntil(socket, (text) => text.endsWith('ok'))).toMatch(/^HTTP\/1.1 200/)
  socket.destroy()
})

test('a client that sends its head too slowly gets an error', async () => {
  const { gateway } = await gatewayTo(OK)
  const quick = await startImpatientWorker({ headMs: 60 })
  closing.push(() => quick.stop())
  expect(await sendRaw(quick.port, 'GET / HTTP/1.1\r\nHo')).toMatch(/^HTTP\/1.1 408 /)
  expect(await sendRaw(quick.port)).toBe('')
  expect(gateway.slots[SLOT.refused]).toBe(0)
})

test('connections beyond the limits are closed immediately, until others close', async () => {
  const gateway = await startImpatientWorker({ connectionsPerAddressMax: 2 })
  closing.push(() => gateway.stop())
  const first = await openRaw(gateway.port)
  const second = await openRaw(gateway.port)
  expect(await sendRaw(gateway.port, LAST)).toBe('')
  first.destroy()
  await until('a place', async () => (await sendRaw(gateway.port, LAST)) !== '')
  second.destroy()
})

test('a client that sends requests but reads no responses is not read any further', async () => {
  const { gateway } = await gatewayTo(
    `HTTP/1.1 200 OK\r\nContent-Length: 60000\r\n\r\n${'a'.repeat(60_000)}`,
  )
  const socket = await openRaw(gateway.port)
  socket.pause()
  let sent = 0
  const pieces = setInterval(() => {
    if (socket.writableLength > 0) return
    socket.write(GET.repeat(1_000))
    sent += 1_000
  }, 1)
  await until('a standstill', () => socket.writableLength > 0 && sent > 10_000)
  clearInterval(pieces)
  const served = gateway.slots[SLOT.statusClass + 2] ?? 0
  expect(served).toBeLessThan(2_000)
  socket.destroy()
})

test('server-sent events pass one by one', async () => {
  let socketToTarget: Socket | null = null
  const behind = await rawTarget((socket) => {
    socketToTarget = socket
    socket.write(
      'HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n',
    )
  })
  const gateway = await worker(api('a', '/', targets(behind.url)))
  const socket = await openRaw(gateway.port)
  socket.write(GET)
  await readUntil(socket, (text) => text.includes('text/event-stream') && text.endsWith('\r\n\r\n'))
  for (const event of ['data: 1\n\n', 'data: 2\n\n']) {
    const to = socketToTarget as Socket | null
    to?.write(`${event.length.toString(16)}\r\n${event}\r\n`)
    await readUntil(socket, (text) => text.includes(event))
  }
  expect(gateway.slots[SLOT.active]).toBe(1)
  socket.destroy()
})
