import Anthropic from '@anthropic-ai/sdk'
import OpenAI from 'openai'
import { onTestFinished } from 'vitest'
import {
  api,
  START_MS,
  targets,
  withKey,
  type TestGateway,
  type TestSettings,
} from 'raftway/testing'
import type { LimitStore } from '#gateway/callers/limits/limit-store.ts'
import { startTestGateway } from '#sdk/testing/gateway.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import type { AccessRecord } from '#shared/records/access-record.ts'
import { until } from '#test/kit/until.ts'
import { startStandIn, type StandIn } from './stand-in.ts'

/** A worker with the plugin `model`, and two providers. `first` is the route's upstream. Both are also Upstreams of their name. */
export type ModelBench = {
  readonly worker: TestGateway
  readonly first: StandIn
  readonly second: StandIn
  /** The clock of the plugins. */
  readonly clock: { nowMs: number }
  /** Waits until `count` requests have ended, and returns their records. */
  records(count: number): Promise<readonly AccessRecord[]>
  /** Posts a body with Ann's key. */
  post(path: string, body: string | object, headers?: Record<string, string>): Promise<Response>
}

type More = {
  readonly definitions?: readonly DefinitionInput[]
  readonly upstream?: Partial<UpstreamSpec>
  readonly options?: TestSettings['options']
  readonly limitStore?: LimitStore | undefined
}

/** Ann and Bob are in one team, Eve in another. Their keys are `key-of-ann` and so on. */
const CALLERS = Object.entries({ ann: 'search', bob: 'search', eve: 'shop' }).map(
  ([name, team]): DefinitionInput => {
    return { kind: 'Consumer', name, labels: { team }, spec: withKey(`key-of-${name}`) }
  },
)

export function secret(name: string, hosts?: readonly string[]): DefinitionInput {
  return {
    kind: 'Secret',
    name,
    spec: { value: `sk-${name}`, ...(hosts && { hosts: [...hosts] }) },
  }
}

export async function modelBench(plugins: PluginSet, more: More = {}): Promise<ModelBench> {
  const [first, second] = [await startStandIn(), await startStandIn()]
  const clock = { nowMs: START_MS }
  const all = { 'key-auth': { header: ['Authorization', 'X-Api-Key'] }, model: {}, ...plugins }
  const definitions: DefinitionInput[] = [
    { kind: 'Upstream', name: 'first', spec: { ...targets(first.url), ...more.upstream } },
    { kind: 'Upstream', name: 'second', spec: targets(second.url) },
    secret('first'),
    secret('second'),
    api('models', '/', 'first', { plugins: all }),
    ...CALLERS,
  ]
  const { options = {}, limitStore } = more
  const worker = await startTestGateway(
    { definitions, options, clock: () => clock.nowMs },
    limitStore && { limitStore },
  )
  worker.apply(...(more.definitions ?? []))
  onTestFinished(async () => {
    await Promise.all([first.close(), second.close()])
    await worker.stop({ drainMs: 0 })
  })
  return {
    worker,
    first,
    second,
    clock,
    async records(count) {
      await until('the records', () => worker.records().length >= count)
      return worker.records()
    },
    post: (path, body, headers) =>
      fetch(`${worker.url}${path}`, {
        method: 'POST',
        headers: { 'X-Api-Key': 'key-of-ann', ...headers },
        body: typeof body === 'string' ? body : JSON.stringify(body),
      }),
  }
}

/** The options of a real client. Without `maxRetries`, it repeats nothing. */
export type Calling = {
  readonly url: string
  readonly key?: string
  readonly model?: string
  readonly maxRetries?: number
}

export function openai({ url, key = 'key-of-ann', maxRetries = 0 }: Calling): OpenAI {
  return new OpenAI({ baseURL: `${url}/v1`, apiKey: key, maxRetries })
}

export function anthropic({ url, key = 'key-of-ann', maxRetries = 0 }: Calling): Anthropic {
  return new Anthropic({ baseURL: url, apiKey: key, authToken: null, maxRetries })
}

export const MESSAGES = [{ role: 'user' as const, content: 'Which colour has the sky?' }]

/** Streams of the real clients for Node, as pieces of text. */
export const STREAMS = {
  async *'OpenAI Chat'({ model = 'small', ...calling }: Calling) {
    const body = { model, messages: MESSAGES, stream: true } as const
    for await (const { choices } of await openai(calling).chat.completions.create(body)) {
      // Many applications fail like this on a chunk without choices.
      const { delta } = choices[0] as OpenAI.ChatCompletionChunk.Choice
      if (delta.content) yield delta.content
    }
  },
  async *'OpenAI Responses'({ model = 'small', ...calling }: Calling) {
    const body = { model, input: MESSAGES, stream: true } as const
    for await (const event of await openai(calling).responses.create(body)) {
      if (event.type === 'response.output_text.delta') yield event.delta
    }
  },
  async *'Anthropic Messages'({ model = 'small', ...calling }: Calling) {
    const body = { model, messages: MESSAGES, max_tokens: 20, stream: true } as const
    for await (const event of await anthropic(calling).messages.create(body)) {
      if (event.type === 'content_block_delta' && 'text' in event.delta) yield event.delta.text
    }
  },
}

/** Makes a call with a real client, and returns the text of the response. */
export type Ask = (calling: Calling) => Promise<string>

/** Calls without a stream. */
export const WHOLE = {
  async 'OpenAI Chat'({ model = 'small', ...calling }) {
    const { choices } = await openai(calling).chat.completions.create({ model, messages: MESSAGES })
    return choices[0]?.message.content ?? ''
  },
  async 'OpenAI Responses'({ model = 'small', ...calling }) {
    return (await openai(calling).responses.create({ model, input: MESSAGES })).output_text
  },
  async 'Anthropic Messages'({ model = 'small', ...calling }) {
    const body = { model, messages: MESSAGES, max_tokens: 20 }
    const { content } = await anthropic(calling).messages.create(body)
    return content.map((block) => (block.type === 'text' ? block.text : '')).join('')
  },
} satisfies Record<string, Ask>

export const STREAMED = Object.entries(STREAMS).map(([name, stream]): [string, Ask] => [
  `${name}, streamed`,
  async (calling) => (await Array.fromAsync(stream(calling))).join(''),
])

/** Every format, streamed and not. */
export const ALL_CALLS: readonly (readonly [string, Ask])[] = [
  ...Object.entries(WHOLE),
  ...STREAMED,
]

/** Makes calls such as `ann small`, each after the one before is counted. Returns their statuses. */
export async function statuses(
  bench: ModelBench,
  calls: readonly string[],
  ask: Ask = WHOLE['OpenAI Chat'],
): Promise<string> {
  const all: unknown[] = []
  for (const call of calls) {
    const [caller, model = 'small'] = call.split(' ')
    const before = bench.worker.records().length
    const asked = ask({ url: bench.worker.url, key: `key-of-${caller}`, model })
    all.push(
      await asked.then(
        () => 200,
        (error: { status: number }) => error.status,
      ),
    )
    await bench.records(before + 1)
  }
  return all.join(' ')
}
