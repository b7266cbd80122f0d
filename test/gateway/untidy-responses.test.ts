// Goal: odd responses that other proxies accept pass too, corrected. Malformed ones are reported to the operator.
// Method: targets that write their bytes themselves, and a worker with real sockets.
// @module-tag slow
import { connect } from 'node:http2'
import { afterEach, describe, expect, test } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { targetSeries } from '#gateway/observe/target-series.ts'
import { reportUpstreams } from '#gateway/upstream/report.ts'
import { api } from './support/definitions.ts'
import { responseOf, connectHttp2, fetchHttp2, type Http2Response } from './support/http2-client.ts'
import { startHttp2Target } from './support/http2-target.ts'
import { startOneWorker, type OneWorker } from './support/one-worker.ts'
import { sendRaw } from './support/raw-client.ts'
import { startRawTarget, startTarget } from './support/target.ts'

const closing: (() => void | Promise<void>)[] = []
afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function behind(
  url: string,
  spec: UpstreamSpec = {},
  more: Partial<ApiSpec> = {},
): Promise<OneWorker> {
  const gateway = await startOneWorker(api('a', '/', { targets: [{ url }], ...spec }, more))
  closing.push(() => gateway.stop())
  return gateway
}

/** A gateway whose target responds with these bytes, and closes. */
async function saying(answer: string, spec: UpstreamSpec = {}): Promise<OneWorker> {
  const target = await startRawTarget((socket) => socket.end(answer, 'latin1'))
  closing.push(() => target.close())
  return behind(target.url, spec)
}

const GET = 'GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n'

/** Status, the target's fields, and body. */
async function ask(gateway: OneWorker, fields = ''): Promise<string> {
  const answer = await sendRaw(gateway.port, `${GET}${fields}\r\n`)
  const [head = '', body = ''] = answer.split('\r\n\r\n')
  const [line = '', ...lines] = head.split('\r\n')
  const own = /^(Date|Via|X-Request-Id|Connection):/
  return [line.slice(9), ...lines.filter((each) => !own.test(each)), body].join('|')
}

const OK = 'HTTP/1.1 200 OK\r\n'

describe('a response is normalized and forwarded', () => {
  test.each([
    [
      'a name like one of ours',
      `${OK}X_Request_Id: a\r\nContent-Length: 2\r\n\r\nhi`,
      'X_Request_Id: a',
    ],
    ['lines that end in LF', 'HTTP/1.1 200 OK\nX: a\nContent-Length: 2\n\nhi', 'X: a'],
    ['some lines that end in LF', `${OK}X: a\nContent-Length: 2\r\nY: b\r\n\nhi`, 'X: a|Y: b'],
    ['a length twice', `${OK}Content-Length: 2\r\ncontent-length: 2\r\nX: a\r\n\r\nhi`, 'X: a'],
    ['a length as a list', `${OK}Content-Length: 2, 2\r\nX: a\r\n\r\nhi`, 'X: a'],
    ['a space before the colon', `${OK}Server : x\r\nContent-Length: 2\r\n\r\nhi`, 'Server: x'],
    ['folded lines', `${OK}X: a\r\n  b\r\n\tc\r\nContent-Length: 2\r\n\r\nhi`, 'X: a b c'],
    [
      'a value that begins in the next line',
      `${OK}X:\r\n a\r\nContent-Length: 2\r\n\r\nhi`,
      'X: a',
    ],
    ['CR within a value', `${OK}X: a\rb\r\nContent-Length: 2\r\n\r\nhi`, 'X: a b'],
  ])('with %s', async (_what, answer, fields) => {
    const gateway = await saying(answer)
    expect(await ask(gateway)).toBe(`200 OK|Content-Length: 2|${fields}|hi`)
  })

  test('in pieces of any size', async () => {
    const answer = 'HTTP/1.1 200 OK\nServer : x\r\nX: a\n b\nContent-Length: 2\r\n\nhi'
    const target = await startRawTarget((socket) => {
      void (async () => {
        for (const byte of answer) await new Promise((resolve) => socket.write(byte, resolve))
        socket.end()
      })()
    })
    closing.push(() => target.close())
    const gateway = await behind(target.url)
    expect(await ask(gateway)).toBe('200 OK|Content-Length: 2|Server: x|X: a b|hi')
  })

  test('with status 600, which becomes 500 on HTTP/2', async () => {
    const gateway = await saying('HTTP/1.1 600 Odd\r\nContent-Length: 2\r\n\r\nhi')
    expect(await ask(gateway)).toMatch(/^600 /)
    expect(await viaHttp2(gateway)).toMatchObject({ status: 500, body: 'hi' })
  })
})

