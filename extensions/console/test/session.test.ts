// Goal: a session of the console has the rights of its token, for the console's own page alone. Method: real APIs that require tokens,
// and the headers that browsers send.
// @module-tag slow
import { Readable } from 'node:stream'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { request } from 'undici'
import { CONSOLE_LOGOUTS_MAX } from '#shared/definitions/consumers/access.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { signIn as signInAt } from './sessions.ts'
import { addToken, callAs, makeToken } from '#test/nodes/tokens.ts'

let running: Cluster

beforeAll(async () => {
  running = await startCluster(2, { auth: 'on' })
})

afterAll(async () => {
  await running.close()
})

type Headers = Readonly<Record<string, string>>

const signIn = (token: string, headers: Headers = {}) =>
  signInAt(running.url(0), token, { headers })

async function statusOf(line: string, headers: Headers, at = 0): Promise<number> {
  const [method = '', path = ''] = line.split(' ')
  const response = await request(`${running.url(at)}${path}`, { method, headers })
  await response.body.dump()
  return response.statusCode
}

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

  test('is valid on every node, until the token is revoked', async () => {
    const token = await addToken(running, 'eve', { role: 'viewer' })
    const { session } = await signIn(token)
    await running.settled()
    expect(await statusOf('GET /v1/apis', session)).toBe(200)
    expect(await statusOf('GET /v1/apis', session, 1)).toBe(200)
    expect(await statusOf('DELETE /v1/apis/x', session)).toBe(403)
    await callAs(running.adminToken, running.url(0), 'DELETE /v1/tokens/eve')
    expect(await statusOf('GET /v1/apis', session)).toBe(401)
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
    const { session } = await signIn(running.adminToken)
    expect(await statusOf(`${method} /v1/apis/none`, { ...session, ...headers })).toBe(status)
  })

  test('does not reveal the token, and its cookie is useless without its own key', async () => {
    const { session } = await signIn(running.adminToken)
    const other = await signIn(running.adminToken)
    const { cookie } = session
    expect(JSON.stringify(session)).not.toContain(running.adminToken.split('.')[1])
    expect(await statusOf('GET /v1/apis', { cookie })).toBe(401)
    expect(await statusOf('GET /v1/apis', { ...other.session, cookie })).toBe(401)
    expect(
      await statusOf('GET /v1/apis', { authorization: `Bearer ${cookie.split('=')[1]}` }),
    ).toBe(401)
  })

  test.each([0, 1])(
    'ends on every node by signing out at node %i, and other sessions continue',
    async (at) => {
      const token = await addToken(running, `leaves-${at}`, { role: 'viewer' })
      const [{ session }, other] = [await signIn(token), await signIn(token)]
      await running.settled()
      expect(await statusOf('DELETE /v1/session', session, at)).toBe(204)
      expect(await statusOf('GET /v1/apis', session, at)).toBe(401)
      await running.settled()
      expect(await statusOf('GET /v1/apis', session, 1 - at)).toBe(401)
      expect(await statusOf('GET /v1/apis', other.session, 1 - at)).toBe(200)
    },
  )

  test('stays ended after more sign-outs than the cluster remembers', async () => {
    const token = await addToken(running, 'restless', { role: 'viewer' })
    const ended: Headers[] = []
    for (let count = 0; count < CONSOLE_LOGOUTS_MAX + 2; count++) {
      const { session } = await signIn(token)
      expect(await statusOf('DELETE /v1/session', session)).toBe(204)
      ended.push(session)
    }
    for (const session of ended) expect(await statusOf('GET /v1/apis', session)).toBe(401)
    expect(await statusOf('GET /v1/apis', (await signIn(token)).session)).toBe(200)
  })

  test('does not pass to a later token with the same name', async () => {
    const { session } = await signIn(await addToken(running, 'reused', { role: 'viewer' }))
    const json = { spec: makeToken('reused', { role: 'admin' }).spec }
    await callAs(running.adminToken, running.url(0), 'PUT /v1/tokens/reused', { json })
    expect(await statusOf('GET /v1/apis', session)).toBe(401)
  })

  test('needs no cookie behind a gateway, which would remove it', async () => {
    const { cookies, session } = await signIn(running.adminToken, { via: '1.1 raftway' })
    expect(cookies).toEqual([])
    expect(await statusOf('GET /v1/apis', session)).toBe(200)
  })

  test('is started only with 1 KiB of JSON', async () => {
    const post = async (type: string, body: string | Readable): Promise<number> => {
      const headers = { 'content-type': type }
      const response = await request(`${running.url(0)}/v1/session`, {
        method: 'POST',
        headers,
        body,
      })
      await response.body.dump()
      return response.statusCode
    }
    const json = JSON.stringify({ token: running.adminToken })
    expect(await post('application/json', json.padEnd(1024))).toBe(200)
    expect(await post('application/json', json.padEnd(1025))).toBe(413)
    expect(await post('application/json', Readable.from([json.padEnd(1025)]))).toBe(413)
    expect(await post('application/yaml', json)).toBe(415)
  })

  test('cannot be started by another page, or with a wrong token', async () => {
    expect((await signIn(running.adminToken, { 'sec-fetch-site': 'cross-site' })).status).toBe(401)
    const wrong = await signIn(`${running.adminToken.slice(0, -1)}_`)
    expect(wrong).toMatchObject({ status: 401, cookies: [] })
  })
})

test('a viewer cannot begin sessions without limit, because each sign-out is a revision', async () => {
  const cluster = await startCluster(1, { auth: 'on' })
  onTestFinished(() => cluster.close())
  const viewer = await addToken(cluster, 'v', { role: 'viewer' })
  const statuses = new Set<number>()
  for (let i = 0; i < 120; i++) statuses.add((await signInAt(cluster.url(0), viewer)).status)
  expect([...statuses]).toEqual([200, 429])
  expect((await signInAt(cluster.url(0), cluster.adminToken)).status).toBe(200)
})
