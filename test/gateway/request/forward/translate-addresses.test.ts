// Goal: clients never see an address of a target that they cannot call. Method: one worker, and a raw target that sends the
// headers of each row. The test is a trusted proxy, so it can say whether the client uses https.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { connectHttp2, fetchHttp2 } from '../../support/http2-client.ts'
import { startImpatientWorker, type OneWorker } from '../../support/one-worker.ts'
import { openRaw, readUntil, sendRaw } from '../../support/raw-client.ts'
import { startRawTarget, type TestTarget } from '../../support/target.ts'
import { normalizedMs, processorMs } from '#test/processor-time.ts'

type Route = ApiSpec['routes'][number]

let target: TestTarget
let gateway: OneWorker
/** Status and header lines of the next responses. */
let response = ''
/** Requests as the target got them. */
const heads: string[] = []

beforeAll(async () => {
  target = await startRawTarget((socket, data) => {
    heads.push(data.toString('latin1'))
    socket.write(`HTTP/1.1 ${response.replaceAll('TARGET', target.authority)}\r\n\r\n`)
  })
  const trusted = { networks: ['127.0.0.0/8'], field: 'x-forwarded-for' } as const
  gateway = await startImpatientWorker({ trusted })
})

afterAll(async () => {
  await gateway.stop()
  await target.close()
})

const FRONT: Route = { path: '/front/', rewrite: { prefix: '/back/' } }
const APP: Route = { path: '/app/', rewrite: { prefix: '/' } }
const NAMED: Partial<UpstreamSpec> = { hostHeader: 'target.internal:8080' }

function serve(route: Route, upstream: Partial<UpstreamSpec>): void {
  const targets = [{ url: target.url }, { url: 'http://10.0.0.7' }]
  // Only the first target gets requests.
  const spec = { targets: [targets[0], { ...targets[1], weight: 0 }], ...upstream } as UpstreamSpec
  gateway.adopt({ kind: 'Api', name: 'a', spec: { routes: [route], upstream: spec } })
}

type Asked = {
  readonly route?: Route
  readonly upstream?: Partial<UpstreamSpec>
  /** How the client calls the gateway. */
  readonly url?: string
  readonly method?: string
}

/** Returns the value of a header that the client gets when the target sends `line`. */
async function received(line: string, asked: Asked = {}): Promise<string | undefined> {
  const { route = FRONT, upstream = NAMED, url = 'https://api.example/front/y', method } = asked
  serve(route, upstream)
  response = `302 Found\r\nContent-Length: 0\r\n${line}`
  const { protocol, host, pathname, search } = new URL(url)
  const head =
    `${method ?? 'GET'} ${pathname}${search} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n` +
    `X-Forwarded-Proto: ${protocol.slice(0, -1)}\r\n\r\n`
  const text = Buffer.from(await sendRaw(gateway.port, head), 'latin1').toString()
  const name = line.slice(0, line.indexOf(':'))
  return text
    .split('\r\n')
    .find((each) => each.startsWith(`${name}:`))
    ?.slice(name.length + 2)
}

