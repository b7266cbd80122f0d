// Goal: the gateway responds itself, and no client can make a fixed response contain something else, or a redirect lead to another host.
import { afterEach, expect, describe, test } from 'vitest'
import {
  consumer,
  stopAll,
  testGateway,
  testPlugin,
  withKey,
  type TestGateway,
} from 'raftway/testing'
import plugin from './plugin.ts'
import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import { schema, type ReplyOptions } from './options.ts'
import { connectHttp2, fetchHttp2 } from '#test/gateway/support/http2-client.ts'

afterEach(stopAll)

const KEY = 'reply-test-key-of-24-letters'

/** A worker with one API that has no upstream. */
function alone(spec: Partial<ApiSpec>): Promise<TestGateway> {
  return testGateway({ api: { upstream: undefined, ...spec } })
}

function redirecting(redirect: string, route: RouteSpec = { path: '/' }): Promise<TestGateway> {
  return alone({ plugins: { reply: { redirect } }, routes: [route] })
}

function locationIn(head: string): string | undefined {
  return /^location: (.*)\r$/im.exec(head)?.[1]
}

describe('a fixed response', () => {
  test('needs no upstream, and HEAD gets its length without the body', async () => {
    const gateway = await alone({ plugins: { reply: { status: 200, body: 'x' } } })
    const get = await gateway.get()
    expect([get.status, get.body]).toEqual([200, 'x'])
    const head = await gateway.send('HEAD / HTTP/1.1\r\n')
    expect([head.status, head.body]).toEqual([200, ''])
    expect(head.head).toContain('Content-Length: 1\r\n')
  })

  test('comes after all checks', async () => {
    const reply = { status: 503, headers: { 'Retry-After': '3600' }, body: '<h1>Down</h1>' }
    await using gateway = await testPlugin(plugin, reply, {
      plugins: { 'key-auth': {} },
      definitions: [consumer('ada', withKey(KEY))],
    })
    expect((await gateway.get()).status).toBe(401)
    const { status, head, body } = await gateway.get(`X-Api-Key: ${KEY}`)
    expect([status, body]).toEqual([503, '<h1>Down</h1>'])
    expect(head).toContain('Retry-After: 3600\r\n')
    expect(head).toContain('Content-Type: text/html; charset=utf-8\r\n')
    expect(gateway.target.requests).toEqual([])
  })

  test('accepts a request body, and the connection stays open', async () => {
    const gateway = await alone({ plugins: { reply: { status: 201 } } })
    expect((await gateway.send('POST / HTTP/1.1\r\nContent-Length: 3\r\n', 'abc')).status).toBe(201)
  })

  test('works over HTTP/2, even while the request body is still being sent', async () => {
    const reply = { status: 503, headers: { 'Retry-After': '60' }, body: 'down' }
    const gateway = await alone({ plugins: { reply } })
    const session = await connectHttp2(gateway.url)
    const head = await fetchHttp2(session, { ':method': 'HEAD', ':path': '/' })
    expect(head).toMatchObject({ status: 503, body: '', headers: { 'content-length': '4' } })
    const upload = await fetchHttp2(
      session,
      { ':method': 'POST', ':path': '/' },
      'x'.repeat(500_000),
    )
    expect(upload).toMatchObject({ status: 503, body: 'down', headers: { 'retry-after': '60' } })
    const next = await fetchHttp2(session, { ':method': 'GET', ':path': '/' })
    session.close()
    expect(next.body).toBe('down')
  })

  test('follows the check of a body, and does not wait for other bodies', async () => {
    const validate = { body: { type: 'object', required: ['name'] } }
    const gateway = await alone({ plugins: { validate, reply: { status: 201 } } })
    const post = (body: string) =>
      gateway.send(
        `POST / HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n`,
        body,
      )
    expect((await post('{"name":"a"}')).status).toBe(201)
    expect((await post('{"nam":"a"}')).code).toBe('REQUEST_INVALID')
  })

  const hostile = encodeURIComponent(`"<b>'&,\n`)
  test.each([
    ['JSON', '{"q":"{{query.q}}","none":{{query.none}}}', '{"q":"\\"<b>\'&,\\n","none":null}'],
    ['JSON without quotes', '[{{query.q}}]', '["\\"<b>\'&,\\n"]'],
    ['HTML', '<p title="{{query.q}}">', '<p title="&quot;&lt;b&gt;&#39;&amp;,\n">'],
    [
      'XML',
      '<?xml version="1.0"?><a>{{query.q}}</a>',
      '<?xml version="1.0"?><a>&quot;&lt;b&gt;&#39;&amp;,\n</a>',
    ],
    ['plain text', 'you said {{query.q}}', `you said "<b>'&,\n`],
  ])('escapes values for %s', async (_type, body, expected) => {
    const gateway = await alone({ plugins: { reply: { body } } })
    expect((await gateway.send(`GET /?q=${hostile} HTTP/1.1\r\n`)).body).toBe(expected)
  })
})

