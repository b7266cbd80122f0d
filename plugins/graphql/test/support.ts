import { hash } from 'node:crypto'
import type { ServerResponse } from 'node:http'
import { onTestFinished } from 'vitest'
import {
  api,
  targets,
  registerPlugins,
  startTarget,
  testGateway,
  type Definition,
  type PluginOptions,
  type TestGateway,
} from 'raftway/testing'
import type { GraphqlOptions } from '../options.ts'
import plugin from '../plugin.ts'

registerPlugins(plugin)

/** `outcome` is `ok`, or the code of the first GraphQL error. */
type Result = {
  readonly status: number
  readonly headers: Headers
  readonly outcome: string
  readonly message: string
}

type Bench = {
  readonly worker: TestGateway
  /** The URL and the body of each request that the target has received. */
  readonly reached: readonly { readonly url: string; readonly body: string }[]
  respond: (response: ServerResponse) => void
  send(path: string, init?: RequestInit): Promise<Result>
  /** A string is sent as the query. */
  post(request: string | object, headers?: Readonly<Record<string, string>>): Promise<Result>
}

export const JSON_TYPE = { 'content-type': 'application/json' }

/** Starts a worker in front of a target, and stops it when the test ends. */
export async function gatewayTo(
  url: string,
  plugins: PluginOptions,
  ...definitions: readonly Definition[]
): Promise<TestGateway> {
  const worker = await testGateway({
    definitions: [api('shop', '/', targets(url), { plugins }), ...definitions],
    clock: Date.now,
  })
  onTestFinished(() => worker.stop({ drainMs: 0 }))
  return worker
}

/** Starts a worker with `graphql`, and a target that accepts everything. */
export async function graphqlBench(
  graphql: GraphqlOptions,
  others: PluginOptions = {},
  ...definitions: readonly Definition[]
): Promise<Bench> {
  const reached: { url: string; body: string }[] = []
  const target = await startTarget(({ url, body }, response) => {
    reached.push({ url, body })
    bench.respond(response)
  })
  onTestFinished(() => target.stop())
  const worker = await gatewayTo(target.url, { graphql, ...others }, ...definitions)
  const bench: Bench = {
    worker,
    reached,
    respond: (response) =>
      void response.setHeader('content-type', 'application/json').end('{"data":{}}'),
    async send(path, init) {
      const response = await fetch(worker.url + path, init)
      const { status, headers } = response
      const body = await response.text()
      if (status < 300) return { status, headers, outcome: 'ok', message: '' }
      const [{ extensions, message }] = JSON.parse(body).errors
      return { status, headers, outcome: extensions.code, message }
    },
    post: (request, headers = {}) =>
      bench.send('/', {
        method: 'POST',
        headers: { ...JSON_TYPE, ...headers },
        body: JSON.stringify(typeof request === 'string' ? { query: request } : request),
      }),
  }
  return bench
}

/** The `extensions` of an automatic persisted query. */
export function hashed(query: string): object {
  return { persistedQuery: { version: 1, sha256Hash: hash('sha256', query) } }
}

/** A request in the GraphQL multipart format, with one file. */
export function upload(
  operations: object,
  path = 'variables.file',
  content = 'hello',
): RequestInit & { body: FormData } {
  const body = new FormData()
  body.append('operations', JSON.stringify(operations))
  body.append('map', JSON.stringify({ 0: [path] }))
  body.append('0', new File([content], 'a.txt'))
  return { method: 'POST', body }
}
