// @module-tag slow
/**
 * Goal: error responses are exact to the byte, in the format that the client asks for, with the templates of the API. Method: a worker
 * with a real socket whose API refuses callers without a key.
 */
import '#test/kit/test-plugins.ts'
import { describe, expect, test } from 'vitest'
import { compileErrors } from '#gateway/request/errors/compile-errors.ts'
import { writeError } from '#gateway/request/errors/write-error.ts'
import type { ApiErrors } from '#shared/definitions/api-errors.ts'
import { startTarget } from '../../support/target.ts'
import { benchOf, pluginBench, type PluginBench } from '../../support/plugin-bench.ts'
import { connectHttp2, fetchHttp2 } from '../../support/http2-client.ts'
import { sendRaw } from '../../support/raw-client.ts'

async function benchWith(errors?: ApiErrors): Promise<PluginBench> {
  return benchOf({ plugins: { 'test-key': {} }, ...(errors && { errors }) }, {}, [])
}

describe('without templates of the API', () => {
  test.each([
    [
      '/a',
      'application/json',
      '{"error":{"code":"API_KEY_MISSING","message":"no API key was provided"}}\n',
    ],
    [
      '/a.xml',
      'application/xml',
      '<?xml version="1.0" encoding="UTF-8"?><response><error><code>API_KEY_MISSING</code>' +
        '<message>no API key was provided</message></error></response>',
    ],
    ['/a.csv', 'text/csv', 'Error Code,Error Message\n"API_KEY_MISSING","no API key was provided"'],
    [
      '/a.html',
      'text/html',
      '<html><body><h1>API_KEY_MISSING</h1><p>no API key was provided</p></body></html>',
    ],
  ])('%s is answered as %s', async (path, type, body) => {
    const bench = await benchWith()
    const answer = await bench.ask(`GET ${path} HTTP/1.1\r\n`)
    expect(answer.status).toBe(401)
    expect(answer.body).toBe(body)
    expect(answer.head).toContain(`\r\nContent-Type: ${type}\r\n`)
    expect(answer.head).toContain('WWW-Authenticate: ApiKey')
    expect(answer.head).toContain(`Content-Length: ${body.length}`)
  })

  test('Vary names Accept only if the format depends on it', async () => {
    const bench = await benchWith()
    const varies = async (path: string, ...fields: readonly string[]): Promise<boolean> => {
      const lines = [`GET ${path} HTTP/1.1`, ...fields].map((line) => `${line}\r\n`).join('')
      return (await bench.ask(lines)).head.includes('\r\nVary: Accept\r\n')
    }
    expect(await varies('/a')).toBe(true)
    expect(await varies('/a', 'Accept: */*')).toBe(true)
    expect(await varies('/a', 'Accept: text/html')).toBe(true)
    expect(await varies('/a.pdf?format=pdf', 'Accept: image/png')).toBe(true)
    expect(await varies('/a.json', 'Accept: text/html')).toBe(false)
    expect(await varies('/a?format=xml', 'Accept: text/html')).toBe(true)
  })

  test('HEAD gets the length of the body, and no body', async () => {
    const bench = await benchWith()
    const answer = await bench.ask('HEAD /a.csv HTTP/1.1\r\n')
    expect([answer.status, answer.body]).toEqual([401, ''])
    expect(answer.head).toContain('Content-Length: 68')
  })

  test('HEAD does not announce JSON that it does not get', async () => {
    const answer = await (await benchWith()).ask('HEAD /a HTTP/1.1\r\n')
    expect(answer.status).toBe(401)
    expect(answer.head).not.toMatch(/content-type/i)
  })

  test('an error of the target keeps its own body', async () => {
    const target = await startTarget((_request, response) => {
      response.writeHead(404, { 'content-length': 15 }).end('<p>Not here</p>')
    })
    const spec = { errors: { templates: { json: '{"e":{{code}}}' }, statuses: { NOT_FOUND: 410 } } }
    const upstream = { targets: [{ url: target.url }] }
    const bench = await benchOf({ upstream, ...spec }, {}, [])
    const { status, body } = await bench.get('Accept: application/json')
    await target.close()
    expect([status, body]).toEqual([404, '<p>Not here</p>'])
  })

  test('errors without a route, and of unreachable targets, have the same formats', async () => {
    const bench = await pluginBench({})
    bench.worker.remove('Api', 'shop')
    const none = await bench.ask('GET /a?format=xml HTTP/1.1\r\n')
    expect(none.status).toBe(404)
    expect(none.body).toContain('<code>NOT_FOUND</code>')
    bench.worker.adopt({
      kind: 'Api',
      name: 'gone',
      spec: { upstream: { targets: [{ url: 'http://127.0.0.1:1' }] }, routes: [{ path: '/' }] },
    })
    const away = await bench.ask('GET / HTTP/1.1\r\nAccept: text/csv\r\n')
    expect([away.status, away.body]).toEqual([
      502,
      'Error Code,Error Message\n"UPSTREAM_UNREACHABLE","the target cannot be reached"',
    ])
  })

  test('a malformed request gets JSON, whatever format it asks for', async () => {
    const bench = await benchWith()
    const answer = await sendRaw(bench.worker.port, 'GET /a.xml HTTP/1.1\r\nHost: a b\r\n\r\n')
    expect(answer).toContain('{"error":{"code":"BAD_REQUEST"')
  })
})

