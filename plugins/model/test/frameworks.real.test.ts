/**
 * Goal: the tool loops of agent frameworks survive a failover, and learn of errors and refusals. Method: the Vercel AI SDK, LangChain and
 * OpenAI Agents, and stand-ins that reject the ids of other providers, as real ones do.
 */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { api, targets, testGateway } from 'raftway/testing'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { startNewMcpServer } from '#plugins/mcp/test/real-mcp.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { modelBench } from './support.ts'
import { failWith, respondWell, type StandIn } from './stand-in.ts'

const NEEDS = needs('agent-frameworks')
const MODEL = {
  providers: { a: { upstream: 'first' }, b: { upstream: 'second' } },
  models: { 'gpt-5': [{ provider: 'a' }, { provider: 'b' }] },
}
const apiKey = 'key-of-ann'

/** Loads a package that is installed with the tools, and has no types here. */
// oxlint-disable-next-line no-explicit-any -- see above
function load(name: string): any {
  return createRequire(pathOf('agent-frameworks'))(name)
}

/** Makes a stand-in call the tool `pay`, and then repeat its result. With `failed`, it fails in the middle of the arguments. */
function callsTool(
  standIn: StandIn,
  name: string,
  end: 'completed' | 'failed' = 'completed',
): void {
  standIn.respond = (response, answer) => {
    const sent = JSON.stringify(standIn.calls.at(-1)?.body)
    const ids = sent.match(/(?<=")(?:rs|fc|resp)_[^"]*/g) ?? []
    const isSecond = sent.includes('function_call_output')
    if (ids.some((id) => !id.endsWith(`_${name}`)) || (isSecond && ids.length === 0))
      return failWith(400)(response, answer)
    const text = { type: 'output_text', text: `done by ${name}`, annotations: [] }
    const call = {
      type: 'function_call',
      id: `fc_${name}`,
      call_id: 'call_1',
      name: 'pay',
      arguments: '{"amount":1250}',
      status: 'completed',
    }
    const output = isSecond
      ? [
          {
            type: 'message',
            id: `msg_${name}`,
            role: 'assistant',
            status: 'completed',
            content: [text],
          },
        ]
      : [{ type: 'reasoning', id: `rs_${name}`, summary: [] }, call]
    const usage = { input_tokens: 1, output_tokens: 1, total_tokens: 2 }
    const whole = {
      id: `resp_${name}`,
      object: 'response',
      created_at: 1,
      model: 'gpt-5',
      status: end,
      output,
      usage,
    }
    if (!sent.includes('"stream":true'))
      return respondWell(response, { ...answer, pieces: [JSON.stringify(whole)] })
    const place = { item_id: output.at(-1)?.id, output_index: output.length - 1, content_index: 0 }
    const events = [
      { type: 'response.created', response: { ...whole, status: 'in_progress', output: [] } },
      ...output.flatMap((item, at) => [
        {
          type: 'response.output_item.added',
          output_index: at,
          item: item === call ? { ...call, arguments: '' } : item,
        },
        ...(item === call ? ['{"amount":12', '50}'] : []).map((delta) => ({
          type: 'response.function_call_arguments.delta',
          ...place,
          delta,
        })),
        ...(isSecond ? [{ type: 'response.output_text.delta', ...place, delta: text.text }] : []),
        { type: 'response.output_item.done', output_index: at, item },
      ]),
    ].slice(0, end === 'failed' ? -2 : undefined)
    const error = end === 'failed' ? { code: 'server_error', message: 'gave up' } : null
    const pieces = [...events, { type: `response.${end}`, response: { ...whole, error } }].map(
      (event, at) =>
        `event: ${event.type}\ndata: ${JSON.stringify({ ...event, sequence_number: at })}\n\n`,
    )
    return respondWell(response, { ...answer, pieces })
  }
}

/** Runs a streamed tool loop, and returns the last text. */
type Loop = (baseURL: string, pay: (input: { amount: number }) => string) => Promise<string>

const schema = () => load('zod').z.object({ amount: load('zod').z.number() })

function agents(baseURL: string) {
  const sdk = load('@openai/agents')
  const modelProvider = new sdk.OpenAIProvider({ apiKey, baseURL })
  return { sdk, runner: new sdk.Runner({ modelProvider, tracingDisabled: true }) }
}

