// Goal: after a refused upload, the next request on the connection is served unless the response said `close`. Method:
// uploads of all sizes, refused by the gateway or the target, each followed by another request.
// @module-tag slow
import { afterEach, expect, test } from 'vitest'
import { api, targets } from '../support/definitions.ts'
import { startOneWorker } from '../support/one-worker.ts'
import { openRaw, readUntil } from '../support/raw-client.ts'
import { startTarget } from '../support/target.ts'

const KIB = 1024
const closing: (() => void | Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function gateway(): Promise<number> {
  const behind = await startTarget((request, response) => {
    response.statusCode = request.method === 'GET' ? 200 : 403
    response.end(`${request.method} answered`)
  })
  closing.push(() => behind.close())
  const routes = [{ path: '/' }, { path: '/small/', bodyBytesMax: 10 }]
  const started = await startOneWorker(
    api('a', '/', targets(behind.url), { hosts: ['a.test'], routes }),
  )
  closing.push(() => started.stop())
  return started.port
}

const PLACES = [
  { by: 'the gateway', host: 'elsewhere.test', path: '/' },
  { by: 'a bound', host: 'a.test', path: '/small/' },
  { by: 'the target', host: 'a.test', path: '/' },
]
const CASES = PLACES.flatMap((place) =>
  (['sized', 'chunked'] as const).flatMap((form) =>
    [1, 200 * KIB, 300 * KIB, 3_000 * KIB].map((size) => ({ ...place, form, size })),
  ),
)

test.each(CASES)('$form, $size bytes, refused by $by', async ({ host, path, form, size }) => {
  const port = await gateway()
  const socket = await openRaw(port)
  const first = readUntil(socket, (text) => /\r\n\r\n[^]*(\}|answered)/.test(text))
  const framing = form === 'sized' ? `Content-Length: ${size}` : 'Transfer-Encoding: chunked'
  socket.write(`POST ${path} HTTP/1.1\r\nHost: ${host}\r\n${framing}\r\n\r\n`)
  const body = Buffer.alloc(size, 'x')
  if (form === 'chunked') socket.write(`${size.toString(16)}\r\n`)
  socket.write(body)
  if (form === 'chunked') socket.write('\r\n0\r\n\r\n')
  const reply = await first
  expect(reply).toMatch(/^HTTP\/1.1 4/)
  const isLast = reply.includes('\r\nConnection: close\r\n')
  // A small body is worth reading.
  expect(isLast && size <= 256 * KIB).toBe(false)
  const next = isLast ? await openRaw(port) : socket
  next.write('GET / HTTP/1.1\r\nHost: a.test\r\n\r\n')
  expect(await readUntil(next, (text) => text.includes('GET answered'))).toMatch(/^HTTP\/1.1 200 /)
  next.destroy()
  socket.destroy()
})
