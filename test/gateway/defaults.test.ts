// Goal: the plugins and errors of Defaults apply to every API, and its errors and response headers also apply when no route matches.
import '../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import type { DefaultsSpec } from '#shared/definitions/defaults.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { benchOf, consumer, withKey } from './support/plugin-bench.ts'

const KEY = 'defaults-test-key-of-24-letters'

function defaults(spec: DefaultsSpec): DefinitionInput {
  return { kind: 'Defaults', name: 'default', spec }
}

const PROTECTED = defaults({
  plugins: {
    'test-key': {},
    'test-headers': {
      request: { set: { 'X-From-Defaults': '1' } },
      response: {
        set: { 'X-Frame-Options': 'DENY', 'Access-Control-Allow-Origin': '{{header.Origin}}' },
      },
    },
  },
  errors: { codes: { NOT_FOUND: 'NO_SUCH_API' }, statuses: { API_KEY_MISSING: 403 } },
})

test('an API without settings has those of Defaults from the next request on', async () => {
  const bench = await benchOf({}, {}, [consumer('ada', withKey(KEY))])
  expect((await bench.get()).status).toBe(200)
  bench.worker.adopt(PROTECTED)
  const refused = await bench.get()
  expect([refused.status, refused.code]).toEqual([403, 'API_KEY_MISSING'])
  expect(refused.head).toContain('X-Frame-Options: DENY')
  expect((await bench.get(`X-Api-Key: ${KEY}`)).status).toBe(200)
  expect(bench.reached.at(-1)).toContain('X-From-Defaults: 1')
  bench.worker.remove('Defaults', 'default')
  const open = await bench.get()
  expect([open.status, open.head.includes('X-Frame-Options')]).toEqual([200, false])
})

test('a request that matches no route is 404 with the errors and response headers of Defaults', async () => {
  const bench = await benchOf({ hosts: ['other.example'] }, {}, [PROTECTED])
  const { status, code, head } = await bench.get('Origin: https://page.example')
  expect([status, code]).toEqual([404, 'NO_SUCH_API'])
  expect(head).toContain('X-Frame-Options: DENY')
  expect(head).toContain('Access-Control-Allow-Origin: https://page.example')
})

test('an API with errors of its own has none of Defaults', async () => {
  const bench = await benchOf({ errors: { data: { a: 'b' } } }, {}, [PROTECTED])
  expect((await bench.get()).status).toBe(401)
})

test('a limit in Defaults is counted separately for each API', async () => {
  const limits = [{ name: 'few', limit: 1, window: '1m' }]
  const bench = await benchOf({}, {}, [
    defaults({ plugins: { 'test-limit': { limits } } }),
    {
      kind: 'Api',
      name: 'blog',
      spec: { routes: [{ path: '/blog' }], upstream: { targets: [{ url: 'http://127.0.0.1:1' }] } },
    },
  ])
  const statuses = [await bench.get(), await bench.get()].map(({ status }) => status)
  expect(statuses).toEqual([200, 429])
  expect((await bench.ask('GET /blog HTTP/1.1\r\n')).status).toBe(502)
})
