// A real gRPC server for shop.proto, and a gateway in front of it. The server uses protobuf.js, which the gateway does not.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import * as grpc from '@grpc/grpc-js'
import { loadFileDescriptorSetFromBuffer } from '@grpc/proto-loader'
import { onTestFinished } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { startOneWorker } from '#test/gateway/support/one-worker.ts'

export const SHOP_FILE = join(import.meta.dirname, 'shop.binpb')
export const DESCRIPTORS = readFileSync(SHOP_FILE, 'base64')

const SERVICES = loadFileDescriptorSetFromBuffer(readFileSync(SHOP_FILE), {
  longs: String,
  enums: String,
})
export const SHOP = SERVICES['shop.Shop'] as grpc.ServiceDefinition
const ADMIN = SERVICES['shop.Admin'] as grpc.ServiceDefinition

export type Stream = grpc.ServerWritableStream<object, object>
export type Unary = grpc.handleUnaryCall<object, object>

/** A call as the server has decoded it. */
type Call = { readonly path: string; readonly request: object; readonly metadata: object }

type Handlers = { readonly unary?: Unary; readonly stream?: (call: Stream) => void }

/** Starts a server until the test ends. By default, each method returns its request. */
export async function startShop(handlers: Handlers = {}, options: grpc.ServerOptions = {}) {
  const calls: Call[] = []
  const note = (call: Stream | Parameters<Unary>[0]): number =>
    calls.push({ path: call.getPath(), request: call.request, metadata: call.metadata.getMap() })
  const unary: Unary = (call, done) => {
    note(call)
    if (handlers.unary === undefined) done(null, call.request)
    else handlers.unary(call, done)
  }
  const stream = (call: Stream): void => {
    note(call)
    handlers.stream?.(call)
  }
  const server = new grpc.Server(options)
  for (const service of [SHOP, ADMIN]) {
    const methods = Object.entries(service).map(([name, { responseStream }]) => [
      name,
      responseStream ? stream : unary,
    ])
    server.addService(service, Object.fromEntries(methods))
  }
  const bind = promisify(server.bindAsync.bind(server))
  const port = await bind('127.0.0.1:0', grpc.ServerCredentials.createInsecure())
  onTestFinished(() => server.forceShutdown())
  const upstream = { ...targets(`http://127.0.0.1:${port}`), protocol: 'http2' } as const
  return { calls, server, upstream }
}

/** Starts a worker until the test ends. Its API has `grpc-json`, besides the plugins in `spec`. */
export async function startGateway(
  upstream: Parameters<typeof api>[2],
  spec: Partial<ApiSpec> = {},
  ...definitions: readonly DefinitionInput[]
) {
  const plugins = { 'grpc-json': { descriptors: DESCRIPTORS }, ...spec.plugins }
  const worker = await startOneWorker(api('a', '/', upstream, { ...spec, plugins }), ...definitions)
  onTestFinished(() => worker.stop({ drainMs: 0 }))
  return { worker, url: worker.url, send: sender(worker.url) }
}

/** Returns a function that sends a request such as `GET /items/1`, with a JSON text as its body. */
export function sender(url: string) {
  return async (line: string, body?: string | Buffer, headers: Record<string, string> = {}) => {
    const [method = '', path = ''] = line.split(' ')
    const response = await fetch(url + path, {
      method,
      headers: { ...(body !== undefined && { 'content-type': 'application/json' }), ...headers },
      ...(body !== undefined && { body: Buffer.from(body) }),
    })
    const text = await response.text()
    const isJson = response.headers.get('content-type') === 'application/json'
    const json: unknown = isJson ? JSON.parse(text) : null
    return { status: response.status, headers: Object.fromEntries(response.headers), text, json }
  }
}
