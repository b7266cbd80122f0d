// Goal: with `bodyBytesMax`, no request reaches the target before the service has seen all of it.
import { request, type IncomingMessage, type ServerResponse } from 'node:http'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { consumer, stopAll, testPlugin, withKey, type TestSettings } from 'raftway/testing'
import { schema, type ForwardAuthOptions } from '../options.ts'
import forwardAuth from '../plugin.ts'
import { deadUrl, startTarget as startService } from '#test/gateway/support/target.ts'

afterEach(stopAll)

/** The service refuses the word `no` in the URL or the body. */
async function setUp(options: Partial<ForwardAuthOptions> = {}, settings: TestSettings = {}) {
  const asked: string[] = []
  const respond = async (incoming: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method, url, headers } = incoming
    const seen = `${method} ${url} ${headers['content-type']} ${Buffer.concat(await incoming.toArray()).toString()}`
    asked.push(seen)
    response.writeHead(/\bno\b/.test(seen) ? 403 : 204, { 'Set-Cookie': 'a=1' }).end()
  }
  const service = await startService((...args) => void respond(...args))
  onTestFinished(() => service.close())
  const all = {
    url: service.url,
    urlSuffix: '{{request.uri}}',
    bodyBytesMax: 10,
    sendHeaders: [],
    ...options,
  }
  const gateway = await testPlugin(forwardAuth, all, settings)
  /** Sends a body of unknown length. */
  const stream = (body: string, headers = {}) =>
    new Promise((resolve, reject) => {
      const sent = request(gateway.url, { method: 'POST', headers }, (response) =>
        resolve(response.resume().statusCode),
      )
      sent.on('error', reject).write(body)
      sent.end()
    })
  const put = async (body: string, headers = {}) =>
    (
      await gateway.fetch('/a?b', {
        method: 'PUT',
        body,
        headers: { 'content-type': 'text/x', ...headers },
      })
    ).status
  return { asked, gateway, put, stream }
}

test('the service gets the method, the type and the body, and the target gets only what it allows', async () => {
  const { asked, gateway, put, stream } = await setUp()
  const statuses = [
    await put('yes'),
    await put('no'),
    await stream('no'),
    (await gateway.fetch('/no')).status,
  ]
  expect(statuses).toEqual([200, 403, 403, 403])
  expect(asked).toEqual([
    'PUT /a?b text/x yes',
    'PUT /a?b text/x no',
    'POST / undefined no',
    'GET /no undefined ',
  ])
  expect(gateway.target.requests.map(({ body }) => body)).toEqual(['yes'])
})

test('a larger body and a stream are refused, and reach nobody', async () => {
  const { asked, gateway, put, stream } = await setUp()
  expect([await put('x'.repeat(11)), await stream('x'.repeat(11))]).toEqual([413, 413])
  for (const type of ['application/grpc', 'application/connect+json'])
    await put('x', { 'content-type': type })
  expect(
    gateway
      .records()
      .slice(2)
      .map(({ code }) => code),
  ).toEqual(['STREAM_NOT_CHECKED', 'STREAM_NOT_CHECKED'])
  expect([asked, gateway.target.requests]).toEqual([[], []])
})

test('strangers and callers over their limit do not reach the service', async () => {
  const plugins = {
    'key-auth': {},
    'rate-limit': { limits: [{ name: 'one', limit: 1, window: '1m' }] },
  }
  const { asked, gateway, put } = await setUp(
    {},
    { plugins, definitions: [consumer('ada', withKey('key-of-ada'))] },
  )
  const headers = { 'x-api-key': 'key-of-ada' }
  const statuses = [
    await put('a'),
    await put('a', headers),
    await put('a', headers),
    (await gateway.fetch('/', { headers })).status,
  ]
  expect([statuses, asked.length]).toEqual([[401, 200, 429, 429], 1])
})

test('a cached response is not served without the check', async () => {
  const { asked, gateway } = await setUp({}, { plugins: { cache: { defaultTtl: '1m' } } })
  for (const _ of [1, 2]) await (await gateway.fetch('/')).text()
  expect(asked).toHaveLength(2)
})

test.each([10, undefined])(
  'a trial with bodyBytesMax %s changes nothing but the record',
  async (bodyBytesMax) => {
    const { gateway, put, stream } = await setUp({ enforce: false, bodyBytesMax })
    const response = await gateway.fetch('/no')
    expect([response.status, response.headers.get('set-cookie')]).toEqual([200, null])
    expect((await gateway.fetch('/yes')).headers.get('set-cookie')).toBeNull()
    expect([await put('no'), await put('x'.repeat(11)), await stream('no')]).toEqual([
      200, 200, 200,
    ])
    const ofBodies =
      bodyBytesMax === undefined
        ? [null, null, null]
        : ['ACCESS_DENIED', 'BODY_TOO_LARGE', 'ACCESS_DENIED']
    await expect
      .poll(() => gateway.records().map(({ wouldRefuse }) => wouldRefuse))
      .toEqual(['ACCESS_DENIED', null, ...ofBodies])
  },
)

test.each([
  [true, 503],
  [false, 200],
])('with enforce: %s, a service that is down gives %i', async (enforce, status) => {
  const { put } = await setUp({ url: await deadUrl(), enforce })
  expect(await put('a')).toBe(status)
})

test.each([
  { enforce: false, identityHeader: 'X-User' },
  { enforce: false, copyHeaders: ['X-User'] },
  { bodyBytesMax: 1, identityHeader: 'X-User' },
  { bodyBytesMax: 1, cacheTtl: '5s' },
])('%j is refused', (options) => {
  expect(schema.safeParse({ url: 'http://a', ...options }).error?.message).toContain(
    'cannot be combined',
  )
})
