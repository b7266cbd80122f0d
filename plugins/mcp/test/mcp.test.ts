// @module-tag slow
/**
 * Goal: clients of MCP servers work behind the gateway as they do without it, also with several servers and gateways. Method: one
 * worker, or two with the key of one cluster, in front of servers with sessions.
 */
import { afterEach, describe, expect, test } from 'vitest'
import { api, targets, testGateway, type TestGateway } from 'raftway/testing'
import { startTestGateway, workerOf } from '#sdk/testing/gateway.ts'
import { makeAffinityMemory } from '#gateway/base/affinity-key.ts'
import { Lines } from '#gateway/base/metrics/lines.ts'
import { pluginLines } from '#gateway/base/metrics/plugin-metrics.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { startMcpServer, type McpServer } from './mcp-server.ts'
import { startTarget } from '#test/gateway/support/target.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function server(name: string): Promise<McpServer> {
  const started = await startMcpServer(name)
  closing.push(() => started.close())
  return started
}

const KEY = makeAffinityMemory()

async function gateway(...definitions: readonly DefinitionInput[]): Promise<TestGateway> {
  const started = await startTestGateway({ definitions, clock: Date.now }, { affinityKey: KEY })
  closing.push(() => started.stop())
  return started
}

function mcp(...servers: readonly McpServer[]): UpstreamSpec {
  return { ...targets(...servers.map(({ url }) => url)), mcp: true }
}

type Answer = { readonly status: number; readonly server: string; readonly session: string | null }

async function call(
  { url }: TestGateway,
  method: string,
  headers: Readonly<Record<string, string | null>> = {},
  params: object = {},
): Promise<Answer> {
  const given = Object.entries(headers).filter(
    (entry): entry is [string, string] => entry[1] !== null,
  )
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', ...Object.fromEntries(given) },
    body: JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }),
  })
  const text = await response.text()
  const { result } = JSON.parse(text || '{}') as { result?: { server: string } }
  return {
    status: response.status,
    server: result?.server ?? '',
    session: response.headers.get('mcp-session-id'),
  }
}

test('web pages may call only if `hosts` or `cors` allows their origin', async () => {
  const upstream = mcp(await server('a'))
  const worker = await gateway(api('x', '/', upstream))
  const statuses = (...origins: readonly (string | null)[]): Promise<number[]> =>
    Promise.all(
      origins.map(async (origin) => (await call(worker, 'initialize', { origin })).status),
    )
  // After DNS rebinding, a page has the origin of the gateway itself.
  expect(await statuses(null, 'https://evil.test', 'null', worker.url)).toEqual([
    200, 403, 403, 403,
  ])
  worker.apply(api('x', '/', upstream, { hosts: ['127.0.0.1', '*.own.test'] }))
  expect(await statuses(worker.url, 'https://a.own.test', 'https://disown.test')).toEqual([
    200, 200, 403,
  ])
  worker.apply(api('x', '/', upstream, { plugins: { cors: { origins: ['https://app.test'] } } }))
  expect(await statuses('https://app.test', 'https://evil.test')).toEqual([200, 403])
})