describe('with templates of the API', () => {
  test('the API fixes the format, and adds headers that the error does not have', async () => {
    const headers = { 'Access-Control-Allow-Origin': '*', 'WWW-Authenticate': 'Other' }
    const bench = await benchWith({ format: 'html', headers })
    const { head } = await bench.ask('GET /a.json HTTP/1.1\r\nAccept: application/json\r\n')
    expect(head).toContain('\r\nContent-Type: text/html\r\n')
    expect(head).toContain('\r\nAccess-Control-Allow-Origin: *\r\n')
    expect(head).not.toMatch(/Other|Vary/)
  })

  test('the API sets statuses, messages, templates and variables', async () => {
    const bench = await benchWith({
      statuses: { API_KEY_MISSING: 403 },
      messages: { API_KEY_MISSING: 'No api_key was supplied. Get one at {{signup_url}}' },
      data: { signup_url: '{{base_url}}/"keys"', team: 'A & B', cache_control: 'no-store' },
      templates: {
        json: '{"code":{{code}},"m":"{{message}}","s":"{{status}}","t":{{team}},"u":"{{unknown}}"}',
        xml: '<e u="{{https_url}}" c="{{contact_url}}">{{message}} {{team}}</e>',
      },
    })
    const json = await bench.ask('GET /a?b="c" HTTP/1.1\r\n')
    expect(json.status).toBe(403)
    expect(JSON.parse(json.body)).toEqual({
      code: 'API_KEY_MISSING',
      m: 'No api_key was supplied. Get one at http://shop.example/"keys"',
      s: '403',
      t: 'A & B',
      u: '{{unknown}}',
    })
    expect(json.head).toContain('\r\nCache-Control: no-store\r\n')
    const xml = await bench.ask('GET /a?format=xml&b="c" HTTP/1.1\r\n')
    expect(xml.body).toBe(
      '<e u="https://shop.example/a?format=xml&amp;b=&quot;c&quot;" c="http://shop.example/contact/">' +
        'No api_key was supplied. Get one at http://shop.example/&quot;keys&quot; A &amp; B</e>',
    )
    // A format without a template still uses the messages.
    const csv = await bench.ask('GET /a.csv HTTP/1.1\r\n')
    expect(csv.body).toBe(
      'Error Code,Error Message\n"API_KEY_MISSING","No api_key was supplied. Get one at http://shop.example/""keys"""',
    )
  })

  test('clients see the codes of the API instead of ours', async () => {
    const bench = await benchWith({ codes: { API_KEY_MISSING: 'NO_KEY' } })
    const json = await bench.ask('GET /a HTTP/1.1\r\n')
    expect(JSON.parse(json.body)).toMatchObject({ error: { code: 'NO_KEY' } })
    expect((await bench.ask('GET /a.xml HTTP/1.1\r\n')).body).toContain('<code>NO_KEY</code>')
  })

  test('a page with non-ASCII characters declares its charset', async () => {
    const bench = await benchWith({ pages: { API_KEY_MISSING: '<h1>Schlüssel fehlt</h1>' } })
    const page = await bench.ask('GET /a.html HTTP/1.1\r\n')
    expect(page.head).toContain('\r\nContent-Type: text/html; charset=utf-8\r\n')
    expect(Buffer.from(page.body, 'latin1').toString()).toMatch(/^<h1>Schl/)
  })

  test('a page for one code replaces the HTML template', async () => {
    const bench = await benchWith({
      templates: { html: '<p>{{code}}' },
      pages: { API_KEY_MISSING: '<h1>Keys</h1>{{request_id}}' },
    })
    const asked = 'Accept: text/html\r\nX-Request-Id: my-request-id-0001\r\n'
    const page = await bench.ask(`GET / HTTP/1.1\r\n${asked}`)
    expect(page.body).toBe('<h1>Keys</h1>my-request-id-0001')
    const other = await bench.ask(`GET / HTTP/1.1\r\nX-Api-Key: wrong\r\n${asked}`)
    expect(other.body).toBe('<p>API_KEY_INVALID')
  })

  test('a config change replaces the templates', async () => {
    const bench = await benchWith({ messages: { API_KEY_MISSING: 'one' } })
    expect((await bench.get()).body).toContain('"message":"one"')
    const spec = { upstream: { targets: [{ url: 'http://127.0.0.1:1' }] }, routes: [{ path: '/' }] }
    bench.worker.adopt({
      kind: 'Api',
      name: 'shop',
      spec: {
        ...spec,
        plugins: { 'test-key': {} },
        errors: { messages: { API_KEY_MISSING: 'two' } },
      },
    })
    expect((await bench.get()).body).toBe('{"error":{"code":"API_KEY_MISSING","message":"two"}}\n')
  })
})

