// Goal: `raftway test` passes only if the gateway does what the cases state, and explains each failure.
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { SaxesParser } from 'saxes'
import { expect, onTestFinished, test } from 'vitest'
import { raftway } from '#test/cli/terminal.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { ownedBy, team } from '#test/kit/team-definitions.ts'
import { expectStatus, findFailures, runTest, shop } from './run.ts'

const SHOP = `kind: Api
name: shop
spec:
  routes:
    - path: /admin
      plugins: { key-auth: {} }
    - path: /api
      rewrite: { prefix: / }
    - path: /unused
  upstream: http://shop.internal:8080
`

test('a failure shows the place, the difference, the route and the reason', async () => {
  const suite = `requests:
  - send: { url: 'http://shop.example/admin' }
    response: { status: 200 }
  - name: orders
    send: { method: post, url: 'http://shop.example/api/orders', body: { id: 7 } }
    reply: { body: { items: [1, 2], total: 3 } }
    target: { name: shop.internal, upstream: shop, method: POST, url: /order, body: { id: 7 } }
    response:
      headers: { X-Missing: a, content-type: application/json }
      body: { items: [1, 5], absent: null }
  - send: { url: 'http://shop.example/none' }
    target: {}
`
  const { exit, out } = await runTest(SHOP, suite)
  expect(exit).toBe(1)
  expect(out).toMatchInlineSnapshot(`
    "FAIL shop.test.yaml:2:5: GET http://shop.example/admin
      shop.test.yaml:3:17: response.status: expected 200, got 401
      route: shop /admin (shop.yaml:5:7)
      reason: the gateway responded with 401 API_KEY_MISSING: there is no key in the header x-api-key
    FAIL shop.test.yaml:4:5: orders (POST http://shop.example/api/orders)
      shop.test.yaml:9:7: response.headers.x-missing: expected "a", got nothing
      shop.test.yaml:10:26: response.body.items.1: expected 5, got 2
      shop.test.yaml:7:66: target.url: expected "/order", got "/orders"
      route: shop /api (shop.yaml:7:7)
      reason: the gateway forwarded the request to http://shop.internal:8080; the route has no plugins
    FAIL shop.test.yaml:11:5: GET http://shop.example/none
      shop.test.yaml:12:5: target: expected "a request", got "none"
      route: none matches
      reason: the gateway responded with 404 NOT_FOUND: no route matches the request

    routes that no case reaches:
      shop /unused (shop.yaml:9:7)

    0 of 3 cases passed; 2 of 3 routes reached
    "
  `)
})

test.each([
  ['an empty file', '', 'shop.test.yaml: has no cases'],
  ['an empty list', 'requests: []', 'shop.test.yaml:1:1: requests: must have at least 1 entry'],
  ['a typo', { requests: [{ send: { url: 'http://a/' }, respones: {} }] }, 'requests.0.respones'],
  [
    'a case without expectations',
    { requests: [{ send: { url: 'http://a/' }, response: {} }] },
    'expects nothing',
  ],
  ['a path without a host', { requests: [expectStatus(200, { url: '/a' })] }, 'must be a URL'],
  [
    'an unknown Consumer',
    { requests: [expectStatus(401, { as: { consumer: 'an' } })] },
    'there is no Consumer "an"',
  ],
  [
    'a group without APIs',
    { group: 'edge', requests: [expectStatus(404)] },
    'set `group` to one of default',
  ],
  [
    'a variable that is not set',
    { requests: [expectStatus(404, { url: 'http://a/${PREFIX}' })] },
    'is the literal text ${PREFIX}',
  ],
  [
    'an API as a fixture',
    { fixtures: [shop()], requests: [expectStatus(200)] },
    'must be Consumer or Secret',
  ],
  ['a cycle', 'requests: &a [{ send: { body: *a } }]', 'refers to its own parent'],
])('%s is invalid input', async (_name, suite, message) => {
  const { exit, said } = await runTest([shop()], suite)
  expect([exit, said]).toEqual([8, expect.stringContaining(message)])
})

