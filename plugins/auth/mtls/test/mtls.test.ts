/**
 * Goal: clients authenticate by their own connection's certificate, or by one that a trusted proxy sends. Method: TLS
 * handshakes of Node's client with a worker. The test is also a proxy, trusted or not.
 */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import { connect, type ConnectionOptions, type TLSSocket } from 'node:tls'
import { afterEach, beforeAll, describe, expect, test } from 'vitest'
import {
  consumer,
  formatRequest,
  stopAll,
  testGateway,
  testPlugin,
  withKey,
  type TestGateway,
} from 'raftway/testing'
import plugin from '../plugin.ts'
import { toClientCertificate, readCertificateHeader, readXfcc } from '../client-certificate.ts'
import type { CertificateSpec } from '#shared/definitions/certificate.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { schema, type MtlsOptions } from '../options.ts'
import { fetchHttp2 } from '#test/gateway/support/http2-client.ts'
import { readUntil } from '#test/gateway/support/raw-client.ts'
import { sharedToken } from '#test/gateway/support/tokens.ts'
import { TestAuthority, type Pair } from '#test/gateway/support/test-authority.ts'

afterEach(stopAll)

let servers: TestAuthority
let clients: TestAuthority
let shown: Pair
let other: Pair

beforeAll(async () => {
  servers = await TestAuthority.make('servers')
  clients = await TestAuthority.make('clients')
  shown = await clients.issue(['ada.clients.test'])
  other = await clients.issue(['bob.clients.test'])
})

function fingerprint({ certificate }: Pair): string {
  return new X509Certificate(certificate).fingerprint256.replaceAll(':', '').toLowerCase()
}

function bearer(name: string, pair: Pair): DefinitionInput {
  return consumer(name, { credentials: { certificates: [{ fingerprint: fingerprint(pair) }] } })
}

describe('over TLS', () => {
  async function start(
    mtls: MtlsOptions,
    ...definitions: readonly DefinitionInput[]
  ): Promise<TestGateway> {
    const server = await servers.issue(['shop.example'])
    const spec = { ...server, clients: { mode: 'ask', authorities: clients.pem } } as const
    const certificate: DefinitionInput = { kind: 'Certificate', name: 'shop', spec }
    return testPlugin(plugin, mtls, {
      definitions: [certificate, ...definitions],
      options: { https: '127.0.0.1:0' },
    })
  }

  /** Status line and error code of a response over a connection with a client certificate. */
  async function statusOf(gateway: TestGateway, pair: Pair | null): Promise<string> {
    const socket = connect({
      port: gateway.httpsPort ?? 0,
      host: '127.0.0.1',
      servername: 'shop.example',
      ca: servers.pem,
      ...(pair !== null && { cert: pair.certificate, key: pair.key }),
    })
    socket.write('GET / HTTP/1.1\r\nHost: shop.example\r\nX-Client-Cert: forged\r\n\r\n')
    const text = await readUntil(socket, (read) => /\r\n\r\n.+/s.test(read))
    socket.destroy()
    const code = /"code":"([A-Z_]+)"/.exec(text)?.[1] ?? ''
    return `${text.split(' ', 2)[1]} ${code}`.trim()
  }

  test('a certificate identifies a Consumer by its fingerprint', async () => {
    const gateway = await start({}, bearer('ada', shown))
    expect(await statusOf(gateway, shown)).toBe('200')
    expect(formatRequest(gateway.target.requests[0])).toContain(
      `X-Consumer-Name: ada\nX-Consumer-Credential: ${fingerprint(shown).slice(0, 16)}\n`,
    )
    expect(await statusOf(gateway, other)).toBe('401 CREDENTIALS_INVALID')
    expect(await statusOf(gateway, null)).toBe('401 CREDENTIALS_MISSING')
    gateway.apply(bearer('ada', other))
    expect(await statusOf(gateway, shown)).toBe('401 CREDENTIALS_INVALID')
    expect(await statusOf(gateway, other)).toBe('200')
  })

  test('a rule finds the Consumer by a name in the certificate', async () => {
    const rules: MtlsOptions['rules'] = [
      { field: 'dns', value: { regex: 'ada\\.clients\\.[a-z]+' }, consumer: 'ada' },
      { field: 'dns', value: 'bob.clients.test' },
    ]
    const gateway = await start(
      { authorities: clients.pem, rules },
      consumer('ada'),
      consumer('bob.clients.test'),
    )
    expect(await statusOf(gateway, shown)).toBe('200')
    expect(await statusOf(gateway, other)).toBe('200')
    expect(gateway.target.requests[0]?.raw).toContain('X-Consumer-Name: ada\r\n')
    expect(gateway.target.requests[1]?.raw).toContain('X-Consumer-Name: bob.clients.test\r\n')
    expect(await statusOf(gateway, await clients.issue(['xada.clients.test']))).toBe(
      '401 CREDENTIALS_INVALID',
    )
    gateway.delete('Consumer', 'ada')
    expect(await statusOf(gateway, shown)).toBe('401 CREDENTIALS_INVALID')
  })

  test('a certificate with an empty subject is matched by its alternative names', async () => {
    const rules: MtlsOptions['rules'] = [{ field: 'dns', value: 'ada' }]
    const proxies = { networks: ['127.0.0.0/8'], header: 'X-Reported' }
    const gateway = await start({ authorities: clients.pem, rules, proxies }, consumer('ada'))
    const pair = await clients.issue(['ada'], 1, undefined, { hasSubject: false })
    expect(new X509Certificate(pair.certificate).subject).toBeUndefined()
    expect(await statusOf(gateway, pair)).toBe('200')
    expect((await gateway.get(`X-Reported: ${encodeURIComponent(pair.certificate)}`)).status).toBe(
      200,
    )
  })

  test('a certificate of another CA is ignored', async () => {
    const gateway = await start({}, bearer('ada', shown))
    const foreign = await servers.issue(['ada.clients.test'])
    expect(await statusOf(gateway, foreign)).toBe('401 CREDENTIALS_MISSING')
  })
})

