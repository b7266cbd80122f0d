// @module-tag slow
/**
 * Goal: every refusal and every failure has a reason in its access record, which the client does not get and which contains no
 * credential. Method: a worker with real targets, issuers and clients that are misconfigured in one way each.
 */
import '../../kit/test-plugins.ts'
import { catalog } from '#shared/registry/catalog.ts'
import { once } from 'node:events'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { connect, type ConnectionOptions } from 'node:tls'
import { describe, expect, onTestFinished, test } from 'vitest'
import { messageReply, withReason, type Reply } from '#gateway/http/reply.ts'
import { pluginErrorReply } from '#gateway/request/phases/plugin-error.ts'
import { loadPluginCode } from '#gateway/request/phases/code.ts'
import { reportUpstreams } from '#gateway/upstream/report.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { errorMessage, TRAFFIC_MESSAGES } from '#shared/base/traffic-messages.ts'
import {
  benchOf,
  consumer,
  pluginBench,
  withKey,
  type PluginBench,
} from '../support/plugin-bench.ts'
import { api, targets } from '../support/definitions.ts'
import { openRaw, sendRaw } from '../support/raw-client.ts'
import { deadUrl, startRawTarget, startTarget } from '../support/target.ts'
import { TestAuthority } from '../support/test-authority.ts'
import { until } from '../../kit/until.ts'
import { SECRET, reasonOf } from './read-reason.ts'

/** A worker on which `request` is the only check of the route. */
async function planted(request: () => Reply): Promise<PluginBench> {
  const pluginCode = new Map(await loadPluginCode()).set('test-code', () => ({ request }))
  return benchOf({ plugins: { 'test-code': {} } }, { pluginCode }, [])
}

test('every error of the gateway and of its plugins has a reason', async () => {
  const values = new Proxy({}, { get: () => 'x' })
  const message = errorMessage as (name: string, values: object) => ReturnType<typeof errorMessage>
  const replies = [
    ...Object.keys(TRAFFIC_MESSAGES).map((name) => messageReply(message(name, values))),
    ...[...catalog().plugins.values()].flatMap((manifest) =>
      Object.keys(manifest.errors ?? {}).map((code) => pluginErrorReply(manifest, code)),
    ),
  ]
  const pending = replies.values()
  const bench = await planted(() => pending.next().value as Reply)
  for (const _ of replies) await bench.get()
  expect(bench.worker.allRecords().map(({ code, reason }) => [code, reason])).toEqual(
    replies.map(({ code }) => [code, expect.stringMatching(/\w/)]),
  )
})

test('the reason of a plugin reaches the record, and no format of the response', async () => {
  const bench = await planted(() => withReason(messageReply(errorMessage('OVER_QUOTA')), 'unpaid'))
  for (const type of ['application/json', 'application/xml', 'text/html', 'text/csv'])
    expect(JSON.stringify(await bench.get(`Accept: ${type}`))).not.toContain('unpaid')
  expect(new Set(bench.worker.allRecords().map(({ reason }) => reason))).toEqual(
    new Set(['unpaid']),
  )
})

test('an exception identifies its plugin, and its message stays out of the record', async () => {
  const bench = await planted(() => {
    throw new Error(SECRET)
  })
  expect(await reasonOf(bench)).toMatch(/^the plugin test-code failed in the phase request/)
})

test('a success has no reason, and a malformed request has one', async () => {
  const bench = await pluginBench({})
  expect(await reasonOf(bench)).toBeNull()
  await sendRaw(bench.worker.port, 'GET / HTTP/1.1\r\n\r\n')
  expect(bench.worker.allRecords().at(-1)).toMatchObject({
    reason: 'the Host header is missing',
    revision: 1,
  })
})

test.each<[PluginSet, string, RegExp]>([
  [
    { 'test-limit': { limits: [{ name: 'minute', limit: 1, window: '1m', cost: 2 }] } },
    'X-A: b',
    /"minute" of 1 per 60 s/,
  ],
  [{ 'test-reply': { status: 503 } }, 'X-A: b', /a plugin of the route responded with 503/],
])('%j explains its refusal', async (plugins, field, reason) => {
  const bench = await pluginBench(plugins, consumer('ada', withKey(SECRET)))
  expect(await reasonOf(bench, field)).toMatch(reason)
})

