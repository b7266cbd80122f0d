// @module-tag slow
import '../kit/test-plugins.ts'
import { expect, onTestFinished, test } from 'vitest'
import { api, targets } from './support/definitions.ts'
import { connectHttp2, fetchHttp2 } from './support/http2-client.ts'
import { startImpatientWorker } from './support/one-worker.ts'
import { openRaw, readUntil, sendRaw } from './support/raw-client.ts'
import { startRawTarget, startTarget } from './support/target.ts'
import { KEY, bench, echo, consumer } from './support/internal-bench.ts'

test('a request continues in the internal API, with the path of the first route and one set of proxy headers', async () => {
  const { worker, target } = await bench({
    front: {
      routes: [{ path: '/shop/', rewrite: { prefix: '/v2/' } }],
      plugins: {
        'test-headers': {
          request: { set: { 'X-First': '1' } },
          response: { set: { 'X-Out': '1' } },
        },
      },
    },
    orders: {
      routes: [{ path: '/v2/', rewrite: { prefix: '/in/' } }],
      plugins: { 'test-headers': { request: { set: { 'X-Second': '{{header.X-First}}2' } } } },
    },
  })
  const response = await fetch(`${worker.url}/shop/7?a=b`, {
    headers: { 'X-Forwarded-For': '10.0.0.9', Via: '1.1 edge' },
  })
  expect(response.status).toBe(200)
  expect(response.headers.get('x-out')).toBe('1')
  expect(response.headers.get('via')).toBe('1.1 raftway')
  const [request] = target.requests
  expect(request?.url).toBe('/in/7?a=b')
  expect(request?.headers).toMatchObject({
    'x-first': '1',
    'x-second': '12',
    host: `127.0.0.1:${worker.port}`,
    'x-forwarded-for': '10.0.0.9, 127.0.0.1',
    via: '1.1 edge, 1.1 raftway',
    'x-request-id': response.headers.get('x-request-id'),
  })
})

test('no client reaches an internal API, whatever host it names', async () => {
  const { worker, target } = await bench({ front: { hosts: ['front.example'] } })
  for (const host of ['Api/orders', 'api/orders', 'orders', 'Api%2Forders', '']) {
    const response = await sendRaw(
      worker.port,
      `GET / HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`,
    )
    expect(response).toMatch(/^HTTP\/1.1 40[04] /)
  }
  const absolute = await sendRaw(
    worker.port,
    'GET http://Api/orders/ HTTP/1.1\r\nHost: Api\r\nConnection: close\r\n\r\n',
  )
  expect(absolute).toMatch(/^HTTP\/1.1 404 /)
  expect(target.requests).toHaveLength(0)
})

test('a path that the internal API does not have is 404, even if another API would match it', async () => {
  const { worker, target } = await bench({ orders: { routes: [{ path: '/only' }] } })
  expect((await fetch(`${worker.url}/else`)).status).toBe(404)
  expect((await fetch(`${worker.url}/only`)).status).toBe(200)
  expect(target.requests).toHaveLength(1)
})

test('the internal API receives the caller that the first API authenticated, and can reject it', async () => {
  const { worker, target } = await bench(
    {
      front: { plugins: { 'test-key': {} } },
      orders: {
        routes: [
          { path: '/read', plugins: { 'test-guard': { role: 'reader' } } },
          { path: '/write', plugins: { 'test-guard': { role: 'writer' } } },
        ],
      },
    },
    echo,
    [consumer()],
  )
  const ask = async (path: string, headers: Record<string, string>): Promise<number> =>
    (await fetch(worker.url + path, { headers })).status
  expect(await ask('/read', {})).toBe(401)
  expect(await ask('/write', { 'X-Api-Key': KEY })).toBe(403)
  expect(await ask('/read', { 'X-Api-Key': KEY, 'X-Consumer-Name': 'eve' })).toBe(200)
  expect(target.requests).toHaveLength(1)
  expect(target.requests[0]?.headers['x-consumer-name']).toBe('ada')
  expect(target.requests[0]?.headers['x-api-key']).toBeUndefined()
})

test('a credential counts once for APIs that authenticate in the same way', async () => {
  const plugins = { 'test-key': { query: 'key' } }
  const { worker, target } = await bench({ front: { plugins }, orders: { plugins } }, echo, [
    consumer(),
  ])
  expect((await fetch(`${worker.url}/?key=${KEY}`)).status).toBe(200)
  expect(target.requests[0]?.url).toBe('/')
  expect(target.requests[0]?.headers['x-consumer-name']).toBe('ada')
  expect((await fetch(worker.url)).status).toBe(401)
})

