import { expect, test } from 'vitest'
import { consumer, testGateway, testPlugin } from 'raftway/testing'
import headers from './plugin.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { schema } from './options.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'

const KEY = 'headers-test-key-of-24-letters'

/** Lines of a head that begin with a name, in any case. */
function lines(head: string | undefined, name: string): readonly string[] {
  const wanted = `${name.toLowerCase()}:`
  return (head ?? '').split('\r\n').filter((line) => line.toLowerCase().startsWith(wanted))
}

test('the target gets a configured header once, however the client spells its own', async () => {
  await using gateway = await testPlugin(headers, { request: { set: { 'X-Secret': 'a' } } })
  await gateway.get('X-Secret: 1', 'x-secret: 2', 'X_Secret: 3')
  expect(lines(gateway.target.requests[0]?.raw, 'x-secret')).toEqual(['X-Secret: a'])
  expect(lines(gateway.target.requests[0]?.raw, 'x_secret')).toEqual([])
})

test('headers can be appended, added only if absent, or removed', async () => {
  const request = { add: { 'X-A': '2' }, default: { 'X-B': '2', 'X-C': '2' }, remove: ['X-D'] }
  await using gateway = await testPlugin(headers, { request })
  await gateway.get('X-A: 1', 'X-B: 1', 'X-D: 1')
  const [head] = gateway.target.requests.map(({ raw }) => raw)
  expect(lines(head, 'x-a')).toEqual(['X-A: 1', 'X-A: 2'])
  expect(lines(head, 'x-b')).toEqual(['X-B: 1'])
  expect(lines(head, 'x-c')).toEqual(['X-C: 2'])
  expect(lines(head, 'x-d')).toEqual([])
})

test('a header is replaced only if it is present', async () => {
  const replace = { 'X-A': '2', 'X-B': '2', 'X-C': '{{header.x-missing}}' }
  await using gateway = await testPlugin(headers, { request: { replace } })
  await gateway.get('X-A: 1', 'x-a: 3', 'X-C: 1')
  const [head] = gateway.target.requests.map(({ raw }) => raw)
  expect(lines(head, 'x-a')).toEqual(['X-A: 2'])
  expect(lines(head, 'x-b')).toEqual([])
  expect(lines(head, 'x-c')).toEqual([])
})

test('a default replaces an empty or removed value', async () => {
  const edits = {
    remove: ['X-Old'],
    set: { 'X-New': '{{header.x-given}}' },
    default: { 'x-new': 'usual', 'X-Old': 'again' },
  }
  await using gateway = await testPlugin(headers, { request: edits, response: edits })
  const { head } = await gateway.get('X-Old: 1', 'X-New: 1')
  const given = await gateway.get('X-Given: 2')
  for (const each of [gateway.target.requests[0]?.raw, head]) {
    expect(lines(each, 'x-new')).toEqual(['X-New: usual'])
    expect(lines(each, 'x-old')).toEqual(['X-Old: again'])
  }
  for (const each of [gateway.target.requests[1]?.raw, given.head]) {
    expect(lines(each, 'x-new')).toEqual(['X-New: 2'])
  }
})

test('a header that the gateway adds may be set, even if the client names it in Connection', async () => {
  await using gateway = await testPlugin(headers, { request: { set: { 'X-Real-IP': '1.2.3.4' } } })
  await gateway.get('Connection: X-Real-IP')
  expect(lines(gateway.target.requests[0]?.raw, 'x-real-ip')).toEqual(['X-Real-IP: 1.2.3.4'])
})