describe('a session', () => {
  test('stays with the server that began it, at every gateway of the cluster', async () => {
    const [a, b] = [await server('a'), await server('b')]
    const definition = api('x', '/', mcp(a, b))
    const gateways = [await gateway(definition), await gateway(definition)] as const
    for (let round = 0; round < 4; round++) {
      const begun = await call(gateways[0], 'initialize')
      expect(begun.status).toBe(200)
      for (const one of [...gateways, ...gateways]) {
        const again = await call(one, 'tools/call', { 'Mcp-Session-Id': begun.session })
        expect(again).toEqual(begun)
      }
    }
    expect([a.sessions.size, b.sessions.size]).toEqual([2, 2])
    // The server sees only the id that it issued.
    for (const one of [a, b]) {
      const given = one.requests.map(({ headers }) => headers['mcp-session-id'])
      expect(new Set(given)).toEqual(new Set([undefined, ...one.sessions]))
    }
  })

  test('ends with 404 if its server is gone, so that the client begins a new one', async () => {
    const [a, b] = [await server('a'), await server('b')]
    const one = await gateway(api('x', '/', mcp(a, b)))
    const first = await call(one, 'initialize')
    const second = await call(one, 'initialize')
    const gone = first.server === 'a' ? a : b
    await gone.close()
    expect((await call(one, 'tools/list', { 'Mcp-Session-Id': first.session })).status).toBe(404)
    expect((await call(one, 'tools/list', { 'Mcp-Session-Id': second.session })).status).toBe(200)
    const left = gone === a ? b : a
    one.apply(api('x', '/', mcp(left)))
    expect((await call(one, 'ping', { 'Mcp-Session-Id': first.session })).status).toBe(404)
    expect((await call(one, 'initialize')).status).toBe(200)
  })

  test('cannot be moved to another server, or forged', async () => {
    const [a, b] = [await server('a'), await server('b')]
    const one = await gateway(api('x', '/', mcp(a, b)))
    const [first, second] = [await call(one, 'initialize'), await call(one, 'initialize')]
    expect(first.server).not.toBe(second.server)
    const [id, token, signature] = (first.session ?? '').split('.')
    const otherToken = (second.session ?? '').split('.')[1]
    for (const made of [id, `${id}.${otherToken}.${signature}`, `${id}x.${token}.${signature}`]) {
      const { status } = await call(one, 'tools/list', { 'Mcp-Session-Id': made ?? '' })
      expect(status).toBe(404)
    }
    expect(a.methods.length + b.methods.length).toBe(2)
  })

  test.for([
    ['sticky', { sticky: { header: 'mcp-session-id' } }],
    ['hashOn', { balance: 'hash', hashOn: { header: 'Mcp-Session-Id' } }],
  ] as const)('stays with its server also by `%s` on its header', async ([, options]) => {
    const [a, b] = [await server('a'), await server('b')]
    const one = await gateway(api('x', '/', { ...targets(a.url, b.url), ...options }))
    for (let round = 0; round < 8; round++) {
      const begun = await call(one, 'initialize')
      expect(await call(one, 'tools/call', { 'Mcp-Session-Id': begun.session })).toEqual(begun)
    }
  })

  test('of another cluster gets 404', async () => {
    const definition = api('x', '/', mcp(await server('a')))
    const other = await testGateway({ definitions: [definition], clock: Date.now })
    closing.push(() => other.stop())
    const { session } = await call(other, 'initialize')
    expect(
      (await call(await gateway(definition), 'ping', { 'Mcp-Session-Id': session })).status,
    ).toBe(404)
  })

  test('continues while its server is ejected, or has weight 0', async () => {
    const [a, b] = [await server('a'), await server('b')]
    const health = { passive: { failuresInRow: 1 } }
    const one = await gateway(api('x', '/', { ...mcp(a), health }))
    const begun = await call(one, 'initialize')
    const session = { 'Mcp-Session-Id': begun.session }
    const drained = [{ url: a.url, weight: 0 }, { url: b.url }]
    one.apply(api('x', '/', { targets: drained, mcp: true, health }))
    expect(await call(one, 'tools/call', session)).toEqual(begun)
    one.apply(api('x', '/', { ...mcp(a, b), health }))
    a.failNext(500)
    expect((await call(one, 'tools/call', session)).status).toBe(500)
    expect(await call(one, 'tools/call', session)).toEqual(begun)
  })

  test('stays on its side of a split when conditions or weights say otherwise, until the side is switched off', async () => {
    const [a, b] = [await server('a'), await server('b')]
    const when = { headers: { 'Mcp-Protocol-Version': '2025-11-25' } }
    const splitWith = (first: number, second: number): DefinitionInput => {
      const branches = [
        { upstream: mcp(a), weight: first },
        { upstream: mcp(b), weight: second, when },
      ]
      return api('x', '/', mcp(a), { routes: [{ path: '/', split: { branches } }] })
    }
    const one = await gateway(splitWith(1, 0))
    // `initialize` has no such header, and all later requests have it.
    const begun = await call(one, 'initialize')
    const headers = { 'Mcp-Session-Id': begun.session, ...when.headers }
    expect(await call(one, 'tools/call', headers)).toEqual(begun)
    one.apply(splitWith(1, 100))
    expect(await call(one, 'tools/call', headers)).toEqual(begun)
    one.apply(splitWith(0, 1))
    expect((await call(one, 'tools/call', headers)).status).toBe(404)
  })

  test('stays on its side of a split', async () => {
    const [a, b] = [await server('a'), await server('b')]
    const split = {
      branches: [
        { upstream: mcp(a), weight: 50 },
        { upstream: mcp(b), weight: 50 },
      ],
    }
    const one = await gateway({
      kind: 'Api',
      name: 'x',
      spec: { routes: [{ path: '/', split }], upstream: mcp(a) },
    })
    for (let round = 0; round < 8; round++) {
      const begun = await call(one, 'initialize')
      const again = await call(one, 'tools/call', { 'Mcp-Session-Id': begun.session })
      expect(again).toEqual(begun)
    }
  })
})

