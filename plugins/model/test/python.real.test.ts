/**
 * Goal: the clients of OpenAI and Anthropic for Python work through the plugin `model`. Method: one Python process makes the requested
 * calls, against a worker and a stand-in for the provider.
 */
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { programOf } from '#test/programs.ts'
import { skipWithout } from '#test/skips/needs.ts'
import { modelBench, type ModelBench } from './support.ts'
import {
  answerTo,
  failsAfter,
  failWith,
  respondWell,
  stopsEarly,
  TEXT,
  thinksOn,
  USED,
  WORDS,
} from './stand-in.ts'

const SCRIPT = join(import.meta.dirname, 'calls.py')
const STREAMS = ['chat_stream', 'responses_stream', 'messages_stream']

function startPython(program: string) {
  // Without the variables of this machine, such as proxies and keys.
  const child = spawn(program, [SCRIPT], { stdio: ['pipe', 'pipe', 'inherit'], env: {} })
  return { child, lines: createInterface(child.stdout)[Symbol.asyncIterator]() }
}

let python: ReturnType<typeof startPython> | undefined

beforeEach((context) => {
  python ??= startPython(programOf('python-sdks') ?? skipWithout('python-sdks', context))
})

afterAll(() => void python?.child.kill())

async function ask(call: string, { worker }: ModelBench, more: object = {}): Promise<unknown> {
  python?.child.stdin.write(`${JSON.stringify({ call, url: worker.url, ...more })}\n`)
  return JSON.parse(String((await python?.lines.next())?.value))
}

describe.each(['chat', 'responses', 'messages', ...STREAMS])('%s', (call) => {
  test('the second provider answers, the tokens use up the quota, and the refusal is not repeated', async () => {
    const bench = await modelBench({
      model: {
        providers: { spare: { upstream: 'second' } },
        models: { small: [{}, { provider: 'spare' }] },
      },
      quota: { quotas: [{ name: 'month', period: 'month', count: 'tokens', limit: 42 }] },
    })
    bench.first.respond = failWith(503)
    expect(await ask(call, bench)).toEqual({ text: TEXT })
    await bench.records(1)
    expect(await ask(call, bench, { retries: 2 })).toEqual({
      error: 'RateLimitError',
      message: expect.stringContaining('the quota is exhausted'),
    })
    expect(await ask(call, bench, { key: 'wrong' })).toMatchObject({ error: 'AuthenticationError' })
    expect(await bench.records(3)).toMatchObject([
      { inputTokens: USED.input, outputTokens: USED.output },
      { code: 'OVER_QUOTA' },
      { code: 'API_KEY_INVALID' },
    ])
  })
})

describe.each(STREAMS)('%s', (call) => {
  test('JSON in place of events, and a stream without its last event, are errors', async () => {
    const bench = await modelBench({})
    bench.first.respond = (response) => respondWell(response, answerTo('/chat/completions', {}))
    expect(await ask(call, bench, { retries: 2 })).toMatchObject({ error: 'InternalServerError' })
    expect(bench.first.calls).toHaveLength(1)
    bench.first.respond = stopsEarly((response) => response.end())
    expect(await ask(call, bench)).toMatchObject({
      error: expect.stringMatching(
        call.includes('chat') ? /^APIError$/ : /Connection|Protocol|Read/,
      ),
    })
  })

  test('a client that disconnects ends the call', async () => {
    const bench = await modelBench({})
    bench.first.respond = thinksOn
    expect(await ask(call, bench, { words: 3 })).toEqual({ text: WORDS.slice(0, 3).join('') })
    await bench.first.calls[0]?.closed
    expect(await bench.records(1)).toMatchObject([{ status: 499, outputTokens: 3 }])
  })
})

test('embeddings', async () => {
  const bench = await modelBench({})
  expect(await ask('embeddings', bench)).toEqual({ text: '[0.5, -1.0]' })
  expect(await bench.records(1)).toMatchObject([{ inputTokens: USED.input, outputTokens: 0 }])
})

test.each(['chat', 'messages'])(
  '%s: a call whose response was cut is not repeated',
  async (call) => {
    const bench = await modelBench({})
    bench.first.respond = (response, { type, pieces }) => {
      response.writeHead(200, { 'Content-Type': type })
      response.write(pieces.join('').slice(0, 100), () => response.destroy())
    }
    expect(await ask(call, bench, { retries: 1 })).toHaveProperty('error')
    expect(bench.first.calls).toHaveLength(1)
  },
)

test.each([
  [
    'responses_stream',
    'event: response.failed\ndata: {"type":"response.failed","response":{"error":{"code":"server_error","message":"gave up"}}}',
  ],
  [
    'responses_stream',
    'event: error\ndata: {"type":"error","code":"server_error","message":"gave up"}',
  ],
  [
    'messages_stream',
    'data: {"type":"error","error":{"type":"overloaded_error","message":"gave up"}}',
  ],
])('%s raises the error in %j', async (call, event) => {
  const bench = await modelBench({})
  for (const words of [0, 2]) {
    bench.first.respond = failsAfter(words, `${event}\n\n`)
    expect(await ask(call, bench)).toMatchObject({ message: expect.stringContaining('gave up') })
  }
})
