import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2'
import { buffer } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { api, targets } from './definitions.ts'
import { connectHttp2, fetchHttp2 } from './http2-client.ts'
import { startHttp2Target, type Http2Target } from './http2-target.ts'
import { startOneWorker, type OneWorker } from './one-worker.ts'

export const BINARY = 'application/grpc-web+proto'
export const TEXT = 'application/grpc-web-text'
export const GRPC_HEAD = { ':status': 200, 'content-type': 'application/grpc' }

/** A message with its flags and its length. */
export function framed(message: string | Buffer, flags = 0): Buffer {
  const head = Buffer.from([flags, 0, 0, 0, 0])
  head.writeUInt32BE(Buffer.byteLength(message), 1)
  return Buffer.concat([head, Buffer.from(message)])
}

/** Sends the head of a gRPC response. The trailers follow when the stream ends. */
export function respond(stream: ServerHttp2Stream, trailers: object = { 'grpc-status': 0 }): void {
  stream.respond({ ...GRPC_HEAD, 'x-head': 'first' }, { waitForTrailers: true })
  stream.once('wantTrailers', () => stream.sendTrailers({ ...trailers }))
}

/** Responds with the body of the request, once it is complete. */
export function echo(stream: ServerHttp2Stream): void {
  void buffer(stream.iterator({ destroyOnReturn: false })).then(
    (body) => {
      if (stream.closed) return undefined
      respond(stream, { 'grpc-status': 0, 'x-trailer': 'last' })
      return stream.end(body)
    },
    () => {},
  )
}

/** Starts a target until the test ends. */
export async function grpcTarget(
  answer: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void = echo,
): Promise<Http2Target & { readonly upstream: UpstreamSpec }> {
  const target = await startHttp2Target(answer)
  onTestFinished(() => target.close())
  return { ...target, upstream: { ...targets(target.url), protocol: 'http2' } }
}

/** Starts a worker until the test ends. Its API has `grpc-web`, besides the plugins in `spec`. */
export async function webGateway(
  upstream: UpstreamSpec,
  spec: Partial<ApiSpec> = {},
  ...definitions: readonly DefinitionInput[]
): Promise<OneWorker> {
  const plugins = { 'grpc-web': {}, ...spec.plugins }
  const worker = await startOneWorker(api('a', '/', upstream, { ...spec, plugins }), ...definitions)
  onTestFinished(() => worker.stop({ drainMs: 0 }))
  return worker
}

export type WebCall = {
  readonly http?: 1 | 2
  readonly type?: string
  readonly path?: string
  readonly headers?: Readonly<Record<string, string>>
  /** Default: the message `hello`, in the encoding of `type`. */
  readonly body?: Buffer | string
}

export type WebResult = {
  readonly status: number
  readonly headers: Readonly<Record<string, unknown>>
  /** Without the trailers. */
  readonly messages: readonly string[]
  /** From the body, or else the headers. */
  readonly trailers: Readonly<Record<string, unknown>>
}

/** Makes a call, and decodes its response. Rejects if the response is aborted. */
export async function call(
  { url }: { readonly url: string },
  given: WebCall = {},
): Promise<WebResult> {
  const { http = 1, type = BINARY, path = '/test.Echo/Say' } = given
  const { body = type.startsWith(TEXT) ? framed('hello').toString('base64') : framed('hello') } =
    given
  const headers = { 'content-type': type, ...given.headers }
  if (http === 1) {
    const response = await fetch(url + path, { method: 'POST', headers, body: Buffer.from(body) })
    const bytes = Buffer.from(await response.arrayBuffer())
    return resultOf(response.status, Object.fromEntries(response.headers), bytes)
  }
  const session = await connectHttp2(url)
  onTestFinished(() => session.destroy())
  const response = await fetchHttp2(session, { ':method': 'POST', ':path': path, ...headers }, body)
  if (response.code !== 0) throw new Error(`the stream was reset with ${response.code}`)
  return resultOf(response.status, response.headers, Buffer.from(response.body, 'latin1'))
}

function resultOf(status: number, headers: WebResult['headers'], received: Buffer): WebResult {
  const body = String(headers['content-type']).startsWith(TEXT)
    ? Buffer.concat(
        String(received)
          .split(/(?<==)(?!=)/)
          .map((part) => Buffer.from(part, 'base64')),
      )
    : received
  const messages: string[] = []
  let trailers = headers
  for (let at = 0; at < body.length; at += 5 + body.readUInt32BE(at + 1)) {
    const text = body.toString('latin1', at + 5, at + 5 + body.readUInt32BE(at + 1))
    if (body[at] !== 0x80) messages.push(text)
    else
      trailers = Object.fromEntries(
        text
          .trimEnd()
          .split('\r\n')
          .map((line) => line.split(/: (.*)/)),
      )
  }
  return { status, headers, messages, trailers }
}
