/**
 * Goal: key-auth authenticates clients by keys in any supported location, and no key reaches a target. Method: a worker with a real
 * socket, a target that keeps the received bytes, and a test clock.
 */
import { describe, expect, test } from 'vitest'
import {
  api,
  consumer,
  formatRequest,
  plan,
  registerPlugins,
  START_MS,
  targets,
  testGateway,
  testPlugin,
  withKey,
  withPassword,
  type TestGateway,
} from 'raftway/testing'
import keyAuth from '../plugin.ts'

registerPlugins(keyAuth)

const KEY = 'rwk_0123456789'

test("a known key passes, and the target gets the Consumer's name", async () => {
  await using gateway = await testPlugin(
    keyAuth,
    {},
    { definitions: [consumer('ada', { ...withKey(KEY), roles: ['reader', 'writer'] })] },
  )
  const answer = await gateway.send(
    `GET /a?b=1 HTTP/1.1\r\nX-Api-Key: ${KEY}\r\nX-Consumer-Name: root\r\nX-CONSUMER-ROLES: admin\r\nX-Other: 1\r\n`,
  )
  expect(answer.status).toBe(200)
  expect(formatRequest(gateway.target.requests[0])).toBe(
    [
      'GET /a?b=1 HTTP/1.1',
      'Host: shop.example',
      'X-Other: 1',
      'X-Forwarded-For: 127.0.0.1',
      'X-Real-IP: 127.0.0.1',
      'X-Forwarded-Proto: http',
      'X-Forwarded-Host: shop.example',
      'X-Forwarded-Port: *',
      'X-Request-Id: *',
      'Via: 1.1 raftway',
      'X-Consumer-Name: ada',
      'X-Consumer-Credential: main',
      'X-Consumer-Roles: reader,writer',
      '',
      '',
    ].join('\n'),
  )
})

test.each([
  ['no key', [], 401, 'API_KEY_MISSING'],
  ['an empty key', ['X-Api-Key:'], 401, 'API_KEY_MISSING'],
  ['an unknown key', ['X-Api-Key: nobody'], 401, 'API_KEY_INVALID'],
  ['the hash of a key', [`X-Api-Key: ${'0'.repeat(64)}`], 401, 'API_KEY_INVALID'],
  ['a key that is too long', [`X-Api-Key: ${KEY.repeat(100)}`], 401, 'API_KEY_INVALID'],
  ['two keys', [`X-Api-Key: ${KEY}`, `X-Api-Key: ${KEY}`], 401, 'API_KEY_INVALID'],
])('%s is refused', async (_what, fields, status, code) => {
  await using gateway = await testPlugin(
    keyAuth,
    {},
    { definitions: [consumer('ada', withKey(KEY))] },
  )
  const answer = await gateway.get(...fields)
  expect([answer.status, answer.code]).toEqual([status, code])
  expect(answer.head).toContain('WWW-Authenticate: ApiKey')
  expect(gateway.target.requests).toEqual([])
})

