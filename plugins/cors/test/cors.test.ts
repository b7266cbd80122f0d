/**
 * Goal: the CORS protocol of the Fetch standard works. Every response has the right headers, and preflights need no
 * credentials. Method: a worker with a real socket, and a target that sends its own CORS headers.
 */
import { afterEach, describe, expect, test } from 'vitest'
import {
  consumer,
  formatRequest,
  registerPlugins,
  stopAll,
  testGateway,
  testPlugin,
  withKey,
  type TestGateway,
} from 'raftway/testing'
import plugin from '../plugin.ts'
import { schema, type CorsOptions } from '../options.ts'

registerPlugins(plugin)
afterEach(stopAll)

const APP = 'https://app.example.com'

function corsLines(head: string): string[] {
  return head.split('\r\n').filter((line) => /^(access-control-|vary)/i.test(line))
}

async function preflight(gateway: TestGateway, origin: string, ...fields: string[]) {
  const lines = [`Origin: ${origin}`, ...fields].map((line) => `${line}\r\n`).join('')
  return gateway.send(`OPTIONS / HTTP/1.1\r\n${lines}`)
}

describe('a request', () => {
  test.each<[CorsOptions['origins'], string, boolean]>([
    [[APP], APP, true],
    [[APP], 'https://APP.example.com', true],
    [[APP], 'http://app.example.com', false],
    [[APP], 'https://app.example.com:8443', false],
    [[APP], 'https://app.example.com.evil', false],
    [['https://*.example.com'], APP, true],
    [['https://*.example.com'], 'https://a.b.example.com', true],
    [['https://*.example.com'], 'https://example.com', false],
    [['https://*.example.com'], 'https://evil/.example.com', false],
    [['https://*.example.com'], 'https://xexampleXcom', false],
    [[{ regex: 'https://[a-z]+\\.example\\.com' }], APP, true],
    [[{ regex: 'https://[a-z]+\\.example\\.com' }], `${APP}.evil`, false],
    [[{ regex: 'https://a|b' }], 'https://evil/b', false],
    [[APP], 'null', false],
    [['null'], 'null', true],
  ])('with origins %j from %s: %s', async (origins, origin, isAllowed) => {
    await using gateway = await testPlugin(plugin, { origins, credentials: true })
    const { status, head } = await gateway.get(`Origin: ${origin}`)
    expect(status).toBe(200)
    expect(corsLines(head)).toEqual(
      isAllowed
        ? [
            `Access-Control-Allow-Origin: ${origin}`,
            'Access-Control-Allow-Credentials: true',
            'Access-Control-Expose-Headers: X-Request-Id',
            'Vary: Origin',
          ]
        : ['Vary: Origin'],
    )
  })

  test('without an Origin still gets Vary', async () => {
    await using gateway = await testPlugin(plugin, { origins: [APP] })
    expect(corsLines((await gateway.get()).head)).toEqual(['Vary: Origin'])
    expect(formatRequest(gateway.target.requests[0])).toContain(
      'GET / HTTP/1.1\nHost: shop.example\n',
    )
  })

  test('with origins `*` is readable by all, without Vary', async () => {
    await using gateway = await testPlugin(plugin, {
      origins: ['*'],
      exposed: ['X-Total', 'X-Page'],
    })
    expect(corsLines((await gateway.get(`Origin: ${APP}`)).head)).toEqual([
      'Access-Control-Allow-Origin: *',
      'Access-Control-Expose-Headers: X-Total, X-Page, X-Request-Id',
    ])
  })

  test('from another origin can be refused, but not from a page of this host', async () => {
    await using gateway = await testPlugin(plugin, { origins: [APP], others: 'deny' })
    const answer = await gateway.get('Origin: https://evil.example')
    expect([answer.status, answer.code]).toEqual([403, 'ORIGIN_DENIED'])
    expect((await gateway.get('Origin: http://shop.example')).status).toBe(200)
    expect((await gateway.get('Origin: https://shop.example')).status).toBe(403)
    expect((await gateway.get()).status).toBe(200)
  })

  test('CORS headers of the target are replaced, but its Vary and exposed headers stay', async () => {
    await using gateway = await testPlugin(plugin, { origins: [APP] })
    gateway.target.response = {
      headers: {
        'Access-Control-Allow-Origin': '*',
        'access-control-allow-credentials': 'true',
        Vary: 'Accept',
        'Access-Control-Expose-Headers': 'X-A',
        'Access-Control-Max-Age': '5',
        'X-From': 'target',
      },
    }
    const { head } = await gateway.get(`Origin: ${APP}`)
    expect(corsLines(head)).toEqual([
      'Vary: Accept',
      `Access-Control-Allow-Origin: ${APP}`,
      'Access-Control-Expose-Headers: X-A, X-Request-Id',
      'Vary: Origin',
    ])
    expect(head).toContain('X-From: target')
    expect(corsLines((await gateway.get()).head)).toEqual(['Vary: Accept', 'Vary: Origin'])
  })
})

