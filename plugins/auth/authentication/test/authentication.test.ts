/**
 * Goal: optional credentials, permissions of Consumers and Plans, and headers for the target work as documented.
 * Method: a worker with a real socket, a target that keeps the received bytes, and a test clock.
 */
import { describe, expect, test } from 'vitest'
import { consumer, plan, START_MS, testGateway, testPlugin, withKey } from 'raftway/testing'
import authentication from '../plugin.ts'
import type { PluginSet } from '#shared/registry/schema.ts'

const KEY = 'k'
const GIVEN = `X-Api-Key: ${KEY}`

describe('without credentials', () => {
  test('no request passes, unless credentials are optional', async () => {
    await using gateway = await testPlugin(
      authentication,
      { require: 'none' },
      { plugins: { 'key-auth': {} } },
    )
    expect((await gateway.get('X-Consumer-Name: root')).status).toBe(200)
    expect(gateway.target.requests[0]?.raw).not.toContain('X-Consumer-Name')
  })

  test('wrong credentials are refused even if credentials are optional', async () => {
    await using gateway = await testPlugin(
      authentication,
      { require: 'none' },
      { plugins: { 'key-auth': {} } },
    )
    expect((await gateway.get('X-Api-Key: wrong')).code).toBe('API_KEY_INVALID')
  })

  test('a client is the anonymous Consumer, with its permissions and limits', async () => {
    await using gateway = await testPlugin(
      authentication,
      { anonymous: 'guest' },
      {
        plugins: { 'key-auth': {} },
        definitions: [
          consumer('guest', { plans: ['reading'] }),
          plan('reading', { access: [{ api: 'shop', methods: ['GET'] }] }),
        ],
      },
    )
    expect((await gateway.get()).status).toBe(200)
    expect(gateway.target.requests[0]?.raw).toContain('X-Consumer-Name: guest\r\n')
    const posted = await gateway.send('POST / HTTP/1.1\r\nContent-Length: 0\r\n')
    expect([posted.status, posted.code]).toEqual([403, 'ACCESS_DENIED'])
  })

  test('with a missing anonymous Consumer no request passes', async () => {
    await using gateway = await testPlugin(
      authentication,
      { anonymous: 'guest' },
      { plugins: { 'key-auth': {} } },
    )
    expect((await gateway.get()).code).toBe('PLUGIN_UNUSABLE')
  })
})

describe('a consumer', () => {
  test('that is disabled is refused', async () => {
    await using gateway = await testGateway({
      plugins: { 'key-auth': {} },
      definitions: [consumer('ada', { ...withKey(KEY), enabled: false })],
    })
    const answer = await gateway.get(GIVEN)
    expect([answer.status, answer.code]).toEqual([403, 'CONSUMER_DISABLED'])
  })

  test('is valid until it expires', async () => {
    await using gateway = await testGateway({
      plugins: { 'key-auth': {} },
      definitions: [consumer('ada', { ...withKey(KEY), expiresAt: '2026-01-01T00:00:01Z' })],
    })
    gateway.nowMs = START_MS + 999
    expect((await gateway.get(GIVEN)).status).toBe(200)
    gateway.nowMs = START_MS + 1_000
    expect((await gateway.get(GIVEN)).code).toBe('CONSUMER_EXPIRED')
  })

  test.each([
    [['10.0.0.0/8'], 403],
    [['10.0.0.0/8', '127.0.0.0/8'], 200],
    [['127.0.0.1'], 200],
  ])('may call from %j only: %i', async (ips, status) => {
    await using gateway = await testGateway({
      plugins: { 'key-auth': {} },
      definitions: [consumer('ada', { ...withKey(KEY), allow: { ips } })],
    })
    expect((await gateway.get(GIVEN)).status).toBe(status)
  })

  test.each([
    ['Referer: https://app.example.com/a/b', 200],
    ['Referer: HTTPS://APP.example.com/a', 200],
    ['Referer: https://app.example.com', 403],
    ['Referer: https://evil.example/?https://app.example.com/', 403],
    ['Origin: https://app.example.com', 200],
    ['Origin: https://app.example.com.evil', 403],
    ['X-None: 1', 403],
  ])('may call from its pages only: %s %i', async (field, status) => {
    await using gateway = await testGateway({
      plugins: { 'key-auth': {} },
      definitions: [
        consumer('ada', { ...withKey(KEY), allow: { referers: ['https://*.example.com/*'] } }),
      ],
    })
    expect((await gateway.get(GIVEN, field)).status).toBe(status)
  })
})

