import { onTestFinished } from 'vitest'
import { formatRequest, sendRequest, type RawResponse } from '#sdk/testing/messages.ts'
import { START_MS } from '#sdk/testing/types.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { api, targets } from './definitions.ts'
import { startImpatientWorker, type OneWorker } from './one-worker.ts'
import { startRawTarget } from './target.ts'

export { consumer, plan, withKey } from './definitions.ts'

/** The clock for tests, in milliseconds since 1970. It only moves when a test moves it. */
export const T0 = START_MS

/** A worker with one API, whose target keeps the received heads. */
export type PluginBench = {
  readonly worker: OneWorker
  readonly targetUrl: string
  /** Requests as received by the target: head and body, one character per byte. */
  readonly reached: readonly string[]
  /** The clock of the plugins. */
  nowMs: number
  /** More header lines for the target's responses. */
  responseLines: string
  /** Sends a request over its own connection. `head` has no Host: `GET /a HTTP/1.1 CRLF …`. */
  ask(head: string, body?: string | Buffer): Promise<RawResponse>
  /** Sends GET / with these header lines: `X-API-Key: k`. */
  get(...fields: readonly string[]): Promise<RawResponse>
}

/** Starts a worker with plugins on its API, and the definitions that they need. */
export async function pluginBench(
  plugins: PluginSet,
  ...definitions: readonly DefinitionInput[]
): Promise<PluginBench> {
  return benchOf({ plugins }, {}, definitions)
}

/** The same with more options for the API or the worker. */
export async function benchOf(
  spec: Partial<ApiSpec>,
  options: Parameters<typeof startImpatientWorker>[0],
  definitions: readonly DefinitionInput[],
): Promise<PluginBench> {
  const reached: string[] = []
  const answer = { lines: 'X-From: target\r\n' }
  const target = await startRawTarget((socket, data) => {
    reached.push(data.toString('latin1'))
    socket.write(`HTTP/1.1 200 OK\r\nContent-Length: 2\r\n${answer.lines}\r\nok`)
  })
  onTestFinished(() => target.close())
  const clock = { nowMs: T0 }
  const worker = await startImpatientWorker(
    { epochMs: () => clock.nowMs, ...options },
    api('shop', '/', targets(target.url), spec),
    ...definitions,
  )
  onTestFinished(() => worker.stop())
  const ask: PluginBench['ask'] = (head, body) => sendRequest(worker.port, head, body)
  return {
    worker,
    targetUrl: target.url,
    reached,
    ask,
    get: (...fields) => ask(['GET / HTTP/1.1', ...fields].map((line) => `${line}\r\n`).join('')),
    get nowMs() {
      return clock.nowMs
    },
    set nowMs(ms: number) {
      clock.nowMs = ms
    },
    get responseLines() {
      return answer.lines
    },
    set responseLines(lines: string) {
      answer.lines = lines
    },
  }
}

/** A request as received by the target, with random parts replaced. */
export function golden(raw = ''): string {
  return formatRequest({ raw })
}
