// @module-tag slow
// Goal: a call that takes several requests stays with its server and counts once, and its tags buy nothing else.
import { json } from 'node:stream/consumers'
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client'
import { toNodeHandler } from '@modelcontextprotocol/node'
import { createMcpHandler, inputRequired, McpServer } from '@modelcontextprotocol/server'
import { expect, onTestFinished, test } from 'vitest'
import { api, consumer, START_MS, targets, testGateway, withKey } from 'raftway/testing'
import type { PluginSet } from '#shared/registry/schema.ts'
import { startTarget } from '#test/gateway/support/target.ts'

type Handler = NonNullable<Parameters<typeof startTarget>[0]>
type Members = Readonly<Record<string, unknown>>

const ONCE = [{ name: 'once', limit: 1, window: '24h', algorithm: 'token-bucket' as const }]
const LIMITED = { 'rate-limit': { limits: ONCE } }
const ASK = { name: 'ask', arguments: { id: 1 } }

/** The tool `task` becomes a task. Others ask, until they get `inputResponses`. */
function standIn(server: string): Handler {
  let polls = 0
  return (request, response) =>
    void json(request).then((body) => {
      const { method, params } = body as { method: string; params: Members }
      if (method === 'tasks/get' && ++polls === 2) return response.writeHead(503).end()
      if (params['inputResponses'] === 'hold')
        return response.writeHead(200, { 'Content-Type': 'text/event-stream' }).write(':\n\n')
      const isTask = params['name'] === 'task' || method === 'tasks/get'
      const own = isTask
        ? { taskId: params['taskId'] ?? `of ${server}` }
        : !params['inputResponses'] && {
            resultType: 'input_required',
            requestState: `of ${server}`,
          }
      const text = 'x'.repeat(Number(params['size'] ?? 0))
      const result = { ...own, server, params, text, header: request.headers['mcp-name'] }
      const data = JSON.stringify({ jsonrpc: '2.0', id: 1, result })
      response.setHeader(
        'Content-Type',
        params['events'] ? 'text/event-stream' : 'application/json',
      )
      return response.end(params['events'] ? `data: ${data}\n\n` : data)
    })
}

async function start(plugins: PluginSet = LIMITED, handler = standIn) {
  const servers = [await startTarget(handler('0')), await startTarget(handler('1'))]
  const upstream = { ...targets(...servers.map(({ url }) => url)), mcp: true }
  const clock = { nowMs: START_MS }
  const gateway = await testGateway({
    clock: () => clock.nowMs,
    definitions: [
      ...['x', 'y'].map((name) =>
        api(name, `/${name}`, upstream, { plugins: { 'key-auth': {}, ...plugins } }),
      ),
      ...['ann', 'bob'].map((name) => consumer(name, withKey(name))),
    ],
  })
  onTestFinished(async () => {
    await gateway.stop({ drainMs: 0 })
    await Promise.all(servers.map((each) => each.close()))
  })
  const post = (message: object, headers = {}, path = '/x') =>
    fetch(gateway.url + path, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', 'X-Api-Key': 'ann', ...headers },
      body: JSON.stringify(message),
    })
  const send = async (
    method: string,
    params: object,
    headers = {},
    path = '/x',
  ): Promise<Members> => {
    const response = await post({ jsonrpc: '2.0', id: 1, method, params }, headers, path)
    const { result } = JSON.parse((await response.text()).replace(/^data: /, ''))
    return { ...result, status: response.status }
  }
  return { clock, gateway, post, send, servers }
}

test.each([true, false])(
  'a tool of the SDK that asks the user counts once (with state: %s)',
  async (hasState) => {
    const plugins = {
      ...LIMITED,
      quota: { quotas: [{ name: 'day', limit: 1, period: 'day' as const }] },
      'mcp-tools': { allow: [{ tools: ['*'] }], limits: [{ tools: ['*'], limits: ONCE }] },
    }
    const { gateway } = await start(plugins, (name) => {
      const create = (): McpServer => {
        const server = new McpServer({ name, version: '1' })
        const sure = inputRequired.elicit({
          message: 'Sure?',
          requestedSchema: { type: 'object', properties: {} },
        })
        server.registerTool('ask', {}, ({ mcpReq }) => {
          const text = String(mcpReq.requestState() === (hasState ? name : undefined))
          if (mcpReq.inputResponses) return { content: [{ type: 'text', text }] }
          return inputRequired({ inputRequests: { sure }, ...(hasState && { requestState: name }) })
        })
        return server
      }
      const serve = toNodeHandler(createMcpHandler(create))
      return (request, response) =>
        void serve(Object.assign(request, { method: 'POST', url: '/' }), response)
    })
    const client = new Client(
      { name: 'test', version: '1' },
      { versionNegotiation: { mode: 'auto' }, capabilities: { elicitation: { form: {} } } },
    )
    client.setRequestHandler('elicitation/create', () => ({ action: 'accept', content: {} }))
    const requestInit = { headers: { 'X-Api-Key': 'ann' } }
    await client.connect(
      new StreamableHTTPClientTransport(new URL(`${gateway.url}/x`), { requestInit }),
    )
    onTestFinished(() => client.close())
    expect(await client.callTool({ name: 'ask' })).toMatchObject({ content: [{ text: 'true' }] })
    expect(await client.callTool({ name: 'ask' })).toMatchObject({ isError: true })
    expect((await client.listTools()).tools).toHaveLength(1)
  },
)

