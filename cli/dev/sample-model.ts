import { z } from 'zod'
import { tryParseJson } from '../../shared/text/json.ts'

const WORDS = ['Hello ', 'from ', 'the ', 'sample ', 'target.']

const callSchema = z.object({
  model: z.string(),
  stream: z.boolean().nullish(),
  stream_options: z.object({ include_usage: z.boolean().optional() }).nullish(),
})

/** Responds to an OpenAI Chat Completions call with a fixed text, for the guide "Model APIs". Null: the body is not such a call. */
export function sampleAnswer(
  body: string,
): { readonly type: string; readonly text: string } | null {
  const call = callSchema.safeParse(tryParseJson(body)).data
  if (call === undefined) return null
  const head = { id: 'chatcmpl-sample', created: 0, model: call.model }
  const [input, output] = [Math.ceil(body.length / 4), WORDS.length]
  const usage = { prompt_tokens: input, completion_tokens: output, total_tokens: input + output }
  if (call.stream !== true) {
    const message = { role: 'assistant', content: WORDS.join('') }
    const choices = [{ index: 0, message, finish_reason: 'stop' }]
    const answer = { ...head, object: 'chat.completion', choices, usage }
    return { type: 'application/json', text: `${JSON.stringify(answer)}\n` }
  }
  const chunks = [
    ...WORDS.map((content) => ({
      choices: [{ index: 0, delta: { role: 'assistant', content }, finish_reason: null }],
    })),
    { choices: [{ index: 0, delta: {}, finish_reason: 'stop' }] },
    ...(call.stream_options?.include_usage === true ? [{ choices: [], usage }] : []),
  ].map((chunk) => JSON.stringify({ ...head, object: 'chat.completion.chunk', ...chunk }))
  const text = [...chunks, '[DONE]'].map((data) => `data: ${data}\n\n`).join('')
  return { type: 'text/event-stream', text }
}
