/** Goal: the cache changes nothing for clients of HTTP/2, for WebSockets and for trailers. Method: one worker, and a real target. */
import type { ClientHttp2Session } from 'node:http2'
import { afterEach, expect, test } from 'vitest'
import { api, targets, testGateway } from 'raftway/testing'
import { connectHttp2, fetchHttp2, type Http2Response } from '#test/gateway/support/http2-client.ts'
import { openRaw, readUntil } from '#test/gateway/support/raw-client.ts'
import { clockBench } from '../support.ts'
import { startRawTarget } from '#test/gateway/support/target.ts'

const PUBLIC = { 'Cache-Control': 'public, max-age=60' }

let session: ClientHttp2Session | null = null

afterEach(() => {
  session?.destroy()
  session = null
})

async function get(url: string, path: string): Promise<Http2Response> {
  session ??= await connectHttp2(url)
  return fetchHttp2(session, { ':path': path, ':authority': 'shop.example' })
}

test('an HTTP/2 client gets the 103 and the 200, and the next one only the stored 200', async () => {
  const bench = await clockBench()
  bench.answer = (_request, response) => {
    response.writeEarlyHints({ link: '</a.css>; rel=preload' })
    response.writeHead(200, PUBLIC).end('hello')
  }
  const first = await get(bench.gateway.url, '/a')
  expect(first.informed.map((headers) => headers[':status'])).toEqual([103])
  const second = await get(bench.gateway.url, '/a')
  expect(second.informed).toEqual([])
  for (const { status, body } of [first, second]) expect([status, body]).toEqual([200, 'hello'])
  expect(second.headers).toMatchObject({ 'cache-status': 'raftway; hit', 'content-length': '5' })
  expect((await bench.get('/a')).body).toBe('hello')
  expect(bench.reached).toHaveLength(1)
})

test('trailers reach the first client, and the body is stored without them', async () => {
  const bench = await clockBench()
  bench.answer = (_request, response) => {
    response.writeHead(200, { ...PUBLIC, Trailer: 'X-Sum' }).write('hello')
    response.addTrailers({ 'X-Sum': '5' })
    response.end()
  }
  expect((await get(bench.gateway.url, '/a')).trailers).toMatchObject({ 'x-sum': '5' })
  const hit = await get(bench.gateway.url, '/a')
  expect([hit.body, hit.trailers]).toEqual(['hello', {}])
})

test('a WebSocket passes through with all its messages', async () => {
  const extension = 'Sec-WebSocket-Extensions: permessage-deflate\r\n'
  const target = await startRawTarget((socket, data) => {
    const isHead = data.includes('HTTP/1.1')
    const fields = `Connection: Upgrade\r\nUpgrade: websocket\r\n${extension}`
    socket.write(isHead ? `HTTP/1.1 101 Switching Protocols\r\n${fields}\r\nframe` : data)
  })
  const plugins = { cache: {} }
  const worker = await testGateway({
    definitions: [api('shop', '/', targets(target.url), { plugins })],
    clock: Date.now,
  })
  const socket = await openRaw(worker.port)
  const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\n'
  socket.write(`GET /a HTTP/1.1\r\nHost: shop.example\r\n${upgrade}\r\n`)
  expect(await readUntil(socket, (text) => text.endsWith('frame'))).toContain(extension)
  socket.write('echo')
  expect(await readUntil(socket, (text) => text.length >= 4)).toBe('echo')
  socket.destroy()
  await worker.stop()
  await target.close()
})
