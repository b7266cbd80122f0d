// @module-tag slow
import { expect, test } from 'vitest'
import { testGateway, testPlugin } from 'raftway/testing'
import script from '../plugin.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { shareEngine } from './shared-engine.ts'

await shareEngine()

/** Lines of a head that begin with a name, in any case. */
function lines(head: string | undefined, name: string): readonly string[] {
  const wanted = `${name.toLowerCase()}:`
  return (head ?? '').split('\r\n').filter((line) => line.toLowerCase().startsWith(wanted))
}

function secret(name: string, value: string, hosts?: readonly string[]): DefinitionInput {
  return { kind: 'Secret', name, spec: { value, ...(hosts && { hosts: [...hosts] }) } }
}

test('a script changes headers, path and query of a request', async () => {
  const source = `
    function requestHead(request) {
      request.headers.set('X-Agent', 'was ' + request.headers.get('User-Agent'))
      request.headers.append('X-More', 1)
      request.headers.delete('X-Gone')
      request.path = '/b c'
      request.query += '&seen=ü'
    }`
  await using gateway = await testPlugin(script, { source })
  const { status } = await gateway.send(
    'GET /a?x=1 HTTP/1.1\r\nUser-Agent: curl\r\nX-More: 0\r\nX-Gone: 1\r\n',
  )
  expect(status).toBe(200)
  const [head] = gateway.target.requests.map(({ raw }) => raw)
  expect(head).toMatch(/^GET \/b%20c\?x=1&seen=%C3%BC HTTP/)
  expect(lines(head, 'x-agent')).toEqual(['X-Agent: was curl'])
  expect(lines(head, 'x-more')).toEqual(['X-More: 0', 'X-More: 1'])
  expect(lines(head, 'x-gone')).toEqual([])
})

test('a script has URL, URLSearchParams, TextEncoder and TextDecoder, also outside of its functions', async () => {
  const source = `
    const base = new URL('https://shop.example/a/')
    const utf8 = new TextEncoder()
    function requestHead(request) {
      const url = new URL('../b?x=1', base)
      url.searchParams.append('name', 'Zoë & co')
      url.searchParams.delete('x')
      const given = new URLSearchParams(request.query)
      const { length } = utf8.encode('Zoë')
      const text = new TextDecoder().decode(new Uint8Array([90, 111, 195, 171]))
      request.headers.set('X-Url', url.href)
      request.headers.set('X-Given', [...given].join(';') + given.getAll('a').length + length + text)
    }`
  await using gateway = await testPlugin(script, { source })
  await gateway.send('GET /?a=1&a=%C3%AB+2 HTTP/1.1\r\n')
  const [head] = gateway.target.requests.map(({ raw }) => raw)
  expect(lines(head, 'x-url')).toEqual(['X-Url: https://shop.example/b?name=Zo%C3%AB+%26+co'])
  expect(Buffer.from(lines(head, 'x-given')[0] ?? '', 'latin1').toString()).toBe(
    'X-Given: a,1;a,ë 224Zoë',
  )
})

test('a script reads each cookie that a target sets', async () => {
  const source = `
    function responseHead({ headers }) {
      headers.append('Set-Cookie', 'c=3')
      headers.set('X-Cookies', headers.getSetCookie().join('|'))
    }`
  await using gateway = await testPlugin(script, { source })
  gateway.target.response = {
    headers: { 'Set-Cookie': ['a=1; Expires=Fri, 01 Jan 2027 00:00:00 GMT', 'b=2'] },
  }
  const { head } = await gateway.get()
  expect(lines(head, 'x-cookies')).toEqual([
    'X-Cookies: a=1; Expires=Fri, 01 Jan 2027 00:00:00 GMT|b=2|c=3',
  ])
})

test('a script responds instead of the target', async () => {
  const source = `
    function request({ path }) {
      if (path === '/private') return { status: 403, headers: { 'X-Why': 'private' }, body: { path } }
    }`
  await using gateway = await testPlugin(script, { source })
  const { status, head, body } = await gateway.send('GET /private HTTP/1.1\r\n')
  expect([status, body]).toEqual([403, '{"path":"/private"}'])
  expect(lines(head, 'x-why')).toEqual(['X-Why: private'])
  expect(lines(head, 'content-type')).toEqual(['Content-Type: application/json'])
  expect((await gateway.get()).status).toBe(200)
  expect(gateway.target.requests).toHaveLength(1)
})