describe('plans', () => {
  test('together allow what each of them allows', async () => {
    await using gateway = await testGateway({
      plugins: { 'key-auth': {} },
      definitions: [
        consumer('ada', { ...withKey(KEY), plans: ['read', 'other', 'missing'] }),
        plan('read', { access: [{ api: 'shop', routes: ['/'], methods: ['GET'] }] }),
        plan('other', { access: [{ api: 'elsewhere' }] }),
      ],
    })
    expect((await gateway.get(GIVEN)).status).toBe(200)
    const posted = await gateway.send(`POST / HTTP/1.1\r\n${GIVEN}\r\nContent-Length: 0\r\n`)
    expect(posted.code).toBe('ACCESS_DENIED')
    gateway.apply(plan('other', { access: [{ api: 'shop', methods: ['POST'] }] }))
    const again = await gateway.send(`POST / HTTP/1.1\r\n${GIVEN}\r\nContent-Length: 0\r\n`)
    expect(again.status).toBe(200)
    gateway.delete('Plan', 'other')
    expect((await gateway.get(GIVEN)).status).toBe(200)
    gateway.delete('Plan', 'read')
    expect((await gateway.get(GIVEN)).code).toBe('ACCESS_DENIED')
  })

  test('a Plan without rules allows everything, and gives its roles', async () => {
    await using gateway = await testGateway({
      plugins: { 'key-auth': {} },
      definitions: [
        consumer('ada', { ...withKey(KEY), roles: ['own'], plans: ['all'] }),
        plan('all', { roles: ['given', 'own'] }),
      ],
    })
    expect((await gateway.get(GIVEN)).status).toBe(200)
    expect(gateway.target.requests[0]?.raw).toContain('X-Consumer-Roles: own,given\r\n')
  })
})

test('the target gets the configured headers, escaped so that nothing can be injected', async () => {
  const headers = {
    consumer: 'X-Who',
    labels: { team: 'X-Team' },
    metadata: { note: 'X-Note', none: 'X-None' },
  }
  await using gateway = await testPlugin(
    authentication,
    { headers },
    {
      plugins: { 'key-auth': {} },
      definitions: [
        {
          ...consumer('ada', { ...withKey(KEY), metadata: { note: 'é\r\nX-Evil: 1' } }),
          labels: { team: 'pets' },
        },
      ],
    },
  )
  // On another route the target may trust the default names.
  await gateway.get(GIVEN, 'X-Who: root', 'x-none: forged', 'X-Consumer-Name: root')
  const reached = gateway.target.requests[0]?.raw ?? ''
  expect(reached).toContain('X-Who: ada\r\n')
  expect(reached).not.toContain('X-Consumer-Name')
  expect(reached).toContain('X-Team: pets\r\n')
  expect(reached).toContain(`X-Note: ${Buffer.from('é').toString('latin1')}  X-Evil: 1\r\n`)
  expect(reached).not.toContain('root')
  expect(reached).not.toContain('forged')
})

test.each<[string, PluginSet, string]>([
  ['no plugin', {}, '/'],
  ['plugins that ask nobody', { 'bot-deny': { deny: ['badbot'] } }, '/'],
  ['a key that a route does without', { 'key-auth': {} }, '/open'],
])('with %s a client cannot assert its own identity', async (_, plugins, path) => {
  const routes = [{ path: '/' }, { path: '/open', plugins: { 'key-auth': false } }] as const
  await using gateway = await testGateway({ plugins, api: { routes: [...routes] } })
  const forged = ['X-Consumer-Name: root', 'x-consumer-roles: admin', 'X_Consumer_Name: root']
  const fields = [...forged, 'X-Consumer-Names: 1'].join('\r\n')
  expect((await gateway.send(`GET ${path} HTTP/1.1\r\n${fields}\r\n`)).status).toBe(200)
  expect(gateway.target.requests[0]?.raw?.match(/^x.consumer.*$/gim)).toEqual([
    'X-Consumer-Names: 1',
  ])
})

test('a route can disable and replace plugins of its API', async () => {
  await using gateway = await testGateway({
    plugins: { 'key-auth': {} },
    definitions: [consumer('ada', withKey(KEY))],
  })
  const upstream = { targets: [{ url: 'http://127.0.0.1:1' }] }
  gateway.apply({
    kind: 'Api',
    name: 'other',
    spec: {
      upstream,
      plugins: { 'key-auth': {} },
      routes: [
        { path: '/open', plugins: { 'key-auth': false } },
        { path: '/own', plugins: { 'key-auth': { header: 'X-Own' } } },
        { path: '/same' },
      ],
    },
  })
  const status = async (path: string, field: string): Promise<number> =>
    (await gateway.send(`GET ${path} HTTP/1.1\r\n${field}\r\n`)).status
  // 502: the request passed, and its target does not exist.
  expect(await status('/open', 'X-A: 1')).toBe(502)
  expect(await status('/own', GIVEN)).toBe(401)
  expect(await status('/own', `X-Own: ${KEY}`)).toBe(502)
  expect(await status('/same', GIVEN)).toBe(502)
  expect(await status('/same', 'X-A: 1')).toBe(401)
})