async function viaHttp2(gateway: OneWorker, headers = {}): Promise<Http2Response> {
  const session = await connectHttp2(gateway.url)
  closing.push(() => session.destroy())
  return fetchHttp2(session, { ':path': '/', ':authority': 'x', ...headers })
}

describe('an unparsable response', () => {
  const BAD = `${OK}Fine: 1\r\nSet-Cookie: session=secret\x01\r\n\r\n`

  test('gets 502, and the log names its line without the value', async () => {
    const gateway = await saying(BAD)
    expect(await ask(gateway)).toMatch(/^502 /)
    const reports = reportUpstreams(gateway.upstreams.all(), performance.now())
    const reason = reports[0]?.targets[0]?.lastBadAnswer?.reason ?? ''
    expect(reason).toMatch(/control character.*line 3, "Set-Cookie"$/)
    expect(targetSeries(reports)).toMatch(
      /target_bad_answer_age_seconds\{.*reason=".*line 3, \\"Set-Cookie\\""\} /,
    )
  })

  test.each([
    ['two lengths', `${OK}Content-Length: 2\r\nContent-Length: 3\r\n\r\nhi`],
    ['a folded length', `${OK}Content-Length: 1\r\n 2\r\n\r\nhi`],
    ['a folded coding', `${OK}Transfer-Encoding:\r\n chunked\r\n\r\n0\r\n\r\n`],
    ['a space before the first field', `${OK} X: a\r\nContent-Length: 2\r\n\r\nhi`],
    ['a line without a colon', `${OK}What is this\r\nContent-Length: 2\r\n\r\nhi`],
    ['a status of two digits', 'HTTP/1.1 20 OK\r\nContent-Length: 2\r\n\r\nhi'],
  ])('%s: 502', async (_what, answer) => {
    expect(await ask(await saying(answer))).toMatch(/^502 /)
  })

  test('includes every deviation if the upstream is strict', async () => {
    const gateway = await saying(`${OK}Server : x\r\nContent-Length: 2\r\n\r\nhi`, { strict: true })
    expect(await ask(gateway)).toMatch(/^502 /)
  })
})

/** The Set-Cookie fields that a client receives. */
async function cookiesAt(gateway: OneWorker, client: 'http1' | 'http2'): Promise<unknown> {
  if (client === 'http1') {
    const answer = await sendRaw(gateway.port, `${GET}\r\n`)
    return Array.from(answer.matchAll(/^set-cookie: (.*)\r$/gim), ([, value]) => value)
  }
  const settings = { maxHeaderListSize: 1_000_000 }
  const session = connect(gateway.url, { maxHeaderListPairs: 2_000, settings })
  closing.push(() => session.destroy())
  const { headers } = await responseOf(session.request({ ':path': '/' }, { endStream: true }))
  return headers['set-cookie']
}

describe('a large head', () => {
  const cookies = Array.from({ length: 150 }, (_, i) => `c${i}=${'x'.repeat(270)}`)

  test.each([
    ['http1', 'http1'],
    ['http1', 'http2'],
    ['http2', 'http1'],
    ['http2', 'http2'],
  ] as const)('passes from a target of %s to a client of %s', async (protocol, client) => {
    const target =
      protocol === 'http1'
        ? await startTarget((_request, response) => {
            response.writeHead(200, { 'set-cookie': cookies })
            response.end()
          })
        : await startHttp2Target(
            (stream) => {
              stream.respond({ ':status': 200, 'set-cookie': cookies })
              stream.end()
            },
            { maxSendHeaderBlockLength: 1_000_000 },
          )
    closing.push(() => target.close())
    const gateway = await behind(target.url, { protocol })
    expect(await cookiesAt(gateway, client)).toEqual(cookies)
  })

  test("beyond the upstream's limit gets 502", async () => {
    const gateway = await saying(`${OK}X: ${'x'.repeat(5_000)}\r\n\r\n`, { headBytesMax: 4_096 })
    expect(await ask(gateway)).toMatch(/^502 /)
  })
})

