// @module-tag slow
/**
 * Goal: the real clients of OpenAI and Anthropic work through the plugin `model`, and their tokens are counted, however a call
 * ends. Method: their packages for Node, a worker with real sockets, and a stand-in for the provider.
 */
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { text as readText } from 'node:stream/consumers'
import { brotliCompressSync, gzipSync, zstdCompressSync } from 'node:zlib'
import { AuthenticationError as AnthropicAuthenticationError } from '@anthropic-ai/sdk'
import { APIUserAbortError, AuthenticationError, type OpenAI } from 'openai'
import { describe, expect, test } from 'vitest'
import { until } from '#test/kit/until.ts'
import {
  ALL_CALLS,
  anthropic,
  MESSAGES,
  modelBench,
  openai,
  STREAMED,
  STREAMS,
  WHOLE,
} from './support.ts'
import {
  answerTo,
  failWith,
  respondWell,
  stopsEarly,
  TEXT,
  thinksOn,
  USED,
  WORDS,
} from './stand-in.ts'

const COUNTED = { inputTokens: USED.input, outputTokens: USED.output }
const CHAT = '/v1/chat/completions'

describe.each(ALL_CALLS)('%s', (name, ask) => {
  test('the client gets its response, and the record has model, team, tokens and cost', async () => {
    const prices = { small: { input: 2, cacheRead: 0.2, output: 10 } }
    const bench = await modelBench({ model: { key: { secret: 'first' }, prices } })
    expect(await ask(bench.worker)).toBe(TEXT)
    const [record] = await bench.records(1)
    expect(record).toMatchObject({ ...COUNTED, model: 'small', team: 'search', code: null })
    expect(record?.cost).toBe(0.000_162)
    expect(record?.firstTokenMs !== null).toBe(name.endsWith('streamed'))
    expect(bench.worker.metrics()).toMatchObject({
      'model_output_tokens_total{api="models",route="models /"}': USED.output,
      'model_cost_total{api="models",route="models /"}': 0.000_162,
    })
    const { authorization, 'x-api-key': key, host } = bench.first.calls[0]?.headers ?? {}
    expect([authorization, key]).toEqual(
      name.startsWith('OpenAI') ? ['Bearer sk-first', undefined] : [undefined, 'sk-first'],
    )
    expect(`http://${host}`).toBe(bench.first.url)
  })

  test('tokens are counted if the provider compresses, although it was asked not to', async () => {
    const bench = await modelBench({})
    const codings = { gzip: gzipSync, br: brotliCompressSync, zstd: zstdCompressSync }
    for (const [coding, compress] of Object.entries(codings)) {
      bench.first.respond = (response, { type, pieces }) => {
        response.writeHead(200, { 'Content-Type': type, 'Content-Encoding': coding })
        response.end(compress(pieces.join('')))
      }
      // A compressed stream keeps the chunk with the usage. OpenAI's helper expects it.
      const text =
        name === 'OpenAI Chat, streamed'
          ? openai(bench.worker)
              .chat.completions.stream({ model: 'small', messages: MESSAGES })
              .finalContent()
          : ask(bench.worker)
      expect(await text).toBe(TEXT)
    }
    expect(await bench.records(3)).toMatchObject([COUNTED, COUNTED, COUNTED])
    expect(bench.first.calls[0]?.headers['accept-encoding']).toBe('identity')
  })

  test('a refusal is an error of the client’s own type, which it does not repeat', async () => {
    const bench = await modelBench({})
    const error = await ask({ ...bench.worker, key: 'wrong', maxRetries: 2 }).catch(
      (e: unknown) => e,
    )
    const message = 'the API key is invalid'
    const isOpenai = name.startsWith('OpenAI')
    expect(error).toBeInstanceOf(isOpenai ? AuthenticationError : AnthropicAuthenticationError)
    expect(error).toMatchObject(
      isOpenai
        ? { code: 'invalid_api_key', message: `401 ${message}` }
        : { error: { type: 'error', error: { type: 'authentication_error', message } } },
    )
    expect(await bench.records(1)).toMatchObject([{ code: 'API_KEY_INVALID' }])
  })

  test('an error of the provider passes as it is, and costs nothing', async () => {
    const bench = await modelBench({})
    bench.first.respond = failWith(400)
    await expect(ask(bench.worker)).rejects.toThrow('the provider says 400')
    expect(await bench.records(1)).toMatchObject([{ status: 400, inputTokens: 0, outputTokens: 0 }])
  })
})

