// @module-tag slow
/** Goal: what clients and targets rely on when responses are stored. Method: one worker whose clock the test moves, and a real target. */
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { expect, test } from 'vitest'
import { clockBench, readAll, until } from './support.ts'

const SECOND = 1_000
const PUBLIC = { 'Cache-Control': 'public, max-age=60' }

test('a hit has its age, and the limits and request id of the current client', async () => {
  const limits = [{ name: 'few', limit: 3, window: '1m', by: 'ip' as const }]
  const bench = await clockBench({ cache: {}, 'rate-limit': { limits } })
  bench.answer = (_request, response) => {
    response.writeHead(200, { ...PUBLIC, 'X-Request-Id': 'of the target' }).end('hello')
  }
  await bench.get('/a', { 'X-Request-Id': 'one' })
  bench.gateway.nowMs += 20 * SECOND
  const hit = await bench.get('/a', { 'X-Request-Id': 'two' })
  expect(hit).toMatchObject({ status: 200, body: 'hello' })
  expect(hit.headers).toMatchObject({
    age: '20',
    'cache-status': 'raftway; hit',
    'x-request-id': 'two',
    'content-length': '5',
  })
  await bench.get('/a')
  expect((await bench.get('/a')).status).toBe(429)
  expect(bench.reached).toHaveLength(1)
})

test('a truncated response reaches the client as truncated, and is not stored', async () => {
  const bench = await clockBench()
  bench.answer = (_request, response) => {
    response.writeHead(200, { ...PUBLIC, 'Content-Length': 1_000 }).write('x'.repeat(500))
    setTimeout(() => response.destroy(), 20)
  }
  await expect(bench.get('/a')).rejects.toThrow('aborted')
  bench.answer = (_request, response) => void response.writeHead(200, PUBLIC).end('whole')
  expect((await bench.get('/a')).body).toBe('whole')
})

test('a response that only ends with its connection is not stored', async () => {
  const bench = await clockBench()
  bench.answer = (_request, response) => {
    response.socket!.end('HTTP/1.1 200 OK\r\nCache-Control: public, max-age=60\r\n\r\nhello')
  }
  expect((await bench.get('/a')).body).toBe('hello')
  expect((await bench.get('/a')).body).toBe('hello')
  expect(bench.reached).toHaveLength(2)
})

test('a body above bodyBytesMax passes whole, and is not stored', async () => {
  const bench = await clockBench({ cache: { bodyBytesMax: 1_000 } })
  bench.answer = (_request, response) => {
    response.writeHead(200, PUBLIC).write('x'.repeat(900))
    response.end('x'.repeat(4_100))
  }
  for (let times = 0; times < 2; times++) {
    expect((await bench.get('/a')).body).toBe('x'.repeat(5_000))
  }
  expect(bench.reached).toHaveLength(2)
})

test('a write while the target still answers a read: the late response is not stored', async () => {
  const bench = await clockBench()
  let late: ServerResponse | null = null
  bench.answer = (_request, response) => {
    late = response
  }
  const reading = bench.get('/a')
  await until(() => late !== null)
  const old = late!
  bench.answer = ({ method }, response) => {
    response.writeHead(200, PUBLIC).end(method === 'POST' ? 'written' : 'new')
  }
  await bench.get('/a', {}, 'POST')
  // A request after the write does not get a response that was requested before it.
  expect((await bench.get('/a')).body).toBe('new')
  void old.writeHead(200, PUBLIC).end('old')
  expect((await reading).body).toBe('old')
  expect((await bench.get('/a')).body).toBe('new')
})

test('a stale response is served immediately, and revalidated once in the background', async () => {
  const bench = await clockBench()
  const stale = { 'Cache-Control': 'public, max-age=1, stale-while-revalidate=30', ETag: '"1"' }
  bench.answer = (_request, response) => void response.writeHead(200, stale).end('old')
  await bench.get('/a')
  bench.gateway.nowMs += 5 * SECOND
  let waiting: ServerResponse | null = null
  bench.answer = (_request, response) => {
    waiting = response
  }
  const both = await Promise.all([bench.get('/a'), bench.get('/a')])
  expect(both.map(({ body }) => body)).toEqual(['old', 'old'])
  expect(bench.reached.map(({ headers }) => headers['if-none-match'])).toEqual([undefined, '"1"'])
  void (waiting as ServerResponse | null)!.writeHead(200, stale).end('new')
  await until(async () => (await bench.get('/a')).body === 'new')
  expect(bench.reached).toHaveLength(2)
})

test('a stored response is served while the target fails, if that is allowed', async () => {
  const bench = await clockBench({ cache: { staleIfError: '10m' } })
  bench.answer = ({ url }, response) => {
    const strict = url === '/strict' ? ', must-revalidate' : ''
    response.writeHead(200, { 'Cache-Control': `max-age=5${strict}` }).end('old')
  }
  await bench.get('/a')
  await bench.get('/strict')
  bench.gateway.nowMs += 60 * SECOND
  bench.answer = (_request, response) => void response.writeHead(503).end('down')
  const stale = await bench.get('/a')
  expect([stale.status, stale.body, stale.headers['age']]).toEqual([200, 'old', '60'])
  expect((await bench.get('/strict')).status).toBe(503)
  bench.answer = (_request, response) => void response.destroy()
  expect((await bench.get('/a')).body).toBe('old')
  expect((await bench.get('/strict')).status).toBe(502)
  bench.answer = (_request, response) => void response.writeHead(404).end('gone')
  expect((await bench.get('/a')).status).toBe(404)
})

