// @module-tag slow
/**
 * Goal: a provider gets nothing from a client that the plugin `model` has not checked. Method: random calls name a second model in
 * every known place, and have random headers and method overrides.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { MESSAGES, modelBench } from '#plugins/model/test/support.ts'
import { respondWell } from '#plugins/model/test/stand-in.ts'

/** Members of a body. `@` is the name of a model. */
const PLACES = [
  '"models": ["small", "@"]',
  '"Models": ["@"]',
  '"mod\\u0065ls": "@"',
  '"fallbacks": ["@"]',
  '"fallbacks": [{"model": "@", "thinking": {"type": "disabled"}, "speed": "standard"}]',
  '"fallbacks": [{"small": ["@"]}]',
  '"fallbacks": [{"model": "@", "model": "small"}]',
  '"context_window_fallbacks": [{"small": ["@"]}]',
  `"tools": [{"description": "${'x'.repeat(20_000)}"}, {"type": "advisor", "model": "@"}]`,
  '"extra_body": {"model": "@"}, "extra_body": {}',
  '"model_list": [{"params": {"model": "@"}}]',
  '"deployment_id": "@"',
]
/** These name no model. */
const CONTENT = [
  '"metadata": {"model": "sedan"}',
  '"tools": [{"input_schema": {"properties": {"car": {"default": {"model": "sedan"}}}}}]',
  '"system": "\\"models\\": [\\"sedan\\"]"',
]
const OVERRIDES = ['', '_method=DELETE', '.method=DELETE', 'a=1;_method=DELETE', 'Models[]=other']
const PATH = '/v1/chat/completions'

const OPTIONS = {
  key: { secret: 'first' },
  forwardHeaders: ['X-Listed'],
  models: { small: [{ model: 'real-small' }], large: [{ model: 'real-large' }] },
  prices: { 'real-small': { input: 1 }, 'real-large': { input: 1_000 } },
}

const bodyWith = (...members: readonly string[]): string =>
  `{"model": "small", "messages": ${JSON.stringify(MESSAGES)}, ${members.join(', ')}}`

test('a provider gets only known headers and listed models, and no method override', async () => {
  const bench = await modelBench({ model: OPTIONS })
  const cases = fc.record({
    place: fc.constantFrom(...PLACES),
    content: fc.constantFrom(...CONTENT),
    name: fc.constantFrom('large', 'other', 'real-large'),
    query: fc.constantFrom(...OVERRIDES),
    header: fc.oneof(
      fc.stringMatching(/^x-[a-z_.]{1,5}$/),
      fc.constantFrom(
        'Anthropic-Workspace-Id',
        'Anthropic-User-Profile-Id',
        'X-HTTP-Method-Override',
        'OpenAI_Project',
      ),
    ),
  })
  const property = fc.asyncProperty(cases, async ({ place, content, name, query, header }) => {
    const before = bench.first.calls.length
    const headers = { [header]: 'DELETE', 'X-Listed': 'yes', 'Anthropic-Beta': 'yes' }
    const body = bodyWith(content, place.replace('@', name))
    const response = await bench.post(`${PATH}?${query}`, body, headers)
    await response.text()
    expect(response.status).toBe(name === 'large' ? 200 : 404)
    const calls = bench.first.calls.slice(before)
    expect(calls).toHaveLength(name === 'large' ? 1 : 0)
    for (const call of calls) {
      expect(JSON.stringify(call)).not.toMatch(/DELETE|other|"large"/)
      expect(call.headers).toMatchObject({ 'x-listed': 'yes', 'anthropic-beta': 'yes' })
    }
  })
  await fc.assert(property, { numRuns: 150 })
  expect((await bench.post(PATH, bodyWith('"_method": "DELETE"'))).status).toBe(400)
})

test('limits and prices hold for a model that a call names as a fallback', async () => {
  const limits = [{ name: 'large', limit: 3, window: '1m', models: ['large'] }]
  const bench = await modelBench({ model: OPTIONS, 'rate-limit': { limits } })
  const statuses = []
  for (const served of ['real-small', 'real-large', 'unknown', 'real-small']) {
    bench.first.respond = (response, { type, pieces }) =>
      respondWell(response, {
        type,
        pieces: pieces.map((each) => each.replace('real-small', served)),
      })
    const response = await bench.post(PATH, bodyWith('"models": ["large"]'))
    await response.text()
    statuses.push(response.status)
  }
  expect(statuses).toEqual([200, 200, 200, 429])
  expect((await bench.records(4)).map(({ cost }) => cost)).toEqual([0.000_03, 0.03, 0.03, 0])
})
