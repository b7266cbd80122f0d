// The tests in this folder need a node, several workers, or private helpers of this repository. All others run against the package, too.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { onTestFinished } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { SILENT } from '#shared/base/logger.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'
import { openAt, readAll, type Received } from '../support.ts'

type Closing = (() => Promise<unknown>)[]

async function closeAll(closing: Closing): Promise<void> {
  for (const close of closing.splice(0).toReversed()) await close()
}

type Handler = (request: IncomingMessage, response: ServerResponse) => void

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
async function openBench(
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