test('when the target confirms that a stored response is still valid, the client gets the full response', async () => {
  const bench = await clockBench()
  bench.answer = ({ headers }, response) => {
    const isKnown = headers['if-none-match'] === '"a"'
    const fields = { 'Cache-Control': 'no-cache', ETag: '"a"', 'X-Version': isKnown ? '2' : '1' }
    response.writeHead(isKnown ? 304 : 200, fields).end(isKnown ? undefined : 'hello')
  }
  await bench.get('/a')
  const again = await bench.get('/a', { 'If-None-Match': '"old"' })
  expect(again).toMatchObject({ status: 200, body: 'hello', headers: { 'x-version': '2' } })
  expect((await bench.get('/a', { 'If-None-Match': 'W/"a"' })).status).toBe(304)
  expect(bench.reached).toHaveLength(3)
})

test('range and HEAD requests are served from a stored response, but never create one', async () => {
  const bench = await clockBench()
  bench.answer = ({ headers }, response) => {
    const isPart = headers.range !== undefined
    const part = { 'Content-Range': 'bytes 0-1/10' }
    response.writeHead(isPart ? 206 : 200, { ...PUBLIC, ...(isPart && part) })
    response.end(isPart ? '01' : '0123456789')
  }
  expect((await bench.get('/a', { Range: 'bytes=0-1' })).body).toBe('01')
  expect((await bench.get('/a', {}, 'HEAD')).body).toBe('')
  expect((await bench.get('/a')).body).toBe('0123456789')
  expect(bench.reached).toHaveLength(3)
  const part = await bench.get('/a', { Range: 'bytes=2-4' })
  expect(part).toMatchObject({ status: 206, body: '234' })
  expect(part.headers['content-range']).toBe('bytes 2-4/10')
  expect((await bench.get('/a', { Range: 'bytes=10-' })).status).toBe(416)
  const head = await bench.get('/a', {}, 'HEAD')
  expect([head.status, head.headers['content-length'], head.body]).toEqual([200, '10', ''])
  expect(bench.reached).toHaveLength(3)
})

test('a slow client does not make the gateway buffer a large response', async () => {
  const bench = await clockBench()
  const piece = Buffer.alloc(65_536, 'x')
  const pieces = 2_000
  let sent = 0
  bench.answer = (_request, response) => {
    response.writeHead(200, PUBLIC)
    const send = (): void => {
      while (sent < pieces) {
        sent += 1
        if (!response.write(piece)) break
      }
      if (sent === pieces) response.end()
      else response.once('drain', send)
    }
    send()
  }
  const [slow, fast] = await Promise.all([bench.open('/a'), bench.open('/a')])
  let taken = 0
  fast.on('data', (data: Buffer) => {
    taken += data.length
  })
  await until(async () => {
    const before = sent
    await once(fast, 'data', { signal: AbortSignal.timeout(300) }).catch(() => {})
    return sent === before
  })
  expect(sent).toBeLessThan(pieces / 2)
  slow.destroy()
  await once(fast, 'end')
  expect(taken).toBe(pieces * piece.length)
  expect(bench.reached).toHaveLength(1)
})

test('when the only waiting client disconnects, the request to the target ends', async () => {
  const bench = await clockBench()
  let waiting: ServerResponse | null = null
  bench.answer = (_request, response) => {
    waiting = response
    response.writeHead(200, PUBLIC).write('one')
  }
  const response = await bench.open('/a')
  response.destroy()
  await until(() => waiting!.destroyed)
  bench.answer = (_request, again) => void again.writeHead(200, PUBLIC).end('two')
  expect((await bench.get('/a')).body).toBe('two')
})

test('interim responses reach only HTTP/2 clients, and only the final response is stored', async () => {
  const bench = await clockBench()
  bench.answer = (_request, response) => {
    response.writeEarlyHints({ link: '</a.css>; rel=preload' })
    response.writeHead(200, PUBLIC).end('ok')
  }
  for (let times = 0; times < 2; times++) {
    expect(await readAll(await bench.open('/a'))).toMatchObject({ status: 200, body: 'ok' })
  }
  expect(bench.reached).toHaveLength(1)
})

// The test times out before the drain time or the target's timeout would expire.
test('a gateway stops immediately, even if a target never answers a background request', async () => {
  const bench = await clockBench()
  const stale = { 'Cache-Control': 'public, max-age=0, stale-while-revalidate=30' }
  bench.answer = (_request, response) => void response.writeHead(200, stale).end('old')
  await bench.get('/a')
  bench.answer = () => {}
  expect((await bench.get('/a')).body).toBe('old')
  await until(() => bench.reached.length === 2)
  await bench.gateway.stop({ drainMs: 60_000 })
}, 30_000)
