// A model provider for tests. It implements the formats as the types of the packages openai and @anthropic-ai/sdk define them.
import { once } from 'node:events'
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'

/** Every completion consists of these pieces. */
export const WORDS = ['The ', 'sky ', 'is ', '"prompt_tokens": ', 'blü.'] as const
export const TEXT = WORDS.join('')
/** Every call uses these tokens. The input includes the cached ones. */
export const USED = { input: 30, cached: 10, output: 12 } as const

/** A call as the provider got it. */
export type Call = {
  readonly path: string
  readonly headers: IncomingHttpHeaders
  readonly body: Readonly<Record<string, unknown>>
  /** Resolves when the response is complete, or its connection has closed. */
  readonly closed: Promise<unknown>
}

/** The usual response to a call: a JSON text, or events, each with its empty line. */
export type Answer = { readonly type: string; readonly pieces: readonly string[] }

export type Respond = (response: ServerResponse, answer: Answer) => void

export type StandIn = {
  readonly url: string
  readonly calls: readonly Call[]
  /** Tests replace it to make the provider fail. */
  respond: Respond
  close(): Promise<void>
}

export const respondWell: Respond = (response, { type, pieces }) => {
  response.setHeader('Content-Type', type)
  for (const piece of pieces.slice(0, -1)) response.write(piece)
  response.end(pieces.at(-1))
}

/** Responds with an error that the clients of both providers can read. */
export function failWith(status: number): Respond {
  return (response) => {
    response.writeHead(status, { 'Content-Type': 'application/json' })
    const error = { type: 'api_error', message: `the provider says ${status}` }
    response.end(JSON.stringify({ type: 'error', error }))
  }
}

/** Sends the events until the third word. `then` gets the open response. */
export function stopsEarly(then: (response: ServerResponse) => void): Respond {
  return (response, { type, pieces }) => {
    const third = pieces.findIndex((piece) => piece.includes(`"${WORDS[2]}"`))
    response.setHeader('Content-Type', type)
    response.write(pieces.slice(0, third + 1).join(''), () => then(response))
  }
}

/** Sends the events before the first word, or until so many words. Then it sends `last`, and ends or drops the connection. */
export function failsAfter(words: number, last: string, how: 'end' | 'destroy' = 'end'): Respond {
  return (response, { type, pieces }) => {
    const next = pieces.findIndex((piece) => piece.includes(`"${WORDS[words]}"`))
    response.setHeader('Content-Type', type)
    response.write(pieces.slice(0, next).join('') + last, () => response[how]())
  }
}

/** Stays open after the third word, and sends comments. The gateway notices a disconnected client only when it writes. */
export const thinksOn = stopsEarly((response) => {
  const timer = setInterval(() => response.write(': thinking\n\n'), 10)
  response.on('close', () => clearInterval(timer))
})

export async function startStandIn(): Promise<StandIn> {
  const calls: Call[] = []
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const body = (request.method === 'GET' ? {} : await json(request)) as Call['body']
    const path = request.url ?? ''
    calls.push({ path, headers: request.headers, body, closed: once(response, 'close') })
    standIn.respond(response, answerTo(path.replace(/\?.*/, ''), body))
  }
  const server = createServer((request, response) => {
    serve(request, response).catch(() => response.destroy())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const standIn: StandIn = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    calls,
    respond: respondWell,
    async close() {
      server.close()
      server.closeAllConnections()
      await once(server, 'close')
    },
  }
  return standIn
}

export function answerTo(path: string, body: Call['body']): Answer {
  const model = String(body['model'])
  const isStreamed = body['stream'] === true
  if (path.endsWith('/chat/completions')) {
    const { include_usage: hasUsage = false } = { ...(body['stream_options'] as object) } as {
      include_usage?: boolean
    }
    return isStreamed ? chatEvents(model, hasUsage) : whole(chat(model))
  }
  if (/\/responses(?:\/compact)?$/.test(path))
    return isStreamed ? responseEvents(model) : whole(response(model))
  if (path.endsWith('/messages')) return isStreamed ? messageEvents(model) : whole(message(model))
  if (path.endsWith('/count_tokens')) return whole({ input_tokens: USED.input })
  if (path.endsWith('/models')) return whole({ object: 'list', data: [{ id: 'of-the-provider' }] })
  const embedding = Buffer.from(new Float32Array([0.5, -1]).buffer).toString('base64')
  const data = [{ object: 'embedding', index: 0, embedding }]
  const usage = { prompt_tokens: USED.input, total_tokens: USED.input }
  return whole({ object: 'list', data, model, usage })
}

function whole(value: object): Answer {
  return { type: 'application/json', pieces: [JSON.stringify(value, null, 2)] }
}

const EVENTS = 'text/event-stream; charset=utf-8'

function named(events: readonly { readonly type: string; [name: string]: unknown }[]): Answer {
  const pieces = events.map((event) => `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`)
  return { type: EVENTS, pieces }
}