test('each API has its access record, and both have the id of the request', async () => {
  const target = await startTarget(echo)
  onTestFinished(() => target.close())
  const records = { gateway: 'g', format: 'json', query: 'all', sample: 1 } as const
  const worker = await startImpatientWorker(
    { records },
    api('orders', '/in', targets(target.url), { internal: true }),
    api('front', '/', { api: 'orders' }),
  )
  onTestFinished(() => worker.stop())
  await fetch(`${worker.url}/in/7`)
  await expect.poll(() => worker.records).toHaveLength(2)
  const [inner, outer] = worker.records.map((line): Record<string, unknown> => JSON.parse(line))
  expect(inner).toMatchObject({ api: 'orders', target: target.url, status: 200 })
  expect(outer).toMatchObject({ api: 'front', target: 'api:orders', status: 200 })
  expect(inner?.['requestId']).toBe(outer?.['requestId'])
})

test('Defaults apply once, to the API that clients call', async () => {
  const { worker, target } = await bench(
    {
      front: {
        routes: [
          { path: '/' },
          { path: '/open', plugins: { 'test-key': false, 'test-headers': false } },
        ],
      },
    },
    echo,
    [
      consumer(),
      {
        kind: 'Defaults',
        name: 'default',
        spec: {
          plugins: {
            'test-key': {},
            'test-headers': {
              request: { add: { 'X-Edge': 'a' } },
              response: { add: { 'X-Out': 'b' } },
            },
          },
        },
      },
    ],
  )
  const known = await fetch(worker.url, { headers: { 'X-Api-Key': KEY } })
  expect(known.headers.get('x-out')).toBe('b')
  const open = await fetch(`${worker.url}/open`)
  expect(open.status).toBe(200)
  expect(open.headers.get('x-out')).toBeNull()
  expect(target.requests.map(({ headers }) => headers['x-edge'])).toEqual(['a', undefined])
})

test('an internal API with authentication of its own requires the credential of the client', async () => {
  const own = { 'test-key': {}, 'test-login': {} }
  const { worker, target } = await bench(
    { front: { plugins: { 'test-key': {} } }, orders: { plugins: own } },
    echo,
    [consumer()],
  )
  expect((await fetch(worker.url, { headers: { 'X-Api-Key': KEY } })).status).toBe(200)
  expect(target.requests[0]?.headers['x-api-key']).toBeUndefined()
  worker.adopt(api('front', '/', { api: 'orders' }))
  expect((await fetch(worker.url)).status).toBe(401)
  expect((await fetch(worker.url, { headers: { 'X-Consumer-Name': 'ada' } })).status).toBe(401)
})

test('a forged caller does not pass an open API', async () => {
  const { worker, target } = await bench()
  await fetch(worker.url, { headers: { 'X-Consumer-Name': 'ada' } })
  expect(target.requests[0]?.headers['x-consumer-name']).toBeUndefined()
})

test('an unusual path is refused if the internal API protects what it could mean', async () => {
  const { worker } = await bench({
    orders: { routes: [{ path: '/' }, { path: '/admin/', plugins: { 'test-key': {} } }] },
  })
  const response = await fetch(`${worker.url}/x/..%2f/admin%2Fx`.replace('/x/..%2f', '/'))
  expect(response.status).toBe(400)
  expect(await response.text()).toContain('AMBIGUOUS_PATH')
})

test('an unusual path is refused if it could mean a route whose internal API is protected', async () => {
  const { worker, target } = await bench({ orders: { plugins: { 'test-key': {} } } })
  const routes = [{ path: '/', upstream: { targets: [{ url: target.url }] } }, { path: '/staff' }]
  worker.adopt(api('front', '/', { api: 'orders' }, { routes }))
  const statuses = []
  for (const path of ['/open', '/staff/a', '//staff/a', '/Staff/a'])
    statuses.push((await fetch(worker.url + path)).status)
  expect(statuses).toEqual([200, 401, 400, 400])
})

test('bodies of any length stream both ways, over HTTP/1.1 and HTTP/2', async () => {
  const { worker } = await bench()
  const body = Buffer.alloc(3_000_000, 'abcdefg')
  const response = await fetch(worker.url, { method: 'POST', body })
  expect(Buffer.from(await response.arrayBuffer()).equals(body)).toBe(true)
  const stream = new Blob([body]).stream()
  const chunked = await fetch(worker.url, {
    method: 'POST',
    body: stream,
    duplex: 'half',
  })
  expect(Buffer.from(await chunked.arrayBuffer()).equals(body)).toBe(true)
  const session = await connectHttp2(worker.url)
  const second = await fetchHttp2(session, { ':method': 'POST', ':path': '/' }, 'over HTTP/2')
  session.close()
  expect(second).toMatchObject({ status: 200, body: 'over HTTP/2' })
})

test('a body that the internal API refuses ends the request, and the gateway keeps serving', async () => {
  const { worker } = await bench({ orders: { routes: [{ path: '/', bodyBytesMax: 10 }] } })
  const body = Buffer.alloc(100_000)
  expect((await fetch(worker.url, { method: 'POST', body })).status).toBe(413)
  const chunked =
    'POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n'
  const long = `${'14\r\n12345678901234567890\r\n'.repeat(3)}0\r\n\r\n`
  expect(await sendRaw(worker.port, chunked + long)).toMatch(/^HTTP\/1.1 413 /)
  expect((await fetch(worker.url, { method: 'POST', body: 'short' })).status).toBe(200)
})