describe('a call', () => {
  test.for([
    ['initialize', [503], 200],
    ['server/discover', [502, 503], 200],
    ['notifications/initialized', [503], 200],
    ['subscriptions/listen', [502], 200],
    ['tools/list', [0], 200],
    ['tools/call', [503], 503],
    ['tools/call', [0], 502],
    ['tools/list', [500], 500],
  ] as const)('%s after %s gets %s', async ([method, failures, status]) => {
    const a = await server('a')
    const one = await gateway(api('x', '/', mcp(a)))
    a.failNext(...failures)
    expect((await call(one, method)).status).toBe(status)
    const tries = status === 200 ? failures.length + 1 : 1
    expect(a.methods).toEqual(Array.from({ length: tries }, () => method))
  })

  test('to server/discover is not limited, if it really is that call', async () => {
    const a = await server('a')
    const limits = [{ name: 'all', limit: 1, window: '1m', by: 'api' as const }]
    const one = await gateway(api('x', '/', mcp(a), { plugins: { 'rate-limit': { limits } } }))
    const discover = { 'Mcp-Method': 'server/discover' }
    for (let i = 0; i < 3; i++)
      expect((await call(one, 'server/discover', discover)).status).toBe(200)
    expect((await call(one, 'tools/call', discover)).status).toBe(400)
    expect((await call(one, 'tools/call')).status).toBe(200)
    expect((await call(one, 'tools/call')).status).toBe(429)
    expect(
      (await call(one, 'server/discover', discover, { text: 'x'.repeat(20_000) })).status,
    ).toBe(429)
    const send = async (body: string): Promise<number> =>
      (
        await fetch(one.url, {
          method: 'POST',
          headers: { ...discover, 'Content-Type': 'application/json' },
          body,
        })
      ).status
    expect(await send('')).toBe(429)
    expect(await send('{"method":"server/discover","Method":"tools/call"}')).toBe(400)
    // This server uses the last of two duplicate members, as the gateway does. Others use the first.
    expect(await send('{"method":"tools/call","method":"server/discover"}')).toBe(200)
    expect(a.requests.at(-1)?.headers['content-length']).toBe(
      String('{"method":"server/discover"}'.length),
    )
  })

  test('is refused if its headers name another method or tool than its body', async () => {
    const a = await server('a')
    const one = await gateway(api('x', '/', mcp(a)))
    const statusWith = async (method: string, name: string): Promise<number> =>
      (await call(one, 'tools/call', { 'Mcp-Method': method, 'Mcp-Name': name }, { name: 'süß' }))
        .status
    expect(
      await statusWith('prompts/get', `=?base64?${Buffer.from('süß').toString('base64')}?=`),
    ).toBe(400)
    expect(await statusWith('tools/call', 'search')).toBe(400)
    expect(
      await statusWith('tools/call', `=?base64?${Buffer.from('süß').toString('base64')}?=`),
    ).toBe(200)
    expect(a.methods).toHaveLength(1)
  })

  test('reaches the server with its MCP headers, and with the Host of the server', async () => {
    const a = await server('a')
    const headers = {
      'mcp-protocol-version': '2026-07-28',
      'mcp-method': 'tools/call',
      'mcp-name': 'search',
      'mcp-param-region': 'west',
      'last-event-id': '7',
      accept: 'application/json, text/event-stream',
    }
    await call(await gateway(api('x', '/', mcp(a))), 'tools/call', headers, { name: 'search' })
    expect(a.requests[0]?.headers).toMatchObject({ ...headers, host: a.authority })
  })

  test('is counted by method and tool, unless an unknown caller is rejected', async () => {
    const a = await server('a')
    const locked = api('locked', '/', mcp(a), { plugins: { 'key-auth': {} } })
    const one = await gateway(api('x', '/', mcp(a)))
    await call(one, 'tools/call', {}, { name: 'search' })
    await call(
      one,
      'tools/call',
      {
        'Mcp-Protocol-Version': '2026-07-28',
        'Mcp-Method': 'tools/call',
        'Mcp-Name': 'search',
      },
      { name: 'search' },
    )
    await call(one, 'tools/call', {}, { name: 'no name'.repeat(100) })
    a.failNext(500)
    await call(one, 'resources/read', {}, { uri: 'file:///a' })
    one.delete('Api', 'x')
    one.apply(locked)
    await call(one, 'tools/list', { 'Mcp-Method': 'tools/list' })
    const lines = new Lines('')
    pluginLines(workerOf(one).metricsMemory, lines)
    expect(lines.text().match(/^mcp_calls_total.* [1-9]$/gm)).toEqual([
      'mcp_calls_total{api="x",route="x /",method="tools/call",tool="search",class="2xx"} 2',
      'mcp_calls_total{api="x",route="x /",method="tools/call",tool="other",class="2xx"} 1',
      'mcp_calls_total{api="x",route="x /",method="resources/read",tool="",class="5xx"} 1',
    ])
    expect(lines.text()).toContain(
      'mcp_call_duration_seconds_count{api="x",route="x /",method="tools/call",tool="search"} 2',
    )
    expect(one.records()[2]?.operation).toHaveLength('tools/call '.length + 256)
  })
})

