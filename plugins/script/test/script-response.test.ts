// @module-tag slow
import { gunzipSync, gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { testPlugin } from 'raftway/testing'
import script from '../plugin.ts'
import { bodyBench, PROTOCOLS } from '#test/gateway/support/body-bench.ts'
import { shareEngine } from './shared-engine.ts'

await shareEngine()

const GET = 'GET / HTTP/1.1\r\n'

test('a script changes the headers of a response', async () => {
  const source = `
    function request(request) { request.state.began = request.path }
    function responseHead(response, request) {
      response.headers.set('X-Seen', response.status + request.state.began + response.headers.get('x-from'))
      response.headers.delete('X-From')
    }`
  await using gateway = await testPlugin(script, { source })
  const { status, head, body } = await gateway.send(GET)
  expect([status, body]).toEqual([200, 'ok'])
  expect(head).toContain('X-Seen: 200/target\r\n')
  expect(head).not.toContain('X-From')
  expect(head).toContain('Content-Length: 2')
})

test('a script changes the body of a response, and headers that described the old body are removed', async () => {
  const source = `
    function responseBody(response) {
      response.body = response.body.toUpperCase() + ' Zoë'
      response.headers.set('X-Length', response.body.length)
    }`
  await using gateway = await testPlugin(script, { source })
  gateway.target.response = { headers: { ETag: '"a"', 'Content-Digest': 'sha-256=:x:' } }
  const { head, body } = await gateway.send(`${GET}Accept-Encoding: gzip\r\nRange: bytes=0-0\r\n`)
  expect(Buffer.from(body, 'latin1').toString()).toBe('OK Zoë')
  expect(head).toContain('Content-Length: 7')
  expect(head).toContain('X-Length: 6')
  expect(head).not.toMatch(/etag|digest/i)
  expect(gateway.target.requests[0]?.raw).toContain('Accept-Encoding: identity')
  expect(gateway.target.requests[0]?.raw).not.toContain('Range')
})

test('a body that the script leaves alone keeps its bytes and its tag', async () => {
  const source = `function responseBody(response) { response.headers.set('X-Body', response.body) }`
  await using gateway = await testPlugin(script, { source })
  gateway.target.response = { headers: { ETag: '"a"' } }
  const { head, body } = await gateway.send(GET)
  expect(body).toBe('ok')
  expect(head).toMatch(/X-Body: ok\r\n/)
  expect(head).toContain('ETag: "a"')
})

test.each(['responseHead', 'responseBody'])('%s may return another response', async (name) => {
  const source = `function ${name}({ status }) { return { status: 418, headers: { 'X-Was': status }, body: 'tea' } }`
  await using gateway = await testPlugin(script, { source })
  const { status, head, body } = await gateway.send(GET)
  expect([status, body]).toEqual([418, 'tea'])
  expect(head).toContain('X-Was: 200\r\n')
})

test.each(['responseHead', 'responseBody'])(
  'a client sees nothing of a response when %s fails',
  async (name) => {
    const source = `function ${name}() { null.x }`
    await using gateway = await testPlugin(script, { source })
    gateway.target.response = { headers: { 'X-Private': '1' } }
    const { code, head } = await gateway.send(GET)
    expect(code).toBe('SCRIPT_FAILED')
    expect(head).not.toContain('X-Private')
  },
)

test.each([
  ['request', "request.method = 'POST'", 'method'],
  ['requestHead', "request.body = 'new'", 'body'],
  ['responseHead', 'response.status = 201', 'status'],
  ['responseHead', "response.body = 'new'", 'body'],
  ['responseHead', "request.path = '/late'", 'path'],
  ['responseHead', "request.headers.set('X-Late', 1)", 'cannot be changed here'],
])('%s fails at a change without effect: %s', async (name, change, reason) => {
  const given = name.startsWith('request') ? 'request' : 'response, request'
  await using gateway = await testPlugin(script, {
    source: `function ${name}(${given}) { ${change} }`,
  })
  expect((await gateway.send(GET)).code).toBe('SCRIPT_FAILED')
  expect(JSON.stringify(gateway.logs)).toContain(reason)
})

test('the log reports why each request failed, even if the reason is the same', async () => {
  await using gateway = await testPlugin(script, { source: 'function request() { null.x }' })
  const ids: (string | undefined)[] = []
  for (let at = 0; at < 2; at++)
    ids.push(/X-Request-Id: (\S+)/.exec((await gateway.send(GET)).head)?.[1])
  expect(ids[0]).not.toBe(ids[1])
  expect(gateway.logs).toMatchObject(ids.map((requestId) => ({ level: 'warn', requestId })))
})

test('a request has the same id in its script, at its target and in its response', async () => {
  const source = `function request(request) { request.headers.set('X-Seen', request.id) }`
  await using gateway = await testPlugin(script, { source })
  const { head } = await gateway.send(GET)
  const id = /X-Request-Id: (\S+)/.exec(head)?.[1]
  expect(id).toBeDefined()
  expect(gateway.target.requests[0]?.raw).toContain(`X-Seen: ${id}\r\n`)
  expect(gateway.target.requests[0]?.raw).toContain(`X-Request-Id: ${id}\r\n`)
})

test('done receives the outcome of a request', async () => {
  const source = `function done({ status }, { path }) { console.log('over', path, status) }`
  await using gateway = await testPlugin(script, { source })
  await gateway.send('GET /a HTTP/1.1\r\n')
  await expect.poll(() => JSON.stringify(gateway.logs)).toContain('over /a 200')
})

const BOTH = `
  function requestBody(request) { request.body += '!' }
  function responseHead(response) { response.headers.set('X-Head', 'seen') }`

describe.each(PROTOCOLS)('over %s', (protocol) => {
  test('a large response streams through, once the script has seen its head', async () => {
    const piece = Buffer.alloc(100_000, 'streamed ')
    const gateway = await bodyBench({ script: { source: BOTH } }, (response) => {
      for (let at = 0; at < 30; at++) response.write(piece)
      response.end()
    })
    const { headers, body } = await gateway.ask(protocol, { method: 'POST', body: 'Zoë' })
    expect(headers['x-head']).toBe('seen')
    expect(body.length).toBe(30 * piece.length)
    expect(body.subarray(-piece.length)).toEqual(piece)
    expect(gateway.bodies).toEqual(['Zoë!'])
  })

  test('a truncated response is truncated for the client too', async () => {
    const gateway = await bodyBench({ script: { source: BOTH } }, (response) => {
      response.writeHead(200, { 'Content-Length': 1_000 })
      response.write('half', () => response.destroy())
    })
    const result = await gateway.ask(protocol).then(
      ({ status, body }) => `${status} ${body.toString()}`,
      () => 'broken',
    )
    expect(result).toBe('broken')
  })

  test('a script reads compressed bodies, and only a changed one is sent without compression', async () => {
    const source = `
      function requestBody(request) { if (request.path === '/edit') request.body += '!' }
      function responseBody(response, { path }) { if (path === '/edit') response.body += '!' }`
    const packed = gzipSync('packed')
    const gateway = await bodyBench({ script: { source } }, (response) => {
      response.writeHead(200, { 'Content-Encoding': 'gzip' })
      response.end(packed)
    })
    const asked = { method: 'POST', headers: { 'content-encoding': 'gzip' }, body: packed }
    const edited = await gateway.ask(protocol, { ...asked, path: '/edit' })
    expect(edited.headers['content-encoding']).toBeUndefined()
    expect(edited.body.toString()).toBe('packed!')
    const kept = await gateway.ask(protocol, { ...asked, path: '/keep' })
    expect(kept.headers['content-encoding']).toBe('gzip')
    expect(kept.body).toEqual(packed)
    expect(gateway.bodies).toEqual(['packed!', packed.toString()])
    expect(gateway.requests.map(({ headers }) => headers['content-encoding'])).toEqual([
      undefined,
      'gzip',
    ])
  })

  test('HEAD does not report the length of a body that the script would change', async () => {
    const source = `function responseBody(response) { response.body += '!' }`
    const gateway = await bodyBench({ script: { source } }, (response) => {
      response.writeHead(200, { 'Content-Length': 5, 'X-From': 'target' })
      response.end()
    })
    const { headers } = await gateway.ask(protocol, { method: 'HEAD' })
    expect(headers['x-from']).toBe('target')
    expect(headers['content-length']).toBeUndefined()
  })

  test('compress compresses the output of the script', async () => {
    const source = 'function responseBody(response) { response.body = response.body.repeat(1000) }'
    const plugins = { script: { source }, compress: {} }
    const gateway = await bodyBench(plugins, (response) => {
      response.setHeader('Content-Type', 'text/plain')
      response.end('again ')
    })
    const { headers, body } = await gateway.ask(protocol, {
      headers: { 'accept-encoding': 'gzip' },
    })
    expect(headers['content-encoding']).toBe('gzip')
    expect(gunzipSync(body).toString()).toBe('again '.repeat(1_000))
  })
})

test('a stored response passes the script for each client', async () => {
  const source = `function responseHead(response, request) {
    response.headers.set('X-For', request.headers.get('x-who'))
  }`
  const gateway = await bodyBench({ script: { source }, cache: {} }, (response) => {
    response.setHeader('Cache-Control', 'max-age=60')
    response.end('stored')
  })
  for (const who of ['ada', 'bob']) {
    const { headers, body } = await gateway.ask('HTTP/1.1', { headers: { 'x-who': who } })
    expect([headers['x-for'], body.toString()]).toEqual([who, 'stored'])
  }
  expect(gateway.requests).toHaveLength(1)
})