describe('key locations', () => {
  const everywhere = {
    header: 'X-Key',
    query: 'key',
    cookie: 'key',
    basic: true,
  }

  test.each([
    ['the header', 'GET /a HTTP/1.1', `X-Key: ${KEY}`],
    ['the header as a bearer token', 'GET /a HTTP/1.1', `x-key: Bearer  ${KEY}`],
    ['the query', `GET /a?key=${KEY} HTTP/1.1`, 'X-A: 1'],
    ['the query, escaped', `GET /a?k%65y=${KEY.replace('_', '%5f')} HTTP/1.1`, 'X-A: 1'],
    ['a cookie', 'GET /a HTTP/1.1', `Cookie: a=1; key=${KEY}; b=2`],
    ['the user name', 'GET /a HTTP/1.1', `Authorization: bAsIc  ${basic(`${KEY}:x`)}`],
  ])('%s', async (_place, line, field) => {
    await using gateway = await testPlugin(keyAuth, everywhere, {
      definitions: [consumer('ada', withKey(KEY))],
    })
    const answer = await gateway.send(`${line}\r\n${field}\r\n`)
    expect(answer.status).toBe(200)
    const reached = gateway.target.requests[0]?.raw ?? ''
    expect(reached).toContain('X-Consumer-Name: ada')
    expect(reached).not.toContain(KEY)
    expect(reached).not.toContain(KEY.replace('_', '%5f'))
    expect(reached.toLowerCase()).not.toContain('authorization')
  })

  test('the order is header, query, cookie, user name', async () => {
    await using gateway = await testPlugin(keyAuth, everywhere, {
      definitions: ['header', 'query', 'cookie', 'basic'].map((name) =>
        consumer(name, withKey(`k-${name}`)),
      ),
    })
    const rest = [`Cookie: key=k-cookie`, `Authorization: Basic ${basic('k-basic:')}`]
    await gateway.send(`GET /?key=k-query HTTP/1.1\r\nX-Key: k-header\r\n${rest.join('\r\n')}\r\n`)
    await gateway.send(`GET /?key=k-query HTTP/1.1\r\n${rest.join('\r\n')}\r\n`)
    await gateway.send(`GET / HTTP/1.1\r\n${rest.join('\r\n')}\r\n`)
    await gateway.send(`GET / HTTP/1.1\r\n${rest[1]}\r\n`)
    const names = gateway.target.requests
      .map(({ raw }) => raw)
      .map((each) => /X-Consumer-Name: (.*)\r/.exec(each)?.[1])
    expect(names).toEqual(['header', 'query', 'cookie', 'basic'])
  })

  test('other parts of the request stay, in their order', async () => {
    await using gateway = await testPlugin(keyAuth, everywhere, {
      definitions: [consumer('ada', withKey(KEY))],
    })
    await gateway.send(
      `GET /a?z=1&key=${KEY}&b=%20&key=other&a= HTTP/1.1\r\nCookie: one=1; key=${KEY}; two=2\r\n`,
    )
    expect(gateway.target.requests[0]?.raw).toContain('GET /a?z=1&b=%20&a= HTTP/1.1')
    expect(gateway.target.requests[0]?.raw).toContain('Cookie: one=1; two=2\r\n')
  })

  test("a key inside another cookie's value does not count, and stays there", async () => {
    await using gateway = await testPlugin(keyAuth, everywhere, {
      plugins: { authentication: { require: 'none' } },
      definitions: [consumer('ada', withKey(KEY))],
    })
    await gateway.get(`Cookie: note=see you, key=${KEY}; b="2, key=${KEY}"`)
    expect(gateway.target.requests[0]?.raw).toContain(
      `Cookie: note=see you, key=${KEY}; b="2, key=${KEY}"\r\n`,
    )
    expect(gateway.target.requests[0]?.raw).not.toContain('X-Consumer-Name')
    await gateway.get(`Cookie: note=see you, a`, `Cookie: key = ${KEY}`)
    expect(gateway.target.requests[1]?.raw).toContain('Cookie: note=see you, a\r\n')
    expect(gateway.target.requests[1]?.raw).toContain('X-Consumer-Name: ada')
  })

  test('`keep` forwards the key', async () => {
    await using gateway = await testPlugin(
      keyAuth,
      { ...everywhere, keep: true },
      { definitions: [consumer('ada', withKey(KEY))] },
    )
    await gateway.get(`X-Key: ${KEY}`)
    expect(gateway.target.requests[0]?.raw).toContain(`X-Key: ${KEY}`)
  })

  test.each([
    ['no colon', basic(KEY)],
    ['no base64', '%%%'],
    ['bytes that are no text', Buffer.from([0xff, 0xfe, 0x3a]).toString('base64')],
    ['nothing', ''],
  ])('basic authentication with %s is not a key', async (_what, value) => {
    await using gateway = await testPlugin(keyAuth, everywhere, {
      definitions: [consumer('ada', withKey(KEY))],
    })
    expect((await gateway.get(`Authorization: Basic ${value}`)).code).toBe('API_KEY_MISSING')
  })
})

