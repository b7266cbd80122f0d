import {
  request,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http'
import { onTestFinished, vi } from 'vitest'
import {
  registerPlugins,
  testGateway,
  type Definition,
  type PluginOptions,
  type ReceivedRequest,
  type TestGateway,
  type TestSettings,
} from 'raftway/testing'
import cache from '../../plugin/plugin.ts'

registerPlugins(cache)

type Fields = Readonly<Record<string, string>>

export type Received = {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/** A test gateway with a client that neither decodes responses nor adds headers. */
export type ClockBench = {
  readonly gateway: TestGateway
  /** The requests that reached the target. */
  readonly reached: readonly ReceivedRequest[]
  /** The target's request handler. */
  answer: (request: ReceivedRequest, response: ServerResponse) => void
  get(path: string, headers?: Fields, method?: string): Promise<Received>
  /** Sends a request, and returns when the response head has arrived. */
  open(path: string, headers?: Fields, method?: string): Promise<IncomingMessage>
}

/** Starts a gateway with these plugins, until the test ends. */
export async function clockBench(
  plugins: PluginOptions = { cache: {} },
  ...definitions: readonly Definition[]
): Promise<ClockBench> {
  const bench = await openBench({ plugins, definitions })
  onTestFinished(() => bench.gateway.stop())
  return bench
}

/** Starts a gateway that the caller stops. */
export async function openBench(settings: TestSettings = {}): Promise<ClockBench> {
  const gateway = await testGateway(settings)
  gateway.target.response = (...exchange) => bench.answer(...exchange)
  const bench: ClockBench = {
    gateway,
    reached: gateway.target.requests,
    answer: (_request, response) => void response.end('ok'),
    open: (path, headers = {}, method = 'GET') => openAt(gateway.port, path, { headers, method }),
    get: async (...given) => readAll(await bench.open(...given)),
  }
  return bench
}

/** Polls until `probe` returns a truthy value, and returns that. The timeout only ends a test that hangs. */
export function until<T>(probe: () => T | Promise<T>) {
  return vi.waitUntil(probe, { timeout: 60_000, interval: 5 })
}

/** Each request has a connection of its own, so that all workers get some. */
export async function openAt(
  port: number,
  path: string,
  {
    headers,
    method,
  }: { readonly headers: Readonly<Record<string, string>>; readonly method: string },
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const all = { host: 'shop.example', ...headers }
    request({ host: '127.0.0.1', port, path, method, headers: all, agent: false }, resolve)
      .on('error', reject)
      .end()
  })
}

/** Rejects if the response is truncated. */
export async function readAll(response: IncomingMessage): Promise<Received> {
  const pieces: Buffer[] = []
  for await (const piece of response) pieces.push(piece as Buffer)
  const { statusCode: status = 0, headers } = response
  return { status, headers, body: Buffer.concat(pieces).toString('latin1') }
}