test.for(['GET', 'POST'])(
  'a stream for notifications by %s may be silent for longer than other responses',
  async (method) => {
    const silentMs = 300
    const target = await startTarget((_request, response) => {
      response.writeHead(200, { 'Content-Type': 'text/event-stream' })
      response.write(': hello\n\n')
      setTimeout(() => response.end('data: late\n\n'), silentMs)
    })
    closing.push(() => target.close())
    const upstream = { ...targets(target.url), mcp: true, timeouts: { idle: '20ms' } }
    const one = await gateway(api('x', '/', upstream, { plugins: { compress: {} } }))
    const listen = { method, body: '{"id":1,"method":"subscriptions/listen"}' }
    const response = await fetch(one.url, {
      ...(method === 'POST' && listen),
      headers: { Accept: 'text/event-stream' },
    })
    expect(response.headers.get('content-encoding')).toBeNull()
    expect(await response.text()).toContain('data: late')
  },
)

test.each([
  [{ error: { code: -32_603, message: 'the database is down' } }, 'failed'],
  [{ error: { code: -32_602, message: 'no such tool' } }, 'refused'],
  [{ error: { code: -32_601, message: 'no such method' } }, 'refused'],
  [{ result: { isError: true, error: { code: -32_603 } } }, 'ok'],
])('the response %j with status 200 has the outcome %s', async (message, outcome) => {
  const json = JSON.stringify({ jsonrpc: '2.0', id: 1, ...message })
  const target = await startTarget(({ url }, response) => {
    const isStream = url === '/events'
    response.writeHead(200, { 'Content-Type': isStream ? 'text/event-stream' : 'application/json' })
    response.end(
      isStream
        ? `data: {"method":"notifications/progress"}\n\nid: 2\r\ndata: ${json}\r\n\r\n`
        : json,
    )
  })
  closing.push(() => target.close())
  const worker = await gateway(api('a', '/', { ...targets(target.url), mcp: true }))
  for (const path of ['/json', '/events'])
    await (
      await fetch(worker.url + path, { method: 'POST', body: '{"id":1,"method":"tools/call"}' })
    ).text()
  expect(worker.records()).toMatchObject([{ outcome }, { outcome }])
})
