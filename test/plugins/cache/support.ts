import {
  request,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http'
import { onTestFinished } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { SILENT } from '#shared/logger.ts'
import type { PluginSet } from '#shared/plugins/schema.ts'
import { api, targets } from '../../gateway/support/definitions.ts'
import { startImpatientWorker, type OneWorker } from '../../gateway/support/one-worker.ts'
import { startTarget } from '../../gateway/support/target.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { T0 } from '../../gateway/support/plugin-bench.ts'
import { WatchedNode } from '../../nodes/watched-node.ts'

type Closing = (() => Promise<unknown>)[]

export async function closeAll(closing: Closing): Promise<void> {
  for (const close of closing.splice(0).toReversed()) await close()
}

type Handler = (request: IncomingMessage, response: ServerResponse) => void

export type Received = {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/** A whole gateway with the plugin `cache` on its only API, and a target. */
export type CacheBench = {
  readonly gateway: RunningGateway
  readonly dataDir: string
  readonly node: WatchedNode
  readonly targetUrl: string
  /** The requests that reached the target. */
  readonly reached: readonly IncomingMessage[]
  /** The target's request handler. */
  answer: Handler
  get(path: string, headers?: Readonly<Record<string, string>>, method?: string): Promise<Received>
  /** Sends a request, and returns when the response head has arrived. */
  open(
    path: string,
    headers?: Readonly<Record<string, string>>,
    method?: string,
  ): Promise<IncomingMessage>
  /** Puts more definitions, and waits until the gateway has them. */
  put(...definitions: readonly DefinitionInput[]): Promise<void>
}

/** For one test. */
export async function cacheBench(
  options: Partial<GatewayOptions> = {},
  spec: Partial<ApiSpec> = { plugins: { cache: {} } },
  ...more: readonly DefinitionInput[]
): Promise<CacheBench> {
  const closing: Closing = []
  onTestFinished(() => closeAll(closing))
  const bench = await openBench(closing, options)
  await bench.put(api('shop', '/', targets(bench.targetUrl), spec), ...more)
  return bench
}

/** The same without an API. Resources to close at the end are added to `closing`. */
export async function openBench(
  closing: Closing,
  options: Partial<GatewayOptions> = {},
): Promise<CacheBench> {
  const node = await WatchedNode.start()
  closing.push(() => node.close())
  const dataDir = temporaryFolder()
  const bench = { answer: (_request, response) => void response.end('ok') } as { answer: Handler }
  const target = await startTarget((...exchange) => bench.answer(...exchange))
  closing.push(() => target.close())
  const gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: [node.url],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir,
      workers: 2,
      drainMs: 1_000,
      ...options,
    },
    SILENT,
  )
  closing.push(() => gateway.stop())
  const put = async (...definitions: readonly DefinitionInput[]): Promise<void> => {
    await node.apply(...definitions)
  }
  const open: CacheBench['open'] = (path, headers = {}, method = 'GET') =>
    openAt(gateway.httpPort, path, { headers, method })
  const get: CacheBench['get'] = async (...given) => readAll(await open(...given))
  const { requests: reached, url: targetUrl } = target
  return Object.assign(bench, { gateway, dataDir, node, reached, targetUrl, open, get, put })
}

/** One worker in this thread, whose clock only moves when a test moves it. */
export type ClockBench = Pick<CacheBench, 'reached' | 'answer' | 'get' | 'open'> & {
  readonly worker: OneWorker
  /** Milliseconds since 1970. */
  nowMs: number
}

export async function clockBench(
  plugins: PluginSet = { cache: {} },
  ...definitions: readonly DefinitionInput[]
): Promise<ClockBench> {
  const bench = {
    nowMs: T0,
    answer: (_request, response) => void response.end('ok'),
  } as Pick<ClockBench, 'nowMs' | 'answer'>
  const target = await startTarget((...exchange) => bench.answer(...exchange))
  onTestFinished(() => target.close())
  const worker = await startImpatientWorker(
    { epochMs: () => bench.nowMs },
    api('shop', '/', targets(target.url), { plugins }),
    ...definitions,
  )
  onTestFinished(() => worker.stop())
  const open: CacheBench['open'] = (path, headers = {}, method = 'GET') =>
    openAt(worker.port, path, { headers, method })
  const get: CacheBench['get'] = async (...given) => readAll(await open(...given))
  return Object.assign(bench, { worker, reached: target.requests, open, get })
}

/** Each request has a connection of its own, so that all workers get some. */
async function openAt(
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
