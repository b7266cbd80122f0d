/**
 * Goal: requests without TLS are refused or redirected. During a transition this applies only to new and missing
 * credentials. Method: the test is a trusted proxy that reports the client's scheme.
 */
import { afterEach, expect, test } from 'vitest'
import { consumer, formatRequest, stopAll, testPlugin, withKey } from 'raftway/testing'
import requireHttps from './plugin.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'

afterEach(stopAll)

const SECURE = 'X-Forwarded-Proto: https'

test('the error names the https URL with its query', async () => {
  await using gateway = await testPlugin(
    requireHttps,
    {},
    { plugins: { 'key-auth': {} }, options: { network: { trustedProxies: ['127.0.0.0/8'] } } },
  )
  const answer = await gateway.send('GET /a/b?c=1&d="x" HTTP/1.1\r\n')
  expect([answer.status, answer.code]).toEqual([400, 'HTTPS_REQUIRED'])
  expect(JSON.parse(answer.body)).toEqual({
    error: {
      code: 'HTTPS_REQUIRED',
      message:
        'requests must be made over HTTPS; try accessing the API at: https://shop.example/a/b?c=1&d="x"',
    },
  })
})

test('requests with TLS pass, even if a trusted proxy terminates it', async () => {
  await using gateway = await testPlugin(
    requireHttps,
    {},
    { options: { network: { trustedProxies: ['127.0.0.0/8'] } } },
  )
  expect((await gateway.get(SECURE)).status).toBe(200)
  expect((await gateway.get('X-Forwarded-Proto: http')).status).toBe(400)
  expect(formatRequest(gateway.target.requests[0])).toContain('X-Forwarded-Proto: https\n')
})

test('only a trusted proxy can assert that a request came over TLS', async () => {
  await using gateway = await testPlugin(requireHttps)
  expect((await gateway.get(SECURE)).code).toBe('HTTPS_REQUIRED')
  expect(gateway.target.requests).toEqual([])
})

test('a redirect drops the port of http, and keeps path and query unchanged', async () => {
  await using worker = await testPlugin(requireHttps, { action: 'redirect' })
  const answer = await sendRaw(
    worker.port,
    'GET /x%2Fy?q=a+b HTTP/1.1\r\nHost: a.example:80\r\nConnection: close\r\n\r\n',
  )
  expect(answer).toContain('Location: https://a.example/x%2Fy?q=a+b\r\n')
})

test.each([
  ['GET', 301, 'Location: https://shop.example/a?b=c'],
  ['HEAD', 301, 'Location: https://shop.example/a?b=c'],
  ['POST', 308, 'Location: https://shop.example/a?b=c'],
  ['PUT', 308, 'Location: https://shop.example/a?b=c'],
  ['DELETE', 308, 'Location: https://shop.example/a?b=c'],
])('redirect answers %s with %i', async (method, status, location) => {
  await using gateway = await testPlugin(
    requireHttps,
    { action: 'redirect' },
    { options: { network: { trustedProxies: ['127.0.0.0/8'] } } },
  )
  const answer = await gateway.send(`${method} /a?b=c HTTP/1.1\r\nContent-Length: 0\r\n`)
  expect(answer.status).toBe(status)
  expect(answer.head).toContain(location)
  expect(gateway.target.requests).toEqual([])
})

test('during a transition, only new or missing credentials need https', async () => {
  await using gateway = await testPlugin(
    requireHttps,
    { from: '2026-06-01T00:00:00Z' },
    {
      plugins: { 'key-auth': {} },
      definitions: [
        consumer('old', withKey('before', { createdAt: '2026-05-31T23:59:59Z' })),
        consumer('new', withKey('after', { createdAt: '2026-06-01T00:00:00Z' })),
        consumer('unknown', withKey('undated')),
      ],
      options: { network: { trustedProxies: ['127.0.0.0/8'] } },
    },
  )
  const codes = async (...fields: string[]) => {
    const plain = await gateway.get(...fields)
    const secure = await gateway.get(...fields, SECURE)
    return [plain.code, secure.code]
  }
  expect(await codes('X-Api-Key: before')).toEqual([null, null])
  expect(await codes('X-Api-Key: undated')).toEqual([null, null])
  expect(await codes('X-Api-Key: after')).toEqual(['HTTPS_REQUIRED', null])
  expect(await codes()).toEqual(['HTTPS_REQUIRED', 'API_KEY_MISSING'])
  expect(await codes('X-Api-Key: wrong')).toEqual(['API_KEY_INVALID', 'API_KEY_INVALID'])
})

test('during a transition, the anonymous Consumer needs https', async () => {
  await using gateway = await testPlugin(
    requireHttps,
    { from: '2026-06-01T00:00:00Z' },
    {
      plugins: { 'key-auth': {}, authentication: { anonymous: 'guest' } },
      definitions: [consumer('guest')],
      options: { network: { trustedProxies: ['127.0.0.0/8'] } },
    },
  )
  expect((await gateway.get()).code).toBe('HTTPS_REQUIRED')
  expect((await gateway.get(SECURE)).status).toBe(200)
})