// The first rows are those that other gateways get wrong.
test.each([
  ['Set-Cookie: sid=1; Path=/back/', 'sid=1; Path=/front/'],
  ['Location: http://target.internal:8080/back/x', 'https://api.example/front/x'],
  ['Location: /backyard', '/backyard'],
  [
    'Location: https://id.example/login?to=http://target.internal:8080/back/x',
    'https://id.example/login?to=http://target.internal:8080/back/x',
  ],
  ['Location: /back/7', '/front/7'],
  ['Location: next?page=2', 'next?page=2'],
  // Every name of the targets, and nothing else.
  ['Location: http://TARGET/back/x?a=/back/#b', 'https://api.example/front/x?a=/back/#b'],
  ['Location: http://10.0.0.7/back/x', 'https://api.example/front/x'],
  ['Location: http://10.0.0.7:80/back/x', 'https://api.example/front/x'],
  ['Location: http://10.0.0.7:81/back/x', 'http://10.0.0.7:81/back/x'],
  ['Location: http://target.internal.evil.example/', 'http://target.internal.evil.example/'],
  [
    'Location: http://target.internal:8080@evil.example/',
    'http://target.internal:8080@evil.example/',
  ],
  ['Location: HTTP://Target.Internal:8080/back/x', 'https://api.example/front/x'],
  ['Location: //target.internal:8080/back/x', 'https://api.example/front/x'],
  ['Location: http://target.internal:8080', 'https://api.example'],
  ['Location: http://target.internal:8080?x', 'https://api.example?x'],
  ['Location: http://target.internal:8080/other', 'https://api.example/other'],
  ['Content-Location: http://target.internal:8080/back/x', 'https://api.example/front/x'],
  ['location: /back/x%2F%20', '/front/x%2F%20'],
  // Many frameworks build addresses from X-Forwarded-Host.
  ['Location: https://api.example/back/x', 'https://api.example/front/x'],
  ['Location: http://api.example/back/x', 'https://api.example/front/x'],
  ['Location: ', ''],
  ['Location: mailto:a@target.internal:8080', 'mailto:a@target.internal:8080'],
  ['Link: </back/x>', '</front/x>'],
  ['Operation-Location: http://TARGET/back/x', 'https://api.example/front/x'],
  ['HX-Redirect: /back/x', '/front/x'],
  ['HX-Push-Url: false', 'false'],
  ['Use-As-Dictionary: id="/back/", match="/back/*.js"', 'id="/back/", match="/front/*.js"'],
  ['Upload-Concat: final;/back/a /back/b', 'final;/front/a /front/b'],
  // Cookies. Browsers refuse `__Host-` with another path than `/`.
  ['Set-Cookie: a=/back/; path=/back; HttpOnly', 'a=/back/; path=/front; HttpOnly'],
  ['Set-Cookie: a=1; Path=/', 'a=1; Path=/'],
  ['Set-Cookie: a=1; Domain=target.internal', 'a=1; Domain=api.example'],
  ['Set-Cookie: a=1; Domain=.internal; Secure', 'a=1; Domain=api.example; Secure'],
  ['Set-Cookie: a=1; Domain=example', 'a=1; Domain=example'],
  ['Set-Cookie: a=1; Domain=other.example', 'a=1; Domain=other.example'],
  ['Set-Cookie: __Host-a=1; Path=/; Secure', '__Host-a=1; Path=/; Secure'],
])('%s arrives as %s', async (line, expected) => {
  expect(await received(line)).toBe(expected)
})

test.each<[string, string, Asked]>([
  // The target uses the same path as the client: nothing is translated twice.
  [
    'Location: /back/api/x',
    '/back/api/x',
    {
      route: { path: '/back/api/', rewrite: { prefix: '/back/' } },
      url: 'https://api.example/back/api/y',
    },
  ],
  // A key of the client is never written into a response.
  ['Location: /back/x', '/front/x', { url: 'https://api.example/front/y?api_key=secret' }],
  // Without `prefix`, the path stays.
  [
    'Location: http://target.internal:8080/back/x',
    'https://api.example/back/x',
    { route: { path: '/', rewrite: { regex: '^/front', to: '/back' } } },
  ],
  [
    'Location: /back/x',
    '/front/x',
    {
      route: {
        path: '^/front/(?i:y)',
        match: 'regex',
        rewrite: { regex: '^/front/', to: '/back/' },
      },
    },
  ],
  ['Set-Cookie: a=1; Path=/back', 'a=1; Path=/back', { route: { path: '/' } }],
  [
    'Set-Cookie: a=1; Path=/',
    'a=1; Path=/front',
    { route: { path: '/front/', rewrite: { prefix: '/' } } },
  ],
  [
    'Set-Cookie: __Host-a=1; Path=/',
    '__Host-a=1; Path=/',
    { route: { path: '/front/', rewrite: { prefix: '/' } } },
  ],
  // Removing a prefix must not produce the address of another host.
  [
    'Location: /v2//evil.example/',
    'https://api.example//evil.example/',
    { route: { path: '/', rewrite: { prefix: '/v2' } } },
  ],
  [
    String.raw`Location: /v2/\evil.example/`,
    String.raw`https://api.example/\evil.example/`,
    { route: { path: '/', rewrite: { prefix: '/v2' } } },
  ],
  // The target got the client's Host.
  ['Location: http://api.example/back/x', 'https://api.example/front/x', { upstream: {} }],
  ['Location: http://api.example:PORT/back/x', 'https://api.example/front/x', { upstream: {} }],
  [
    'Location: http://api.example:8443/back/x',
    'https://api.example:8443/front/x',
    { upstream: {}, url: 'https://api.example:8443/front/y' },
  ],
  // Only a target on loopback is localhost.
  ['Location: http://localhost:PORT/back/x', 'https://api.example/front/x', {}],
  ['Location: http://localhost:1/back/x', 'http://localhost:1/back/x', {}],
  ['Set-Cookie: a=1', 'a=1; Path=/app', { route: APP, url: 'https://api.example/app' }],
  ['Set-Cookie: a=1', 'a=1', { route: APP, url: 'https://api.example/app/x' }],
  // A redirect to https is kept, or the client would loop.
  [
    'Location: https://api.example/back/x',
    'https://api.example/front/x',
    { upstream: {}, url: 'http://api.example/front/y' },
  ],
  [
    'Location: https://target.internal:8080/back/y?a=1',
    'https://api.example/front/y?a=1',
    { url: 'http://api.example/front/y?a=1' },
  ],
  [
    'Location: https://target.internal:8080/back/x',
    'http://api.example/front/x',
    { url: 'http://api.example/front/y' },
  ],
  // Nothing changes with `keep`.
  [
    'Location: http://target.internal:8080/back/x',
    'http://target.internal:8080/back/x',
    { upstream: { ...NAMED, redirects: 'keep' } },
  ],
  ['Set-Cookie: a=1; Path=/back/', 'a=1; Path=/back/', { upstream: { redirects: 'keep' } }],
  // Only whole addresses change with `absolute`.
  [
    'Location: http://target.internal:8080/back/x',
    'https://api.example/front/x',
    { upstream: { ...NAMED, redirects: 'absolute' } },
  ],
  ['Location: /back/x', '/back/x', { upstream: { ...NAMED, redirects: 'absolute' } }],
  ['Set-Cookie: a=1; Path=/back/', 'a=1; Path=/back/', { upstream: { redirects: 'absolute' } }],
])('%s arrives as %s for %j', async (line, expected, asked) => {
  const port = new URL(target.url).port
  expect(await received(line.replace('PORT', port), asked)).toBe(expected)
})

