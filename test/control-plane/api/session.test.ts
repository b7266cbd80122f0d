// Goal: a session of the console has the rights of its token, for the console's own page alone. Method: real APIs that
// ask for tokens, and the headers that browsers send.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { request } from 'undici'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { addToken, callAs } from '../../nodes/tokens.ts'

let running: Cluster

beforeAll(async () => {
  running = await startCluster(2, { auth: 'on' })
})

afterAll(async () => {
  await running.close()
})

type Headers = Readonly<Record<string, string>>

async function signIn(
  token: string,
  headers: Headers = {},
): Promise<{ readonly status: number; readonly cookies: readonly string[] }> {
  const response = await request(`${running.url(0)}/v1/session`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify({ token }),
  })
  await response.body.dump()
  return {
    status: response.statusCode,
    cookies: [response.headers['set-cookie'] ?? []].flat(),
  }
}

async function statusOf(line: string, headers: Headers, at = 0): Promise<number> {
  const [method = '', path = ''] = line.split(' ')
  const response = await request(`${running.url(at)}${path}`, { method, headers })
  await response.body.dump()
  return response.statusCode
}

const cookieOf = (cookies: readonly string[]): string => cookies.at(-1)?.split(';')[0] ?? ''

describe('a session', () => {
  test('is kept in a cookie that scripts and other sites cannot use', async () => {
    const secured = await signIn(running.adminToken, {
      origin: 'https://ops.example.com',
      'sec-fetch-site': 'same-origin',
    })
    expect(secured.cookies).toHaveLength(1)
    expect(secured.cookies[0]).toMatch(/; HttpOnly; SameSite=Strict; Secure$/)
    // Browsers that refuse Secure over plain HTTP keep the first.
    const plain = await signIn(running.adminToken)
    expect(plain.cookies.map((cookie) => cookie.endsWith('; Secure'))).toEqual([false, true])
  })

  test('counts on every node, until the token is revoked', async () => {
    const token = await addToken(running, 'eve', { role: 'viewer' })
    const cookie = cookieOf((await signIn(token)).cookies)
    expect(await statusOf('GET /v1/apis', { cookie })).toBe(200)
    expect(await statusOf('GET /v1/apis', { cookie }, 1)).toBe(200)
    expect(await statusOf('DELETE /v1/apis/x', { cookie })).toBe(403)
    await callAs(running.adminToken, running.url(0), 'DELETE /v1/tokens/eve')
    expect(await statusOf('GET /v1/apis', { cookie })).toBe(401)
  })

  test.each<[string, string, Headers, number]>([
    ['the page itself', 'DELETE', { 'sec-fetch-site': 'same-origin' }, 404],
    ['a page on another port', 'DELETE', { 'sec-fetch-site': 'same-site' }, 401],
    ['a page of another site', 'DELETE', { 'sec-fetch-site': 'cross-site' }, 401],
    ['a link somewhere else', 'GET', { 'sec-fetch-site': 'same-site' }, 401],
    ['an address typed by hand', 'GET', { 'sec-fetch-site': 'none' }, 404],
    ['another origin, from an old browser', 'DELETE', { origin: 'http://evil.example' }, 401],
    ['no origin at all', 'DELETE', { origin: 'null' }, 401],
  ])('with a call by %s', async (_who, method, headers, status) => {
    const cookie = cookieOf((await signIn(running.adminToken)).cookies)
    expect(await statusOf(`${method} /v1/apis/none`, { cookie, ...headers })).toBe(status)
  })

  test('cannot be started by another page, or with a wrong token', async () => {
    expect((await signIn(running.adminToken, { 'sec-fetch-site': 'cross-site' })).status).toBe(401)
    const wrong = await signIn(`${running.adminToken.slice(0, -1)}_`)
    expect(wrong).toEqual({ status: 401, cookies: [] })
  })
})
