import { afterEach, expect, test } from 'vitest'
import {
  consumer,
  formatRequest,
  plan,
  stopAll,
  testGateway,
  testPlugin,
  withKey,
} from 'raftway/testing'
import plugin from './plugin.ts'
import type { RolesOptions } from './options.ts'
import { schema } from './options.ts'

afterEach(stopAll)

/** The status for a Consumer with these roles. */
async function statusOf(options: RolesOptions, roles: readonly string[]): Promise<number> {
  const gateway = await testPlugin(plugin, options, {
    plugins: { 'key-auth': {} },
    definitions: [consumer('ada', { ...withKey('k'), roles: [...roles] })],
  })
  return (await gateway.get('X-Api-Key: k')).status
}

test.each<[RolesOptions, string[], number]>([
  [{ all: ['a', 'b'] }, ['b', 'a', 'c'], 200],
  [{ all: ['a', 'b'] }, ['a'], 403],
  [{ all: ['a'] }, [], 403],
  [{ any: ['a', 'b'] }, ['b'], 200],
  [{ any: ['a', 'b'] }, ['c'], 403],
  [{ any: [['a', 'b'], ['c']] }, ['b', 'c'], 200],
  [{ any: [['a', 'b'], ['c']] }, ['a', 'b'], 403],
  [{ all: ['x'], any: ['a', 'b'] }, ['a'], 403],
  [{ all: ['x'], any: ['a', 'b'] }, ['a', 'x'], 200],
])('requiring %j of %j gives %i', async (options, roles, status) => {
  expect(await statusOf(options, roles)).toBe(status)
})

test('roles of Plans count, and the target gets all roles', async () => {
  await using gateway = await testPlugin(
    plugin,
    { all: ['own', 'given'] },
    {
      plugins: { 'key-auth': {} },
      definitions: [
        consumer('ada', { ...withKey('k'), roles: ['own'], plans: ['gold'] }),
        plan('gold', { roles: ['given'] }),
      ],
    },
  )
  expect((await gateway.get('X-Api-Key: k', 'X-Consumer-Roles: admin')).status).toBe(200)
  expect(formatRequest(gateway.target.requests[0])).toBe(`GET / HTTP/1.1
Host: shop.example
X-Forwarded-For: 127.0.0.1
X-Real-IP: 127.0.0.1
X-Forwarded-Proto: http
X-Forwarded-Host: shop.example
X-Forwarded-Port: *
X-Request-Id: *
Via: 1.1 raftway
X-Consumer-Name: ada
X-Consumer-Credential: main
X-Consumer-Roles: own,given

`)
  gateway.apply(plan('gold', { roles: ['other'] }))
  expect((await gateway.get('X-Api-Key: k')).code).toBe('ACCESS_DENIED')
})

test('an unauthenticated client has no roles', async () => {
  await using gateway = await testPlugin(
    plugin,
    { any: ['a'] },
    { plugins: { 'key-auth': {}, authentication: { require: 'none' } } },
  )
  const answer = await gateway.get()
  expect([answer.status, answer.code]).toEqual([403, 'ACCESS_DENIED'])
})

test('a route can add to the roles of its API, or replace them', async () => {
  await using gateway = await testGateway({
    plugins: { 'key-auth': {} },
    definitions: [
      consumer('ada', { ...withKey('k'), roles: ['a', 'b'] }),
      consumer('bob', { ...withKey('l'), roles: ['b', 'c'] }),
    ],
  })
  gateway.apply({
    kind: 'Api',
    name: 'other',
    spec: {
      upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
      plugins: { 'key-auth': {}, roles: { all: ['a'], any: ['a', 'x'] } },
      routes: [
        { path: '/same' },
        { path: '/more', plugins: { roles: { any: ['b'] } } },
        { path: '/much', plugins: { roles: { all: ['c'], mode: 'append' } } },
        { path: '/own', plugins: { roles: { all: ['c'], mode: 'override' } } },
        { path: '/none', plugins: { roles: false } },
      ],
    },
  })
  const statuses = async (path: string): Promise<readonly number[]> => {
    const ada = await gateway.send(`GET ${path} HTTP/1.1\r\nX-Api-Key: k\r\n`)
    const bob = await gateway.send(`GET ${path} HTTP/1.1\r\nX-Api-Key: l\r\n`)
    return [ada.status, bob.status]
  }
  // 502: the request passed, and its target does not exist.
  expect(await statuses('/same')).toEqual([502, 403])
  expect(await statuses('/more')).toEqual([502, 403])
  expect(await statuses('/much')).toEqual([403, 403])
  expect(await statuses('/own')).toEqual([403, 502])
  expect(await statuses('/none')).toEqual([502, 502])
})

test('options without a role are refused', () => {
  expect(schema.safeParse({ mode: 'override' }).success).toBe(false)
  expect(schema.safeParse({ all: [] }).success).toBe(false)
})