test('values come from the request and its caller; a header whose variables are empty is not sent', async () => {
  const set = {
    'X-Who': '{{consumer.name}} of {{ consumer.labels.team }}',
    'X-Where': '{{client.address}}',
    'X-Header': 'was {{header.X-Given}}',
    'X-Query': '{{query.name}}',
    'X-Path': '{{path.pet}}/{{path.rest}}',
    'X-Id': '{{request.id}}',
    'X-None': 'Bearer {{header.x-missing}}',
  }
  const spec = {
    plugins: { 'key-auth': {}, headers: { request: { set } } },
    routes: [{ path: '/pets/{pet}/{rest*}', match: 'template' as const }],
  }
  const keys = [{ name: 'k', hash: hashApiKey(KEY) }]
  const ada = { ...consumer('ada', { credentials: { keys } }), labels: { team: 'Zoë 東' } }
  await using gateway = await testGateway({ api: spec, definitions: [ada] })
  await gateway.send(
    `GET /pets/a%20b/c/d?name=x%0d%0aX-Evil:%201 HTTP/1.1\r\nX-Api-Key: ${KEY}\r\nX-Given: me\r\nX-None: forged\r\n`,
  )
  const [head] = gateway.target.requests.map(({ raw }) => raw)
  expect(lines(head, 'x-who').map((line) => Buffer.from(line, 'latin1').toString())).toEqual([
    'X-Who: ada of Zoë 東',
  ])
  expect(lines(head, 'x-where')).toEqual(['X-Where: 127.0.0.1'])
  expect(lines(head, 'x-header')).toEqual(['X-Header: was me'])
  expect(lines(head, 'x-query')).toEqual(['X-Query: x  X-Evil: 1'])
  expect(lines(head, 'x-evil')).toEqual([])
  expect(lines(head, 'x-path')).toEqual(['X-Path: a b/c/d'])
  expect(lines(head, 'x-id')[0]?.slice(6)).toBe(lines(head, 'x-request-id')[0]?.slice(14))
  expect(lines(head, 'x-none')).toEqual([])
})

test.each([
  ['Zoë 東', 'utf8', 'Zoë 東'],
  ['Zoë', 'latin1', 'Zoë'],
] as const)(
  'the value %s in %s of another header arrives in UTF-8',
  async (value, encoding, sent) => {
    await using gateway = await testPlugin(headers, {
      request: { set: { 'X-A': '{{header.x-b}}' } },
    })
    const head = `GET / HTTP/1.1\r\nHost: shop.example\r\nConnection: close\r\nX-B: ${value}\r\n\r\n`
    await sendRaw(gateway.port, Buffer.from(head, encoding))
    const [line = ''] = lines(gateway.target.requests[0]?.raw, 'x-a')
    expect(Buffer.from(line, 'latin1').toString()).toBe(`X-A: ${sent}`)
  },
)

test('a Secret reaches the target; without it, or at a host that it is not for, the request is refused', async () => {
  const set = { Authorization: 'Bearer {{secret.backend}}' }
  const secret = (hosts?: readonly string[]): DefinitionInput => ({
    kind: 'Secret',
    name: 'backend',
    spec: { value: 's3cret', ...(hosts && { hosts: [...hosts] }) },
  })
  await using gateway = await testPlugin(headers, { request: { set } }, { definitions: [secret()] })
  expect((await gateway.get('Authorization: mine')).status).toBe(200)
  expect(lines(gateway.target.requests[0]?.raw, 'authorization')).toEqual([
    'Authorization: Bearer s3cret',
  ])
  expect(() => gateway.apply(secret(['elsewhere.example']))).toThrow(
    'whose `hosts` do not include http://127.0.0.1:',
  )
  expect((await gateway.get()).code).toBe('PLUGIN_UNUSABLE')
  expect(gateway.target.requests).toHaveLength(1)
  const message = expect.stringContaining('`hosts`')
  expect(gateway.warnings).toContainEqual({
    plugin: 'headers',
    api: 'shop',
    upstream: 'Api/shop',
    secret: 'backend',
    message,
  })
})

test('clients get response headers with every response, also of the gateway itself', async () => {
  const response = {
    set: { 'Strict-Transport-Security': 'max-age=60' },
    default: { 'Cache-Control': 'no-store' },
    remove: ['X-From'],
  }
  await using gateway = await testPlugin(
    headers,
    { response },
    {
      plugins: { 'key-auth': {} },
      definitions: [consumer('ada')],
      options: { network: { trustedProxies: ['127.0.0.0/8'] } },
    },
  )
  const refused = await gateway.get('X-Forwarded-Proto: https')
  expect(refused.status).toBe(401)
  expect(lines(refused.head, 'strict-transport-security')).toHaveLength(1)
  // RFC 6797 7.2: without TLS the header must not be sent.
  const plain = await gateway.get('X-Forwarded-Proto: http')
  expect(lines(plain.head, 'strict-transport-security')).toEqual([])

  await using open = await testPlugin(headers, { response })
  open.target.response = {
    headers: { 'cache-control': 'max-age=60', 'X-From': 'target', 'Set-Cookie': ['a=1', 'b=2'] },
  }
  const { head } = await open.get()
  expect(lines(head, 'cache-control')).toEqual(['cache-control: max-age=60'])
  expect(lines(head, 'x-from')).toEqual([])
  expect(lines(head, 'set-cookie')).toHaveLength(2)
})

