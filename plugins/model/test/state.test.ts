// @module-tag slow
/**
 * Goal: a call with a provider's state goes only to that provider, exactly as the provider issued it. Method: stand-ins whose responses
 * have state in every known place, and calls that send it back.
 */
import { gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import type { ModelOptions } from '../options.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { anthropic, MESSAGES, modelBench, openai, type ModelBench } from './support.ts'
import { failWith, respondWell } from './stand-in.ts'

const PROVIDERS = { a: { upstream: 'first' }, b: { upstream: 'second' } }
const [A, B] = [{ provider: 'a' }, { provider: 'b' }]
const MODEL: ModelOptions = {
  providers: PROVIDERS,
  models: { small: [A, B], reversed: [B, A], only: [A] },
}
const JSON_TYPE = 'application/json'

/** The endpoint, a response with state at `@`, and the members of a call that send it back. */
const STATES: readonly (readonly [string, string, string])[] = [
  ['responses', '{"id":"@"}', '"previous_response_id":"@"'],
  ['responses', '{"output":[{"id":"@"}]}', '"input":[{"type":"item_reference","id":"@"}]'],
  ['responses', '{"output":[{"encrypted_content":"@"}]}', '"input":[{"encrypted_content":"@"}]'],
  ['responses', '{"output":[{"id":"@"}]}', '"input":[{"approval_request_id":"@"}]'],
  ['responses', '{"conversation":{"id":"@"}}', '"conversation":"@"'],
  ['responses', '{"conversation":{"id":"@"}}', '"conversation":{"id":"@"}'],
  ['responses', '{"output":[{"container_id":"@"}]}', '"tools":[{"container":"@"}]'],
  [
    'responses',
    '{"output":[{"results":[{"file_id":"@"}]}]}',
    '"tools":[{"container":{"file_ids":["@"]}}]',
  ],
  ['responses', '{"tools":[{"vector_store_ids":["@"]}]}', '"tools":[{"vector_store_ids":["@"]}]'],
  [
    'responses/compact',
    '{"output":[{"encrypted_content":"@"}]}',
    '"input":[{"encrypted_content":"@"}]',
  ],
  ['messages', '{"content":[{"signature":"@"}]}', '"messages":[{"content":[{"signature":"@"}]}]'],
  ['messages', '{"content":[{"data":"@"}]}', '"messages":[{"content":[{"data":"@"}]}]'],
  ['messages', '{"container":{"id":"@"}}', '"container":"@"'],
  ['messages', '{"id":"@"}', '"thread":{"previous_message_id":"@"}'],
  ['messages', '{"stop_details":{"resumption":{"token":"@"}}}', '"resumption":{"token":"@"}'],
  [
    'messages',
    '{"content":[{"content":{"content":[{"file_id":"@"}]}}]}',
    '"messages":[{"content":[{"source":{"file_id":"@"}}]}]',
  ],
  [
    'chat/completions',
    '{"choices":[{"message":{"audio":{"id":"@"}}}]}',
    '"messages":[{"audio":{"id":"@"}}]',
  ],
  [
    'chat/completions',
    '{"choices":[{"message":{"tool_calls":[{"extra_content":{"google":{"thought_signature":"@"}}}]}}]}',
    '"messages":[{"tool_calls":[{"extra_content":{"google":{"thought_signature":"@"}}}]}]',
  ],
]

/** Makes a call, and returns its status and the providers that got it. */
async function send(
  bench: ModelBench,
  path: string,
  members: string,
  model = 'small',
): Promise<string> {
  const providers = [bench.first, bench.second]
  const before = providers.map(({ calls }) => calls.length)
  const response = await bench.post(`/v1/${path}`, `{"model":"${model}",${members}}`)
  await response.text()
  const reached = providers.map(({ calls }, at) =>
    'ab'.charAt(at).repeat(calls.length - (before[at] ?? 0)),
  )
  return `${response.status} ${reached.join('')}`.trim()
}

/** Returns the value that the client gets for the state `S` of the second provider. */
async function stateOfSecond(
  bench: ModelBench,
  path = 'responses',
  body = '{"id":"@"}',
): Promise<string> {
  bench.first.respond = failWith(429)
  bench.second.respond = (response) =>
    respondWell(response, { type: JSON_TYPE, pieces: [body.replace('@', 'S')] })
  const text = await (await bench.post(`/v1/${path}`, { model: 'small' })).text()
  bench.first.respond = respondWell
  return /"(S\w*)"/.exec(text)?.[1] ?? ''
}

test('every kind of state returns to its provider, through any gateway', async () => {
  const [one, other] = [await modelBench({ model: MODEL }), await modelBench({ model: MODEL })]
  for (const [path, body, members] of STATES) {
    const tagged = members.replace('@', await stateOfSecond(one, path, body))
    other.second.respond = respondWell
    expect([members, await send(other, path, tagged)]).toEqual([members, '200 b'])
    expect(other.second.calls.at(-1)?.body).toEqual(
      JSON.parse(`{"model":"small",${members.replace('@', 'S')}}`),
    )
    other.second.respond = failWith(429)
    expect(await send(other, path, tagged)).toBe('429 b')
    // The gateway has not seen this state, so it is the first provider's.
    expect(await send(one, path, members)).toBe('200 a')
    one.first.respond = failWith(429)
    expect([members, await send(one, path, members)]).toEqual([members, '429 a'])
  }
})

test('state follows its provider to other models, and is refused where that provider does not serve', async () => {
  const bench = await modelBench({ model: MODEL })
  const ofB = await stateOfSecond(bench)
  const { id: ofA } = await openai(bench.worker).responses.create({ model: 'small' })
  expect(await send(bench, 'responses', `"previous_response_id":"${ofA}"`, 'reversed')).toBe(
    '200 a',
  )
  expect(await send(bench, 'responses', `"previous_response_id":"${ofB}"`, 'only')).toBe('400')
  expect(await send(bench, 'responses', `"input":[{"id":"${ofA}"},{"id":"${ofB}"}]`)).toBe('400')
  expect((await bench.records(5)).at(-1)?.reason).toContain('start a new conversation')
})

test('providers with one account fail over with their state, which needs no tag', async () => {
  const providers = { ...PROVIDERS, b: { upstream: 'second', account: 'a' } }
  const bench = await modelBench({ model: { ...MODEL, providers } })
  expect(await stateOfSecond(bench)).toBe('S')
  bench.first.respond = failWith(429)
  expect(await send(bench, 'responses', '"previous_response_id":"S"')).toBe('200 ab')
})

test('state stays on its side of a split', async () => {
  const split = (first: number): DefinitionInput => {
    const branches = [
      { upstream: 'first', weight: first },
      { upstream: 'second', weight: 1 },
    ]
    return {
      kind: 'Api',
      name: 'models',
      spec: { routes: [{ path: '/', split: { branches } }], plugins: { model: {} } },
    }
  }
  const bench = await modelBench({}, { definitions: [split(0)] })
  const id = await stateOfSecond(bench)
  bench.worker.apply(split(1_000))
  expect(await send(bench, 'responses', `"previous_response_id":"${id}"`)).toBe('200 b')
})

test('data of the application is neither tagged nor taken for state', async () => {
  const bench = await modelBench({ model: MODEL })
  const own = '{"id":"1","signature":"Ann","file_id":"2"}'
  const body = `{"content":[{"id":"toolu_1","input":${own}},{"text":${JSON.stringify(own)}}],"metadata":${own}}`
  bench.first.respond = failWith(429)
  bench.second.respond = (response) => respondWell(response, { type: JSON_TYPE, pieces: [body] })
  const call = `{"model":"small","messages":[${body}],"tools":[{"input_schema":{"default":${own}}}]}`
  expect(await (await bench.post('/v1/messages', call)).text()).toBe(body)
})

test('files of the first provider keep their ids, so that clients can download them', async () => {
  const bench = await modelBench({ model: MODEL })
  const body = '{"output":[{"container_id":"cntr_1","file_id":"cfile_1"}]}'
  bench.first.respond = (response) => respondWell(response, { type: JSON_TYPE, pieces: [body] })
  expect(await (await bench.post('/v1/responses', { model: 'small' })).text()).toBe(body)
})

test('the real clients continue a streamed conversation, also a compressed one', async () => {
  const bench = await modelBench({ model: MODEL })
  const client = openai(bench.worker)
  bench.first.respond = failWith(429)
  bench.second.respond = (response, { type, pieces }) =>
    response
      .writeHead(200, { 'Content-Type': type, 'Content-Encoding': 'gzip' })
      .end(gzipSync(pieces.join('')))
  const { id } = await client.responses.stream({ model: 'small', input: 'Hello' }).finalResponse()
  bench.second.respond = (response, { type, pieces }) => {
    const signed = ['si', 'gned'].map((signature) => {
      const event = {
        type: 'content_block_delta',
        index: 0,
        delta: { type: 'signature_delta', signature },
      }
      return `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`
    })
    respondWell(response, {
      type,
      pieces: type === JSON_TYPE ? pieces : pieces.toSpliced(3, 0, ...signed),
    })
  }
  const call = { model: 'small', max_tokens: 9, messages: MESSAGES }
  let signature = ''
  for await (const event of await anthropic(bench.worker).messages.create({
    ...call,
    stream: true,
  }))
    if (event.type === 'content_block_delta' && 'signature' in event.delta)
      signature += event.delta.signature
  bench.first.respond = respondWell
  await client.responses.create({ model: 'small', previous_response_id: id })
  const content = [{ type: 'thinking' as const, thinking: '', signature }]
  await anthropic(bench.worker).messages.create({
    ...call,
    messages: [{ role: 'assistant', content }],
  })
  expect(bench.second.calls.slice(2).map(({ body }) => body)).toMatchObject([
    { previous_response_id: 'resp_1' },
    { messages: [{ content: [{ signature: 'signed' }] }] },
  ])
})

test.each([
  [
    '{"id":"m","content":[{"type":"input_text"}],"role":"user"},{"role":"developer","id":"n"}',
    '200 ab',
  ],
  ['{"type":"additional_tools","id":"t"},{"id":"o","type":"function_call_output"}', '200 ab'],
  ['{"role":"user"},{"id":"m"},{"role":"user"}', '503 a'],
  ['{"id":"m","role":"user"},{"type":"reasoning","id":"r"}', '503 a'],
  ['{"id":"m","role":"user","content":[{"file_id":"f"}]}', '503 a'],
])('the id of an item that the client wrote is not state: %s', async (items, expected) => {
  const bench = await modelBench({ model: MODEL })
  bench.first.respond = failWith(503)
  expect(await send(bench, 'responses', `"input":[${items}]`)).toBe(expected)
})
