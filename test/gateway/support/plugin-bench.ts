import { onTestFinished } from 'vitest'
import { Networks } from '#shared/addresses/networks.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import type { PluginSet } from '#shared/plugins/schema.ts'
import { api, targets } from './definitions.ts'
import { startImpatientWorker, type OneWorker } from './one-worker.ts'
import { sendRaw } from './raw-client.ts'
import { startRawTarget } from './target.ts'

/** The clock for tests, in milliseconds since 1970. It only moves when a test moves it. */
export const T0 = Date.parse('2026-01-01T00:00:00Z')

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
  ask(head: string, body?: string | Buffer): Promise<Answer>
  /** Sends GET / with these header lines: `X-API-Key: k`. */
  get(...fields: readonly string[]): Promise<Answer>
}

type Answer = {
  readonly status: number
  readonly head: string
  readonly body: string
  /** The `code` of an error response, or null. */
  readonly code: string | null
}

/** Starts a worker with plugins on its API, and the definitions that they need. */
export async function pluginBench(
  plugins: PluginSet,
  ...definitions: readonly DefinitionInput[]
): Promise<PluginBench> {
  return benchOf({ plugins }, {}, definitions)
}

/** The same, but the test is a trusted proxy: X-Forwarded-For and -Proto describe the client. */
export async function proxiedBench(
  plugins: PluginSet,
  ...definitions: readonly DefinitionInput[]
): Promise<PluginBench> {
  const trusted = { networks: new Networks(['127.0.0.0/8']), field: 'x-forwarded-for' } as const
  return benchOf({ plugins }, { trusted }, definitions)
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
  const ask = async (head: string, body: string | Buffer = ''): Promise<Answer> =>
    responseOf(
      await sendRaw(
        worker.port,
        Buffer.concat([
          Buffer.from(`${head}Host: shop.example\r\nConnection: close\r\n\r\n`),
          Buffer.from(body),
        ]),
      ),
    )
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

function responseOf(text: string): Answer {
  const end = text.indexOf('\r\n\r\n')
  const head = text.slice(0, end)
  const body = text.slice(end + 4)
  // As JSON, or as the page for browsers.
  const code = /(?:"code":"|<h1>)([A-Z_]+)/.exec(body)?.[1] ?? null
  return { status: Number(head.split(' ', 2)[1]), head, body, code }
}

/** A request as received by the target, with random parts replaced. */
export function golden(request: string | undefined): string {
  return (request ?? '')
    .replace(/^(X-Request-Id): .*$/m, '$1: *')
    .replace(/^(X-Forwarded-Port): .*$/m, '$1: *')
    .replace(/^(Host): 127\.0\.0\.1:[0-9]+/m, '$1: *')
    .replaceAll('\r\n', '\n')
}

export function consumer(name: string, spec: ConsumerSpec = {}): DefinitionInput {
  return { kind: 'Consumer', name, spec }
}

export function plan(name: string, spec: PlanSpec): DefinitionInput {
  return { kind: 'Plan', name, spec }
}

/** The credentials of a Consumer with one key. */
export function withKey(
  key: string,
  more: Partial<NonNullable<NonNullable<ConsumerSpec['credentials']>['keys']>[number]> = {},
): ConsumerSpec {
  return { credentials: { keys: [{ name: 'main', hash: hashApiKey(key), ...more }] } }
}
