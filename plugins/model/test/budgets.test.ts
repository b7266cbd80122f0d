// @module-tag slow
/**
 * Goal: limits and quotas count the cost of calls exactly, and no call without a price reaches a provider. Method: a worker, and a
 * stand-in whose calls use 30 + 12 tokens.
 */
import { once } from 'node:events'
import { connect, createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { api, consumer, plan, withKey } from 'raftway/testing'
import { fromParts, formatAmount, toParts } from '#shared/schemas/model-counts.ts'
import { planSpecSchema } from '#shared/definitions/consumers/plan.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { modelBench, statuses, STREAMS } from './support.ts'
import { respondWell, thinksOn } from './stand-in.ts'
import { until } from '#test/kit/until.ts'

const HOUR = { name: 'hour', window: '1h', count: 'cost' } as const
const MONTH = { name: 'month', period: 'month', count: 'cost' } as const
/** A call of `small` costs 0.00002, and one of `large` 30. */
const prices = {
  small: { input: 0.4, output: 2 / 3 },
  large: { input: 1e6, output: 0, webSearch: 10, tiers: { flex: { input: 1, output: 1 } } },
  vectors: { input: 1 },
  wordy: { input: 0, output: 1_000 },
}

type Fields = {
  readonly limit: number
  readonly by?: { label: string }
  readonly models?: string[]
}

describe.each<readonly [string, (fields: Fields, enforce?: false) => PluginSet]>([
  [
    'a rate limit',
    (fields, enforce) => ({ 'rate-limit': { limits: [{ ...HOUR, ...fields }], enforce } }),
  ],
  ['a quota', (fields, enforce) => ({ quota: { quotas: [{ ...MONTH, ...fields }], enforce } })],
])('%s', (_what, budget) => {
  test.each([
    [0.000_04, 'small', '200 200 429'],
    [0.000_040_001, 'small', '200 200 200'],
    [0, 'small', '429 429 429'],
    [60, 'large', '200 200 429'],
    [60.5, 'large', '200 200 200'],
  ])('of %d admits calls of %s: %s', async (limit, model, expected) => {
    const bench = await modelBench({ ...budget({ limit }), model: { prices } })
    expect(await statuses(bench, Array(3).fill(`ann ${model}`))).toBe(expected)
  })

  test('is shared by a team, and counts a stream that the client left', async () => {
    const bench = await modelBench({
      ...budget({ limit: 1e-6, by: { label: 'team' } }),
      model: { prices },
    })
    bench.first.respond = thinksOn
    for await (const word of STREAMS['OpenAI Chat'](bench.worker)) if (word !== '') break
    await bench.records(1)
    bench.first.respond = respondWell
    expect(await statuses(bench, ['bob', 'eve'])).toBe('429 200')
  })

  test.each([
    ['/v1/chat/completions', { max_tokens: 300 }, 4],
    ['/v1/chat/completions', { max_completion_tokens: 100, n: 3 }, 4],
    ['/v1/chat/completions', { max_tokens: 100, prompt: ['a', 'b', 'c'] }, 4],
    ['/v1/messages', { max_tokens: 300, stream: true }, 4],
    ['/v1/responses', { max_output_tokens: 300 }, 4],
    ['/v1/responses', { max_tokens: 1 }, 1],
    ['/v1/chat/completions', {}, 1],
  ])('reserves for parallel calls to %s with %j, and admits %i', async (path, body, count) => {
    const bench = await modelBench({ ...budget({ limit: 1 }), model: { prices } })
    const held: (() => void)[] = []
    bench.first.respond = (...call) => void held.push(() => respondWell(...call))
    const calls = Array.from({ length: 20 }, () => bench.post(path, { model: 'wordy', ...body }))
    await until('the decisions', () => held.length + bench.worker.records().length === 20)
    expect(held).toHaveLength(count)
    for (const respond of held) respond()
    await Promise.all(calls.map(async (call) => (await call).text()))
    await bench.records(20)
    bench.first.respond = respondWell
    // Each call has cost 0.012, and the rest is free again.
    const { headers } = await bench.post(path, { model: 'wordy' })
    const left = headers.get('x-quota-remaining') ?? headers.get('x-ratelimit-remaining')
    expect(Number(left ?? /r=([\d.]+)/.exec(headers.get('ratelimit') ?? '')?.[1])).toBeCloseTo(
      1 - count * 0.012,
      3,
    )
  })

  test.each([true, false])(
    'keeps the reservation of a client that leaves (stream: %s)',
    async (stream) => {
      const bench = await modelBench({ ...budget({ limit: 1 }), model: { prices } })
      const body = JSON.stringify({ model: 'wordy', max_tokens: 500, stream })
      for (const count of [1, 2]) {
        const client = new AbortController()
        bench.first.respond = stream ? thinksOn : () => client.abort()
        const init = {
          method: 'POST',
          headers: { 'X-Api-Key': 'key-of-ann' },
          signal: client.signal,
        }
        await fetch(`${bench.worker.url}/v1/chat/completions`, { ...init, body }).catch(() => {})
        client.abort()
        await bench.records(count)
      }
      bench.first.respond = respondWell
      expect(await statuses(bench, ['ann wordy'])).toBe('429')
    },
  )

  test.each<readonly [string, object]>([
    ['huge', { model: 'huge' }],
    ['huge', { model: 'small', models: ['large', 'huge'] }],
    ['default', { model: 'small', fallbacks: 'default' }],
    ['pmpt_1', { prompt: { id: 'pmpt_1' } }],
    ['vectors output', { model: 'vectors' }],
    ['small tiers.priority', { model: 'small', service_tier: 'priority' }],
    ['small webSearch', { model: 'small', tools: [{ type: 'web_search_preview' }] }],
    ['small webSearch', { model: 'small', web_search_options: {} }],
    [
      'small webSearch',
      { model: 'small', input: [{ type: 'additional_tools', tools: [{ type: 'web_search' }] }] },
    ],
    [
      'image_generation',
      {
        model: 'small',
        input: [
          { content: [{ text: '}' }] },
          { Tools: [{ parameters: {} }, { tools: [{ type: 'image_generation' }] }] },
        ],
      },
    ],
    ['image_generation', { model: 'small', tools: [{ type: 'image_generation' }] }],
  ])('refuses a call without a price for %s', async (missing, body) => {
    const bench = await modelBench({ ...budget({ limit: 200 }), model: { prices } })
    const response = await bench.post('/v1/responses', body)
    expect([response.status, await response.text()]).toEqual([
      402,
      expect.stringContaining(missing),
    ])
    expect(bench.first.calls).toEqual([])
  })

  test('refuses an alias that could fail over to a model without a price', async () => {
    const models = {
      open: [{ model: 'small' }, { model: 'huge' }],
      safe: [{ model: 'small' }, { model: 'large' }],
    }
    const bench = await modelBench({ ...budget({ limit: 200 }), model: { prices, models } })
    expect(await statuses(bench, ['ann open', 'ann safe'])).toBe('402 200')
    expect(await bench.records(2)).toMatchObject([{ missingPrice: 'huge' }, { cost: 0.000_02 }])
  })

  test('admits priced and free calls, and those that it does not apply to', async () => {
    const bench = await modelBench({ ...budget({ limit: 200 }), model: { prices } })
    for (const [path, body] of [
      ['/v1/embeddings', { model: 'vectors' }],
      ['/v1/messages/count_tokens', { model: 'huge' }],
      ['/v1/responses', { model: 'large', service_tier: 'flex', tools: [{ type: 'web_search' }] }],
    ] as const)
      expect((await bench.post(path, body)).status).toBe(200)
    for (const plugins of [
      budget({ limit: 200, models: ['small'] }),
      budget({ limit: 200 }, false),
    ])
      expect(
        await statuses(await modelBench({ ...plugins, model: { prices } }), ['ann huge']),
      ).toBe('200')
  })
})

test('a client cannot end a call for free with a gRPC deadline', async () => {
  const calls: unknown[] = []
  const silent = createServer((request) => void calls.push(request.url))
  await once(silent.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`
  const bench = await modelBench(
    { quota: { quotas: [{ ...MONTH, limit: 1 }] }, model: { prices } },
    { upstream: { targets: [{ url }], protocol: 'http2' } },
  )
  const session = connect(bench.worker.url)
  onTestFinished(() => {
    session.destroy()
    silent.close()
  })
  const call = session.request({
    ':method': 'POST',
    ':path': '/v1/chat/completions',
    'content-type': 'application/grpc',
    'grpc-timeout': '1S',
    'x-api-key': 'key-of-ann',
  })
  call.resume().end(JSON.stringify({ model: 'wordy', max_tokens: 500 }))
  const [record] = await bench.records(1)
  expect([record?.code, record?.cost, calls]).toEqual(['BAD_REQUEST', 0, []])
})

test('headers have the unit of the prices, and the largest budget counts the smallest call', async () => {
  const bench = await modelBench({
    model: { prices },
    'rate-limit': { limits: [{ ...HOUR, limit: 0.5 }], headers: 'both' },
    quota: { quotas: [{ ...MONTH, limit: 9_000_000 }] },
  })
  await statuses(bench, ['ann'])
  const { headers } = await bench.post('/v1/messages', { model: 'small' })
  expect(Object.fromEntries(headers)).toMatchObject({
    'ratelimit-policy': '"hour";q=0.5;w=3600;qu="cost"',
    ratelimit: expect.stringContaining('"hour";r=0.499;'),
    'x-ratelimit-limit': '0.5',
    'x-ratelimit-remaining': '0.49998',
    'x-quota-limit': '9000000',
    'x-quota-remaining': '8999999.99998',
  })
})

test('ten million small amounts add up exactly', () => {
  let parts = 0
  for (let call = 0; call < 1e7; call++) parts += toParts(0.000_02, 'cost')
  expect(fromParts(parts, 'cost')).toBe(200)
  expect(formatAmount(fromParts(20, 'cost'))).toBe('0.00000002')
})

test.each([
  [{ limit: 0.5, count: 'tokens' }, 'must be a whole number of tokens'],
  [{ limit: 9_000_001 }, 'must be at most 9000000'],
  [{ limit: 1e-10 }, 'must be at least 0.000000001'],
])('%o is refused', (fields, message) => {
  const spec = { limits: [{ ...HOUR, ...fields }], quotas: [{ ...MONTH, ...fields }] }
  const issue = { message: expect.stringContaining(message) }
  expect(planSpecSchema.safeParse(spec).error?.issues).toMatchObject([issue, issue])
})

test('a search of Chat Completions costs its price', async () => {
  const bench = await modelBench({ model: { prices } })
  await (
    await bench.post('/v1/chat/completions', { model: 'large', web_search_options: {} })
  ).text()
  expect(await bench.records(1)).toMatchObject([{ cost: 30.01 }])
})

test.each([
  { limits: [{ ...HOUR, limit: 30 }] },
  { quotas: [{ ...MONTH, limit: 30 }] },
  {
    limits: [
      { ...HOUR, count: 'tokens', limit: 42 },
      { ...HOUR, name: 'cost', limit: 99 },
    ],
  },
] as const)('the Plan %j applies behind an API that authenticates', async (given) => {
  const bench = await modelBench({})
  const { first, worker } = bench
  // A request must count only once against this limit.
  const requests = { name: 'requests', limit: 3, window: '1h', bucket: 'all' }
  const spec = planSpecSchema.parse({
    ...given,
    limits: [...('limits' in given ? given.limits : []), requests],
  })
  worker.apply(
    plan('budget', spec),
    consumer('ann', { ...withKey('key-of-ann'), plans: ['budget'] }),
    api('inner', '/', 'first', { internal: true, plugins: { model: { prices } } }),
    api(
      'models',
      '/',
      { api: 'inner' },
      { plugins: { 'key-auth': { header: ['Authorization', 'X-Api-Key'] } } },
    ),
  )
  const seen = []
  for (const model of ['huge', 'large', 'large']) {
    const response = await bench.post('/v1/chat/completions', { model })
    await response.text()
    seen.push(response.status)
  }
  expect([seen, first.calls.length]).toEqual([[402, 200, 429], 1])
})