describe('in addition to plain redirects', () => {
  test('each of several cookies is translated, and the rest of the head is unchanged', async () => {
    serve(FRONT, NAMED)
    response =
      '201 Created\r\nContent-Length: 0\r\nSet-Cookie: a=1; Path=/back/\r\nX-At: /back/\r\nSet-Cookie: b=2; Path=/back/x\r\nLocation: /back/7'
    const head = await sendRaw(
      gateway.port,
      'POST /front/ HTTP/1.1\r\nHost: api.example\r\nContent-Length: 0\r\nConnection: close\r\n\r\n',
    )
    expect(head.split('\r\n').slice(1, 6)).toEqual([
      'Content-Length: 0',
      'Set-Cookie: a=1; Path=/front/',
      'X-At: /back/',
      'Set-Cookie: b=2; Path=/front/x',
      'Location: /front/7',
    ])
  })

  test('the result is the same over HTTP/2', async () => {
    serve(FRONT, NAMED)
    response =
      '302 Found\r\nContent-Length: 0\r\nSet-Cookie: a=1; Path=/back/\r\nLocation: http://target.internal:8080/back/x'
    const session = await connectHttp2(gateway.url)
    const { headers } = await fetchHttp2(session, {
      ':path': '/front/y',
      ':authority': 'api.example',
    })
    session.destroy()
    expect(headers).toMatchObject({
      location: 'http://api.example/front/x',
      'set-cookie': ['a=1; Path=/front/'],
    })
  })

  test('a cookie of a WebSocket handshake is translated', async () => {
    serve(FRONT, NAMED)
    response =
      '101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSet-Cookie: a=1; Path=/back/'
    const client = await openRaw(gateway.port)
    client.write(
      'GET /front/ws HTTP/1.1\r\nHost: api.example\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n',
    )
    const head = await readUntil(client, (text) => text.includes('\r\n\r\n'))
    client.destroy()
    expect(head).toContain('\r\nSet-Cookie: a=1; Path=/front/\r\n')
  })

  test('a long value full of spaces is processed quickly', async () => {
    const spaces = ' '.repeat(100_000)
    const ms = await processorMs(() =>
      received(`Set-Cookie: a=1; path${spaces}x;${spaces}domain${spaces}=${spaces}`),
    )
    expect(normalizedMs(ms)).toBeLessThan(500)
  })
})