test('a run without test files is invalid input, and each named file has a gateway of its own', async () => {
  const folder = temporaryFolder()
  const limits = [{ name: 'one', limit: 1, window: '1m' }]
  writeFileSync(
    join(folder, 'shop.json'),
    JSON.stringify(shop({ plugins: { 'rate-limit': { limits } } })),
  )
  expect(await raftway(['test', '-f', folder])).toMatchObject({ exit: 8 })
  const files = ['a', 'b'].map((name) => join(temporaryFolder(), `${name}.yaml`))
  for (const file of files) writeFileSync(file, JSON.stringify({ requests: [expectStatus(200)] }))
  for (const flags of [[], ['--output=json', '--']]) {
    const { exit, out } = await raftway(['test', ...files, '-f', folder, ...flags])
    expect([exit, out]).toEqual([0, expect.stringMatching(/2 of 2 cases|"passed": 2/)])
  }
})

test('the JUnit report is well-formed, whatever the cases contain', async () => {
  const path = join(temporaryFolder(), 'reports/junit.xml')
  const odd = { ...expectStatus(200), name: '<a & "b">\u0001', response: { body: ']]>\u0000' } }
  await runTest([shop()], { requests: [expectStatus(200), odd] }, '--junit', path)
  const elements: string[] = []
  const parser = new SaxesParser()
  parser.on('opentag', ({ name, attributes }) =>
    elements.push(`${name} ${attributes['failures'] ?? ''}`.trim()),
  )
  parser.write(readFileSync(path, 'utf8')).close()
  expect(elements).toEqual(['testsuites 1', 'testsuite 1', 'testcase', 'testcase', 'failure'])
})

test('repeats reach a limit, and only a case moves the clock', async () => {
  const limits = [{ name: 'burst', limit: 50, window: '10ms' }]
  const requests = [
    expectStatus(200, {}, { repeat: 50 }),
    { ...expectStatus(429), response: { status: 429, code: 'OVER_RATE_LIMIT' } },
    expectStatus(200, { from: '2001:db8::1' }),
    expectStatus(200, {}, { wait: '1s' }),
  ]
  expect(await findFailures([shop({ plugins: { 'rate-limit': { limits } } })], { requests })).toBe(
    '',
  )
})

test('the scheme, the port and the address are those of the case, and a client cannot forge them', async () => {
  const api = shop({ plugins: { 'ip-allow': { networks: ['10.0.0.0/8'] }, 'require-https': {} } })
  const [url, forged] = ['https://shop.example:8443/', { 'X-Forwarded-For': '10.0.0.1' }]
  const headers = {
    'x-real-ip': '10.1.2.3',
    'x-forwarded-proto': 'https',
    'x-forwarded-port': 8443,
  }
  const requests = [
    expectStatus(200, { url, from: '10.1.2.3' }, { target: { headers } }),
    expectStatus(403, { url, headers: forged }),
    {
      send: {
        url: 'http://shop.example/',
        from: '10.1.2.3',
        headers: { 'x-forwarded-proto': 'https' },
      },
      target: 'none',
    },
  ]
  expect(await findFailures([api], { requests })).toBe('')
  const behindProxy = { requests: [expectStatus(200, { url, from: '192.0.2.1', headers: forged })] }
  expect(await findFailures([api], behindProxy, '--trusted-proxies', '192.0.2.0/24')).toBe('')
})

test('every kind of target is a stand-in, and the real one gets no connection', async () => {
  let connections = 0
  const real = createServer(() => (connections += 1)).listen(0, '127.0.0.1')
  onTestFinished(() => void real.close())
  await new Promise((resolve) => real.on('listening', resolve))
  const local = `127.0.0.1:${(real.address() as AddressInfo).port}`
  const clientCertificate = { certFile: '/etc/absent.pem', keyFile: '/etc/absent.key' }
  const upstreams = {
    [local]: { targets: [{ url: `http://${local}` }], health: { active: { interval: '50ms' } } },
    'tls.internal:443': { targets: [{ url: 'https://tls.internal' }], tls: { clientCertificate } },
    'h2c.internal:80': { targets: [{ url: 'http://h2c.internal' }], protocol: 'http2' },
    'h2.internal:443': { targets: [{ url: 'https://h2.internal' }], protocol: 'http2' },
    '/run/app.sock': { targets: [{ url: 'unix:/run/app.sock' }] },
    'dns.internal:81': { discover: { dns: { name: 'dns.internal' }, port: 81 } },
  }
  const routes = Object.values(upstreams).map((upstream, at) => ({ path: `/${at}`, upstream }))
  const requests = Object.keys(upstreams).map((name, at) =>
    expectStatus(200, { url: `http://shop.example/${at}` }, { target: { name } }),
  )
  expect(await findFailures([shop({ routes })], { requests })).toBe('')
  expect(connections).toBe(0)
})

