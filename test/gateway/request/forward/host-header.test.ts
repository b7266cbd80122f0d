// Goal: targets get the Host that their upstream specifies. Method: one worker, and real targets that keep the heads.
import { afterEach, expect, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { api, targets } from '../../support/definitions.ts'
import { startHttp2Target } from '../../support/http2-target.ts'
import { startOneWorker, type OneWorker } from '../../support/one-worker.ts'
import { sendRaw } from '../../support/raw-client.ts'
import { startSecureTarget } from '../../support/secure-target.ts'
import { startTarget, type TestTarget } from '../../support/target.ts'
import { TestAuthority } from '../../support/test-authority.ts'
import { until } from '#test/kit/until.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function worker(...definitions: readonly DefinitionInput[]): Promise<OneWorker> {
  const started = await startOneWorker(...definitions)
  closing.push(() => started.stop())
  return started
}

async function target(): Promise<TestTarget> {
  const started = await startTarget((_request, response) => response.end())
  closing.push(() => started.close())
  return started
}

function hostsAt({ requests }: TestTarget): readonly (string | undefined)[] {
  return requests.map(({ headers }) => headers.host)
}

const NAMED = { hostHeader: 'legacy.internal:8080' }
const LINES = 'Host: api.example\r\nConnection: close\r\n'

test('a target gets the named host, and the one of the client in X-Forwarded-Host', async () => {
  const behind = await target()
  const gateway = await worker(api('a', '/', { ...targets(behind.url), ...NAMED }))
  await sendRaw(gateway.port, `GET / HTTP/1.1\r\n${LINES}\r\n`)
  expect(behind.requests[0]?.headers).toMatchObject({
    host: 'legacy.internal:8080',
    'x-forwarded-host': 'api.example',
  })
})

test('WebSocket handshakes, mirrored requests and health checks also get the configured host', async () => {
  const [behind, copies, checked] = [await target(), await target(), await target()]
  const named = ({ url }: TestTarget): UpstreamSpec => ({ ...targets(url), ...NAMED })
  const health = { active: { path: '/healthz', interval: '50ms' } }
  const gateway = await worker(
    api('a', '/', named(behind), {
      routes: [{ path: '/', mirror: { upstream: named(copies), percent: 100 } }],
    }),
    { kind: 'Upstream', name: 'checked', spec: { ...named(checked), health } },
    api('b', '/checked/', 'checked'),
  )
  const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n'
  await sendRaw(gateway.port, `GET / HTTP/1.1\r\n${LINES}\r\n`)
  const refused = sendRaw(
    gateway.port,
    `GET / HTTP/1.1\r\nHost: api.example\r\n${upgrade}Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n`,
  )
  await until('the handshake', () => behind.requests.length === 2)
  await until(
    'the copy and the check',
    () => copies.requests.length > 0 && checked.requests.length > 0,
  )
  expect(hostsAt(behind)).toEqual(['legacy.internal:8080', 'legacy.internal:8080'])
  expect(hostsAt(copies)[0]).toBe('legacy.internal:8080')
  expect(hostsAt(checked)[0]).toBe('legacy.internal:8080')
  await gateway.stop({ drainMs: 1 })
  closing.pop()
  await refused
})

test('over HTTP/2 the named host is the :authority', async () => {
  const behind = await startHttp2Target((stream) => {
    stream.respond({ ':status': 204 })
    stream.end()
  })
  closing.push(() => behind.close())
  const spec = { ...targets(behind.url), ...NAMED, protocol: 'http2' as const }
  const gateway = await worker(api('a', '/', spec))
  expect((await fetch(gateway.url)).status).toBe(204)
  expect(behind.requests[0]?.[':authority']).toBe('legacy.internal:8080')
})

test('a TLS target proves the name of its url or of `tls.serverName`, not that of the Host', async () => {
  const authority = await TestAuthority.make('targets')
  const { certificate, key } = await authority.issue(['shop.internal'])
  const seen: (string | undefined)[] = []
  const behind = await startSecureTarget(
    { cert: certificate, key, isOld: true },
    (request, response) => {
      seen.push(request.headers.host)
      response.end()
    },
  )
  closing.push(() => behind.close())
  const upstream = (serverName: string): UpstreamSpec => ({
    ...targets(behind.url),
    hostHeader: 'legacy.internal',
    tls: { ca: authority.pem, serverName },
  })
  const gateway = await worker(
    api('a', '/a', upstream('shop.internal')),
    api('b', '/b', upstream('legacy.internal')),
  )
  expect((await fetch(`${gateway.url}/a`)).status).toBe(200)
  expect(seen).toEqual(['legacy.internal'])
  expect(behind.handshakes[0]).toMatchObject({ servername: 'shop.internal' })
  expect((await fetch(`${gateway.url}/b`)).status).toBe(502)
})

test('a host matches in any case, with a final dot and a port, and the target gets it unchanged', async () => {
  const behind = await target()
  const gateway = await worker(api('a', '/', targets(behind.url), { hosts: ['a.example'] }))
  const ask = (line: string, host: string): Promise<string> =>
    sendRaw(gateway.port, `GET ${line} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`)
  expect(await ask('/', 'A.Example.:8080')).toMatch(/^HTTP\/1.1 200 /)
  expect(hostsAt(behind)).toEqual(['A.Example.:8080'])
  expect(await ask('http://a.example/x', 'b.example')).toMatch(/^HTTP\/1.1 400 /)
  expect(behind.requests).toHaveLength(1)
})

test.each([
  ['legacy.internal', true],
  ['legacy.internal:8080', true],
  ['[::1]:80', true],
  ['client', true],
  ['legacy.internal:99999', false],
  ['legacy.internal/x', false],
  ['http://legacy.internal', false],
  ['a b', false],
  ['a\r\nX-Evil: 1', false],
  ['', false],
])('hostHeader %j is valid: %j', (hostHeader, isValid) => {
  const spec = { ...targets('http://10.0.0.1'), hostHeader }
  expect(parseDefinition({ kind: 'Upstream', name: 'a', spec }).ok).toBe(isValid)
})

test('a host may have the name client or target', async () => {
  const behind = await target()
  for (const hostHeader of ['=client', '=target']) {
    const gateway = await worker(api('a', '/', { ...targets(behind.url), hostHeader }))
    await sendRaw(gateway.port, `GET / HTTP/1.1\r\n${LINES}\r\n`)
  }
  expect(hostsAt(behind)).toEqual(['client', 'target'])
})