describe.each(STREAMED)('%s', (name, ask) => {
  test('JSON instead of events is an error, not an empty response', async () => {
    const bench = await modelBench({})
    bench.first.respond = (response) => respondWell(response, answerTo(CHAT, {}))
    await expect(ask({ ...bench.worker, maxRetries: 2 })).rejects.toThrow('sent no events')
    expect(bench.first.calls).toHaveLength(1)
  })

  test('`cache` and `compress` leave events as they are', async () => {
    const bench = await modelBench({
      cache: { defaultTtl: '1m', methods: ['GET', 'POST'] },
      compress: { types: ['text/*'], bytesMin: 1 },
    })
    expect([await ask(bench.worker), await ask(bench.worker)]).toEqual([TEXT, TEXT])
    expect(bench.first.calls).toHaveLength(2)
    const { path = '', body = {} } = bench.first.calls[0] ?? {}
    const response = await bench.post(path, body, { 'Accept-Encoding': 'gzip' })
    expect(response.headers.get('content-encoding')).toBeNull()
    await response.text()
  })

  test.each([
    ['loses its connection', stopsEarly((response) => response.destroy())],
    ['ends without its last event', stopsEarly((response) => response.end())],
  ])('a stream that %s fails in the client too, and is counted', async (_how, respond) => {
    const bench = await modelBench({})
    bench.first.respond = respond
    await expect(ask(bench.worker)).rejects.toThrow(
      name.includes('Chat') ? /ended before it was complete/ : /terminated|Connection error/,
    )
    const [record] = await bench.records(1)
    expect(record?.code).toMatch(/^UPSTREAM_/)
    expect(record?.outputTokens).toBe(3)
    expect(record?.inputTokens).toBeGreaterThan(20)
  })
})

test.each(Object.entries(STREAMS))(
  '%s: events arrive one by one; a client that disconnects ends the call, and what it got is counted',
  async (_name, stream) => {
    const bench = await modelBench({})
    bench.first.respond = thinksOn
    for await (const word of stream(bench.worker)) if (word === WORDS[2]) break
    await bench.first.calls[0]?.closed
    const [record] = await bench.records(1)
    expect(record).toMatchObject({ status: 499, outputTokens: 3 })
    expect(record?.inputTokens).toBeGreaterThan(20)
  },
)

test('a client that disconnects before the response is counted for its input, and an image counts little', async () => {
  const bench = await modelBench({})
  bench.first.respond = () => {}
  const leaving = new AbortController()
  const url = `data:image/png;base64,${'AbC/'.repeat(100_000)}`
  const content = [
    { type: 'text' as const, text: 'word '.repeat(800) },
    { type: 'image_url' as const, image_url: { url } },
  ]
  const body = { model: 'small', messages: [{ role: 'user' as const, content }] }
  const asked = openai(bench.worker).chat.completions.create(body, { signal: leaving.signal })
  await until('the call', () => bench.first.calls.length === 1)
  leaving.abort()
  await expect(asked).rejects.toThrow(APIUserAbortError)
  expect(await bench.records(1)).toMatchObject([{ inputTokens: 2_532, outputTokens: 0 }])
})

test('Anthropic’s client does not repeat a call whose response was cut', async () => {
  const bench = await modelBench({})
  bench.first.respond = (response, { type, pieces }) => {
    response.writeHead(200, { 'Content-Type': type })
    response.write(pieces.join('').slice(0, 100), () => response.destroy())
  }
  await expect(WHOLE['Anthropic Messages']({ ...bench.worker, maxRetries: 2 })).rejects.toThrow(
    /terminated|Connection error/,
  )
  expect(bench.first.calls).toHaveLength(1)
})

test('a Chat stream has a chunk with the usage only if the client asked for it', async () => {
  const bench = await modelBench({})
  const usages = async (
    options: OpenAI.ChatCompletionStreamOptions,
  ): Promise<readonly unknown[]> => {
    const body = { model: 'small', messages: MESSAGES, stream_options: options }
    const stream = await openai(bench.worker).chat.completions.create({ ...body, stream: true })
    return (await Array.fromAsync(stream)).flatMap(({ usage }) => usage?.total_tokens ?? [])
  }
  expect(await usages({ include_usage: true })).toEqual([42])
  expect(await usages({ include_usage: false, include_obfuscation: false })).toEqual([])
  expect(bench.first.calls[1]?.body['stream_options']).toEqual({
    include_obfuscation: false,
    include_usage: true,
  })
  expect(await bench.records(2)).toMatchObject([COUNTED, COUNTED])
})