test('a copy for a mirror belongs to its own case', async () => {
  const routes = [
    { path: '/', mirror: { upstream: 'http://copy.internal' } },
    { path: '/old', plugins: { reply: { status: 410 } } },
  ]
  const requests = [
    expectStatus(200, {}, { target: { name: 'copy' } }),
    expectStatus(410, { url: 'http://shop.example/old' }, { target: 'none' }),
  ]
  expect(
    await findFailures([shop({ routes })], {
      targets: { 'http://copy.internal': 'copy' },
      requests,
    }),
  ).toBe('')
})

test('a Secret that is not in the files has a placeholder, and a fixture replaces it', async () => {
  const api = shop({
    plugins: {
      headers: { request: { set: { Authorization: 'Bearer {{secret.token}}' } } },
      'ip-allow': { networks: ['198.18.0.1'] },
    },
  })
  const sent = (value: string) => [
    expectStatus(200, {}, { target: { headers: { authorization: `Bearer ${value}` } } }),
  ]
  const stored = {
    kind: 'Secret',
    name: 'token',
    spec: { from: { env: 'TOKEN' }, hosts: ['http://shop.internal'] },
  }
  expect(
    await findFailures([api, stored], { requests: sent('placeholder-value-of-the-secret-token') }),
  ).toBe('')
  expect(
    await findFailures([api], { requests: sent('placeholder-value-of-the-secret-token') }),
  ).toBe('')
  const fixtures = [
    { kind: 'Secret', name: 'token', spec: { value: 'abc', hosts: ['http://shop.internal'] } },
  ]
  expect(await findFailures([api, stored], { fixtures, requests: sent('abc') })).toBe('')
})

test('a new repository passes its tests in both environments', async () => {
  const cwd = temporaryFolder()
  expect(await raftway(['init'], { cwd })).toMatchObject({ exit: 0 })
  for (const name of ['staging', 'production']) {
    const paths = [
      '-f',
      `${cwd}/definitions`,
      `${cwd}/tests`,
      '--variables',
      `${cwd}/environments/${name}.env`,
    ]
    expect(await raftway(['test', ...paths])).toMatchObject({ exit: 0, said: '' })
  }
  expect(await raftway(['init'], { cwd })).toMatchObject({ exit: 4 })
})

test('a case that may pass for the wrong reason gets a warning', async () => {
  const plugins = { 'key-auth': {}, headers: { request: { set: { A: '{{secret.typo}}' } } } }
  const requests = [
    { send: { url: 'http://shop.exmaple/' }, target: 'none' },
    expectStatus(401, { as: { claims: {} } }),
  ]
  const { exit, said } = await runTest([shop({ hosts: ['shop.example'], plugins })], { requests })
  expect([exit, said]).toEqual([
    0,
    expect.stringMatching(/has them: typo\n.*:2:5: no route matches.*\n.*had no credential/),
  ])
})

test('waiting closes a circuit breaker', async () => {
  const upstream = {
    targets: [{ url: 'http://shop.internal' }],
    breaker: { requestsMin: 2, openTime: '10m' },
  }
  const requests = [
    expectStatus(503, {}, { repeat: 30, reply: { status: 500 } }),
    expectStatus(200, {}, { wait: '10m1s' }),
  ]
  expect(await findFailures([shop({ upstream })], { requests })).toBe('')
})

test('a signal ends a long run', async () => {
  const folder = temporaryFolder()
  writeFileSync(join(folder, 'a.json'), JSON.stringify(shop()))
  writeFileSync(
    join(folder, 'a.test.json'),
    JSON.stringify({ requests: [expectStatus(200, {}, { repeat: 100_000 })] }),
  )
  expect(await raftway(['test', '-f', folder], { stop: AbortSignal.abort() })).toMatchObject({
    exit: 1,
    said: 'the tests were interrupted',
  })
})

test("a Team's lists apply to the targets and Secrets in the files, not to their stand-ins", async () => {
  const api = shop({
    groups: ['shop'],
    upstream: { discover: { group: 'shop' } },
    plugins: { 'upstream-auth': { jwt: { key: { secret: 'missing' } } } },
    routes: [{ path: '/', plugins: { 'upstream-auth': false } }, { path: '/signed' }],
  })
  const run = (status: number, groups: readonly string[]) =>
    findFailures([team('a', { groups, targets: [] }), ownedBy('a', api)], {
      group: 'shop',
      requests: [expectStatus(status)],
    })
  expect([await run(200, ['shop']), await run(503, [])]).toEqual(['', ''])
})