test('a script chooses the path by the body, changes the body, and signs it', async () => {
  const source = `
    function requestBody(request) {
      const order = JSON.parse(request.body)
      request.path = '/' + order.country
      request.body = JSON.stringify({ ...order, checked: true })
      request.headers.set('X-Signature', hmac('sha256', secret('signing'), request.body, 'base64'))
    }`
  await using gateway = await testPlugin(
    script,
    { source },
    { definitions: [secret('signing', 'k3y')] },
  )
  const body = '{"country":"de","name":"Zoë"}'
  const length = Buffer.byteLength(body)
  const { status } = await gateway.send(
    `POST /orders HTTP/1.1\r\nContent-Length: ${length}\r\n`,
    body,
  )
  expect(status).toBe(200)
  const [reached] = gateway.target.requests.map(({ raw }) => raw)
  expect(reached).toMatch(/^POST \/de HTTP/)
  expect(Buffer.from(reached ?? '', 'latin1').toString()).toContain(
    '{"country":"de","name":"Zoë","checked":true}',
  )
  expect(lines(reached, 'x-signature')).toHaveLength(1)
})

/** Every way to exceed a limit. None may reach the target. */
const MISBEHAVING = {
  'a loop without an end': 'while (true) {}',
  'a loop that catches its own end': 'while (true) { try { while (true) {} } catch {} }',
  'a regular expression that tries for ever': '/^(a+)+$/.test("a".repeat(60) + "b")',
  'a builtin that never looks at the clock': 'new Array(2 ** 32 - 1).join("")',
  'a search through long texts': '"a".repeat(8e6).indexOf("a".repeat(4e6) + "b")',
  'promises without an end':
    'return Promise.resolve().then(function f() { return Promise.resolve().then(f) })',
  'more memory than there is': 'const all = []; while (true) all.push(new Uint8Array(1e5))',
  'a text that grows': 'let text = "a"; while (true) text += text + "b"',
  'calls without an end': '(function f() { f() })()',
  'deep data': 'JSON.parse("[".repeat(1e6))',
  'a promise that nobody keeps': 'return new Promise(() => {})',
  'a thrown error': 'null.x',
  'a thrown text': 'throw "no"',
  'a result that is no response': 'return 5',
  'a header of the gateway': 'request.headers.set("Content-Length", "5")',
  'a header that ends its line': 'request.headers.set("X-A\\r\\nX-B", "5")',
}

test('scripts that exceed a limit get an error, and other requests are not affected', async () => {
  const routes = Object.values(MISBEHAVING).map((code, at) => ({
    path: `/bad/${at}/`,
    plugins: { script: { source: `function request(request) { ${code} }` } },
  }))
  const good = {
    path: '/good',
    plugins: { script: { source: 'function requestHead(r) { r.headers.set("X-Good", "1") }' } },
  }
  await using gateway = await testGateway({ api: { routes: [...routes, good, { path: '/' }] } })
  await gateway.send('GET /good HTTP/1.1\r\n')
  const bad = { isOver: false }
  const statuses: number[] = []
  const others = (async () => {
    while (!bad.isOver) {
      for (const path of ['/good', '/']) {
        statuses.push((await gateway.send(`GET ${path} HTTP/1.1\r\n`)).status)
      }
    }
  })()
  const answers = await Promise.all(
    routes.map(async ({ path }) => (await gateway.send(`GET ${path} HTTP/1.1\r\n`)).code),
  )
  bad.isOver = true
  await others
  expect(
    Object.fromEntries(Object.keys(MISBEHAVING).map((name, at) => [name, answers[at]])),
  ).toEqual(Object.fromEntries(Object.keys(MISBEHAVING).map((name) => [name, 'SCRIPT_FAILED'])))
  expect(statuses.length).toBeGreaterThan(2)
  expect(new Set(statuses)).toEqual(new Set([200]))
  expect(
    gateway.target.requests.map(({ raw }) => raw).every((head) => !head.includes(' /bad/')),
  ).toBe(true)
})

test('many concurrent requests each get their own result', async () => {
  const source = `
    let seen = 0
    function requestHead(request) {
      seen += 1
      request.headers.set('X-Own', request.path + seen)
    }`
  await using gateway = await testPlugin(script, { source })
  const paths = Array.from({ length: 150 }, (_, at) => `/${at}`)
  const answers = await Promise.all(paths.map((path) => gateway.send(`GET ${path} HTTP/1.1\r\n`)))
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200]))
  for (const path of paths) {
    const reached = gateway.target.requests
      .map(({ raw }) => raw)
      .find((head) => head.startsWith(`GET ${path} `))
    expect(reached).toContain(`X-Own: ${path}1\r\n`)
  }
})