describe('over TLS, for several hosts', () => {
  const asking = () => ({ mode: 'ask', authorities: clients.pem }) as const

  async function certificate(
    name: string,
    hosts: readonly string[],
    more: Partial<CertificateSpec> = {},
  ): Promise<DefinitionInput> {
    const spec = { ...(await servers.issue(hosts)), clients: asking(), ...more }
    return { kind: 'Certificate', name, spec }
  }

  async function start(...certificates: readonly DefinitionInput[]): Promise<TestGateway> {
    return testPlugin(
      plugin,
      {},
      { definitions: [...certificates, bearer('ada', shown)], options: { https: '127.0.0.1:0' } },
    )
  }

  function secure(
    gateway: TestGateway,
    servername: string,
    more: ConnectionOptions = {},
  ): TLSSocket {
    const socket = connect({
      port: gateway.httpsPort ?? 0,
      host: '127.0.0.1',
      servername,
      ca: servers.pem,
      cert: shown.certificate,
      key: shown.key,
      checkServerIdentity: () => undefined,
      ...more,
    })
    socket.on('error', () => {})
    return socket
  }

  /** The status of one request per host, over one connection. */
  async function statusesOf(socket: TLSSocket, ...hosts: readonly string[]): Promise<string[]> {
    const statuses: string[] = []
    for (const host of hosts) {
      socket.write(`GET / HTTP/1.1\r\nHost: ${host}\r\n\r\n`)
      const text = await readUntil(socket, (read) => /\r\n\r\n.+/s.test(read))
      statuses.push(text.slice(9, 12))
    }
    socket.destroy()
    return statuses
  }

  test("a certificate is valid only for the hosts of its handshake's Certificate", async () => {
    const gateway = await start(
      await certificate('a', ['a.test', 'also-a.test']),
      await certificate('b', ['b.test']),
      await certificate('wild', ['*.wild.test']),
      await certificate('quiet', ['quiet.test'], { clients: undefined }),
      await certificate('rest', ['rest.test'], { default: true }),
    )
    const hosts = ['a.test', 'A.test:443', 'a.test.', 'also-a.test', 'b.test', 'nobody.test']
    const ofA = ['200', '200', '200', '200', '421', '421']
    expect(await statusesOf(secure(gateway, 'a.test'), ...hosts)).toEqual(ofA)
    // A handshake without a server name uses the default Certificate.
    const ofDefault = ['421', '421', '421', '421', '421', '200']
    expect(await statusesOf(secure(gateway, ''), ...hosts)).toEqual(ofDefault)
    const below = ['x.wild.test', 'y.wild.test', 'x.y.wild.test', 'a.test']
    expect(await statusesOf(secure(gateway, 'x.wild.test'), ...below)).toEqual([
      '200',
      '200',
      '421',
      '421',
    ])
    // A host that does not ask for certificates accepts none.
    expect(await statusesOf(secure(gateway, 'a.test'), 'quiet.test')).toEqual(['421'])
    expect(await statusesOf(secure(gateway, 'quiet.test'), 'quiet.test')).toEqual(['401'])
    expect(
      gateway.target.requests
        .map(({ raw }) => raw)
        .every((head) => head.includes('X-Consumer-Name: ada\r\n')),
    ).toBe(true)
  })

  test('streams of one HTTP/2 connection are checked by their host', async () => {
    const gateway = await start(
      await certificate('a', ['a.test']),
      await certificate('b', ['b.test']),
    )
    const session = connectHttp2('https://a.test', {
      createConnection: () => secure(gateway, 'a.test', { ALPNProtocols: ['h2'] }),
    })
    const ask = (authority: string) =>
      fetchHttp2(session, { ':path': '/', ':authority': authority, ':scheme': 'https' })
    const answers = await Promise.all(['a.test', 'b.test', 'a.test'].map(ask))
    expect(answers.map(({ status }) => status)).toEqual([200, 421, 200])
    session.destroy()
  })

  /** Whether a connection resumes an earlier session. */
  async function isResumed(socket: TLSSocket): Promise<boolean> {
    await once(socket, 'secureConnect')
    return socket.isSessionReused()
  }

  test('a resumed session keeps its client certificate, for the same host only', async () => {
    const gateway = await start(
      await certificate('a', ['a.test']),
      await certificate('b', ['b.test']),
    )
    const first = secure(gateway, 'a.test')
    const ticket = new Promise<Buffer>((resolve) => first.once('session', resolve))
    const [status] = await statusesOf(first, 'a.test')
    expect(status).toBe('200')
    const withoutOne = { session: await ticket, cert: undefined, key: undefined }
    const resumed = secure(gateway, 'a.test', withoutOne)
    expect(await isResumed(resumed)).toBe(true)
    expect(await statusesOf(resumed, 'a.test', 'b.test')).toEqual(['200', '421'])
    const elsewhere = secure(gateway, 'b.test', withoutOne)
    expect(await isResumed(elsewhere)).toBe(false)
    expect(await statusesOf(elsewhere, 'b.test', 'a.test')).toEqual(['401', '421'])
  })

  test('open connections survive a renewal under another name, unless the trusted CAs change', async () => {
    const gateway = await start(await certificate('old', ['a.test']))
    const socket = secure(gateway, 'a.test')
    const ask = async (): Promise<string> => {
      socket.write('GET / HTTP/1.1\r\nHost: a.test\r\n\r\n')
      return (await readUntil(socket, (read) => /\r\n\r\n.+/s.test(read))).slice(9, 12)
    }
    expect(await ask()).toBe('200')
    gateway.apply(await certificate('new', ['a.test']))
    gateway.delete('Certificate', 'old')
    expect(await ask()).toBe('200')
    gateway.delete('Certificate', 'new')
    gateway.apply(
      await certificate('newest', ['a.test'], {
        clients: { mode: 'ask', authorities: servers.pem },
      }),
    )
    expect(await ask()).toBe('421')
    socket.destroy()
  })

  test('rules trust only the authorities that they name, whatever Certificates other teams add', async () => {
    const rules: MtlsOptions['rules'] = [
      { field: 'dns', value: 'ada.clients.test', consumer: 'ada' },
    ]
    expect(schema.safeParse({ rules }).error?.issues).toMatchObject([{ path: ['authorities'] }])
    // The same name as the trusted authority.
    const foreign = await TestAuthority.make('clients')
    const { certificate: cert, key } = await foreign.issue(['ada.clients.test'])
    await using gateway = await testPlugin(
      plugin,
      { authorities: clients.pem, rules },
      {
        definitions: [
          await certificate('a', ['a.test']),
          await certificate('b', ['b.test'], {
            clients: { mode: 'ask', authorities: foreign.pem },
          }),
          consumer('ada'),
        ],
        options: { https: '127.0.0.1:0' },
      },
    )
    expect(await statusesOf(secure(gateway, 'a.test'), 'a.test')).toEqual(['200'])
    expect(await statusesOf(secure(gateway, 'b.test', { cert, key }), 'b.test')).toEqual(['401'])
  })

  test.for(['ask', 'require'] as const)(
    'with mode %s, an expired certificate is refused on an open connection and in a resumed session',
    async (mode) => {
      const gateway = await start(
        await certificate('a', ['a.test'], { clients: { ...asking(), mode } }),
      )
      const open = secure(gateway, 'a.test')
      const [session] = (await once(open, 'session')) as [Buffer]
      open.write('GET / HTTP/1.1\r\nHost: a.test\r\n\r\n')
      expect(await readUntil(open, (read) => read.endsWith('ok'))).toMatch(/^HTTP.1.1 200/)
      gateway.nowMs = new X509Certificate(shown.certificate).validToDate.getTime() + 1
      expect(await statusesOf(open, 'a.test')).toEqual(['421'])
      const resumed = secure(gateway, 'a.test', { session })
      expect(await isResumed(resumed)).toBe(true)
      const [status] = await statusesOf(resumed, 'a.test').catch(() => [''])
      expect(status).toBe(mode === 'ask' ? '401' : '')
    },
  )

  test('an open connection loses its certificate when the authority is removed, not when one is added', async () => {
    const gateway = await start(await certificate('a', ['a.test']))
    const sockets = [secure(gateway, 'a.test'), secure(gateway, 'a.test')] as const
    await Promise.all(sockets.map((socket) => once(socket, 'session')))
    for (const [socket, authorities, status] of [
      [sockets[0], servers.pem + clients.pem, '200'],
      [sockets[1], servers.pem, '421'],
    ] as const) {
      gateway.apply(await certificate('a', ['a.test'], { clients: { mode: 'ask', authorities } }))
      expect(await statusesOf(socket, 'a.test')).toEqual([status])
    }
  })

  test('a token that is bound to a certificate is accepted only with that certificate', async () => {
    const value = 'a secret that is long enough for HS256'
    await using gateway = await testGateway({
      plugins: { jwt: { keys: [{ secret: 'jwt' }] } },
      definitions: [
        await certificate('a', ['a.test']),
        { kind: 'Secret', name: 'jwt', spec: { value } },
      ],
      options: { https: '127.0.0.1:0' },
    })
    const cnf = { 'x5t#S256': Buffer.from(fingerprint(shown), 'hex').toString('base64url') }
    const request = `a.test\r\nAuthorization: Bearer ${sharedToken('HS256', value, { cnf, exp: 4e9 })}`
    expect(await statusesOf(secure(gateway, 'a.test'), request)).toEqual(['200'])
    const thief = secure(gateway, 'a.test', { cert: other.certificate, key: other.key })
    expect(await statusesOf(thief, request)).toEqual(['401'])
  })

  test('a client with other valid credentials needs no certificate', async () => {
    await using gateway = await testPlugin(
      plugin,
      {},
      {
        plugins: { 'key-auth': {} },
        definitions: [
          await certificate('a', ['a.test']),
          await certificate('b', ['b.test']),
          consumer('eve', withKey('key-of-eve')),
        ],
        options: { https: '127.0.0.1:0' },
      },
    )
    const socket = secure(gateway, 'a.test')
    expect(await statusesOf(socket, 'b.test\r\nX-Api-Key: key-of-eve', 'b.test')).toEqual([
      '200',
      '421',
    ])
    expect(gateway.target.requests[0]?.raw).toContain('X-Consumer-Name: eve\r\n')
  })
})

