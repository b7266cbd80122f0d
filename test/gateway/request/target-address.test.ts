// Goal: targets get the address and method that a route specifies, and every unedited byte as the client sent it. Method: one worker
// and a raw target that records the heads. Each row has its own API, distinguished by its host.
// @module-tag slow
import '../../kit/test-plugins.ts'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { connectHttp2, fetchHttp2 } from '../support/http2-client.ts'
import { startOneWorker, type OneWorker } from '../support/one-worker.ts'
import { sendRaw } from '../support/raw-client.ts'
import { startRawTarget, type TestTarget } from '../support/target.ts'
import { normalizedMs, processorMs } from '../../processor-time.ts'

type Route = ApiSpec['routes'][number]

const KEY = 'paths-test-key-of-24-letters'
const reached: string[] = []
let target: TestTarget
let gateway: OneWorker

beforeAll(async () => {
  target = await startRawTarget((socket, data) => {
    reached.push(data.toString('latin1'))
    socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok')
  })
  const keys = [{ name: 'k', hash: hashApiKey(KEY) }]
  gateway = await startOneWorker({ kind: 'Consumer', name: 'ada', spec: { credentials: { keys } } })
})

afterAll(async () => {
  await gateway.stop()
  await target.close()
})

/** Sends one request to an API with this route. Returns the response and the head that the target got. */
async function ask(
  route: Route,
  request: string,
  ...fields: readonly string[]
): Promise<{ readonly response: string; readonly head: string | undefined }> {
  const spec = {
    hosts: ['a.example'],
    routes: [route],
    upstream: { targets: [{ url: target.url }] },
  }
  const parsed = parseDefinition({ kind: 'Api', name: 'a', spec })
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
  gateway.adopt(parsed.value)
  reached.length = 0
  const head = [`${request} HTTP/1.1`, 'Host: a.example', 'Connection: close', ...fields, '', '']
  const response = await sendRaw(gateway.port, Buffer.from(head.join('\r\n')))
  return { response, head: reached[0] }
}

const KEYED = { 'test-key': { query: 'api_key' } }

