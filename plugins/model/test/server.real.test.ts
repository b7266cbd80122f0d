/**
 * Goal: the plugin `model` counts what a real model server counts. Method: the real clients, a worker, and llama.cpp, which
 * supports all three formats.
 */
import { expect, test } from 'vitest'
import { targets } from 'raftway/testing'
import { sharedServer } from '#test/servers/shared-server.ts'
import { ALL_CALLS, MESSAGES, modelBench, openai } from './support.ts'

const server = sharedServer('llama')

test.for(ALL_CALLS)('%s', { timeout: 300_000 }, async ([name, ask], context) => {
  const { url = '' } = server.of(context)
  const bench = await modelBench({}, { upstream: targets(url) })
  const direct = { model: 'small', messages: MESSAGES, max_tokens: 1 }
  const { usage } = await openai({ url }).chat.completions.create(direct)
  expect(await ask(bench.worker)).not.toBe('')
  const [record] = await bench.records(1)
  expect(record).toMatchObject({ status: 200, code: null, inputTokens: usage?.prompt_tokens })
  expect(record?.outputTokens).toBeGreaterThan(0)
  expect(record?.firstTokenMs !== null).toBe(name.endsWith('streamed'))
})
