// Goal: a call costs what the provider bills, or its record names the missing price.
// @module-tag slow
import { expect, test } from 'vitest'
import { anthropic, modelBench, openai } from './support.ts'
import { respondWell, USED } from './stand-in.ts'

const PRICES = {
  m: {
    input: 1,
    output: 10,
    cacheWrite: 2,
    cacheWriteHour: 3,
    webSearch: 500,
    tiers: { priority: { input: 2, output: 20 }, fast: { input: 6, output: 60 } },
  },
  cheap: { input: 0.1, output: 1 },
}
const TOKENS = { input_tokens: 1e6, output_tokens: 1e5 }
const search = (type: string) => ({ type: 'web_search_call', action: { type } })
const SEARCHES = [search('search'), search('open_page'), search('search')]

/** What the request has besides the model `m`, what the response has besides TOKENS, the cost, and the missing price. */
const CASES: readonly (readonly [
  object,
  { usage?: object; [name: string]: unknown },
  number,
  string?,
])[] = [
  [{}, {}, 2],
  [{ service_tier: 'priority' }, {}, 4],
  [{ service_tier: 'priority' }, { service_tier: 'default' }, 2],
  [{ service_tier: 'auto' }, { service_tier: 'priority' }, 4],
  [{}, { usage: { service_tier: 'priority' } }, 4],
  [{ speed: 'fast' }, { usage: { speed: 'fast', service_tier: 'standard' } }, 12],
  [{}, { service_tier: 'flex' }, 2, 'm tiers.flex'],
  [{}, { usage: { server_tool_use: { web_search_requests: 2 } } }, 3],
  [{}, { output: SEARCHES }, 3],
  [{}, { output: SEARCHES, tool_usage: { web_search: { num_requests: 4 } } }, 4],
  [{ model: 'cheap' }, { output: SEARCHES }, 0.2, 'cheap webSearch'],
  [
    {},
    {
      usage: {
        cache_creation_input_tokens: 2e6,
        cache_creation: { ephemeral_1h_input_tokens: 1e6 },
      },
    },
    7,
  ],
  [{ model: 'm-2025-08-07' }, {}, 2],
  [{ model: 'm-20250929' }, {}, 2],
  [{ model: 'm-mini' }, {}, 0, 'm-mini'],
  [{ model: undefined, prompt: { id: 'pmpt_1' } }, { model: 'm-2025-08-07' }, 2],
  [
    { fallbacks: [{ model: 'cheap' }] },
    { usage: { iterations: [{ type: 'fallback_message', model: 'cheap', ...TOKENS }] } },
    0.2,
  ],
  [
    { fallbacks: 'default' },
    { usage: { iterations: [{ type: 'fallback_message', model: 'x', ...TOKENS }] } },
    2,
    'x',
  ],
  [
    {},
    {
      usage: {
        iterations: [
          { type: 'message', ...TOKENS },
          { type: 'advisor_message', model: 'cheap', ...TOKENS },
        ],
      },
    },
    2.2,
  ],
]

test.each([false, true])(
  'tiers, searches, snapshots and fallbacks have their prices, streamed: %s',
  async (stream) => {
    const bench = await modelBench({ model: { prices: PRICES } })
    for (const [at, [request, more, cost, missingPrice = null]] of CASES.entries()) {
      const response = { ...more, usage: { ...TOKENS, ...more.usage } }
      const items = [more['output'] ?? []]
        .flat()
        .map((item) => ({ type: 'response.output_item.done', item }))
      const events = [...items, { type: 'response.completed', response }].map(
        (each) => `data: ${JSON.stringify(each)}\n\n`,
      )
      bench.first.respond = (out, { type }) =>
        respondWell(out, { type, pieces: stream ? events : [JSON.stringify(response)] })
      await (await bench.post('/v1/responses', { model: 'm', stream, ...request })).text()
      expect([request, more, (await bench.records(at + 1))[at]]).toMatchObject([
        request,
        more,
        { cost, missingPrice },
      ])
    }
    expect(bench.worker.metrics()['model_unpriced_calls_total']).toBe(4)
  },
)

test('a limit for a model also counts its snapshots, and calls whose model the provider chooses', async () => {
  const limits = [{ name: 'large', limit: 3, window: '1m', models: ['large'] }]
  const bench = await modelBench({ 'rate-limit': { limits } })
  const calls = [
    { model: 'large-2025-08-07' },
    { prompt: { id: 'pmpt_1' } },
    { model: 'small', fallbacks: 'default' },
    { model: 'small' },
    { model: 'large' },
  ]
  const statuses = []
  for (const call of calls) statuses.push((await bench.post('/v1/responses', call)).status)
  expect(statuses).toEqual([200, 200, 200, 200, 429])
  expect(bench.first.calls[1]?.body).toEqual(calls[1])
})

test('with `models`, a stored prompt without a model must be listed', async () => {
  const bench = await modelBench({ model: { models: { pmpt_1: [{}] } } })
  const { responses } = openai(bench.worker)
  await responses.create({ prompt: { id: 'pmpt_1' } })
  await expect(responses.create({ prompt: { id: 'pmpt_2' } })).rejects.toThrow('add "model"')
  expect(
    (await bench.post('/v1/responses', '{"prompt":{"id":"pmpt_2","id":"pmpt_1"}}')).status,
  ).toBe(400)
  expect((await bench.records(1))[0]).toMatchObject({ model: 'pmpt_1', inputTokens: USED.input })
})

test('compaction is counted, and one model can be read', async () => {
  const bench = await modelBench({})
  await openai(bench.worker).responses.compact({ model: 'small', input: 'Hello' })
  expect(await bench.records(1)).toMatchObject([
    { inputTokens: USED.input, outputTokens: USED.output },
  ])
  await openai(bench.worker).models.retrieve('org/small')
  expect(bench.first.calls[1]?.path).toBe('/v1/models/org%2Fsmall')
  const get = (path: string) =>
    fetch(bench.worker.url + path, { headers: { 'X-Api-Key': 'key-of-ann' } })
  for (const path of ['/v1/models/a%2F..%2F..%2Ffiles', '/v1/files/models/a'])
    expect((await get(path)).ok).toBe(false)
  const { worker } = await modelBench({ model: { models: { small: [{}] } } })
  expect(await openai(worker).models.retrieve('small')).toMatchObject({
    id: 'small',
    object: 'model',
  })
  expect(await anthropic(worker).models.retrieve('small')).toMatchObject({
    id: 'small',
    type: 'model',
  })
  await expect(openai(worker).models.retrieve('other')).rejects.toMatchObject({
    code: 'model_not_found',
  })
})