test('a 304 has no length', async () => {
  const gateway = await saying(
    'HTTP/1.1 304 Not Modified\r\nContent-Length: 5\r\nETag: "a"\r\n\r\n',
  )
  expect(await ask(gateway)).toBe('304 Not Modified|ETag: "a"|')
  expect((await viaHttp2(gateway)).headers['content-length']).toBeUndefined()
})

describe('early hints', () => {
  const HINTS =
    'HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi'

  test('reach only HTTP/2 clients', async () => {
    const gateway = await saying(HINTS)
    expect(await ask(gateway)).toBe('200 OK|Content-Length: 2|hi')
    expect((await viaHttp2(gateway)).informed).toMatchObject([{ ':status': 103 }])
  })

  test('and reach all clients if the upstream says so', async () => {
    expect(await ask(await saying(HINTS, { earlyHints: 'all' }))).toMatch(/^103 /)
  })
})

test('trailers reach HTTP/1.1 clients that accept them, and their announcement reaches all', async () => {
  const gateway = await saying(
    `${OK}Trailer: X-Sum\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\nX-Sum: 1\r\n\r\n`,
  )
  expect(await sendRaw(gateway.port, `${GET}\r\n`)).toMatch(/Trailer: X-Sum\r\n[^]*\r\n0\r\n\r\n$/)
  expect(await sendRaw(gateway.port, `${GET}TE: trailers\r\n\r\n`)).toMatch(
    /\r\n0\r\nX-Sum: 1\r\n\r\n$/,
  )
})

test.each([
  [200, 2],
  [404, 12],
  [429, 14],
  [418, 2],
])('a gRPC call answered by a page with status %d ends with status %d', async (status, grpc) => {
  const target = await startHttp2Target((stream) => {
    stream.respond({ ':status': status, 'content-type': 'text/html' })
    stream.end('<h1>Hello</h1>')
  })
  closing.push(() => target.close())
  const gateway = await behind(target.url, { protocol: 'http2' })
  const head = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' }
  expect(await viaHttp2(gateway, head)).toMatchObject({
    status: 200,
    headers: {
      'grpc-status': String(grpc),
      'grpc-message': `UPSTREAM_BAD_RESPONSE: the target responded with ${status}, which is not a gRPC response`,
    },
    body: '',
  })
})

describe('a request', () => {
  test('keeps an empty query, and has no Via if the upstream disables it', async () => {
    const target = await startTarget((_request, response) => response.end('ok'))
    closing.push(() => target.close())
    const gateway = await behind(target.url, { via: false })
    await sendRaw(
      gateway.port,
      'GET /x? HTTP/1.1\r\nHost: x\r\nVia: 1.1 a\r\nConnection: close\r\n\r\n',
    )
    await sendRaw(gateway.port, 'GET /x HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n')
    expect(target.requests.map(({ url }) => url)).toEqual(['/x?', '/x'])
    expect(target.requests[0]?.headers.via).toBeUndefined()
  })

  test('with TRACE gets 405, whatever the routes say', async () => {
    const gateway = await saying(`${OK}\r\n`)
    const answer = await sendRaw(
      gateway.port,
      'TRACE / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n',
    )
    expect(answer).toMatch(/^HTTP\/1.1 405 [^]*\r\nAllow: GET, /)
  })

  test('with whitespace around a value works on HTTP/2 as on HTTP/1.1', async () => {
    const target = await startTarget((_request, response) => response.end('ok'))
    closing.push(() => target.close())
    const gateway = await behind(target.url)
    const session = connect(gateway.url, { strictFieldWhitespaceValidation: false } as object)
    closing.push(() => session.destroy())
    const { status } = await responseOf(
      session.request({ ':path': '/', 'x-api-key': 'KEY ' }, { endStream: true }),
    )
    expect(status).toBe(200)
    expect(target.requests[0]?.headers['x-api-key']).toBe('KEY')
  })
})

test('every response has the request id that the target received, or its own', async () => {
  const target = await startTarget((request, response) => {
    if (request.url === '/own') response.setHeader('X-Request-Id', 'mine')
    response.end()
  })
  closing.push(() => target.close())
  const gateway = await behind(target.url)
  const answer = await fetch(gateway.url)
  expect(answer.headers.get('x-request-id')).toBe(target.requests[0]?.headers['x-request-id'])
  expect((await fetch(`${gateway.url}/own`)).headers.get('x-request-id')).toBe('mine')
})