test.each([true, false])(
  'a tag pays for one round of its own call (events: %s)',
  async (events) => {
    const { post, send } = await start()
    const bob = { 'X-Api-Key': 'bob' }
    const { requestState, server } = await send('tools/call', { ...ASK, events })
    await send('tools/call', ASK, bob)
    await send('tools/call', ASK, {}, '/y')
    const next = { ...ASK, events, requestState, inputResponses: {} }
    const message = { id: 1, method: 'tools/call', params: next }
    const others = await Promise.all([
      send('tools/call', next, bob),
      send('tools/call', next, {}, '/y'),
      send('prompts/get', next),
      send('tasks/get', { taskId: requestState }),
      send('tools/call', { ...next, name: 'other' }),
      send('tools/call', { ...next, arguments: { id: 2 } }),
      send('tools/call', { ...next, Arguments: { id: 2 } }),
      send('tools/call', { ...next, requestState: `x${String(requestState)}` }),
      post([message, message]),
    ])
    expect(others.map(({ status }) => status)).toEqual(others.map(() => 429))
    const replays = await Promise.all([1, 2, 3].map(() => send('tools/call', next)))
    expect(replays.filter(({ status }) => status !== 429)).toMatchObject([
      { server, params: { requestState: `of ${String(server)}` } },
    ])
  },
)

test('a call has ten free rounds, and a tag expires', async () => {
  const { clock, send } = await start()
  const statuses = []
  let last: Members = {}
  while (statuses.length < 12) {
    last = await send('tools/call', { ...ASK, requestState: last['requestState'] })
    statuses.push(last['status'])
  }
  expect(statuses).toEqual([...Array(11).fill(200), 429])
  const { requestState } = await send('tools/call', ASK, {}, '/y')
  clock.nowMs += 16 * 60_000
  expect(await send('tools/call', { ...ASK, requestState }, {}, '/y')).toEqual({ status: 429 })
})

test('later rounds obey limits of concurrency', async () => {
  const limits = [{ name: 'one', limit: 1, algorithm: 'concurrency' as const }]
  const { post, send } = await start({ 'rate-limit': { limits } })
  const responses = []
  for (const { requestState } of [await send('tools/call', ASK), await send('tools/call', ASK)])
    responses.push(
      await post({
        id: 1,
        method: 'tools/call',
        params: { ...ASK, requestState, inputResponses: 'hold' },
      }),
    )
  expect(responses.map(({ status }) => status)).toEqual([200, 429])
})

test('polls of a task are free for its caller, are retried, and stay with its server while that exists', async () => {
  const { send, servers } = await start()
  const { server, taskId } = await send('tools/call', { name: 'task' })
  const own = `of ${String(server)}`
  const poll = () =>
    send('tasks/get', { taskId }, { 'Mcp-Method': 'tasks/get', 'Mcp-Name': taskId })
  for (let count = 0; count < 4; count++)
    expect(await poll()).toMatchObject({ server, taskId, header: own, params: { taskId: own } })
  const bob = () => send('tasks/get', { taskId }, { 'X-Api-Key': 'bob' })
  expect([await bob(), await bob()]).toMatchObject([{ taskId }, { status: 429 }])
  expect(await send('tasks/get', { taskId: own })).toEqual({ status: 429 })
  expect(await send('tools/call', { name: 'task', taskId })).toEqual({ status: 429 })
  await servers.splice(Number(server), 1)[0]?.close()
  expect(await poll()).toMatchObject({ status: 200, taskId })
})

test('lists are free up to an allowance, and hide no call', async () => {
  const { post, send } = await start()
  await send('tools/call', ASK)
  expect((await post({ method: 'tools/list', Method: 'tools/call' })).status).toBe(429)
  const lists = await Promise.all(Array.from({ length: 61 }, () => send('tools/list', {})))
  expect(lists.filter(({ status }) => status === 200)).toHaveLength(60)
})

test.each([true, false])(
  'a result that is too large for a tag passes (events: %s)',
  async (events) => {
    const { send } = await start()
    const { text } = await send('tools/call', { ...ASK, events, size: 5e6 })
    expect(String(text).length).toBe(5e6)
  },
)