describe('behind a proxy', () => {
  const trusted = { networks: ['127.0.0.0/8'] }

  test('may send a certificate header in any supported format, which no target gets', async () => {
    await using gateway = await testPlugin(
      plugin,
      { proxies: trusted },
      { definitions: [bearer('ada', shown)] },
    )
    const pem = encodeURIComponent(shown.certificate)
    const der = new X509Certificate(shown.certificate).raw.toString('base64')
    for (const value of [pem, der, `:${der}:`, encodeURIComponent(der)]) {
      expect((await gateway.get(`X-Client-Cert: ${value}`)).status).toBe(200)
    }
    expect(
      gateway.target.requests
        .map(({ raw }) => raw)
        .every((head) => !head.includes('X-Client-Cert')),
    ).toBe(true)
    expect(gateway.target.requests).toHaveLength(4)
    expect((await gateway.get('X-Client-Cert: nonsense')).code).toBe('CREDENTIALS_INVALID')
    expect((await gateway.get('X-Client-Cert: %zz')).code).toBe('CREDENTIALS_INVALID')
    expect((await gateway.get()).code).toBe('CREDENTIALS_MISSING')
  })

  test("in Traefik's list, the first certificate counts, and only authorities may follow it", async () => {
    await using gateway = await testPlugin(
      plugin,
      { proxies: trusted },
      { definitions: [bearer('ada', shown)] },
    )
    const [ada, bob, issuer] = [shown.certificate, other.certificate, clients.pem].map((pem) =>
      new X509Certificate(pem).raw.toString('base64'),
    )
    const codeOf = async (value: string) => (await gateway.get(`X-Client-Cert: ${value}`)).status
    expect(await codeOf(`${ada},${issuer}`)).toBe(200)
    expect(await codeOf(encodeURIComponent(`${ada},${issuer}`))).toBe(200)
    // A proxy has appended to the header of its client.
    expect(await codeOf(`${ada},${issuer},${bob}`)).toBe(401)
    expect(await codeOf(`${ada}, ${issuer}`)).toBe(401)
  })

  test('the header of an untrusted peer is ignored, and no target gets it', async () => {
    const pem = encodeURIComponent(shown.certificate)
    await using gateway = await testPlugin(
      plugin,
      { proxies: { networks: ['10.0.0.0/8'] }, keep: true },
      { plugins: { authentication: { require: 'none' } }, definitions: [bearer('ada', shown)] },
    )
    expect((await gateway.get(`X-Client-Cert: ${pem}`)).status).toBe(200)
    expect(gateway.target.requests[0]?.raw).not.toMatch(/X-Client-Cert|X-Consumer/)
  })

  test("in Envoy's format, the last element counts", async () => {
    const options: MtlsOptions = {
      proxies: { ...trusted, form: 'xfcc' },
      rules: [{ field: 'uri', value: 'spiffe://mesh/bob', consumer: 'bob' }],
    }
    await using gateway = await testPlugin(plugin, options, {
      definitions: [bearer('ada', shown), consumer('bob')],
    })
    const who = async (value: string) => {
      const answer = await gateway.get(`X-Forwarded-Client-Cert: ${value}`)
      return (
        answer.code ??
        /X-Consumer-Name: (.*)\r/.exec(gateway.target.requests.at(-1)?.raw ?? '')?.[1]
      )
    }
    const hash = fingerprint(shown)
    const bob = `Hash=${'b'.repeat(64)};Subject="CN=x,O=\\"y\\"";URI=spiffe://mesh/bob`
    expect(await who(`By=spiffe://a;Hash=${hash}`)).toBe('ada')
    expect(await who(`Hash=${hash},${bob}`)).toBe('bob')
    expect(await who(`${bob}, Hash=${hash}`)).toBe('ada')
    expect(await who(`Cert="${encodeURIComponent(shown.certificate)}"`)).toBe('ada')
    expect(
      await who(`Hash=${'c'.repeat(64)};URI=spiffe://mesh/eve;Subject="URI=spiffe://mesh/bob"`),
    ).toBe('CREDENTIALS_INVALID')
    expect(await who('Hash="')).toBe('CREDENTIALS_INVALID')
    expect(await who(`${bob};Subject=",Hash=${hash}`)).toBe('ada')
    expect(await who('Subject="CN=bob"')).toBe('CREDENTIALS_INVALID')
  })
})

