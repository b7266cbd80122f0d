// Goal: a target that breaks the rules of HTTP/2 fails only the calls concerned, and never gives a client half a
// response as a whole one. Method: targets that write frames by hand.
// @module-tag slow
import { once } from 'node:events'
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { ERROR, PREFACE } from '#gateway/http/http2/frames.ts'
import { api } from '../support/definitions.ts'
import { END_HEADERS, END_STREAM, FRAME, frame, literals } from '../support/frames.ts'
import { startOneWorker } from '../support/one-worker.ts'
import { until } from '../../kit/until.ts'

type Field = readonly [string, string]

const OK: Field = [':status', '200']
const length = (value: string): Field => ['content-length', value]
const head = (id: number, ...fields: Field[]) =>
  frame(FRAME.HEADERS, END_HEADERS, id, literals(fields))
const last = (id: number, ...fields: Field[]) =>
  frame(FRAME.HEADERS, END_HEADERS | END_STREAM, id, literals(fields))
const data = (id: number, text: string, flags = 0) =>
  frame(FRAME.DATA, flags, id, Buffer.from(text))
const reset = (id: number, code: number) => frame(FRAME.RST_STREAM, 0, id, Buffer.of(0, 0, 0, code))

/** The target writes `first` for the first request, and a plain 200 for all later ones. */
async function stage(first: (id: number) => Buffer[]) {
  const sockets: Socket[] = []
  const goAways: number[] = []
  let requests = 0
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => {}))
    socket.write(frame(FRAME.SETTINGS, 0, 0))
    let bytes = Buffer.alloc(0)
    let at = PREFACE.length
    socket.on('data', (more: Buffer) => {
      bytes = Buffer.concat([bytes, more])
      while (at + 9 <= bytes.length && at + 9 + bytes.readUIntBE(at, 3) <= bytes.length) {
        const id = bytes.readUInt32BE(at + 5)
        if (bytes[at + 3] === FRAME.GOAWAY) goAways.push(bytes.readUInt32BE(at + 13))
        if (bytes[at + 3] === FRAME.HEADERS)
          socket.write(Buffer.concat(requests++ === 0 ? first(id) : [last(id, OK)]))
        at += 9 + bytes.readUIntBE(at, 3)
      }
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const gateway = await startOneWorker(
    api('a', '/', { targets: [{ url }], protocol: 'http2', retries: { attempts: 0 } }),
  )
  onTestFinished(async () => {
    for (const socket of sockets) socket.destroy()
    server.close()
    await gateway.stop()
  })
  return { gateway, sockets, goAways }
}

test.each<[string, (id: number) => Buffer[]]>([
  ['8.3.2: no :status', (id) => [last(id, ['a', 'b'])]],
  ['8.3.2: a status of two digits', (id) => [last(id, [':status', '20'])]],
  ['8.3.2: a status that is no number', (id) => [last(id, [':status', '2e2'])]],
  ['8.3: :status twice', (id) => [last(id, OK, OK)]],
  ['8.3: :status after a field', (id) => [last(id, ['a', 'b'], OK)]],
  ['8.3: a pseudo-field of requests', (id) => [last(id, OK, [':path', '/'])]],
  ['8.6: status 101', (id) => [head(id, [':status', '101']), last(id, OK)]],
  ['8.2.1: a name in upper case', (id) => [last(id, OK, ['A', 'b'])]],
  ['8.2.1: a line break in a value', (id) => [last(id, OK, ['a', 'b\nc'])]],
  ['8.2.2: a field of the connection', (id) => [last(id, OK, ['connection', 'close'])]],
  ['8.1.1: a length without a body', (id) => [last(id, OK, length('1'))]],
  ['8.1.1: two lengths', (id) => [head(id, OK, length('1'), length('2'))]],
  ['8.1: DATA before the head', (id) => [data(id, 'a'), last(id, OK)]],
  ['8.1: an interim response that ends the stream', (id) => [last(id, [':status', '103'])]],
])(
  'a malformed response gives 502, and the connection stays usable: RFC 9113 %s',
  async (_, frames) => {
    const { gateway, sockets } = await stage(frames)
    const refused = await fetch(gateway.url)
    expect([refused.status, await refused.text()]).toEqual([
      502,
      expect.stringContaining('UPSTREAM_BAD_RESPONSE'),
    ])
    expect((await fetch(gateway.url)).status).toBe(200)
    expect(sockets).toHaveLength(1)
  },
)

test.each<[string, (id: number) => Buffer[]]>([
  ['is shorter than its length', (id) => [head(id, OK, length('3')), data(id, 'a', END_STREAM)]],
  ['is longer than its length', (id) => [head(id, OK, length('1')), data(id, 'abc', END_STREAM)]],
  ['is reset with NO_ERROR', (id) => [head(id, OK), data(id, 'a'), reset(id, ERROR.NO_ERROR)]],
  ['has malformed trailers', (id) => [head(id, OK), data(id, 'a'), last(id, ['A', 'b'])]],
])('a body that %s is aborted for the client', async (_, frames) => {
  const { gateway } = await stage(frames)
  await expect(fetch(gateway.url).then((response) => response.text())).rejects.toThrow(TypeError)
})

test.each([
  ['HEAD', 200],
  ['GET', 304],
])(
  'RFC 9113 8.1.1: the response to %s with %i may state a length without a body',
  async (method, status) => {
    const { gateway } = await stage((id) => [
      head(id, [':status', `${status}`], length('5')),
      data(id, '', END_STREAM),
    ])
    expect((await fetch(gateway.url, { method })).status).toBe(status)
  },
)

test.each([
  ['HEAD', 200, END_STREAM],
  ['HEAD', 200, 0],
  ['GET', 204, END_STREAM],
])('a body in the response to %s with %i is dropped (flags %i)', async (method, status, flags) => {
  const { gateway } = await stage((id) => [
    head(id, [':status', `${status}`], length('5')),
    data(id, 'hello', flags),
  ])
  expect((await fetch(gateway.url, { method })).status).toBe(status)
  const record = await until(() => gateway.allRecords()[0])
  expect(record).toMatchObject({ status, reason: null, responseBytes: 0 })
})

test('after a connection error the target gets GOAWAY, and the next call a new connection', async () => {
  const { gateway, sockets, goAways } = await stage(() => [data(0, 'a')])
  const refused = await fetch(gateway.url)
  expect([refused.status, await refused.text()]).toEqual([
    502,
    expect.stringContaining('UPSTREAM_BAD_RESPONSE'),
  ])
  await until('GOAWAY', () => goAways.length > 0)
  expect(goAways).toEqual([ERROR.PROTOCOL_ERROR])
  expect((await fetch(gateway.url)).status).toBe(200)
  expect(sockets).toHaveLength(2)
})

test('after GOAWAY of the target, its last call completes and the gateway closes the connection', async () => {
  const goAway = (id: number) => frame(FRAME.GOAWAY, 0, 0, Buffer.of(0, 0, 0, id, 0, 0, 0, 0))
  const { gateway, sockets, goAways } = await stage((id) => [
    goAway(id),
    head(id, OK),
    data(id, 'last', END_STREAM),
  ])
  expect(await (await fetch(gateway.url)).text()).toBe('last')
  await until('the end of the connection', () => sockets[0]?.destroyed)
  expect(goAways).toEqual([ERROR.NO_ERROR])
})