test('a value that is used many times cannot fill the memory of a gateway', async () => {
  const gateway = await alone({ plugins: { reply: { body: '{{query.a}}'.repeat(5_000) } } })
  const { status } = await gateway.send(`GET /?a=${'x'.repeat(4_000)} HTTP/1.1\r\n`)
  expect(status).toBe(500)
})

describe('a redirect', () => {
  test('keeps the method unless it says otherwise', async () => {
    const gateway = await redirecting('/new')
    expect((await gateway.send('POST / HTTP/1.1\r\nContent-Length: 0\r\n')).status).toBe(307)
    const fixed = await alone({ plugins: { reply: { redirect: '/new', status: 308 } } })
    expect((await fixed.send('POST / HTTP/1.1\r\nContent-Length: 0\r\n')).status).toBe(308)
  })

  test('for a whole host keeps path and query unchanged', async () => {
    const gateway = await redirecting('https://new.example{{request.uri}}')
    const { head } = await gateway.send('GET /a%2Fb//c?x=%20&y=a+b HTTP/1.1\r\n')
    expect(locationIn(head)).toBe('https://new.example/a%2Fb//c?x=%20&y=a+b')
  })

  const one = { path: '/old/{to}', match: 'template' as const }
  const rest = { path: '/old/{to*}', match: 'template' as const }
  test.each([
    ['an encoded slash', one, '/old/%2Fevil.example', '/%2Fevil.example'],
    ['two encoded slashes', one, '/old/%2F%2Fevil.example', '/%2F%2Fevil.example'],
    ['an encoded backslash', one, '/old/%5Cevil.example', '/%5Cevil.example'],
    ['a backslash', one, '/old/\\evil.example', '/%5Cevil.example'],
    ['a slash', rest, '/old//evil.example', '/evil.example'],
    ['a slash and a backslash', rest, '/old//\\evil.example', '/%5Cevil.example'],
  ])('never leads to another host: %s', async (_what, route, path, location) => {
    const gateway = await redirecting('/{{path.to}}', route)
    const { status, head } = await gateway.send(`GET ${path} HTTP/1.1\r\n`)
    expect([status, locationIn(head)]).toEqual([307, location])
    expect(new URL(location, 'http://shop.example').host).toBe('shop.example')
  })

  test('keeps the path that the route rewrites, and the query', async () => {
    const route = { path: '/old/', rewrite: { regex: '^/old/(.*)$', to: '/new/$1?v=2' } }
    const gateway = await redirecting('https://new.example{{request.uri}}', route)
    const { head } = await gateway.send('GET /old/a%2Fb?c=d HTTP/1.1\r\n')
    expect(locationIn(head)).toBe('https://new.example/new/a%2Fb?v=2&c=d')
  })

  test('can name the scheme and host that the client called', async () => {
    const gateway = await redirecting('{{request.origin}}/new{{request.uri}}')
    const { head } = await gateway.send('GET /a?b=c HTTP/1.1\r\n')
    expect(locationIn(head)).toMatch(/^http:\/\/[^/]+\/new\/a\?b=c$/)
  })

  test('percent-encodes other values', async () => {
    const gateway = await redirecting('/find?q={{query.q}}')
    const { head } = await gateway.send('GET /?q=a%26b%0d%0aX-Evil:1 HTTP/1.1\r\n')
    expect(locationIn(head)).toBe('/find?q=a%26b%0D%0AX-Evil%3A1')
  })
})