test('gRPC clients get a gRPC status, whatever the path and the API say', async () => {
  const bench = await benchWith({ statuses: { API_KEY_MISSING: 418 }, templates: { json: '{}' } })
  const session = await connectHttp2(bench.worker.url)
  const answer = await fetchHttp2(session, {
    ':method': 'POST',
    ':path': '/a.xml',
    'content-type': 'application/grpc',
  })
  session.close()
  expect(answer.headers).toMatchObject({
    ':status': 200,
    'content-type': 'application/grpc',
    'grpc-status': '16',
    'grpc-message': 'API_KEY_MISSING: no API key was provided',
  })
})

const FACTS = {
  code: 'NOT_FOUND',
  message: 'm',
  status: 404,
  requestId: 'r',
  baseUrl: 'http://a',
  httpsUrl: 'https://a/b',
}
const JSON_FORM = { format: 'json', type: 'application/json' } as const

test('an invalid template is replaced by the default', () => {
  for (const json of ['{"a":"{{code}', '{"a":{{none}}}', '{']) {
    const errors = compileErrors({ templates: { json } })
    expect(writeError(FACTS, JSON_FORM, errors).body).toBe(
      '{"error":{"code":"NOT_FOUND","message":"m"}}\n',
    )
  }
})

test('variables that refer to each other do not loop', () => {
  const errors = compileErrors({
    data: { a: '{{b}}', b: '{{a}}', c: '{{d}}{{d}}', d: '{{e}}{{e}}', e: 'x'.repeat(4_000) },
    templates: { json: '{"a":{{a}},"c":{{c}}}' },
  })
  const { a, c } = JSON.parse(writeError(FACTS, JSON_FORM, errors).body) as { a: string; c: string }
  expect(a).toMatch(/^\{\{[ab]\}\}$/)
  expect(c).toHaveLength(16_000)
})

test('an error that would be too long uses the default format', () => {
  const data = Object.fromEntries(
    Array.from({ length: 4 }, (_, at) => [`v${at}`, `{{v${at + 1}}}`.repeat(500)]),
  )
  const errors = compileErrors({
    data: { ...data, v4: 'x'.repeat(4_000) },
    templates: { json: '{"a":{{v0}},"b":{{v0}}}' },
  })
  expect(writeError(FACTS, JSON_FORM, errors).body.length).toBeLessThan(140_000)
})
