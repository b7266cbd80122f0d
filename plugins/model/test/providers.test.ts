// @module-tag slow
/**
 * Goal: model aliases route to their providers, the next provider takes over after a failure, and keys are sent only to allowed hosts.
 * Method: real clients, a worker, and two stand-ins.
 */
import { BadRequestError } from 'openai'
import { expect, test } from 'vitest'
import { targets } from 'raftway/testing'
import type { ModelOptions } from '../options.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { deadUrl } from '#test/gateway/support/target.ts'
import { ALL_CALLS, anthropic, modelBench, openai, secret, STREAMS, WHOLE } from './support.ts'
import { failWith, TEXT, USED, type Respond } from './stand-in.ts'

const PROVIDERS = {
  main: { upstream: 'first', key: { secret: 'first' } },
  spare: { upstream: 'second', key: { secret: 'second' }, path: '/spare/v2/' },
}
const MODEL: ModelOptions = {
  providers: PROVIDERS,
  models: {
    small: [
      { provider: 'main', model: 'main-mini' },
      { provider: 'spare', model: 'spare-mini' },
    ],
  },
  prices: { 'main-mini': { input: 1 }, 'spare-mini': { input: 100 } },
}
const ask = WHOLE['OpenAI Chat']

test.each(ALL_CALLS)(
  '%s: after a 429 the next provider gets the call, with its own name, path and key',
  async (_name, call) => {
    const bench = await modelBench({ model: MODEL })
    bench.first.respond = failWith(429)
    expect(await call(bench.worker)).toBe(TEXT)
    const [before, after] = [bench.first.calls[0], bench.second.calls[0]]
    expect(before?.body['model']).toBe('main-mini')
    expect(after?.body).toEqual({ ...before?.body, model: 'spare-mini' })
    expect(after?.path).toBe(before?.path.replace('/v1', '/spare/v2'))
    expect(JSON.stringify(after?.headers).match(/sk-\w+|key-of-\w+/g)).toEqual(['sk-second'])
    expect(await bench.records(1)).toMatchObject([
      {
        model: 'small',
        providerModel: 'spare-mini',
        upstream: 'Upstream/second',
        attempts: 2,
        inputTokens: USED.input,
        cost: 0.003,
      },
    ])
    expect(bench.worker.metrics()['model_failovers_total']).toBe(1)
  },
)

test.each<readonly [string, Respond]>([
  ['says 500', failWith(500)],
  ['says 529', failWith(529)],
  ['refuses the key', failWith(401)],
  ['closes the connection', (response) => response.destroy()],
])('the next provider takes over if the first %s', async (_how, respond) => {
  const bench = await modelBench({ model: MODEL })
  bench.first.respond = respond
  expect(await ask(bench.worker)).toBe(TEXT)
  expect(bench.first.calls).toHaveLength(1)
})

test('the next provider takes over if the first is silent, or cannot be reached', async () => {
  const bench = await modelBench(
    { model: MODEL },
    { upstream: { timeouts: { firstByte: '20ms' } } },
  )
  bench.first.respond = () => {}
  expect(await ask(bench.worker)).toBe(TEXT)
  bench.worker.apply({ kind: 'Upstream', name: 'first', spec: targets(await deadUrl()) })
  expect(await ask(bench.worker)).toBe(TEXT)
})

test('no other provider gets a call that the first one rejected as invalid, or has begun to answer', async () => {
  const bench = await modelBench({ model: MODEL })
  bench.first.respond = failWith(400)
  await expect(ask(bench.worker)).rejects.toThrow(BadRequestError)
  bench.first.respond = (response, { type, pieces }) => {
    response.setHeader('Content-Type', type)
    response.write(pieces.slice(0, 2).join(''), () => response.destroy())
  }
  await expect(Array.fromAsync(STREAMS['OpenAI Chat'](bench.worker))).rejects.toThrow(
    /ended before it was complete/,
  )
  expect(bench.second.calls).toEqual([])
})

test('the client gets the error of the last provider, but not its message about our key', async () => {
  const bench = await modelBench({ model: MODEL })
  bench.first.respond = failWith(500)
  bench.second.respond = failWith(429)
  await expect(ask(bench.worker)).rejects.toThrow('429 the provider says 429')
  bench.second.respond = failWith(401)
  await expect(ask(bench.worker)).rejects.toThrow('502 the provider refused the key of the gateway')
  expect((await bench.records(2)).map(({ inputTokens }) => inputTokens)).toEqual([0, 0])
})