const CHAT_USAGE = {
  prompt_tokens: USED.input,
  completion_tokens: USED.output,
  total_tokens: USED.input + USED.output,
  prompt_tokens_details: { cached_tokens: USED.cached, audio_tokens: 0 },
  completion_tokens_details: { reasoning_tokens: 0, audio_tokens: 0 },
}

function chat(model: string): object {
  const message = { role: 'assistant', content: TEXT, refusal: null }
  const choices = [{ index: 0, message, logprobs: null, finish_reason: 'stop' }]
  return {
    id: 'chatcmpl-1',
    object: 'chat.completion',
    created: 1,
    model,
    choices,
    usage: CHAT_USAGE,
  }
}

/** `words`: the pieces of the completion. */
export function chatEvents(
  model: string,
  hasUsage: boolean,
  words: readonly string[] = WORDS,
): Answer {
  const head = {
    id: 'chatcmpl-B9MHDbslfkBeAs8l4bebGdFOJ6PeG',
    object: 'chat.completion.chunk',
    created: 1_741_570_283,
    model,
    service_tier: 'default',
    system_fingerprint: 'fp_fc9f1d7035',
  }
  const chunk = (delta: object, reason: string | null = null): object => ({
    ...head,
    choices: [{ index: 0, delta, logprobs: null, finish_reason: reason }],
    ...(hasUsage && { usage: null }),
  })
  const chunks = [
    chunk({ role: 'assistant', content: '', refusal: null }),
    ...words.map((content) => chunk({ content })),
    chunk({}, 'stop'),
    ...(hasUsage ? [{ ...head, choices: [], usage: CHAT_USAGE }] : []),
  ]
  const data = [...chunks.map((each) => JSON.stringify(each)), '[DONE]']
  return { type: EVENTS, pieces: data.map((text) => `data: ${text}\n\n`) }
}

const PART = { type: 'output_text', text: TEXT, annotations: [] }
const ITEM = {
  type: 'message',
  id: 'msg_1',
  status: 'completed',
  role: 'assistant',
  content: [PART],
}

function response(model: string): object {
  return {
    id: 'resp_1',
    object: 'response',
    created_at: 1,
    status: 'completed',
    max_output_tokens: null,
    model,
    output: [ITEM],
    usage: {
      input_tokens: USED.input,
      input_tokens_details: { cached_tokens: USED.cached, cache_write_tokens: 0 },
      output_tokens: USED.output,
      output_tokens_details: { reasoning_tokens: 0 },
      total_tokens: USED.input + USED.output,
    },
    // Callers choose this, and the provider repeats it.
    metadata: { usage: 'none' },
  }
}

function responseEvents(model: string): Answer {
  const begun = { ...response(model), status: 'in_progress', output: [], usage: null }
  const place = { item_id: ITEM.id, output_index: 0, content_index: 0 }
  const events = [
    { type: 'response.created', response: begun },
    { type: 'response.output_item.added', output_index: 0, item: { ...ITEM, content: [] } },
    { type: 'response.content_part.added', ...place, part: { ...PART, text: '' } },
    ...WORDS.map((delta) => ({
      type: 'response.output_text.delta',
      ...place,
      delta,
      logprobs: [],
    })),
    { type: 'response.output_text.done', ...place, text: TEXT, logprobs: [] },
    { type: 'response.content_part.done', ...place, part: PART },
    { type: 'response.output_item.done', output_index: 0, item: ITEM },
    { type: 'response.completed', response: response(model) },
  ]
  return named(events.map((event, at) => ({ ...event, sequence_number: at })))
}

function message(model: string) {
  return {
    id: 'msg_1',
    type: 'message',
    role: 'assistant',
    model,
    content: [{ type: 'text', text: TEXT }],
    stop_reason: 'end_turn',
    stop_sequence: null,
    usage: {
      input_tokens: USED.input - USED.cached,
      cache_creation_input_tokens: 0,
      cache_read_input_tokens: USED.cached,
      output_tokens: USED.output,
    },
  }
}

/** `words`: the pieces of the completion. */
export function messageEvents(model: string, words: readonly string[] = WORDS): Answer {
  const { usage, ...rest } = message(model)
  const begun = { ...rest, content: [], stop_reason: null, usage: { ...usage, output_tokens: 1 } }
  return named([
    { type: 'message_start', message: begun },
    { type: 'content_block_start', index: 0, content_block: { type: 'text', text: '' } },
    { type: 'ping' },
    ...words.map((text) => {
      return { type: 'content_block_delta', index: 0, delta: { type: 'text_delta', text } }
    }),
    { type: 'content_block_stop', index: 0 },
    {
      type: 'message_delta',
      delta: { stop_reason: 'end_turn', stop_sequence: null },
      usage: { output_tokens: USED.output },
    },
    { type: 'message_stop' },
  ])
}
