// Goal: the server follows both versions of MCP. Method: the TypeScript clients 1.x and 2.x, and requests by hand for the errors.
import { Client } from '@modelcontextprotocol/sdk/client/index.js'
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js'
import { expect, onTestFinished, test } from 'vitest'
import { mcpClient } from '../real-mcp.ts'
import { toolBench } from './support.ts'

async function firstClient(url: string): Promise<Client> {
  const client = new Client({ name: 'test', version: '1' })
  const transport = new StreamableHTTPClientTransport(new URL(url))
  await client.connect(transport)
  return client
}

test.each(['1.x', 'legacy', 'auto'] as const)(
  'the TypeScript client (%s) lists and calls the tools',
  async (mode) => {
    const { worker } = await toolBench({ options: { instructions: 'Be kind.' } })
    const url = `${worker.url}/mcp`
    const client = mode === '1.x' ? await firstClient(url) : await mcpClient(url, mode)
    onTestFinished(() => client.close())
    expect(client.getInstructions()).toBe('Be kind.')
    expect((await client.listTools()).tools).toHaveLength(9)
    expect(await client.callTool({ name: 'getPet', arguments: { id: 'a' } })).toMatchObject({
      content: [{ type: 'text', text: 'GET /pets/a' }],
      isError: false,
    })
    expect(await client.callTool({ name: 'getPet' })).toMatchObject({ isError: true })
    await expect(client.callTool({ name: 'other' })).rejects.toThrow('no such tool')
    const first = worker.records().find(({ operation }) => operation !== null)
    expect(first?.operation).toBe(mode === 'auto' ? 'server/discover' : 'initialize')
  },
)

const message = (method: string, params = {}) =>
  JSON.stringify({ jsonrpc: '2.0', id: 1, method, params })
const metaOf = (version: string) => ({
  _meta: {
    'io.modelcontextprotocol/protocolVersion': version,
    'io.modelcontextprotocol/clientCapabilities': {},
  },
})
const META = metaOf('2026-07-28')
const modern = (method: string, version = '2026-07-28') => ({
  'mcp-protocol-version': version,
  'mcp-method': method,
})

test('a malformed or unsupported request gets the status and the code of the specification', async () => {
  const { post, received, worker } = await toolBench()
  const call = message('tools/call', { name: 'pets_list', ...META })
  const cases: [string, Record<string, string>, number, number][] = [
    ['{', {}, 400, -32_700],
    ['', {}, 400, -32_700],
    ['['.repeat(10_000) + ']'.repeat(10_000), {}, 400, -32_700],
    [`[${message('ping')}]`, {}, 400, -32_600],
    [message('ping'), { 'content-type': 'text/plain' }, 415, -32_600],
    [message('prompts/list'), {}, 200, -32_601],
    [message('ping', META), modern('ping'), 404, -32_601],
    [message('tools/list'), modern('tools/list'), 400, -32_602],
    [message('tools/call', { name: 'pets_list', arguments: [] }), {}, 200, -32_602],
    [message('tools/list', META), {}, 400, -32_020],
    [message('tools/list'), { 'mcp-method': 'ping' }, 400, -32_020],
    [call, modern('tools/call'), 400, -32_020],
    [call, { ...modern('tools/call'), 'mcp-name': 'getPet' }, 400, -32_020],
    [message('tools/list', metaOf('2099-01-01')), modern('tools/list', '2099-01-01'), 400, -32_022],
  ]
  for (const [body, headers, status, code] of cases) {
    const response = await post(body, { headers })
    expect([response.status, await response.json()], `for ${body.slice(0, 99)}`).toMatchObject([
      status,
      { error: { code } },
    ])
  }
  expect(
    (await post('{"jsonrpc":"2.0","method":"tools/call","params":{"name":"pets_list"}}')).status,
  ).toBe(202)
  const stream = await fetch(`${worker.url}/mcp`)
  expect([stream.status, stream.headers.get('allow')]).toEqual([405, 'POST'])
  expect(received).toEqual([])
})

test('a web page may call tools only if cors allows its origin', async () => {
  const { post, worker } = await toolBench({ own: { cors: { origins: ['https://app.test'] } } })
  const statusFor = async (origin: string) =>
    (await post(message('ping'), { headers: { origin } })).status
  const origins = ['https://app.test', 'https://evil.test', worker.url, 'null']
  expect(await Promise.all(origins.map(statusFor))).toEqual([200, 403, 403, 403])
})