describe('errors of the gateway', () => {
  test('over a limit are readable by the page, and a preflight counts nothing', async () => {
    const limits = [{ name: 'one', limit: 1, window: '1m' }]
    await using gateway = await testPlugin(
      plugin,
      { origins: [APP] },
      { plugins: { 'rate-limit': { limits } } },
    )
    const preflight = `OPTIONS / HTTP/1.1\r\nOrigin: ${APP}\r\nAccess-Control-Request-Method: GET\r\n`
    expect((await gateway.send(preflight)).status).toBe(204)
    expect((await gateway.get(`Origin: ${APP}`)).status).toBe(200)
    const { status, head } = await gateway.get(`Origin: ${APP}`)
    expect(status).toBe(429)
    expect(corsLines(head)).toContain(`Access-Control-Allow-Origin: ${APP}`)
  })

  test('from access checks and from targets are readable by the page', async () => {
    await using gateway = await testPlugin(
      plugin,
      { origins: [APP] },
      { plugins: { 'key-auth': {} } },
    )
    const refused = await gateway.get(`Origin: ${APP}`)
    expect([refused.status, refused.code]).toEqual([401, 'API_KEY_MISSING'])
    expect(corsLines(refused.head)).toContain(`Access-Control-Allow-Origin: ${APP}`)
    gateway.apply(consumer('ada', withKey('k')), {
      kind: 'Api',
      name: 'gone',
      spec: {
        upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
        plugins: { cors: { origins: [APP] } },
        routes: [{ path: '/gone', bodyBytesMax: 1 }],
      },
    })
    const gone = await gateway.send(`GET /gone HTTP/1.1\r\nOrigin: ${APP}\r\n`)
    expect(gone.status).toBe(502)
    expect(corsLines(gone.head)).toContain(`Access-Control-Allow-Origin: ${APP}`)
  })

  test('sent before any check are readable too', async () => {
    await using gateway = await testGateway({ plugins: {} })
    gateway.apply({
      kind: 'Api',
      name: 'small',
      spec: {
        upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
        plugins: { cors: { origins: [APP] } },
        routes: [{ path: '/small', bodyBytesMax: 1 }],
      },
    })
    const large = await gateway.send(
      `PUT /small HTTP/1.1\r\nOrigin: ${APP}\r\nContent-Length: 2\r\n`,
    )
    expect(large.status).toBe(413)
    expect(corsLines(large.head)).toContain(`Access-Control-Allow-Origin: ${APP}`)
  })

  test('an unknown path belongs to no API, so its 404 has no CORS headers', async () => {
    await using gateway = await testGateway({ plugins: {} })
    gateway.delete('Api', 'shop')
    gateway.apply({
      kind: 'Api',
      name: 'pets',
      spec: {
        upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
        plugins: { cors: { origins: [APP] } },
        routes: [{ path: '/pets' }],
      },
    })
    const answer = await gateway.send(`GET /other HTTP/1.1\r\nOrigin: ${APP}\r\n`)
    expect(answer.status).toBe(404)
    expect(corsLines(answer.head)).toEqual(['Vary: Accept'])
  })
})

