// @module-tag slow
/**
 * Goal: an error that a provider sends with status 200 is an error for the client, the record and failover. Method: the real clients for
 * Node, and stand-ins that fail before or after their first output.
 */
import { describe, expect, test } from 'vitest'
import type { ModelOptions } from '../options.ts'
import { MESSAGES, modelBench, STREAMED, STREAMS, WHOLE } from './support.ts'
import { failsAfter, respondWell, TEXT, USED, WORDS, type Respond } from './stand-in.ts'

const MODEL: ModelOptions = {
  providers: { spare: { upstream: 'second' } },
  models: { small: [{}, { provider: 'spare' }], alone: [{}] },
}
const MESSAGE = 'the provider gives up'

const named = (event: { type: string; [name: string]: unknown }): string =>
  `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`
const bare = (event: object): string => `data: ${JSON.stringify(event)}\n\n`
const failed = (code: string): string =>
  named({
    type: 'response.failed',
    response: { status: 'failed', error: { code, message: MESSAGE } },
  })
const OVERLOADED = { type: 'error', error: { type: 'overloaded_error', message: MESSAGE } }

/** The client, the form of the error, its event, and the status that it stands for. */
const FORMS = [
  ['OpenAI Responses', 'response.failed', failed('server_error'), 500],
  [
    'OpenAI Responses',
    'a flat error',
    named({ type: 'error', code: 'rate_limit_exceeded', message: MESSAGE }),
    429,
  ],
  [
    'OpenAI Responses',
    'a nested error',
    named({ type: 'error', error: { type: 'insufficient_quota', message: MESSAGE } }),
    429,
  ],
  ['Anthropic Messages', 'an error', named(OVERLOADED), 529],
  ['Anthropic Messages', 'an error without a name', bare(OVERLOADED), 529],
  ['OpenAI Chat', 'an error', bare({ error: { code: 503, message: MESSAGE } }), 503],
  [
    'OpenAI Chat',
    'a flat error',
    bare({ object: 'error', type: 'InternalServerError', message: MESSAGE }),
    500,
  ],
] as const

