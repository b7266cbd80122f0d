/**
 * Goal: the plugin `model` counts what a real model server counts. Method: the real clients, a worker, and a server that speaks all
 * three formats. It runs only by command:
 *
 *     llama-server --port 8012 -n 16 -m SmolLM2-135M-Instruct.gguf
 *     MODEL_SERVER=http://127.0.0.1:8012 npx vitest run test/plugins/model/real-server.test.ts
 */
import { expect, test } from 'vitest'
import { targets } from '../../gateway/support/definitions.ts'
import { ALL_CALLS, MESSAGES, modelBench, openai } from './bench.ts'

const URL_OF_SERVER = process.env['MODEL_SERVER']

test.for(ALL_CALLS)('%s', { timeout: 300_000 }, async ([name, ask], { skip }) => {
  const url = URL_OF_SERVER ?? skip('MODEL_SERVER names no model server')
  const bench = await modelBench({}, { upstream: targets(url) })
  const direct = { model: 'small', messages: MESSAGES, max_tokens: 1 }
  const { usage } = await openai({ url }).chat.completions.create(direct)
  expect(await ask(bench.worker)).not.toBe('')
  const [record] = await bench.records(1)
  expect(record).toMatchObject({ status: 200, code: null, inputTokens: usage?.prompt_tokens })
  expect(record?.outputTokens).toBeGreaterThan(0)
  expect(record?.firstTokenMs !== null).toBe(name.endsWith('streamed'))
})