test('headers of the gateway itself can be replaced and removed like those of targets', async () => {
  const response = {
    set: { 'Content-Type': 'application/problem+json' },
    default: { Vary: 'Cookie', 'X-New': 'yes' },
    remove: ['WWW-Authenticate'],
  }
  await using gateway = await testPlugin(
    headers,
    { response },
    { plugins: { 'key-auth': {} }, definitions: [consumer('ada')] },
  )
  const { head, status } = await gateway.get()
  expect(status).toBe(401)
  expect(lines(head, 'content-type')).toEqual(['Content-Type: application/problem+json'])
  expect(lines(head, 'vary')).toEqual(['Vary: Accept'])
  expect(lines(head, 'x-new')).toEqual(['X-New: yes'])
  expect(lines(head, 'www-authenticate')).toEqual([])
})

test('an added cookie and those of the target have a line each', async () => {
  await using gateway = await testPlugin(headers, { response: { add: { 'Set-Cookie': 'c=3' } } })
  gateway.target.response = { headers: { 'Set-Cookie': ['a=1', 'b=2'] } }
  const { head } = await gateway.get()
  expect(lines(head, 'set-cookie')).toEqual([
    'Set-Cookie: a=1',
    'Set-Cookie: b=2',
    'Set-Cookie: c=3',
  ])
})

test('a header rule of a route overrides the rule of its API for that header only', async () => {
  await using gateway = await testPlugin(
    headers,
    { request: { set: { 'X-A': 'api', 'X-B': 'api' } } },
    {
      api: {
        routes: [{ path: '/', plugins: { headers: { request: { set: { 'x-a': 'route' } } } } }],
      },
    },
  )
  await gateway.get()
  expect(lines(gateway.target.requests[0]?.raw, 'x-a')).toEqual(['x-a: route'])
  expect(lines(gateway.target.requests[0]?.raw, 'x-b')).toEqual(['X-B: api'])
})

test.each([
  ['Host', { request: { set: { Host: 'a' } } }],
  ['framing', { request: { add: { 'Content-Length': '1' } } }],
  ['the encoding of the transfer', { request: { set: { 'transfer-encoding': 'chunked' } } }],
  ['hop by hop', { response: { remove: ['connection'] } }],
  ['an unknown variable', { request: { set: { 'X-A': '{{consumer.nam}}' } } }],
  ['an open variable', { request: { set: { 'X-A': '{{consumer.name' } } }],
  ['two lines', { request: { set: { 'X-A': 'a\r\nX-B: b' } } }],
  ['a Secret for clients', { response: { set: { 'X-A': '{{secret.a}}' } } }],
])('%s is refused with the definition', (_what, options) => {
  expect(schema.safeParse(options).success).toBe(false)
})

test('success-only headers are not added to errors of the target or the gateway', async () => {
  const success = { set: { 'X-Good': '1' }, remove: ['X-Powered-By'] }
  const response = { set: { 'X-Always': '1' } }
  await using gateway = await testPlugin(
    headers,
    { response, success },
    { plugins: { 'size-limit': { bytes: 1 } } },
  )
  const good = await gateway.get()
  expect([lines(good.head, 'x-good'), lines(good.head, 'x-always')]).toEqual([
    ['X-Good: 1'],
    ['X-Always: 1'],
  ])
  const bad = await gateway.send('POST / HTTP/1.1\r\nContent-Length: 3\r\n', 'abc')
  expect([bad.status, lines(bad.head, 'x-good'), lines(bad.head, 'x-always')]).toEqual([
    413,
    [],
    ['X-Always: 1'],
  ])
})