describe.each(FORMS)('%s with %s', (client, _form, event, status) => {
  const read = async (url: string, model: string): Promise<string> =>
    (await Array.fromAsync(STREAMS[client]({ url, model }))).join('')

  test('before any output, the next provider takes over, or the client gets a status', async () => {
    const bench = await modelBench({ model: MODEL })
    bench.first.respond = failsAfter(0, event)
    expect(await read(bench.worker.url, 'small')).toBe(TEXT)
    await expect(read(bench.worker.url, 'alone')).rejects.toMatchObject({
      status,
      message: expect.stringContaining(MESSAGE),
    })
    expect(await bench.records(2)).toMatchObject([
      { outcome: 'ok', attempts: 2, inputTokens: USED.input, outputTokens: USED.output },
      {
        status,
        reason: expect.stringContaining(MESSAGE),
        inputTokens: 0,
        outputTokens: 0,
        cost: 0,
      },
    ])
  })

  test.each(['end', 'destroy'] as const)(
    'after output and before %s, the client raises it, and the stream ends in order',
    async (how) => {
      const bench = await modelBench({ model: MODEL })
      bench.first.respond = failsAfter(2, event, how)
      await expect(read(bench.worker.url, 'small')).rejects.toThrow(MESSAGE)
      const { path = '', body = {} } = bench.first.calls[0] ?? {}
      const text = await (await bench.post(path, body)).text()
      expect(text).toContain(WORDS[1])
      expect(text).toMatch(
        client === 'OpenAI Chat'
          ? /^data: .*"error":\{/m
          : /^event: error\ndata: .*"type":"error","error":\{/m,
      )
      const outcome = status === 429 ? 'refused' : 'failed'
      const record = {
        outcome,
        code: null,
        reason: expect.stringContaining(MESSAGE),
        outputTokens: 2,
      }
      expect(await bench.records(2)).toMatchObject([record, record])
      expect(bench.second.calls).toEqual([])
    },
  )
})

test.each(['invalid_prompt', 'context_length_exceeded', 'content_filter'])(
  '%s is the fault of the client',
  async (code) => {
    const bench = await modelBench({ model: MODEL })
    bench.first.respond = failsAfter(0, failed(code))
    await expect(Array.fromAsync(STREAMS['OpenAI Responses'](bench.worker))).rejects.toMatchObject({
      status: 400,
      code,
    })
    expect(await bench.records(1)).toMatchObject([{ outcome: 'refused', attempts: 1 }])
  },
)

test.each(STREAMED)(
  '%s: the next provider takes over if a stream stops before any output',
  async (_name, ask) => {
    const bench = await modelBench({ model: MODEL })
    for (const how of ['end', 'destroy'] as const) {
      bench.first.respond = failsAfter(0, '', how)
      expect(await ask(bench.worker)).toBe(TEXT)
    }
  },
)

test.each(Object.entries(WHOLE))(
  '%s: an error in JSON with status 200 is a refusal',
  async (_name, ask) => {
    const bench = await modelBench({ model: MODEL })
    const pieces = [
      JSON.stringify({ status: 'failed', error: { code: 'server_error', message: MESSAGE } }),
    ]
    bench.first.respond = (response, { type }) => respondWell(response, { type, pieces })
    expect(await ask(bench.worker)).toBe(TEXT)
    await expect(ask({ ...bench.worker, model: 'alone' })).rejects.toMatchObject({ status: 500 })
    expect(await bench.records(2)).toMatchObject([
      { outcome: 'ok' },
      { outcome: 'failed', inputTokens: 0 },
    ])
  },
)

test('a message about the key of the gateway reaches neither the client nor the record', async () => {
  const bench = await modelBench({ model: { key: { secret: 'first' } } })
  const event = named({
    type: 'error',
    error: { type: 'authentication_error', message: 'sk-fir… is wrong' },
  })
  for (const words of [0, 2]) {
    bench.first.respond = failsAfter(words, event)
    const text = await (await bench.post('/v1/messages', { model: 'small', stream: true })).text()
    expect(text).toContain('refused the key of the gateway')
    expect(text).not.toContain('sk-')
  }
  expect(JSON.stringify(await bench.records(2))).not.toContain('sk-')
})

test('a model that writes about errors has not failed', async () => {
  const bench = await modelBench({})
  const respond: Respond = (response, { type, pieces }) =>
    respondWell(response, {
      type,
      pieces: pieces.map((each) =>
        each.replace('"sky "', '"error"').replace('"is "', JSON.stringify(failed('server_error'))),
      ),
    })
  bench.first.respond = respond
  await (
    await bench.post('/v1/responses', { model: 'small', input: MESSAGES, stream: true })
  ).text()
  expect(await bench.records(1)).toMatchObject([{ outcome: 'ok', outputTokens: USED.output }])
})

test.each([
  ['server_error', 2],
  ['of_the_future', 4],
])(
  'after %s the next provider takes over, and the breaker lets %i of 4 calls reach the first',
  async (code, calls) => {
    const bench = await modelBench({ model: MODEL }, { upstream: { breaker: { requestsMin: 2 } } })
    bench.first.respond = failsAfter(0, failed(code))
    for (let i = 0; i < 4; i++) await Array.fromAsync(STREAMS['OpenAI Responses'](bench.worker))
    expect([bench.first.calls.length, bench.second.calls.length]).toEqual([calls, 4])
  },
)

const asJson =
  (body: object): Respond =>
  (response) =>
    response.setHeader('Content-Type', 'application/json').end(JSON.stringify(body))

test.each([[{}], [[]], [{ code: null, message: null }], [{ code: 0, message: '' }]])(
  'a response whose error is the empty %j is a success',
  async (error) => {
    const bench = await modelBench({ model: MODEL })
    bench.first.respond = asJson({
      error,
      output: [],
      usage: { input_tokens: 3, output_tokens: 2 },
    })
    const response = await bench.post('/v1/responses', { model: 'small', input: 'a' })
    expect([response.status, await response.json()]).toMatchObject([200, { error }])
    expect(await bench.records(1)).toMatchObject([{ outcome: 'ok', attempts: 1, outputTokens: 2 }])
  },
)

test.each(['image_url_unavailable', 'timeout_downloading_file'])(
  'an invalid request with the code %s is not a failure of the provider',
  async (code) => {
    const bench = await modelBench({ model: MODEL })
    bench.first.respond = asJson({
      error: { type: 'invalid_request_error', code, message: MESSAGE },
    })
    const response = await bench.post('/v1/responses', { model: 'small', input: 'a' })
    expect([response.status, await response.json()]).toMatchObject([400, { error: { code } }])
    expect(await bench.records(1)).toMatchObject([{ outcome: 'refused', attempts: 1 }])
  },
)
