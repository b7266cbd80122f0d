// Goal: no spelling of a URL bypasses the checks of a route, over HTTP/1.1 and HTTP/2. Harmless URLs pass unchanged.
import '../kit/test-plugins.ts'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { ROUTE_SLOT, SLOT } from '#gateway/base/metrics/slots.ts'
import { connectHttp2, fetchHttp2 } from './support/http2-client.ts'
import { startOneWorker, type OneWorker } from './support/one-worker.ts'
import { sendRaw } from './support/raw-client.ts'
import { startTarget, type TestTarget } from './support/target.ts'

let behind: TestTarget
let gateway: OneWorker

beforeEach(async () => {
  behind = await startTarget((_request, response) => response.end('served'))
})

afterEach(async () => {
  await gateway.stop()
  await behind.close()
})

const KEY = { 'test-key': {} }

async function serve(spec: Partial<ApiSpec>, ...others: readonly DefinitionInput[]): Promise<void> {
  const upstream = { targets: [{ url: behind.url }] }
  const routes = [{ path: '/' }, { path: '/admin/', plugins: KEY }]
  gateway = await startOneWorker(
    { kind: 'Api', name: 'a', spec: { upstream, routes, ...spec } },
    ...others,
  )
}

/** Sends a request line over HTTP/1.1. Returns the status, and the error code if there is one. */
async function ask(path: string, host = 'a.test', fields = ''): Promise<string> {
  const head = `GET ${path} HTTP/1.1\r\nHost: ${host}\r\n${fields}Connection: close\r\n\r\n`
  const answer = await sendRaw(gateway.port, Buffer.from(head, 'latin1'))
  const code = /"code":"(\w+)"/.exec(answer)?.[1]
  return answer.split(' ', 2)[1] + (code === undefined ? '' : ` ${code}`)
}

const SPELLINGS = [
  ['/admin/x', '401 API_KEY_MISSING'],
  ['/%61dmin/x', '401 API_KEY_MISSING'],
  ['//admin/x', '400 AMBIGUOUS_PATH'],
  ['/ADMIN/x', '400 AMBIGUOUS_PATH'],
  ['/%2Fadmin/x', '400 AMBIGUOUS_PATH'],
  ['/admin;a=b/x', '400 AMBIGUOUS_PATH'],
  ['//files/a%2Fb/C/', '200'],
] as const

test('a protected path is protected in every spelling, and other paths reach the target unchanged', async () => {
  await serve({})
  const session = await connectHttp2(gateway.url)
  for (const [path, expected] of SPELLINGS) {
    expect(`${path} ${await ask(path)}`).toBe(`${path} ${expected}`)
    const { status, body } = await fetchHttp2(session, { ':path': path, ':authority': 'a.test' })
    expect(`${path} ${status} ${body}`).toContain(`${path} ${expected.slice(0, 3)} `)
  }
  session.destroy()
  expect(behind.requests.map(({ url }) => url)).toEqual(['//files/a%2Fb/C/', '//files/a%2Fb/C/'])
})

test('an API may count ambiguous requests, or let them pass', async () => {
  await serve({ ambiguousPaths: 'count' })
  expect(await ask('//admin/x')).toBe('200')
  expect(gateway.slots[SLOT.ambiguousPaths]).toBe(1)
  gateway.adopt({
    kind: 'Api',
    name: 'a',
    spec: {
      upstream: { targets: [{ url: behind.url }] },
      routes: [{ path: '/' }, { path: '/admin/', plugins: KEY }],
      ambiguousPaths: 'allow',
    },
  })
  expect(await ask('//admin/x')).toBe('200')
  expect(gateway.slots[SLOT.ambiguousPaths]).toBe(1)
  expect(ROUTE_SLOT.ambiguousPaths).toBeGreaterThan(0)
})

const ADMIN = { path: '/admin/', match: 'text-prefix', plugins: KEY } as const

test('a route may count ambiguous requests while the others refuse them', async () => {
  const docs = { ...ADMIN, path: '/docs/', ambiguousPaths: 'count' } as const
  await serve({ routes: [{ path: '/' }, ADMIN, docs] })
  expect([await ask('/docs'), await ask('/admin')]).toEqual(['200', '400 AMBIGUOUS_PATH'])
})

test('a redirect may lead to a protected path, because no target gets its request', async () => {
  const redirect = {
    path: '/admin',
    match: 'exact',
    plugins: { 'test-reply': { redirect: '/admin/' } },
  } as const
  await serve({ routes: [{ path: '/' }, ADMIN, redirect] })
  expect([await ask('/admin'), await ask('//admin')]).toEqual(['307', '400 AMBIGUOUS_PATH'])
})

test('routes that a Plan excludes are excluded in every spelling', async () => {
  const key = 'a-key-that-somebody-brought-along'
  await serve(
    { routes: [{ path: '/' }, { path: '/secret/' }], plugins: KEY },
    { kind: 'Plan', name: 'free', spec: { access: [{ api: 'a', routes: ['/'] }] } },
    {
      kind: 'Consumer',
      name: 'eve',
      spec: { plans: ['free'], credentials: { keys: [{ name: 'k', hash: hashApiKey(key) }] } },
    },
  )
  const fields = `X-Api-Key: ${key}\r\n`
  expect(await ask('/public', 'a.test', fields)).toBe('200')
  expect(await ask('/secret/x', 'a.test', fields)).toBe('403 ACCESS_DENIED')
  expect(await ask('//secret/x', 'a.test', fields)).toBe('400 AMBIGUOUS_PATH')
})

test('a host with a final dot is the same host', async () => {
  const upstream = { targets: [{ url: behind.url }] }
  await serve(
    { routes: [{ path: '/' }] },
    {
      kind: 'Api',
      name: 'keyed',
      spec: { hosts: ['keyed.test'], routes: [{ path: '/' }], upstream, plugins: KEY },
    },
  )
  for (const host of ['keyed.test', 'keyed.test.', 'KEYED.test.:80'])
    expect(`${host} ${await ask('/x', host)}`).toBe(`${host} 401 API_KEY_MISSING`)
  expect(await ask('/x', 'keyed.test..')).toBe('400 BAD_REQUEST')
})

test('non-ASCII bytes are percent-encoded for the target, and match the same route', async () => {
  await serve({ routes: [{ path: '/' }, { path: '/café/', plugins: KEY }] })
  expect(await ask('/caf%c3%a9/x')).toBe('401 API_KEY_MISSING')
  expect(await ask(Buffer.from('/café/x').toString('latin1'))).toBe('401 API_KEY_MISSING')
  expect(await ask(Buffer.from('/thé?q=é').toString('latin1'))).toBe('200')
  expect(behind.requests.map(({ url }) => url)).toEqual(['/th%C3%A9?q=%C3%A9'])
})

test('a path that is closed with 503 is closed in every spelling', async () => {
  const plugins = { 'test-reply': { status: 503, body: 'moving' } }
  await serve({ routes: [{ path: '/' }, { path: '/admin/', plugins }] })
  expect(await ask('/admin/x')).toBe('503')
  expect(await ask('//admin/x')).toBe('400 AMBIGUOUS_PATH')
  expect(await ask('/files')).toBe('200')
})