describe('a preflight', () => {
  const ASKED = 'Access-Control-Request-Method: PUT'

  test('is answered before authentication, and reaches no target', async () => {
    await using gateway = await testPlugin(
      plugin,
      {
        origins: [APP],
        methods: ['GET', 'PUT'],
        headers: ['X-A', 'Content-Type'],
        credentials: true,
        maxAge: '10m',
        privateNetwork: true,
      },
      {
        plugins: { 'key-auth': {}, 'require-https': {}, 'ip-deny': { networks: ['127.0.0.0/8'] } },
      },
    )
    const { status, head, body } = await preflight(
      gateway,
      APP,
      ASKED,
      'Access-Control-Request-Headers: x-other',
      'Access-Control-Request-Private-Network: true',
    )
    expect([status, body]).toEqual([204, ''])
    expect(corsLines(head)).toEqual([
      `Access-Control-Allow-Origin: ${APP}`,
      'Access-Control-Allow-Credentials: true',
      'Access-Control-Allow-Methods: GET, PUT',
      'Access-Control-Allow-Headers: X-A, Content-Type',
      'Access-Control-Allow-Private-Network: true',
      'Access-Control-Max-Age: 600',
      'Vary: Origin, Access-Control-Request-Method, Access-Control-Request-Headers',
    ])
    expect(gateway.target.requests).toEqual([])
  })

  test('names the requested method for "*", which browsers would take literally with credentials', async () => {
    const cors = {
      origins: [APP],
      methods: ['*'],
      credentials: true,
      exposed: ['X-Total'],
      exposedOnly: true,
    }
    const { head } = await preflight(
      await testPlugin(plugin, cors),
      APP,
      'Access-Control-Request-Method: PURGE',
    )
    expect(corsLines(head)).toEqual(
      expect.arrayContaining([
        'Access-Control-Allow-Methods: PURGE',
        'Access-Control-Expose-Headers: X-Total',
      ]),
    )
  })

  test('allows the requested headers if the options name none', async () => {
    await using gateway = await testPlugin(plugin, { origins: ['*'] })
    const { head } = await preflight(
      gateway,
      APP,
      ASKED,
      'Access-Control-Request-Headers: x-one, x-two',
      'Access-Control-Request-Private-Network: true',
    )
    expect(corsLines(head)).toEqual([
      'Access-Control-Allow-Origin: *',
      'Access-Control-Allow-Methods: GET, HEAD, POST, PUT, PATCH, DELETE, QUERY',
      'Access-Control-Allow-Headers: x-one, x-two',
      'Vary: Access-Control-Request-Method, Access-Control-Request-Headers',
    ])
  })

  test('from an origin that is not allowed gets no CORS headers', async () => {
    await using gateway = await testPlugin(plugin, { origins: [APP] })
    const { status, head } = await preflight(gateway, 'https://evil.example', ASKED)
    expect(status).toBe(204)
    expect(corsLines(head)).toEqual([
      'Vary: Origin, Access-Control-Request-Method, Access-Control-Request-Headers',
    ])
  })

  test('finds the route by the requested method', async () => {
    await using gateway = await testGateway({ plugins: {} })
    gateway.delete('Api', 'shop')
    gateway.apply({
      kind: 'Api',
      name: 'pets',
      spec: {
        upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
        routes: [
          { path: '/', methods: ['PUT'], plugins: { cors: { origins: [APP] } } },
          { path: '/', methods: ['GET'], plugins: { cors: { origins: ['https://b.example'] } } },
          { path: '/', methods: ['OPTIONS', 'PATCH'] },
        ],
      },
    })
    const allowed = async (method: string) => {
      const answer = await preflight(gateway, APP, `Access-Control-Request-Method: ${method}`)
      return [answer.status, corsLines(answer.head).length > 1]
    }
    expect(await allowed('PUT')).toEqual([204, true])
    expect(await allowed('GET')).toEqual([204, false])
    // A route without cors forwards the preflight to the target, if it accepts OPTIONS.
    expect(await allowed('PATCH')).toEqual([502, false])
    expect(await allowed('DELETE')).toEqual([502, false])
  })

  test('needs an Origin and a method: any other OPTIONS request is forwarded', async () => {
    await using gateway = await testPlugin(
      plugin,
      { origins: [APP] },
      { plugins: { 'key-auth': {} } },
    )
    expect((await gateway.send(`OPTIONS / HTTP/1.1\r\nOrigin: ${APP}\r\n`)).status).toBe(401)
    expect((await gateway.send(`OPTIONS / HTTP/1.1\r\n${ASKED}\r\n`)).status).toBe(401)
  })
})

test.each([
  [{ origins: ['*'], credentials: true }, false],
  [{ origins: [APP], credentials: true }, true],
  [{ origins: [`${APP}/`] }, false],
  [{ origins: ['app.example.com'] }, false],
  [{ origins: [] }, false],
  [{ origins: ['https://a\r\nX: y'] }, false],
])('options %j are valid: %s', (options, isGood) => {
  expect(schema.safeParse(options).success).toBe(isGood)
})