test('the helpers of both clients assemble a stream', async () => {
  const { worker } = await modelBench({})
  const body = { model: 'small', messages: MESSAGES, max_tokens: 20 }
  expect(await anthropic(worker).messages.stream(body).finalText()).toBe(TEXT)
  expect(await openai(worker).chat.completions.stream(body).finalContent()).toBe(TEXT)
})

test('embeddings count their input; counting tokens and listing models is free', async () => {
  const bench = await modelBench({})
  const { data } = await openai(bench.worker).embeddings.create({ model: 'small', input: 'sky' })
  expect([...(data[0]?.embedding ?? [])]).toEqual([0.5, -1])
  await anthropic(bench.worker).messages.countTokens({ model: 'small', messages: MESSAGES })
  expect((await openai(bench.worker).models.list()).data).toEqual([{ id: 'of-the-provider' }])
  const counts = (await bench.records(3)).map((record) => [record.inputTokens, record.outputTokens])
  expect(counts).toEqual([
    [USED.input, 0],
    [0, 0],
    [0, 0],
  ])
})

test('calls whose tokens cannot be counted never reach the provider', async () => {
  const bench = await modelBench({ model: { key: { secret: 'first' }, bodyBytesMax: 200 } })
  const refused: readonly (readonly [string, string | object, number, string])[] = [
    ['/v1/batches', { model: 'small' }, 404, 'supported endpoints'],
    ['/v1/responses', { model: 'small', background: true }, 400, 'background'],
    [CHAT, '', 400, 'one JSON object'],
    [CHAT, '[]', 400, 'one JSON object'],
    [CHAT, { messages: [] }, 400, 'name of a model'],
    [CHAT, { model: 7 }, 400, 'name of a model'],
    [CHAT, '{"model":"a","model":"b"}', 400, '"model" at most once'],
    [CHAT, { model: 'small', Stream: true }, 400, '"stream" at most once'],
    [CHAT, { model: 'small', stream: 'yes' }, 400, '"stream" at most once'],
    [CHAT, { model: 'small', user: 'x'.repeat(200) }, 413, 'larger'],
  ]
  for (const [path, body, status, words] of refused) {
    const response = await bench.post(path, body, { Accept: 'text/html' })
    expect([response.status, response.headers.get('x-should-retry')]).toEqual([status, 'false'])
    expect(await response.json()).toMatchObject({
      error: { message: expect.stringContaining(words) },
    })
  }
  expect(bench.first.calls).toEqual([])
})

test('the WebSocket mode of Responses is refused with the alternative', async () => {
  const { worker } = await modelBench({})
  const headers = { 'X-Api-Key': 'key-of-ann', Connection: 'Upgrade', Upgrade: 'websocket' }
  const [response] = (await once(
    get(`${worker.url}/v1/responses`, { headers, agent: false }),
    'response',
  )) as [IncomingMessage]
  expect(response.statusCode).toBe(426)
  expect(await readText(response)).toMatch(/WebSocket mode is not supported.*POST/)
})

test('the headers of Codex reach the provider', async () => {
  const bench = await modelBench({})
  const names = [
    'x-openai-internal-codex-responses-lite',
    'session-id',
    'thread-id',
    'originator',
    'x-codex-turn-state',
  ]
  const headers = Object.fromEntries(names.map((name) => [name, 'a']))
  await bench.post('/v1/responses', { model: 'small' }, headers)
  expect(bench.first.calls[0]?.headers).toMatchObject(headers)
})

test.each([
  ['OpenAI/JS', 404],
  ['codex_exec/0.177.3', 400],
  ['claude-cli/2.1.358', 402],
])('%s gets %i with the name of a model that is not served', async (agent, status) => {
  const bench = await modelBench({ model: { models: { small: [{ model: 'small' }] } } })
  const response = await bench.post('/v1/responses', { model: 'luna' }, { 'User-Agent': agent })
  expect([response.status, await response.text()]).toEqual([
    status,
    expect.stringContaining('luna'),
  ])
  expect(await bench.records(1)).toMatchObject([
    { model: null, reason: expect.stringContaining('luna') },
  ])
})

test('a failure counts as one, although Codex gets 400 for it', async () => {
  const bench = await modelBench({ model: { key: { secret: 'first' } } })
  bench.first.respond = (response) => response.writeHead(401).end()
  await bench.post('/v1/responses', { model: 'small' }, { 'User-Agent': 'codex_exec/0.177.3' })
  expect(await bench.records(1)).toMatchObject([{ status: 400, outcome: 'failed' }])
})
