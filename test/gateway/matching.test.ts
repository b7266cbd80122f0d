// Goal: a route matches the same requests over every protocol, and sessions stay on their branch.
import { afterEach, expect, test } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { api, targets } from './support/definitions.ts'
import { connectHttp2, fetchHttp2 } from './support/http2-client.ts'
import { startOneWorker, type OneWorker } from './support/one-worker.ts'
import { sendRaw } from './support/raw-client.ts'
import { startTarget } from './support/target.ts'

const closing: (() => void | Promise<void>)[] = []
afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** A target that responds with its name. */
async function named(name: string): Promise<string> {
  const target = await startTarget((_request, response) => {
    response.setHeader('X-Target', name)
    response.end(name)
  })
  closing.push(() => target.close())
  return target.url
}

async function gatewayWith(routes: ApiSpec['routes'], url: string): Promise<OneWorker> {
  const gateway = await startOneWorker(api('a', '/', targets(url), { routes }))
  closing.push(() => gateway.stop())
  return gateway
}

test('HEAD uses the GET route, unless a route is for HEAD alone', async () => {
  const [get, head] = [await named('get'), await named('head')]
  const gateway = await gatewayWith(
    [
      { path: '/', methods: ['GET'] },
      { path: '/own', methods: ['GET'] },
      { path: '/own', methods: ['HEAD'], upstream: targets(head) },
    ],
    get,
  )
  const ask = async (method: string, path: string): Promise<unknown> => {
    const { status, headers } = await fetch(gateway.url + path, { method })
    return [status, headers.get('x-target')]
  }
  expect(await ask('HEAD', '/a')).toEqual([200, 'get'])
  expect(await ask('HEAD', '/own')).toEqual([200, 'head'])
  expect(await ask('GET', '/own')).toEqual([200, 'get'])
  expect(await ask('POST', '/a')).toEqual([404, null])
})

test('a condition on the Host header works for HTTP/1.1 and HTTP/2', async () => {
  const gateway = await gatewayWith(
    [{ path: '/', headers: { host: { prefix: 'photos.' } } }],
    await named('photos'),
  )
  const head = 'GET / HTTP/1.1\r\nConnection: close\r\nHost: '
  expect(await sendRaw(gateway.port, `${head}photos.test\r\n\r\n`)).toMatch(/^HTTP\/1.1 200 /)
  expect(await sendRaw(gateway.port, `${head}other.test\r\n\r\n`)).toMatch(/^HTTP\/1.1 404 /)
  const session = await connectHttp2(gateway.url)
  closing.push(() => session.destroy())
  const ask = async (name: string): Promise<number> =>
    (await fetchHttp2(session, { ':path': '/', ':authority': name })).status
  expect([await ask('photos.test'), await ask('other.test')]).toEqual([200, 404])
})

test('a sticky session stays in its branch while that has weight, unless a condition decides', async () => {
  const [a, b] = [await named('a'), await named('b')]
  const branch = (url: string, weight: number) => ({
    upstream: { ...targets(url), sticky: { cookie: { name: 'at' } } },
    weight,
  })
  const when = { headers: { 'x-canary': 'on' } }
  const routes = (weightOfB: number): ApiSpec['routes'] => [
    { path: '/', split: { branches: [branch(a, 50), { ...branch(b, weightOfB), when }] } },
  ]
  const gateway = await gatewayWith(routes(50), a)
  const ask = async (cookie: string, headers = {}): Promise<readonly [string, string]> => {
    const answer = await fetch(gateway.url, { headers: { cookie, ...headers } })
    const set = answer.headers.getSetCookie()[0]?.split(';')[0]
    return [await answer.text(), set ?? cookie]
  }
  for (let client = 0; client < 10; client++) {
    const [first, cookie] = await ask('')
    const later = [await ask(cookie), await ask(cookie), await ask(cookie), await ask(cookie)]
    expect(later.map(([name]) => name)).toEqual([first, first, first, first])
  }
  const [, ofB] = await ask('', { 'x-canary': 'on' })
  expect((await ask(ofB))[0]).toBe('b')
  const [, ofA] = await ask('nothing=1', { 'x-canary': 'off' })
  expect((await ask(ofA, { 'x-canary': 'on' }))[0]).toBe('b')
  gateway.adopt(api('a', '/', targets(a), { routes: routes(0) }))
  expect((await ask(ofB))[0]).toBe('a')
})