// The first rows are those that other gateways get wrong.
const CASES: readonly (readonly [Route, string, string])[] = [
  [{ path: '/api/', rewrite: { prefix: '/' } }, '/api//files/x', '//files/x'],
  [
    { path: '/users/{id}', match: 'template', rewrite: { to: '/u?id={{path.id}}' } },
    '/users/a%26admin=1',
    '/u?id=a%26admin%3D1',
  ],
  [{ path: '/' }, '/files/a%2Fb', '/files/a%2Fb'],
  [
    { path: '/', rewrite: { query: { set: { v: '2' } } } },
    '/?v=1&q=a+b%20c&v=9&x',
    '/?v=2&q=a+b%20c&x',
  ],
  [{ path: '/', plugins: KEYED }, `/?a=1&api_key=${KEY}&xapi_key=2&b`, '/?a=1&xapi_key=2&b'],
  [{ path: '/api', rewrite: { prefix: '/' } }, '/api?x=1', '/?x=1'],
  [
    { path: '/', rewrite: { regex: String.raw`^/old/(\w+)`, to: '/new/$1' } },
    '/old/a?next=/old/b',
    '/new/a?next=/old/b',
  ],
  [{ path: '/' }, '/x?', '/x?'],
  [{ path: '/' }, '/café', '/caf%C3%A9'],
  // Expressions see decoded letters, and targets get the client's bytes.
  [
    { path: '/', rewrite: { regex: '^/old/([a-z]+)/(.*)$', to: '/$2/$1' } },
    '/%6Fld/%61b/c%2Fd%C3%A9',
    '/c%2Fd%C3%A9/%61b',
  ],
  [{ path: '/', rewrite: { regex: '^/x(.{2})', to: '/$1/' } }, '/x%2Fab', '//%2Fab'],
  [
    { path: '/', rewrite: { regex: String.raw`\.php$`, to: '' } },
    '/a.php/b.php?c.php',
    '/a.php/b?c.php',
  ],
  [{ path: '/', rewrite: { regex: '^/api/', to: '' } }, '/api/x', '/x'],
  [{ path: '/', rewrite: { regex: '^/a(b)?', to: '/[$1]' } }, '/a', '/[]'],
  [{ path: '/', rewrite: { regex: '^/old', to: '/new?from=old' } }, '/other?x', '/other?x'],
  [{ path: '/', rewrite: { regex: '^/$', to: '/start' } }, '/', '/start'],
  // Names of a template path.
  [
    {
      path: '/f/{dir}/{rest*}',
      match: 'template',
      rewrite: { to: '/v2/{{path.rest}}/in/{{path.dir}}' },
    },
    '/%66/d%20e/a%2Fb//c',
    '/v2/a%2Fb//c/in/d%20e',
  ],
  [
    { path: '/f/{a}-{b}.json', match: 'template', rewrite: { to: '/{{path.b}}/{{path.a}}' } },
    '/f/x-%79-z.json',
    '/z/x-%79',
  ],
  // The parameters of `to` come first, and replace those of the client.
  [{ path: '/users/42', rewrite: { to: '/people?id=42' } }, '/users/42?x=1', '/people?id=42&x=1'],
  [
    { path: '/u/{id}', match: 'template', rewrite: { to: '/u?id={{path.id}}&all' } },
    '/u/7?id=8&%69d=9&all=0&x=',
    '/u?id=7&all&x=',
  ],
  [
    { path: '/', rewrite: { regex: '^/v/([^/]+)$', to: '/w?at=$1' } },
    '/v/a%26b+c;d',
    '/w?at=a%26b%2Bc%3Bd',
  ],
  [{ path: '/', rewrite: { to: '/a b%/é?c d=é' } }, '/x', '/a%20b%25/%C3%A9?c%20d=%C3%A9'],
  // Edits of the query.
  [{ path: '/', rewrite: { query: { remove: ['a b'] } } }, '/?a+b=1&a%20b&ab=2', '/?ab=2'],
  [{ path: '/', rewrite: { query: { remove: ['a'] } } }, '/?a=1', '/'],
  [{ path: '/', rewrite: { query: { remove: ['a'] } } }, '/?', '/?'],
  [{ path: '/', rewrite: { query: { remove: ['a'] } } }, '/?&b&&', '/?&b&&'],
  [{ path: '/', rewrite: { query: { default: { size: '20', q: 'x' } } } }, '/?q=', '/?q=&size=20'],
  [
    { path: '/', rewrite: { prefix: '/v2', query: { set: { 'a&b': 'c=d +%41' } } } },
    '/x',
    '/v2/x?a%26b=c%3Dd%20%2B%2541',
  ],
  [
    { path: '/', rewrite: { query: { set: { from: '{{header.x-from}}', who: '{{query.me}}!' } } } },
    '/?from=client&me=1%262',
    '/?me=1%262&who=1%262!',
  ],
  [
    { path: '/', plugins: KEYED, rewrite: { query: { set: { by: '{{consumer.name}}' } } } },
    `/?api_key=${KEY}`,
    '/?by=ada',
  ],
]

test.each(CASES)('%j sends %s as %s', async (route, from, to) => {
  const { head } = await ask(route, `GET ${from}`)
  expect(head?.split('\r\n', 1)[0]).toBe(`GET ${to} HTTP/1.1`)
})

describe('values from the client', () => {
  const route = { path: '/', rewrite: { to: '/t/{{header.x-tenant}}/x?q={{query.q}}' } }

  test.each([
    ['a/b', '/t/a%2Fb/x'],
    ['a?b#c&d', '/t/a%3Fb%23c%26d/x'],
    ['Zoë 東', '/t/Zo%C3%AB%20%E6%9D%B1/x'],
    ['a HTTP/1.1', '/t/a%20HTTP%2F1.1/x'],
    ['%2e%2e', '/t/%252e%252e/x'],
  ])('%s cannot escape its position in the address', async (value, to) => {
    const { head } = await ask(route, 'GET /', `X-Tenant: ${value}`)
    expect(head?.split('\r\n', 1)[0]).toBe(`GET ${to} HTTP/1.1`)
  })

  test('a line break in a value stays encoded', async () => {
    const { head } = await ask(route, 'GET /?q=x%0d%0aX-Evil:%201', 'X-Tenant: a')
    expect(head?.split('\r\n', 1)[0]).toBe('GET /t/a/x?q=x%0D%0AX-Evil%3A%201 HTTP/1.1')
  })

  test.each([
    ['..', 'a dot segment'],
    ['.', 'a dot segment'],
    ['', 'a value that the target URL needs'],
  ])('%j in a path is refused', async (value, reason) => {
    const { response, head } = await ask(route, 'GET /', `X-Tenant: ${value}`)
    expect(response).toMatch(/^HTTP\/1.1 400 /)
    expect(response).toContain(reason)
    expect(head).toBeUndefined()
  })
})