test('addresses of the target are translated back to the address that the client called, through both APIs', async () => {
  const { worker } = await bench(
    {
      front: { routes: [{ path: '/shop/', rewrite: { prefix: '/v2/' } }] },
      orders: { routes: [{ path: '/v2/', rewrite: { prefix: '/in/' } }] },
    },
    (request, response) => {
      const cookie = 'a=1; Domain=127.0.0.1; Path=/in/'
      const location = `http://127.0.0.1:${request.socket.localPort}/in/8`
      response.writeHead(302, { location, 'set-cookie': cookie }).end()
    },
  )
  const response = await fetch(`${worker.url}/shop/7`, { redirect: 'manual' })
  expect(response.headers.get('location')).toBe(`${worker.url}/shop/8`)
  expect(response.headers.get('set-cookie')).toBe('a=1; Domain=127.0.0.1; Path=/shop/')
})

test('trailers and interim responses pass both APIs', async () => {
  const { worker } = await bench({}, (request, response) => {
    response.writeEarlyHints({ link: '</a.css>; rel=preload' })
    response.writeHead(200, { Trailer: 'X-Sum' })
    response.addTrailers({ 'X-Sum': '7' })
    request.resume().on('end', () => response.end('whole'))
  })
  const session = await connectHttp2(worker.url)
  const response = await fetchHttp2(session, { ':path': '/' })
  session.close()
  expect(response).toMatchObject({ body: 'whole', trailers: { 'x-sum': '7' } })
  const lines = 'Host: a\r\nTE: trailers\r\nConnection: TE, close\r\n\r\n'
  expect(await sendRaw(worker.port, `GET / HTTP/1.1\r\n${lines}`)).toMatch(/X-Sum: 7\r\n\r\n$/)
  expect(response.informed).toMatchObject([{ ':status': 103, link: '</a.css>; rel=preload' }])
})

test('a branch of a split and a mirror can be internal APIs', async () => {
  const { worker, target } = await bench({
    front: {
      routes: [
        {
          path: '/',
          split: { branches: [{ upstream: { api: 'orders' }, weight: 1 }] },
          mirror: { upstream: { api: 'orders' }, percent: 100 },
        },
      ],
    },
  })
  const response = await fetch(worker.url, { method: 'POST', body: 'twice' })
  expect(await response.text()).toBe('twice')
  await expect.poll(() => target.requests).toHaveLength(2)
})

test('a target that cannot be reached is an error of the internal API', async () => {
  const { worker, target } = await bench()
  await target.close()
  const response = await fetch(worker.url)
  expect(response.status).toBe(502)
  expect(await response.text()).toContain('UPSTREAM_UNREACHABLE')
})

test('a truncated response is never mistaken for a complete one', async () => {
  const { worker } = await bench({}, (_request, response) => {
    response.writeHead(200, { 'Content-Length': 100 })
    response.write('half', () => response.destroy())
  })
  await expect(fetch(worker.url).then((response) => response.text())).rejects.toThrow('terminated')
})

test('a WebSocket passes both APIs, and each side learns that the other one has closed', async () => {
  const heads: string[] = []
  const target = await startRawTarget((socket, data) => {
    const text = data.toString()
    if (text.startsWith('GET')) {
      heads.push(text)
      socket.write(
        'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n',
      )
    } else if (text === 'bye') socket.end('bye too')
    else socket.write(`said ${text}`)
  })
  onTestFinished(() => target.close())
  const worker = await startImpatientWorker(
    {},
    api('orders', '/', targets(target.url), { internal: true }),
    api('front', '/', { api: 'orders' }),
  )
  onTestFinished(() => worker.stop())
  const socket = await openRaw(worker.port)
  socket.write('GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n')
  const head = await readUntil(socket, (text) => text.includes('\r\n\r\n'))
  expect(head).toMatch(/^HTTP\/1.1 101 /)
  expect(head).toContain('\r\nVia: 1.1 raftway\r\n')
  expect(heads[0]).toContain('Upgrade: websocket')
  socket.write('hello')
  expect(await readUntil(socket, (text) => text.includes('hello'))).toBe('said hello')
  const closed = new Promise((resolve) => socket.once('close', resolve))
  socket.write('bye')
  expect(await readUntil(socket, (text) => text.includes('too'))).toBe('bye too')
  socket.end()
  await closed
})

test('an internal API that is gone is 404, and never another API', async () => {
  const { worker, target } = await bench()
  worker.remove('Api', 'orders')
  expect((await fetch(worker.url)).status).toBe(404)
  // Only a gateway that cannot use a newer definition ever sees a cycle.
  worker.adopt(api('orders', '/', { api: 'orders' }, { internal: true }))
  expect((await fetch(worker.url)).status).toBe(502)
  expect(target.requests).toHaveLength(0)
})