const OK = '200 OK\r\nContent-Length: 0'

function send(line: string, ...headers: readonly string[]): Promise<string> {
  const head = [`${line} HTTP/1.1`, 'Host: api.example', 'Connection: close', ...headers]
  return sendRaw(gateway.port, `${head.join('\r\n')}\r\n\r\n`)
}

describe('below a stripped prefix', () => {
  test.each<[string, string, string | undefined, Partial<UpstreamSpec>]>([
    ['GET /app?a=1', 'text/html', '/app/?a=1', {}],
    ['GET /app/', 'text/html', undefined, {}],
    ['GET /app/app', 'text/html', undefined, {}],
    ['GET /app', '*/*', undefined, {}],
    ['POST /app', 'text/html', undefined, {}],
    ['GET /app', 'text/html', undefined, { redirects: 'keep' }],
  ])('%s for %s is redirected to %s with %j', async (line, type, location, upstream) => {
    serve(APP, upstream)
    response = OK
    expect(/Location: (.*)/.exec(await send(line, `Accept: ${type}`))?.[1]).toBe(location)
  })

  test.each<[string, string[], string | undefined, Asked]>([
    ['/app/x', [], '/app', {}],
    ['/app', [], '/app', {}],
    ['/%61pp/x', [], '/app', {}],
    ['/app/x', ['X-Forwarded-Prefix: /outer/'], '/outer/app', {}],
    ['/app/x', ['X-Forwarded-Prefix: //other.example'], '/app', {}],
    ['/api/v1/x', [], '/api', { route: { path: '/api/v1', rewrite: { prefix: '/v1' } } }],
    ['/front/x', [], undefined, { route: FRONT }],
    ['/app/x', [], undefined, { route: { ...APP, match: 'text-prefix' } }],
    ['/app/x', [], undefined, { upstream: { redirects: 'keep' } }],
  ])('%s with %j has X-Forwarded-Prefix %s for %j', async (path, headers, prefix, asked) => {
    serve(asked.route ?? APP, asked.upstream ?? {})
    response = OK
    await send(`GET ${path}`, ...headers)
    expect(
      heads
        .at(-1)
        ?.match(/(?<=X-Forwarded-Prefix: ).*/g)
        ?.join(),
    ).toBe(prefix)
  })

  test('the prefixes of an API and an internal one add up, and are not added to a URL twice', async () => {
    const upstream = { targets: [{ url: target.url }] }
    const routes = [{ path: '/outer', rewrite: { prefix: '/' } }]
    gateway.adopt(
      { kind: 'Api', name: 'inner', spec: { internal: true, routes: [APP], upstream } },
      { kind: 'Api', name: 'a', spec: { routes, upstream: { api: 'inner' } } },
    )
    response = `${OK}\r\nLocation: /outer/app/y`
    expect(await send('GET /outer/app/x')).toContain('Location: /outer/app/y\r\n')
    expect(heads.at(-1)).toContain('X-Forwarded-Prefix: /outer/app\r\n')
    expect(await send('GET /outer/app', 'Accept: text/html')).toContain('Location: /outer/app/\r\n')
  })

  test.each([
    [
      'Upload-Concat: final;http://api.example/app/a /app/b /other/c',
      'final;http://api.example/a /b /other/c',
    ],
    ['If: <http://api.example/app/a> (<urn:uuid:1>)', '<http://api.example/a> (<urn:uuid:1>)'],
  ])('%s reaches the target as %s', async (line, expected) => {
    serve(APP, {})
    response = OK
    await send('POST /app/', line)
    expect(heads.at(-1)).toContain(`: ${expected}\r\n`)
  })

  test('interim responses are translated, and a client of resumable uploads gets its 104', async () => {
    serve(APP, {})
    response = `104 Upload\r\nLocation: http://TARGET/7\r\n\r\nHTTP/1.1 ${OK}`
    expect(await send('POST /app/')).toMatch(/^HTTP\/1.1 200/)
    expect(await send('POST /app/', 'Upload-Draft-Interop-Version: 6')).toContain(
      'Location: http://api.example/app/7\r\n',
    )
    serve(APP, { earlyHints: 'all' })
    response = `103 Early Hints\r\nLink: </a.css>\r\n\r\nHTTP/1.1 ${OK}`
    expect(await send('GET /app/')).toContain('Link: </app/a.css>\r\n')
  })
})