describe('a verified e-mail address, by the levels of API Umbrella', () => {
  const start = { from: '2026-01-01T00:00:00Z' }
  const before = { createdAt: '2025-12-31T23:59:59Z' }
  const after = { createdAt: start.from }

  test.each([
    ['none', undefined, after, undefined, null],
    ['none', false, after, false, null],
    ['required_email', true, before, true, null],
    ['required_email', true, before, false, 'API_KEY_UNVERIFIED'],
    ['required_email', true, {}, undefined, 'API_KEY_UNVERIFIED'],
    ['transition_email', start, after, true, null],
    ['transition_email', start, after, false, 'API_KEY_UNVERIFIED'],
    ['transition_email', start, before, false, null],
    ['transition_email', start, {}, undefined, null],
  ])('%s: %j, a key of %j, verified %j: %s', async (_, wanted, made, emailVerified, code) => {
    const options = wanted === undefined ? {} : { emailVerified: wanted }
    const who = emailVerified === undefined ? {} : { emailVerified }
    await using gateway = await testPlugin(keyAuth, options, {
      definitions: [consumer('ada', { ...withKey(KEY, made), ...who })],
    })
    const answer = await gateway.get(`X-Api-Key: ${KEY}`)
    expect([answer.status, answer.code]).toEqual([code === null ? 200 : 403, code])
  })

  test('a route may require more than its API', async () => {
    await using gateway = await testPlugin(
      keyAuth,
      {},
      { definitions: [consumer('ada', withKey(KEY))] },
    )
    const strict = { 'key-auth': { emailVerified: true } }
    gateway.apply(api('strict', '/strict/', targets('http://127.0.0.1:1'), { plugins: strict }))
    expect((await gateway.get(`X-Api-Key: ${KEY}`)).status).toBe(200)
    const { code } = await gateway.send(`GET /strict/ HTTP/1.1\r\nX-Api-Key: ${KEY}\r\n`)
    expect(code).toBe('API_KEY_UNVERIFIED')
  })
})

test('a key is valid until it expires', async () => {
  await using gateway = await testPlugin(
    keyAuth,
    {},
    { definitions: [consumer('ada', withKey(KEY, { expiresAt: '2026-01-01T00:00:01Z' }))] },
  )
  gateway.nowMs = START_MS + 999
  expect((await gateway.get(`X-Api-Key: ${KEY}`)).status).toBe(200)
  gateway.nowMs = START_MS + 1_000
  expect((await gateway.get(`X-Api-Key: ${KEY}`)).code).toBe('API_KEY_EXPIRED')
})

describe('a key that is restricted to APIs', () => {
  const answering = (name: string, more: object = {}, plugins: object = { 'key-auth': {} }) =>
    api(name, `/${name}/`, targets('http://127.0.0.1:1'), {
      plugins: { ...plugins, reply: { status: 200 } },
      ...more,
    })

  async function statusesOf(gateway: TestGateway, paths: readonly string[], more = '') {
    const statuses = []
    for (const path of paths)
      statuses.push(
        (await gateway.send(`GET ${path} HTTP/1.1\r\nX-Api-Key: ${KEY}\r\n${more}`)).status,
      )
    return statuses
  }

  test('is accepted only by those, and only if its Plans allow them', async () => {
    const spec = { ...withKey(KEY, { apis: ['a', 'b'] }), plans: ['basic'] }
    const access = [{ api: 'a' }, { api: 'c' }]
    await using gateway = await testGateway({
      plugins: {},
      definitions: [
        consumer('ada', spec),
        plan('basic', { access }),
        ...['a', 'b', 'c'].map((name) => answering(name)),
      ],
    })
    expect(await statusesOf(gateway, ['/a/', '/b/', '/c/'])).toEqual([200, 403, 403])
    gateway.apply(consumer('ada', withKey(KEY, { apis: ['c'] })))
    expect(await statusesOf(gateway, ['/a/', '/b/', '/c/'])).toEqual([403, 403, 200])
  })

  test('is accepted by an internal API only on the way from one of those', async () => {
    const calling = (name: string) => api(name, `/${name}/`, { api: 'inner' })
    const inner = answering('inner', { internal: true, routes: [{ path: '/' }] })
    await using gateway = await testGateway({
      plugins: {},
      definitions: [
        consumer('ada', withKey(KEY, { apis: ['a'] })),
        inner,
        calling('a'),
        calling('b'),
      ],
    })
    expect(await statusesOf(gateway, ['/a/', '/b/'])).toEqual([200, 403])
  })

  test('is restricted next to another credential, too', async () => {
    const plugins = { authentication: { require: 'all' }, 'basic-auth': {}, 'key-auth': {} }
    const credentials = {
      ...withKey(KEY, { apis: ['a'] }).credentials,
      ...withPassword('ada', 'correct horse').credentials,
    }
    await using gateway = await testGateway({
      plugins: {},
      definitions: [
        consumer('ada', { credentials }),
        answering('a', {}, plugins),
        answering('b', {}, plugins),
      ],
    })
    const login = `Authorization: Basic ${btoa('ada:correct horse')}\r\n`
    expect(await statusesOf(gateway, ['/a/', '/b/'], login)).toEqual([200, 403])
  })
})

