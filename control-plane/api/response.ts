import type { ServerResponse } from 'node:http'
import { yieldToEventLoop } from '#shared/process/turns.ts'

/** How long a response may stall before the client is disconnected. */
const RESPONSE_STALL_MS_MAX = 60_000
const JSON_TYPE = 'application/json; charset=utf-8'

/** The response of a call before it is sent. */
export type ResponseContent<Body = Readonly<Record<string, unknown>>> = {
  readonly status: number
  /** Value of `Raftway-Revision`: the revision that the write created or the read saw. */
  readonly revision: number
  /** Sent as JSON. Bytes are sent unchanged, as `contentType`. */
  readonly body: Body | Buffer
  readonly contentType?: string
  readonly headers?: Readonly<Record<string, string>>
}

/** Sends a complete response. */
export function sendResponse(response: ServerResponse, answer: ResponseContent): void {
  const { body } = answer
  response.statusCode = answer.status
  response.setHeader('Raftway-Revision', answer.revision)
  for (const [name, value] of Object.entries(answer.headers ?? {})) response.setHeader(name, value)
  if (answer.status === 204 || answer.status === 304) return void response.end()
  const content = Buffer.isBuffer(body) ? body : Buffer.from(JSON.stringify(body))
  response.setHeader('Content-Type', answer.contentType ?? JSON_TYPE)
  response.setHeader('Content-Length', content.length)
  response.end(content)
}

/** Text encoded before other work may run, which takes about a millisecond. */
const STREAM_CHUNK_CHARS = 64 * 1024

/** A JSON object whose last member is a long array. It is encoded while it is sent. */
export type LongResponse = {
  readonly revision: number
  /** The members before the array. */
  readonly head: object
  readonly member: string
  readonly items: Iterable<unknown>
}

/**
 * Streams a long response with back-pressure, and lets other work run between chunks: a whole config may have tens of megabytes.
 * Resolves when everything was passed on, or when the client has disconnected.
 */
export async function streamResponse(
  response: ServerResponse,
  answer: LongResponse,
): Promise<void> {
  response.statusCode = 200
  response.setHeader('Raftway-Revision', answer.revision)
  response.setHeader('Content-Type', JSON_TYPE)
  const head = JSON.stringify(answer.head).slice(0, -1)
  let text = `${head}${head === '{' ? '' : ','}${JSON.stringify(answer.member)}:[`
  let separator = ''
  for (const item of answer.items) {
    text += separator + JSON.stringify(item)
    separator = ','
    if (text.length < STREAM_CHUNK_CHARS) continue
    const isTaken = response.write(text)
    text = ''
    await (isTaken ? yieldToEventLoop() : drained(response))
    if (response.destroyed) return
  }
  response.end(`${text}]}`)
}

/**
 * Resolves when the client has read the pending data or has disconnected. Disconnects a client that reads nothing for
 * too long.
 */
export function drained(response: ServerResponse, stallMs = RESPONSE_STALL_MS_MAX): Promise<void> {
  return new Promise((resolve) => {
    if (response.destroyed || response.closed || !response.writableNeedDrain) {
      resolve()
      return
    }
    const timer = setTimeout(() => response.destroy(), stallMs)
    const done = (): void => {
      clearTimeout(timer)
      response.off('drain', done)
      response.off('close', done)
      resolve()
    }
    response.on('drain', done)
    response.on('close', done)
  })
}