describe('targets', () => {
  async function tlsPort(): Promise<number> {
    const { certificate: cert, key } = await (await TestAuthority.make('own')).issue(['127.0.0.1'])
    const server = createServer({ cert, key }).listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    return (server.address() as AddressInfo).port
  }

  async function plainUrl(status: number): Promise<string> {
    const target = await startTarget((_request, response) => response.writeHead(status).end())
    onTestFinished(() => target.close())
    return target.url
  }

  test.each<[string, () => Promise<string>, RegExp]>([
    ['a closed port', deadUrl, /nothing listens on this port.*ECONNREFUSED/],
    [
      'an unknown authority',
      async () => `https://127.0.0.1:${await tlsPort()}`,
      /certificate .* is not trusted/,
    ],
    [
      'https to a plain port',
      async () => (await plainUrl(200)).replace('http', 'https'),
      /does not speak TLS/,
    ],
    [
      'http to a TLS port',
      async () => `http://127.0.0.1:${await tlsPort()}`,
      /use an https:\/\/ URL/,
    ],
    ['an error of the target', () => plainUrl(503), /^the target responded with 503$/],
  ])('%s is the reason and the last failure', async (_what, urlOf, expected) => {
    const bench = await benchOf({ upstream: targets(await urlOf()) }, {}, [])
    const reason = await reasonOf(bench)
    expect(reason).toMatch(expected)
    expect(reportUpstreams(bench.worker.upstreams.all(), performance.now())).toMatchObject([
      { targets: [{ state: 'failing', workersUp: 1, lastFailure: { reason } }] },
    ])
  })

  test('a target that recovers is up, and keeps its last failure', async () => {
    const statuses = [500, 200]
    const target = await startTarget((_request, response) =>
      response.writeHead(statuses.shift() ?? 0).end(),
    )
    onTestFinished(() => target.close())
    const bench = await benchOf({ upstream: targets(target.url) }, {}, [])
    await bench.get()
    await bench.get()
    expect(reportUpstreams(bench.worker.upstreams.all(), performance.now())).toMatchObject([
      { targets: [{ state: 'up', lastFailure: { reason: 'the target responded with 500' } }] },
    ])
  })

  test('a response that breaks off has the cause', async () => {
    const target = await startRawTarget((socket) =>
      socket.end('HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nab'),
    )
    onTestFinished(() => target.close())
    const bench = await benchOf({ upstream: targets(target.url) }, {}, [])
    await bench.get().catch(() => {})
    expect(bench.worker.allRecords()).toMatchObject([
      { reason: 'the target closed the connection' },
    ])
  })
})

test('each kind of failed handshake is logged once', async () => {
  const [own, foreign] = [await TestAuthority.make('own'), await TestAuthority.make('foreign')]
  const spec = {
    ...(await own.issue(['shop.example'])),
    clients: { mode: 'require', authorities: own.pem },
  } as const
  const { worker } = await benchOf({}, { https: {} }, [{ kind: 'Certificate', name: 'shop', spec }])
  const port = worker.httpsPort ?? 0
  const closed = (socket: Awaited<ReturnType<typeof openRaw>>) =>
    new Promise((resolve) =>
      socket
        .on('error', () => {})
        .on('close', resolve)
        .resume(),
    )
  const shake = (options: ConnectionOptions) =>
    closed(
      connect({ port, host: '127.0.0.1', servername: 'shop.example', ca: own.pem, ...options }),
    )
  const { certificate: cert, key } = await foreign.issue(['eve.example'])
  for (let round = 0; round < 2; round++) {
    await closed((await openRaw(port)).end('GET / HTTP/1.1\r\n\r\n'))
    await shake({ servername: 'other.example' })
    await shake({})
    await shake({ cert, key })
    await until('four warnings', () => worker.warnings.length >= 4)
  }
  const client = '127.0.0.1'
  expect(worker.warnings).toMatchObject([
    { client, reason: expect.stringContaining('does not speak TLS') },
    {
      client,
      serverName: 'other.example',
      reason: expect.stringContaining('no Certificate serves'),
    },
    { client, reason: expect.stringContaining('did not return a certificate') },
    {
      serverName: 'shop.example',
      reason: expect.stringContaining('client certificate is not valid'),
    },
  ])
})

test('a route keeps its name in records when others are added, and the revision changes', async () => {
  const routes: ApiSpec['routes'] = [
    { path: '/' },
    { path: '/', match: 'exact', methods: ['PUT', 'GET'] },
    { path: '/{id}', match: 'template', headers: { 'x-pass': SECRET } },
  ]
  const bench = await benchOf({ routes }, {}, [])
  const upstream = targets(await deadUrl())
  for (let round = 0; round < 2; round++) {
    for (const head of [
      'POST / HTTP/1.1',
      'GET / HTTP/1.1',
      `GET /7 HTTP/1.1\r\nX-Pass: ${SECRET}`,
    ])
      await bench.ask(`${head}\r\n`)
    bench.worker.adopt(api('shop', '/', upstream, { routes: [{ path: '/new' }, ...routes] }))
  }
  const records = bench.worker.allRecords()
  const names = records.slice(0, 3).map(({ route }) => route)
  expect(names).toEqual([
    'shop /',
    'shop GET,PUT / exact',
    expect.stringMatching(/^shop \/\{id\} #\w{1,7}$/),
  ])
  expect(records.slice(3).map(({ route }) => route)).toEqual(names)
  expect(records.map(({ revision }) => revision)).toEqual([1, 1, 1, 2, 2, 2])
})
