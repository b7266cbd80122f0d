// A provider must read the same endpoint and model as the gateway, and bill no more than the gateway estimates.
// @module-tag slow
import { expect, test } from 'vitest'
import { api } from 'raftway/testing'
import { estimateInput } from '../usage.ts'
import type { RouteSpec } from '#shared/definitions/api.ts'
import { MESSAGES, modelBench } from './support.ts'

const CALL = { model: 'small', messages: MESSAGES }

test.each(['/v1/threads/1/messages', '/v1/engines/big/completions', '/big/v1/chat/completions'])(
  'the client cannot choose what precedes the endpoint: %s',
  async (path) => {
    const bench = await modelBench({ model: { key: { secret: 'first' } } })
    expect((await bench.post(path, CALL)).status).toBe(404)
    expect(bench.first.calls).toEqual([])
  },
)

test.each([CALL, { messages: MESSAGES }])(
  'the deployment in an Azure path is the model: %j',
  async (body) => {
    const bench = await modelBench({ model: { prices: { big: { input: 1_000_000 } } } })
    const path = '/openai/deployments/big/chat/completions?api-version=1'
    await (await bench.post(`${path}&model=huge`, body)).text()
    expect(bench.first.calls).toMatchObject([{ path, body: { model: 'big' } }])
    expect(await bench.records(1)).toMatchObject([{ model: 'big', providerModel: 'big' }])
  },
)

test('a deployment must be one of `models`, and gets the name of the provider', async () => {
  const bench = await modelBench({ model: { models: { small: [{ model: 'mini' }] } } })
  expect((await bench.post('/openai/deployments/big/chat/completions', CALL)).status).toBe(404)
  await (await bench.post('/openai/deployments/small/chat/completions', CALL)).text()
  expect(bench.first.calls).toMatchObject([{ path: '/openai/deployments/mini/chat/completions' }])
})

test.each<[RouteSpec, string]>([
  [{ path: '/t/{tenant}/v1/chat/completions', match: 'template' }, '/t/a/v1/chat/completions'],
  [{ path: '/t/{tenant}/{rest*}', match: 'template' }, '/t/a/v1/chat/completions'],
  [
    { path: '/t', rewrite: { to: '/v1beta/openai/chat/completions' } },
    '/v1beta/openai/chat/completions',
  ],
])('a route may fix the base: %j', async (route, path) => {
  const bench = await modelBench({})
  bench.worker.apply(api('models', '/', 'first', { routes: [route], plugins: { model: {} } }))
  await (await bench.post('/t/a/v1/chat/completions', CALL)).text()
  await (await bench.post('/t/a/files/chat/completions', CALL)).text()
  expect([...new Set(bench.first.calls.map((call) => call.path))]).toEqual([path])
})

const WORDS = 'word_'.repeat(20_000)
const BASE64 = 'iVBORw0K'.repeat(12_500)
const IMAGE = { type: 'image_url', image_url: { url: `data:image/png;base64,${BASE64}` } }
const source = (media_type: string) => ({ type: 'base64', media_type, data: BASE64 })
const message = (...content: readonly object[]) => ({ messages: [{ role: 'user', content }] })

test.each([
  ['words joined by _', message({ type: 'text', text: WORDS })],
  ['base64 as text', message({ type: 'text', text: IMAGE.image_url.url })],
  ['an image in the input of a tool', message({ type: 'tool_use', input: { content: [IMAGE] } })],
  ['an image in a text part', message({ ...IMAGE, type: 'text' })],
  ['a text file', message({ type: 'document', source: source('text/plain') })],
])('%s counts as text', (_name, body) => {
  expect(estimateInput(Buffer.from(JSON.stringify(body)))).toBeGreaterThan(25_000)
})

test.each([
  ['Chat Completions', message(IMAGE)],
  [
    'Responses',
    { input: [{ content: [{ type: 'input_image', image_url: IMAGE.image_url.url }] }] },
  ],
  [
    'the output of a computer call',
    {
      input: [
        {
          type: 'computer_call_output',
          output: { type: 'computer_screenshot', image_url: IMAGE.image_url.url },
        },
      ],
    },
  ],
  ['an earlier image generation', { input: [{ type: 'image_generation_call', result: BASE64 }] }],
  [
    'a fetched document',
    message({
      type: 'web_fetch_tool_result',
      content: { content: { type: 'document', source: source('application/pdf') } },
    }),
  ],
  ['encrypted form', { input: [{ type: 'reasoning', encrypted_content: `gAAAA-_${BASE64}` }] }],
  ['Messages', message({ type: 'image', source: source('image/png') })],
  [
    'a tool result',
    message({ type: 'tool_result', content: [{ type: 'image', source: source('image/png') }] }),
  ],
])('an image in %s counts about 1,500 tokens', (_name, body) => {
  expect(estimateInput(Buffer.from(JSON.stringify(body)))).toBeCloseTo(1_500, -2.5)
})