test('a disabled or revoked key is refused immediately', async () => {
  await using gateway = await testPlugin(
    keyAuth,
    {},
    { definitions: [consumer('ada', withKey(KEY))] },
  )
  expect((await gateway.get(`X-Api-Key: ${KEY}`)).status).toBe(200)
  gateway.apply(consumer('ada', withKey(KEY, { enabled: false })))
  expect((await gateway.get(`X-Api-Key: ${KEY}`)).code).toBe('API_KEY_DISABLED')
  gateway.apply(consumer('ada', withKey(KEY)))
  expect((await gateway.get(`X-Api-Key: ${KEY}`)).status).toBe(200)
  gateway.apply(consumer('ada'))
  expect((await gateway.get(`X-Api-Key: ${KEY}`)).code).toBe('API_KEY_INVALID')
})

test('a key in constant use is refused immediately too', async () => {
  await using gateway = await testPlugin(
    keyAuth,
    {},
    { definitions: [consumer('ada', withKey(KEY))] },
  )
  for (let at = 0; at < 4; at++) {
    expect((await gateway.get(`X-Api-Key: ${KEY}`)).status).toBe(200)
  }
  gateway.apply(consumer('ada', withKey(KEY, { enabled: false })))
  expect((await gateway.get(`X-Api-Key: ${KEY}`)).code).toBe('API_KEY_DISABLED')
  gateway.delete('Consumer', 'ada')
  expect((await gateway.get(`X-Api-Key: ${KEY}`)).code).toBe('API_KEY_INVALID')
})

test('a Consumer may have several keys, and deleting it revokes them all', async () => {
  const [first, second] = [withKey('one'), withKey('two', { name: 'second' })]
  const keys = [first, second].flatMap(({ credentials }) => credentials?.keys ?? [])
  await using gateway = await testPlugin(
    keyAuth,
    {},
    { definitions: [consumer('ada', { credentials: { keys } })] },
  )
  for (const key of ['one', 'two'])
    expect((await gateway.get(`X-Api-Key: ${key}`)).status).toBe(200)
  gateway.delete('Consumer', 'ada')
  for (const key of ['one', 'two'])
    expect((await gateway.get(`X-Api-Key: ${key}`)).status).toBe(401)
})

function basic(text: string): string {
  return Buffer.from(text).toString('base64')
}

describe('several headers', () => {
  const BASIC = 'Basic c2hvcDpwYXNz'
  const plugins = { 'key-auth': { header: ['X-Api-Key', 'Authorization'] } }

  test.each([
    ['the first', [`X-Api-Key: ${KEY}`]],
    ['the second, as a bearer', [`Authorization: Bearer ${KEY}`]],
    ['the second, bare', [`Authorization: ${KEY}`]],
  ])('%s may have the key, which the target does not get', async (_which, fields) => {
    await using gateway = await testGateway({
      plugins,
      definitions: [consumer('ada', withKey(KEY))],
    })
    expect((await gateway.get(...fields)).status).toBe(200)
    expect(gateway.target.requests[0]?.raw).not.toContain(KEY)
  })

  test('a header without a key is forwarded', async () => {
    await using gateway = await testGateway({
      plugins,
      definitions: [consumer('ada', withKey(KEY))],
    })
    const both = [`X-Api-Key: ${KEY}`, `Authorization: ${BASIC}`]
    expect((await gateway.get(...both)).status).toBe(200)
    expect(gateway.target.requests[0]?.raw).toContain(`Authorization: ${BASIC}`)
    expect((await gateway.get(`Authorization: ${BASIC}`)).code).toBe('API_KEY_MISSING')
  })

  test('basic authentication is forwarded if the key is in a header', async () => {
    await using gateway = await testPlugin(
      keyAuth,
      { basic: true },
      { definitions: [consumer('ada', withKey(KEY))] },
    )
    await gateway.get(`X-Api-Key: ${KEY}`, `Authorization: ${BASIC}`)
    expect(gateway.target.requests[0]?.raw).toContain(`Authorization: ${BASIC}`)
    await gateway.get(`Authorization: Basic ${Buffer.from(`${KEY}:`).toString('base64')}`)
    expect(gateway.target.requests[1]?.raw).toContain('X-Consumer-Name: ada')
    expect(gateway.target.requests[1]?.raw).not.toContain('Authorization')
  })
})