describe('a mock', () => {
  const openapi = JSON.stringify({
    openapi: '3.1.0',
    info: { title: 'Pets', version: '1' },
    servers: [{ url: 'https://api.example/v1' }],
    paths: {
      '/pets/{id}': {
        get: {
          responses: {
            404: {
              description: 'none',
              content: { 'application/json': { example: { error: 'none' } } },
            },
            200: {
              description: 'a pet',
              headers: { 'X-Rate': { schema: { type: 'integer', examples: [7] } } },
              content: {
                'text/plain': { example: 'Rex' },
                'application/json': {
                  schema: { $ref: '#/components/schemas/Pet' },
                  examples: { rex: { value: { id: 1, name: 'Rex' } }, ada: { value: { id: 2 } } },
                },
              },
            },
          },
        },
        put: {
          responses: {
            200: {
              content: { 'application/json': { schema: { $ref: '#/components/schemas/Pet' } } },
            },
          },
        },
        delete: { responses: { 204: { description: 'gone' } } },
      },
    },
    components: {
      schemas: {
        Pet: {
          type: 'object',
          properties: {
            id: { type: 'integer', example: 5 },
            tags: { type: 'array', items: { enum: ['old', 'new'] } },
            parent: { $ref: '#/components/schemas/Pet' },
          },
        },
      },
    },
  })
  const mocked = () => alone({ plugins: { reply: { openapi } } })

  test('responds with the first example of the first success', async () => {
    const gateway = await mocked()
    const { status, head, body } = await gateway.send('GET /v1/pets/7 HTTP/1.1\r\n')
    expect([status, JSON.parse(body)]).toEqual([200, { id: 1, name: 'Rex' }])
    expect(head).toContain('Content-Type: application/json\r\n')
    expect(head).toContain('X-Rate: 7\r\n')
  })

  test('lets the client choose', async () => {
    const gateway = await mocked()
    const get = (field: string) => gateway.send(`GET /pets/7 HTTP/1.1\r\n${field}\r\n`)
    expect((await get('Accept: text/plain')).body).toBe('Rex')
    expect(await get('Prefer: code=404')).toMatchObject({ status: 404, body: '{"error":"none"}\n' })
    expect((await get('Prefer: example=ada')).body).toBe('{"id":2}\n')
  })

  test('generates an example from a schema that contains itself', async () => {
    const gateway = await mocked()
    const { body } = await gateway.send('PUT /pets/7 HTTP/1.1\r\nContent-Length: 0\r\n')
    expect(JSON.parse(body)).toMatchObject({ id: 5, tags: ['old'], parent: { id: 5 } })
    expect(JSON.parse(body).parent).toEqual({ id: 5, tags: ['old'] })
  })

  test('sends no header whose name could begin another one', async () => {
    const headers = { 'X-A\r\nX-Evil': { example: '1' }, 'X-Good': { example: '1\r\nX-Evil: 2' } }
    const paths = { '/': { get: { responses: { 200: { headers } } } } }
    const text = JSON.stringify({ openapi: '3.0.3', info: {}, paths })
    const gateway = await alone({ plugins: { reply: { openapi: text } } })
    const { head } = await gateway.get()
    expect(head).toContain('X-Good: 1  X-Evil: 2\r\n')
    expect(head).not.toMatch(/^X-Evil/m)
  })

  test('uses a large example in a schema only a few times', async () => {
    const properties = Object.fromEntries(
      Array.from({ length: 500 }, (_, n) => [`p${n}`, { $ref: '#/components/schemas/Large' }]),
    )
    const content = { 'application/json': { schema: { type: 'object', properties } } }
    const paths = { '/': { get: { responses: { 200: { content } } } } }
    const components = { schemas: { Large: { example: 'x'.repeat(100_000) } } }
    const text = JSON.stringify({ openapi: '3.0.3', info: {}, paths, components })
    const gateway = await alone({ plugins: { reply: { openapi: text } } })
    expect((await gateway.get()).body.length).toBeLessThan(300_000)
  })

  test('is 404 or 405 where the document has nothing', async () => {
    const gateway = await mocked()
    expect((await gateway.send('DELETE /pets/7 HTTP/1.1\r\n')).status).toBe(204)
    expect((await gateway.get()).code).toBe('NOT_FOUND')
    const { status, head, body } = await gateway.send(
      'POST /pets/7 HTTP/1.1\r\nContent-Length: 0\r\n',
    )
    expect(status).toBe(405)
    expect(body).toContain('does not define this method for the path')
    expect(head).toContain('Allow: GET, PUT, DELETE\r\n')
  })
})

test.each<[string, ReplyOptions]>([
  ['nothing at all', {}],
  ['JSON that is none', { headers: { 'Content-Type': 'application/json' }, body: '{' }],
  ['JSON that a value breaks', { body: '{"a":{{query.a}}b}' }],
  [
    'a variable where it cannot be escaped',
    { headers: { 'content-type': 'text/css' }, body: '{{query.a}}' },
  ],
  ['a Secret', { body: '{{secret.a}}' }],
  ['a Secret in an address', { redirect: '/{{secret.a}}' }],
  ['a host that the client chooses', { redirect: 'https://{{query.to}}/' }],
  ['a host that the client lengthens', { redirect: 'https://api.example{{query.to}}' }],
  ['a host without a scheme', { redirect: '//api.example/' }],
  [
    'a host that the client lengthens behind its own',
    { redirect: '{{request.origin}}{{query.to}}' },
  ],
  ['its own host behind another one', { redirect: 'https://api.example/{{request.origin}}' }],
  ['a script', { redirect: 'javascript:alert(1)' }],
  ['a redirect that leads nowhere', { status: 301, headers: { Location: '/{{query.to}}' } }],
  ['a redirect with 200', { redirect: '/', status: 200 }],
  ['a body with 204', { status: 204, body: 'a' }],
  ['a length', { headers: { 'Content-Length': '5' } }],
  ['a mock with a status', { openapi: '{"openapi":"3.1.0","paths":{}}', status: 200 }],
])('%s is refused with the definition', (_what, options) => {
  expect(schema.safeParse(options).success).toBe(false)
})
