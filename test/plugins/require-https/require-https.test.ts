/**
 * Goal: requests without TLS are refused or redirected. During a transition this applies only to new and missing
 * credentials. Method: the test is a trusted proxy that reports the client's scheme.
 */
import { expect, test } from 'vitest'
import { sendRaw } from '../../gateway/support/raw-client.ts'
import {
  consumer,
  golden,
  pluginBench,
  proxiedBench,
  withKey,
} from '../../gateway/support/plugin-bench.ts'

const SECURE = 'X-Forwarded-Proto: https'

test('the error names the https URL with its query', async () => {
  const bench = await proxiedBench({ 'require-https': {}, 'key-auth': {} })
  const answer = await bench.ask('GET /a/b?c=1&d="x" HTTP/1.1\r\n')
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
  const bench = await proxiedBench({ 'require-https': {} })
  expect((await bench.get(SECURE)).status).toBe(200)
  expect((await bench.get('X-Forwarded-Proto: http')).status).toBe(400)
  expect(golden(bench.reached[0])).toContain('X-Forwarded-Proto: https\n')
})

test('only a trusted proxy can assert that a request came over TLS', async () => {
  const bench = await pluginBench({ 'require-https': {} })
  expect((await bench.get(SECURE)).code).toBe('HTTPS_REQUIRED')
  expect(bench.reached).toEqual([])
})

test('a redirect drops the port of http, and keeps path and query unchanged', async () => {
  const { worker } = await pluginBench({ 'require-https': { action: 'redirect' } })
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
  const bench = await proxiedBench({ 'require-https': { action: 'redirect' } })
  const answer = await bench.ask(`${method} /a?b=c HTTP/1.1\r\nContent-Length: 0\r\n`)
  expect(answer.status).toBe(status)
  expect(answer.head).toContain(location)
  expect(bench.reached).toEqual([])
})

test('during a transition, only new or missing credentials need https', async () => {
  const bench = await proxiedBench(
    { 'require-https': { from: '2026-06-01T00:00:00Z' }, 'key-auth': {} },
    consumer('old', withKey('before', { createdAt: '2026-05-31T23:59:59Z' })),
    consumer('new', withKey('after', { createdAt: '2026-06-01T00:00:00Z' })),
    consumer('unknown', withKey('undated')),
  )
  const codes = async (...fields: string[]) => {
    const plain = await bench.get(...fields)
    const secure = await bench.get(...fields, SECURE)
    return [plain.code, secure.code]
  }
  expect(await codes('X-Api-Key: before')).toEqual([null, null])
  expect(await codes('X-Api-Key: undated')).toEqual([null, null])
  expect(await codes('X-Api-Key: after')).toEqual(['HTTPS_REQUIRED', null])
  expect(await codes()).toEqual(['HTTPS_REQUIRED', 'API_KEY_MISSING'])
  expect(await codes('X-Api-Key: wrong')).toEqual(['API_KEY_INVALID', 'API_KEY_INVALID'])
})

test('during a transition, the anonymous Consumer needs https', async () => {
  const bench = await proxiedBench(
    {
      'require-https': { from: '2026-06-01T00:00:00Z' },
      'key-auth': {},
      authentication: { anonymous: 'guest' },
    },
    consumer('guest'),
  )
  expect((await bench.get()).code).toBe('HTTPS_REQUIRED')
  expect((await bench.get(SECURE)).status).toBe(200)
})