test.each([
  [{ path: '/api', match: 'text-prefix', rewrite: { prefix: '/v1/' } }, '/api../admin'],
  [{ path: '/api', match: 'text-prefix', rewrite: { prefix: '/' } }, '/api%2E%2e/admin'],
  [{ path: '^/v[0-9]', match: 'regex', rewrite: { prefix: '/x/' } }, '/v1../admin'],
  [{ path: '/', rewrite: { regex: 'x', to: '' } }, '/.x./admin'],
] satisfies (readonly [Route, string])[])(
  'a new path never climbs out of its prefix: %j with %s',
  async (route, from) => {
    const { response, head } = await ask(route, `GET ${from}`)
    expect(response).toMatch(/^HTTP\/1.1 400 /)
    expect(head).toBeUndefined()
  },
)

test('an address that becomes too long gets 414, however often it repeats a group', async () => {
  const route = { path: '/', rewrite: { regex: '^(.*)$', to: '/$1'.repeat(300) } }
  const { response, head } = await ask(route, `GET /${'a'.repeat(8_000)}`)
  expect(response).toMatch(/^HTTP\/1.1 414 /)
  expect(head).toBeUndefined()
})

test.each([
  { path: '/', rewrite: { regex: '^((.*)(.*)){70}[^b]$', to: '/$1' } },
  { path: '^/((.*)(.*)){400}[^b]', match: 'regex', rewrite: { prefix: '/' } },
] satisfies Route[])(
  'a path that would be slow to match with %j gets 414 immediately',
  async (route) => {
    await ask(route, 'GET /a')
    const ms = await processorMs(async () => {
      const { response } = await ask(route, `GET /${'a'.repeat(8_000)}`)
      expect(response).toMatch(/^HTTP\/1.1 414 /)
    })
    expect(normalizedMs(ms)).toBeLessThan(300)
    expect((await ask(route, `GET /${'a'.repeat(490)}`)).head).toBeDefined()
  },
)

describe('another method', () => {
  const post: Route = { path: '/', rewrite: { method: 'POST' } }

  test('a GET without a body becomes a POST of length 0', async () => {
    const { head } = await ask(post, 'GET /x')
    expect(head).toMatch(/^POST \/x HTTP\/1.1\r\n/)
    expect(head?.match(/^content-length:.*$/gim)).toEqual(['Content-Length: 0'])
  })

  test('a WebSocket handshake stays a GET, and a HEAD stays one where the target gets GET', async () => {
    const upgrade = ['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13']
    const { head } = await ask(post, 'GET /x', ...upgrade)
    expect(head).toMatch(/^GET \/x HTTP\/1.1\r\n/)
    const kept = await ask({ path: '/', rewrite: { method: 'GET' } }, 'HEAD /x')
    expect(kept.head).toMatch(/^HEAD \/x HTTP\/1.1\r\n/)
    const bodyless = await ask(post, 'HEAD /x')
    expect(bodyless.head).toMatch(/^POST \/x HTTP\/1.1\r\n/)
    expect(bodyless.response).toMatch(/\r\nContent-Length: 2\r\n[^]*\r\n\r\n$/)
  })

  test('a GET that the target gets as a POST is not sent again', async () => {
    let count = 0
    const broken = await startRawTarget((socket) => {
      count += 1
      socket.destroy()
    })
    const upstream = { targets: [{ url: broken.url }], retries: { attempts: 3 } }
    const { response } = await ask({ ...post, upstream }, 'GET /x')
    await broken.close()
    expect(response).toMatch(/^HTTP\/1.1 502 /)
    expect(count).toBe(1)
  })

  test('over HTTP/2 the target gets the same address and method', async () => {
    await ask(
      { path: '/u/{id}', match: 'template', rewrite: { to: '/u?id={{path.id}}', method: 'PUT' } },
      'GET /u/1',
    )
    const session = await connectHttp2(gateway.url)
    reached.length = 0
    const answer = await fetchHttp2(session, { ':path': '/u/a%26b?x', ':authority': 'a.example' })
    session.destroy()
    expect(answer.status).toBe(200)
    expect(reached[0]).toMatch(/^PUT \/u\?id=a%26b&x HTTP\/1.1\r\n/)
  })
})