const LOOPS: Readonly<Record<string, Loop>> = {
  async Vercel(baseURL, execute) {
    const { stepCountIs, streamText } = load('ai')
    const model = load('@ai-sdk/openai').createOpenAI({ apiKey, baseURL })('gpt-5')
    const errors: unknown[] = []
    const tools = { pay: { inputSchema: schema(), execute } }
    const onError = ({ error }: { error: unknown }) => void errors.push(error)
    const text = await streamText({
      model,
      prompt: 'Pay',
      tools,
      stopWhen: stepCountIs(2),
      maxRetries: 0,
      onError,
    }).text
    if (errors.length > 0) throw errors[0]
    return text
  },
  async LangChain(baseURL, pay) {
    const options = {
      model: 'gpt-5',
      apiKey,
      useResponsesApi: true,
      streaming: true,
      maxRetries: 0,
      configuration: { baseURL },
    }
    const tool = load('@langchain/core/tools').tool(pay, { name: 'pay', schema: schema() })
    const model = new (load('@langchain/openai').ChatOpenAI)(options).bindTools([tool])
    const first = await model.invoke('Pay')
    return (await model.invoke(['Pay', first, await tool.invoke(first.tool_calls[0])])).text
  },
  async 'OpenAI Agents'(baseURL, execute) {
    const { sdk, runner } = agents(baseURL)
    const tools = [sdk.tool({ name: 'pay', description: '', parameters: schema(), execute })]
    const result = await runner.run(new sdk.Agent({ name: 'a', model: 'gpt-5', tools }), 'Pay', {
      stream: true,
    })
    await Array.fromAsync(result)
    await result.completed
    return result.finalOutput
  },
}

describe.each(Object.entries(LOOPS))('%s', (_name, loop) => {
  test('finishes its tool loop at the provider that took over', NEEDS, async () => {
    const bench = await modelBench({ model: MODEL })
    bench.first.respond = failWith(429)
    callsTool(bench.second, 'b')
    const recover = (): string => (callsTool(bench.first, 'a'), 'paid')
    expect(await loop(`${bench.worker.url}/v1`, recover)).toBe('done by b')
  })

  test(
    'gets the error in the middle of a tool call, and does not run the tool',
    NEEDS,
    async () => {
      const bench = await modelBench({})
      callsTool(bench.first, 'a', 'failed')
      const paid: unknown[] = []
      const error: unknown = await loop(`${bench.worker.url}/v1`, (input) =>
        String(paid.push(input)),
      ).catch((thrown: unknown) => thrown)
      expect(paid).toEqual([])
      expect(error).toMatchObject({ message: expect.stringContaining('gave up') })
    },
  )
})

test('OpenAI Agents tells its model why an MCP tool was refused', NEEDS, async () => {
  const server = await startNewMcpServer('s')
  onTestFinished(() => server.close())
  const limits = [{ tools: ['*'], limits: [{ name: 'all', limit: 1, window: '1d' }] }]
  const plugins = { 'mcp-tools': { allow: [{ tools: ['search'] }], limits } }
  const bench = await modelBench(
    {},
    { definitions: [api('tools', '/mcp', { ...targets(server.url), mcp: true }, { plugins })] },
  )
  const { sdk, runner } = agents(`${bench.worker.url}/v1`)
  const tools = new sdk.MCPServerStreamableHttp({ url: `${bench.worker.url}/mcp` })
  await tools.connect()
  onTestFinished(() => tools.close())
  await tools.callTool('search', {})
  bench.first.respond = (response, { type }) => {
    bench.first.respond = respondWell
    const output = [{ type: 'function_call', call_id: 'call_1', name: 'search', arguments: '{}' }]
    respondWell(response, { type, pieces: [JSON.stringify({ id: 'resp_1', output })] })
  }
  await runner.run(new sdk.Agent({ name: 'a', model: 'gpt-5', mcpServers: [tools] }), 'Search')
  expect(JSON.stringify(bench.first.calls[1]?.body['input'])).toMatch(
    /A limit is exceeded.*Retry-After: \d+/,
  )
})

test(
  'with the recipe of the guide, an A2A client calls its agent through the gateway',
  NEEDS,
  async () => {
    const agent = await startTarget((request, response) => {
      const send = (value: object): void =>
        void response
          .writeHead(200, { 'Content-Type': 'application/json' })
          .end(JSON.stringify(value))
      const supportedInterfaces = [
        { url: `${agent.url}/rpc`, protocolBinding: 'JSONRPC', protocolVersion: '1.0' },
      ]
      if (request.url === '/.well-known/agent-card.json')
        return send({ name: 'billing', capabilities: {}, supportedInterfaces })
      const message = { messageId: '2', role: 'ROLE_AGENT', parts: [{ text: 'paid' }] }
      return void json(request).then((call) =>
        send({ jsonrpc: '2.0', id: (call as { id: unknown }).id, result: { message } }),
      )
    })
    const worker = await testGateway({ clock: Date.now })
    onTestFinished(
      async () => void (await Promise.all([worker.stop({ drainMs: 0 }), agent.close()])),
    )
    const page = readFileSync(
      join(import.meta.dirname, '../../../docs/guides/mcp-servers.md'),
      'utf8',
    )
    const recipe = /^kind: Api\nname: billing-agent\n[^`]*/m.exec(page)?.[0] ?? ''
    worker.apply(
      parse(
        recipe
          .replaceAll('http://127.0.0.1:8103', agent.url)
          .replace('https://agents.example.com', worker.url),
      ) as DefinitionInput,
    )
    const client = await new (load('@a2a-js/sdk/client').ClientFactory)().createFromUrl(
      `${worker.url}/billing/`,
    )
    await client.sendMessage({ message: { messageId: '1', role: 1, parts: [] } })
    expect(worker.records().map(({ path }) => path)).toEqual([
      '/billing/.well-known/agent-card.json',
      '/billing/rpc',
    ])
  },
)