test('clients see and call only the names that are served in their format', async () => {
  const model: ModelOptions = {
    providers: {
      main: { ...PROVIDERS.main, format: 'openai' },
      spare: { ...PROVIDERS.spare, format: 'anthropic' },
    },
    models: { small: [{ provider: 'main' }, { provider: 'spare' }], large: [{ provider: 'main' }] },
  }
  const { worker, first, second } = await modelBench({ model })
  const idsOf = async (list: AsyncIterable<{ id: string }>) =>
    (await Array.fromAsync(list)).map(({ id }) => id)
  expect(await idsOf(openai(worker).models.list())).toEqual(['large', 'small'])
  expect(await idsOf(anthropic(worker).models.list())).toEqual(['small'])
  for (const name of ['other', 'constructor']) {
    const refused = { status: 404, code: 'model_not_found' }
    await expect(ask({ ...worker, model: name })).rejects.toMatchObject(refused)
  }
  const inAnthropic = WHOLE['Anthropic Messages']
  await expect(inAnthropic({ ...worker, model: 'large' })).rejects.toMatchObject({ status: 404 })
  expect(await inAnthropic(worker)).toBe(TEXT)
  expect([first.calls.length, second.calls.length]).toEqual([0, 1])
})

test('the provider gets the query and all other bytes of the body, and nothing of the caller’s account', async () => {
  const providers = { main: { ...PROVIDERS.main, keyHeader: 'api-key' } }
  const bench = await modelBench({
    model: { providers, models: { small: [{ provider: 'main', model: 'mini' }] } },
  })
  const body = '{ "seed": 12345678901234567890, "model" : "small", "user": {"model": "small"} }'
  const headers = { 'OpenAI-Project': 'other', Authorization: 'Basic YTpi', 'Api-Key': 'mine' }
  await (await bench.post('/any/chat/completions?api-version=1', body, headers)).text()
  const [call] = bench.first.calls
  expect(call?.path).toBe('/v1/chat/completions?api-version=1')
  expect(call?.body).toMatchObject({ model: 'mini', user: { model: 'small' } })
  expect(call?.headers).toMatchObject({
    'api-key': 'sk-first',
    'content-type': 'application/json',
    'content-length': String(body.replace(' "small"', '"mini"').length),
  })
  expect(JSON.stringify(call?.headers)).not.toMatch(/other|Basic|key-of/)
})

test('a provider whose targets are not in `hosts` of its Secret gets no call', async () => {
  const bench = await modelBench({ model: MODEL })
  bench.worker.apply(secret('first', ['api.example.com']), secret('second', [bench.second.url]))
  expect(await ask(bench.worker)).toBe(TEXT)
  expect(bench.worker.warnings).toMatchObject([{ plugin: 'model', secret: 'first' }])
  bench.worker.apply(secret('second', ['api.example.com']))
  await expect(ask({ ...bench.worker, maxRetries: 2 })).rejects.toThrow('500 a secret')
  expect(await bench.records(2)).toHaveLength(2)
  expect([bench.first.calls.length, bench.second.calls.length]).toEqual([0, 1])
})

test('a Secret in `headers` goes only to the providers that it is for', async () => {
  const headers = { request: { set: { 'X-Token': '{{secret.first}}' } } }
  const bench = await modelBench({ model: MODEL, headers })
  bench.worker.apply(secret('first', [bench.first.url]))
  expect(await ask(bench.worker)).toBe(TEXT)
  await bench.first.close()
  await expect(ask(bench.worker)).rejects.toThrow('500 a secret')
  expect(bench.second.calls).toEqual([])
  bench.worker.apply(secret('first', [bench.first.url, bench.second.url]))
  expect(await ask(bench.worker)).toBe(TEXT)
})

test('an API needs no upstream other than its providers, and changing it interrupts no stream', async () => {
  const own = (teamLabel: string): DefinitionInput => {
    const spec = { routes: [{ path: '/' }], plugins: { model: { ...MODEL, teamLabel } } }
    return { kind: 'Api', name: 'models', spec }
  }
  const bench = await modelBench({}, { definitions: [own('a')], options: { routeDrainMs: 0 } })
  const rest = Promise.withResolvers<() => void>()
  bench.first.respond = (response, { type, pieces }) => {
    response.setHeader('Content-Type', type)
    response.write(pieces.slice(0, 2).join(''))
    rest.resolve(() => response.end(pieces.slice(2).join('')))
  }
  let text = ''
  for await (const word of STREAMS['OpenAI Chat'](bench.worker)) {
    if (text === '') {
      bench.worker.apply(own('b'))
      ;(await rest.promise)()
    }
    text += word
  }
  expect(text).toBe(TEXT)
})
