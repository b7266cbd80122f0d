// Providers report usage in many dialects, and some report too little.
import { expect, test } from 'vitest'
import { NO_USAGE, readUsage } from '../usage.ts'
import { MESSAGES, modelBench } from './support.ts'

const COMPACTION = { type: 'compaction', input_tokens: 150_000, output_tokens: 3_000 }
const MESSAGE = { type: 'message', input_tokens: 100, output_tokens: 5 }

test.each([
  [
    { prompt_tokens: 10, completion_tokens: 5, total_tokens: 915 },
    { input: 10, output: 905 },
  ],
  [
    { prompt_tokens: 10, completion_tokens: 5, total_tokens: 3 },
    { input: 10, output: 5 },
  ],
  [
    { prompt_tokens: 10, total_tokens: 10 },
    { input: 10, output: null },
  ],
  [
    { input_tokens: 100, output_tokens: 5, iterations: [COMPACTION, MESSAGE] },
    { input: 150_100, output: 3_005 },
  ],
  [
    { output_tokens: 5, iterations: [COMPACTION, MESSAGE] },
    { input: 150_100, output: 3_005 },
  ],
  [
    { input_tokens: 100, output_tokens: 5, iterations: [{ ...MESSAGE, type: 'fallback_message' }] },
    { input: 100, output: 5 },
  ],
  [
    { prompt_tokens: 1_000, input_tokens: 100, cache_read_input_tokens: 900 },
    { input: 1_000, cacheRead: 900 },
  ],
  [
    { prompt_tokens: 100, cache_read_input_tokens: 900 },
    { input: 1_000, cacheRead: 900 },
  ],
  [
    { input_tokens: 100, cache_read_input_tokens: 900, output_tokens: 5, total_tokens: 1_005 },
    { input: 1_000, output: 5 },
  ],
  [
    { prompt_tokens: 1_000, prompt_cache_hit_tokens: 900 },
    { input: 1_000, cacheRead: 900 },
  ],
  [
    { prompt_tokens: 1_000, cached_tokens: 900 },
    { input: 1_000, cacheRead: 900 },
  ],
])('%j counts as %j', (usage, counted) => {
  expect(readUsage(usage, NO_USAGE)).toMatchObject(counted)
})

const PATH = '/v1/chat/completions'
const CALL = { model: 'small', messages: MESSAGES }
const EVENTS = { 'Content-Type': 'text/event-stream' }

function chunk(more: object, reason: string | null = null): string {
  const choices = [{ index: 0, delta: { content: 'word'.repeat(10) }, finish_reason: reason }]
  return `data: ${JSON.stringify({ choices, ...more })}\n\n`
}

test('a client that leaves a stream with zeros as its usage is counted by the estimate', async () => {
  const bench = await modelBench({})
  bench.first.respond = (response) => {
    response
      .writeHead(200, EVENTS)
      .write(chunk({ usage: { prompt_tokens: 0, completion_tokens: 0 } }).repeat(3))
    const timer = setInterval(() => response.write(': thinking\n\n'), 10)
    response.on('close', () => clearInterval(timer))
  }
  await (await bench.post(PATH, { ...CALL, stream: true })).body?.cancel()
  expect(await bench.records(1)).toMatchObject([{ inputTokens: 25, outputTokens: 30 }])
})

test.each([
  [PATH, { ...CALL, n: 4 }, true],
  ['/v1/completions', { model: 'small', prompt: ['first prompt', 'second prompt'] }, true],
  [PATH, { ...CALL, n: 1 }, false],
  ['/v1/completions', { model: 'small', prompt: 'only prompt' }, false],
])(
  'with several choices or prompts, the larger of usage and estimate counts: %s %j',
  async (path, call, isEstimated) => {
    const bench = await modelBench({})
    const body = JSON.stringify({
      choices: [
        { message: { content: 'x'.repeat(200) }, logprobs: 'y'.repeat(5_000) },
        { text: 'x'.repeat(200) },
      ],
      usage: { prompt_tokens: 2, completion_tokens: 3 },
    })
    bench.first.respond = (response) =>
      response.writeHead(200, { 'Content-Type': 'application/json' }).end(body)
    await (await bench.post(path, call)).text()
    const tokens = (text: string) => Math.ceil(text.length / 4)
    const [inputTokens, outputTokens] = isEstimated ? [tokens(JSON.stringify(call)), 100] : [2, 3]
    expect(await bench.records(1)).toMatchObject([{ inputTokens, outputTokens }])
  },
)

test('each provider decides whether the gateway adds stream_options', async () => {
  const providers = {
    strict: { upstream: 'first', streamOptions: false },
    usual: { upstream: 'second' },
  }
  const bench = await modelBench({
    model: { providers, models: { small: [{ provider: 'strict' }, { provider: 'usual' }] } },
  })
  bench.first.respond = (response) => response.writeHead(503).end()
  expect(await (await bench.post(PATH, { ...CALL, stream: true })).text()).not.toContain(
    'prompt_tokens":3',
  )
  expect(bench.first.calls[0]?.body).not.toHaveProperty('stream_options')
  expect(bench.second.calls[0]?.body).toHaveProperty('stream_options')
})

test.each([
  ['stop', false],
  [null, true],
])(
  'a stream without [DONE] and with the finish reason %s has failed: %s',
  async (reason, hasFailed) => {
    const bench = await modelBench({})
    bench.first.respond = (response) =>
      response.writeHead(200, EVENTS).end(chunk({}) + chunk({}, reason))
    const read = bench.post(PATH, { ...CALL, stream: true }).then((response) => response.text())
    expect((await read).includes('the stream ended before it was complete')).toBe(hasFailed)
  },
)

test('a stream whose usage has no output tokens is counted by the estimate', async () => {
  const bench = await modelBench({})
  const usage = { prompt_tokens: 10, completion_tokens: 0 }
  bench.first.respond = (response) =>
    response.writeHead(200, EVENTS).end(chunk({ usage }) + chunk({ usage }, 'stop'))
  await (await bench.post(PATH, { ...CALL, stream: true })).text()
  expect(await bench.records(1)).toMatchObject([{ inputTokens: 10, outputTokens: 21 }])
})