describe('certificate parsing', () => {
  test('a comma in a name does not split it', () => {
    const read = toClientCertificate({
      subject: 'C=DE\nCN=ada\nCN=two',
      fingerprint: 'AB:01',
      alternativeNames:
        'DNS:a.test, URI:"spiffe://x, DNS:evil.test", email:a@b, IP Address:127.0.0.1',
    })
    expect(read).toEqual({
      subject: 'C=DE,CN=ada,CN=two',
      fingerprint: 'ab01',
      commonNames: ['ada', 'two'],
      dns: ['a.test'],
      uris: ['spiffe://x, DNS:evil.test'],
      emails: ['a@b'],
    })
  })

  test("an escaped comma in Envoy's subject starts no common name", () => {
    const read = readXfcc(`Hash=${'a'.repeat(64)};Subject="O=x\\,CN=admin,CN=eve"`)
    expect(read?.commonNames).toEqual(['eve'])
  })

  test('unreadable names are ignored', () => {
    const facts = { subject: '', fingerprint: '', alternativeNames: 'DNS:a.test, "x' }
    expect(toClientCertificate(facts).dns).toEqual([])
  })

  test('an invalid certificate is ignored', () => {
    expect(readCertificateHeader('')).toBeNull()
    expect(readCertificateHeader('AAAA')).toBeNull()
    expect(readXfcc('Hash=abc')).toBeNull()
    expect(readXfcc('')).toBeNull()
  })
})
