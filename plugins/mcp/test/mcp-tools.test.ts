// @module-tag slow
/**
 * Goal: callers see and call only the tools that they may, whatever the version of the protocol. Method: clients and servers of the SDK
 * for TypeScript, and requests by hand that hide a call.
 */
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { api, targets, testGateway, type TestGateway } from 'raftway/testing'
import { eventFilter } from '../message-filters.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { mcpClient, startNewMcpServer, startOldMcpServer } from './real-mcp.ts'
import { startTarget } from '#test/gateway/support/target.ts'

const closing: (() => Promise<void>)[] = []

afterAll(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

function consumer(name: string, more: Partial<ConsumerSpec> = {}): DefinitionInput {
  const keys = [{ name: 'k', hash: hashApiKey(name) }]
  return { kind: 'Consumer', name, spec: { credentials: { keys }, ...more } }
}

const CARL = { 'X-Api-Key': 'carl', 'Content-Type': 'application/json' }

const PLUGINS = {
  'key-auth': {},
  'mcp-tools': {
    allow: [
      { tools: ['search'] },
      { tools: ['read_*'], plans: ['readers'], consumers: ['eve'] },
      { tools: ['*'], roles: ['editor'] },
    ],
    limits: [{ tools: ['search'], limits: [{ name: 'searches', limit: 2, window: '1m' }] }],
  },
}

async function gateway(url: string): Promise<TestGateway> {
  const worker = await testGateway({
    definitions: [
      api('tools', '/', { ...targets(url), mcp: true }, { plugins: PLUGINS }),
      { kind: 'Plan', name: 'readers', spec: {} },
      consumer('anna', { roles: ['editor'] }),
      consumer('bert', { plans: ['readers'] }),
      consumer('carl'),
      consumer('dora'),
      consumer('eve'),
    ],
    clock: Date.now,
  })
  closing.push(() => worker.stop())
  return worker
}

/** A gateway in front of a server that always sends this response. */
async function gatewayTo(
  headers: Readonly<Record<string, string>>,
  body: string | Buffer,
): Promise<TestGateway> {
  const target = await startTarget((_request, response) =>
    response.writeHead(200, headers).end(body),
  )
  closing.push(() => target.close())
  return gateway(target.url)
}

describe.each([
  ['2025-11-25', startOldMcpServer, 'legacy'],
  ['2026-07-28', startNewMcpServer, 'auto'],
] as const)('version %s', (_version, start, mode) => {
  let worker: TestGateway
  beforeAll(async () => {
    const server = await start('s')
    closing.push(() => server.close())
    worker = await gateway(server.url)
  })

  test.each([
    ['anna', ['search', 'read_page', 'delete_page']],
    ['bert', ['search', 'read_page']],
    ['carl', ['search']],
    ['eve', ['search', 'read_page']],
  ] as [string, string[]][])('%s sees and may call %s', async (caller, tools) => {
    const client = await mcpClient(worker.url, mode, { 'X-Api-Key': caller })
    const listed = await client.listTools()
    expect(listed.tools.map((tool) => tool.name)).toEqual(tools)
    const outcomes: string[] = []
    for (const name of ['read_page', 'delete_page']) {
      const { content, isError = false } = await client.callTool({ name, arguments: { id: 7 } })
      expect(isError).toBe(!tools.includes(name))
      outcomes.push(JSON.stringify(content))
    }
    const expected = ['read_page', 'delete_page'].map((tool) =>
      expect.stringContaining(tools.includes(tool) ? `s ${tool} 7` : 'may not call this tool'),
    )
    expect(outcomes).toEqual(expected)
    // The client continues after a refusal.
    expect(await client.callTool({ name: 'search', arguments: {} })).toMatchObject({
      content: [{ text: 's search' }],
    })
    await client.close()
  })

  test('a tool has limits of its own', async () => {
    const client = await mcpClient(worker.url, mode, { 'X-Api-Key': 'dora' })
    const search = { name: 'search', arguments: {} }
    await client.callTool(search)
    await client.callTool(search)
    expect(await client.callTool(search)).toMatchObject({
      isError: true,
      content: [{ text: expect.stringMatching(/^OVER_RATE_LIMIT: .*\nRetry-After: \d+$/s) }],
    })
    expect(worker.records().slice(-2)).toMatchObject([
      { operation: 'tools/call search', outcome: 'ok' },
      { operation: 'tools/call search', outcome: 'refused', code: 'OVER_RATE_LIMIT' },
    ])
    await client.close()
  })
})

test('a limit of the route reaches the model too, and a missing key reaches the client', async () => {
  const server = await startNewMcpServer('s')
  closing.push(() => server.close())
  const worker = await gateway(server.url)
  const quota = { quotas: [{ name: 'all', limit: 1, period: 'forever' as const }] }
  worker.apply(
    api('tools', '/', { ...targets(server.url), mcp: true }, { plugins: { ...PLUGINS, quota } }),
  )
  const body = '{"id":1,"method":"tools/call","params":{"name":"search"}}'
  const send = (headers: Record<string, string>) =>
    fetch(worker.url, { method: 'POST', headers, body })
  await (await send(CARL)).text()
  expect(await (await send(CARL)).json()).toMatchObject({
    id: 1,
    result: { isError: true, content: [{ text: expect.stringContaining('OVER_QUOTA') }] },
  })
  expect((await send({ 'Content-Type': 'application/json' })).status).toBe(401)
})

describe('a call cannot hide', () => {
  const call = '"method":"tools/call","params":{"name":"delete_page"}'
  test.each([
    ['a batch', `[{"id":1,"method":"ping"},{"id":2,${call}}]`, 403],
    ['another header', `{"id":1,${call}}`, 403],
    ['a member in another case', `{"id":1,"method":"ping","Method":"tools/call"}`, 400],
    ['a member in another case beyond ASCII', `{"id":1,"method":"ping","paramſ":{}}`, 400],
    ['a method that is no text', `{"id":1,"method":["ping"]}`, 400],
    ['a batch in a batch', `[[{"id":1,${call}}]]`, 400],
    ['no JSON', `{"id":1,${call}`, 400],
  ])('in %s', async (what, body, status) => {
    const target = await startTarget((_request, response) => response.end('{}'))
    closing.push(() => target.close())
    const worker = await gateway(target.url)
    const method = what === 'another header' ? { 'Mcp-Method': 'tools/list' } : {}
    const headers = { ...CARL, ...method }
    const response = await fetch(worker.url, { method: 'POST', headers, body })
    expect(response.status).toBe(what === 'another header' ? 400 : status)
    expect(target.requests).toEqual([])
  })

  test.each([
    'application/x-www-form-urlencoded',
    'text/plain',
    'application/json; a=b, application/x-www-form-urlencoded',
  ])('in a body of the type %s', async (type) => {
    const target = await startTarget((_request, response) => response.end('{}'))
    closing.push(() => target.close())
    const { url } = await gateway(target.url)
    const headers = { ...CARL, 'Content-Type': type }
    const response = await fetch(url, { method: 'POST', headers, body: '{"method":"ping"}' })
    expect(response.status).toBe(400)
    expect(target.requests).toEqual([])
  })

  test.for([
    [{ 'Content-Encoding': 'gzip' }, 400],
    [{ 'Content-Type': 'application/json; charset=utf-16' }, 400],
    [{ 'Content-Type': 'application/json; charset=utf-8; charset=utf-16' }, 400],
    [{ 'Content-Type': 'application/json; charset="UTF-8"' }, 200],
    [{ 'Mcp-Name': 'delete_page' }, 400],
  ] as const)('behind the header %j', async ([given, status]) => {
    const { url } = await gatewayTo({}, '{}')
    const body = '{"id":1,"method":"tools/call","params":{"name":"search"}}'
    const headers = { 'X-Api-Key': 'carl', ...given }
    expect((await fetch(url, { method: 'POST', headers, body })).status).toBe(status)
  })

  test('in a WebSocket', async () => {
    const { url } = await gatewayTo({}, '')
    const headers = { 'X-Api-Key': 'carl', Connection: 'Upgrade', Upgrade: 'websocket' }
    const [response] = (await once(get(url, { headers, agent: false }), 'response')) as [
      IncomingMessage,
    ]
    expect(response.resume().statusCode).toBe(400)
  })

  test('in a repeated member: the server gets the one that was checked', async () => {
    const bodies: string[] = []
    const target = await startTarget((request, response) => {
      request.on('data', (piece: Buffer) => bodies.push(piece.toString()))
      request.on('end', () => response.end('{}'))
    })
    closing.push(() => target.close())
    const worker = await gateway(target.url)
    const body = `{"id":12345678901234567890,"method":"tools/call","method":"ping"}`
    expect((await fetch(worker.url, { method: 'POST', headers: CARL, body })).status).toBe(200)
    expect(bodies.join('')).toBe('{"id":12345678901234567890,"method":"ping"}')
  })
})

describe('a response', () => {
  const JSON_TYPE = { 'Content-Type': 'application/json' }
  const EVENTS = { 'Content-Type': 'text/event-stream' }
  const listOf = (names: readonly string[], more: object = {}): string =>
    JSON.stringify({ id: 1, result: { tools: names.map((name) => ({ name })), ...more } })
  const ALL = listOf(['search', 'delete_page'])
  const LIST = {
    method: 'POST',
    headers: CARL,
    body: '{"id":1,"method":"tools/list"}',
  }
  const CALL = { ...LIST, body: '{"id":1,"method":"tools/call","params":{"name":"search"}}' }

  test.for([
    ['a batch', `[${ALL}]`, `[${listOf(['search'])}]`],
    ['a page', listOf(['delete_page'], { nextCursor: '2' }), listOf([], { nextCursor: '2' })],
    [
      'a list for shared caches',
      listOf(['search'], { cacheScope: 'public' }),
      listOf(['search'], { cacheScope: 'private' }),
    ],
  ] as const)('is filtered for its caller: %s', async ([, sent, received]) => {
    const { url } = await gatewayTo(JSON_TYPE, sent)
    expect(await (await fetch(url, LIST)).text()).toBe(received)
  })

  test('is filtered for its caller in a resumed stream', async () => {
    const { url } = await gatewayTo(EVENTS, `id: 8\r\nevent: message\r\ndata: ${ALL}\r\n\r\n`)
    const response = await fetch(url, { headers: { ...LIST.headers, 'Last-Event-ID': '7' } })
    expect(await response.text()).toBe(`id: 8\nevent: message\ndata: ${listOf(['search'])}\n\n`)
  })

  test('is filtered for its caller in the stream of another request of the session', async () => {
    const { url } = await gatewayTo({ ...EVENTS, 'Mcp-Session-Id': 's' }, `data: ${ALL}\n\n`)
    const session = (await fetch(url, LIST)).headers.get('mcp-session-id') ?? ''
    const response = await fetch(url, {
      ...CALL,
      headers: { ...CALL.headers, 'Mcp-Session-Id': session },
    })
    expect(await response.text()).toBe(`data: ${listOf(['search'])}\n\n`)
  })

  test('that is compressed although the request forbids it does not reach the client', async () => {
    const { url } = await gatewayTo({ ...JSON_TYPE, 'Content-Encoding': 'gzip' }, gzipSync(ALL))
    expect((await fetch(url, LIST)).status).toBe(502)
  })

  const LARGE = JSON.stringify({ tools: [{ name: 'delete_page' }], text: 'x'.repeat(5_000_000) })
  const errorFor = (id: string): RegExp =>
    new RegExp(
      `\\{"jsonrpc":"2.0","id":${id},"error":\\{"code":502,"message":"RESPONSE_TOO_LARGE: [^"]*4194304 bytes`,
    )

  test.for([
    ['JSON', JSON_TYPE, `{"id":1,"result":${LARGE}}`, '1'],
    [
      'an event with the id first',
      EVENTS,
      `id: 8\ndata: {"jsonrpc":"2.0","id":"a","result":${LARGE}}\n\n`,
      '"a"',
    ],
    [
      'an event with the id last',
      EVENTS,
      `data: {"result":${LARGE},"jsonrpc":"2.0","id":7}\n\n`,
      '7',
    ],
  ] as const)(
    'over the limit becomes a JSON-RPC error for its id: %s',
    async ([, type, sent, id]) => {
      const { url } = await gatewayTo(type, sent)
      const response = await fetch(url, LIST)
      const text = await response.text()
      expect([response.status, text.length < 1_000]).toEqual([200, true])
      expect(text).toMatch(errorFor(id))
    },
  )

  test('to subscriptions/listen is still filtered in a session', async () => {
    const { url } = await gatewayTo({ ...JSON_TYPE, 'Mcp-Session-Id': 's' }, ALL)
    const session = (await fetch(url, LIST)).headers.get('mcp-session-id') ?? ''
    const headers = { ...CARL, 'Mcp-Session-Id': session }
    const response = await fetch(url, {
      ...LIST,
      headers,
      body: '{"id":1,"method":"subscriptions/listen"}',
    })
    expect(await response.text()).toBe(listOf(['search']))
  })

  test('to subscriptions/listen streams, even as JSON', async () => {
    const target = await startTarget((_request, response) =>
      response.writeHead(200, JSON_TYPE).write(' '),
    )
    const { url } = await gateway(target.url)
    closing.push(() => target.close())
    const response = await fetch(url, { ...LIST, body: '{"id":1,"method":"subscriptions/listen"}' })
    expect(response.status).toBe(200)
    await response.body?.cancel()
  })

  test('of a tool may have any size without a session', async () => {
    const result = JSON.stringify({ id: 1, result: 'x'.repeat(5_000_000) })
    const { url } = await gatewayTo(JSON_TYPE, result)
    expect((await (await fetch(url, CALL)).text()).length).toBe(result.length)
  })

  test.for(['\n', '\r\n', '\r'])(
    'has the same events in pieces of any size, with the line end %j',
    (end) => {
      const stream = Buffer.from(
        ['data: ä', '', ': ping', '', 'data: b', 'data: c', '', 'data: d'].join(end),
      )
      for (let size = 1; size <= stream.length; size++) {
        const seen: string[] = []
        const passed: Buffer[] = []
        const pass = (bytes: Buffer, from: number, to: number): boolean =>
          passed.push(bytes.subarray(from, to)) > 0
        const filter = eventFilter(
          (data) => {
            seen.push(data)
            return null
          },
          100,
          () => null,
        )
        for (let at = 0; at < stream.length; at += size)
          filter.data(stream, at, Math.min(at + size, stream.length), pass)
        filter.end?.(pass)
        expect(seen).toEqual(['ä', 'b\nc', 'd'])
        expect(Buffer.concat(passed)).toEqual(stream)
      }
    },
  )
})
