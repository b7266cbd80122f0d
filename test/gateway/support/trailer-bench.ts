// Sends trailers through a gateway, over HTTP/1.1 and HTTP/2.
import { connect, type IncomingHttpHeaders } from 'node:http2'
import { onTestFinished } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { api } from './definitions.ts'
import { responseOf } from './http2-client.ts'
import { startHttp2Target } from './http2-target.ts'
import { startOneWorker, type OneWorker } from './one-worker.ts'
import { sendRaw } from './raw-client.ts'
import { startTarget } from './target.ts'

type Protocol = 'http1' | 'http2'

export type Trailers = Readonly<Record<string, string>>

/** A gateway whose target keeps the trailers of each request. */
type Bench = { readonly gateway: OneWorker; readonly came: (IncomingHttpHeaders | string[])[] }

export async function benchTo(
  protocol: Protocol,
  spec: Partial<ApiSpec> = {},
  ...definitions: readonly DefinitionInput[]
): Promise<Bench> {
  const came: Bench['came'] = []
  const target =
    protocol === 'http1'
      ? await startTarget((request, response) => {
          request.resume().on('end', () => {
            came.push(request.trailers)
            response.end('ok')
          })
        })
      : await startHttp2Target((stream) => {
          let given: IncomingHttpHeaders = {}
          stream.on('trailers', (trailers) => {
            given = trailers
          })
          stream.resume().on('end', () => {
            came.push(given)
            stream.respond({ ':status': 200 })
            stream.end('ok')
          })
        })
  onTestFinished(() => target.close())
  const upstream = { targets: [{ url: target.url }], protocol }
  const gateway = await startOneWorker(api('a', '/', upstream, spec), ...definitions)
  onTestFinished(() => gateway.stop())
  return { gateway, came }
}

/** Sends a body with trailers, and returns the status. */
export async function send(
  { gateway }: Bench,
  protocol: Protocol,
  trailers: Trailers,
  head: Trailers = {},
): Promise<number> {
  if (protocol === 'http1') {
    const linesOf = (fields: Trailers): string =>
      Object.entries(fields)
        .map(([name, value]) => `${name}: ${value}\r\n`)
        .join('')
    const answer = await sendRaw(
      gateway.port,
      `POST / HTTP/1.1\r\nHost: a.test\r\nTransfer-Encoding: chunked\r\n${linesOf(head)}` +
        `Connection: close, X-Hop\r\n\r\n2\r\nhi\r\n0\r\n${linesOf(trailers)}\r\n`,
    )
    return Number(answer.slice(9, 12))
  }
  const session = connect(gateway.url)
  onTestFinished(() => session.destroy())
  const stream = session.request({ ':method': 'POST', ...head }, { waitForTrailers: true })
  stream.on('wantTrailers', () => stream.sendTrailers(trailers))
  stream.end('hi')
  return (await responseOf(stream)).status
}

export const HARMLESS = {
  'x-checksum': 'abc',
  'grpc-status': '0',
  'content-digest': 'sha-256=:YQ==:',
}

export const WAYS = [
  ['http1', 'http1'],
  ['http1', 'http2'],
  ['http2', 'http1'],
  ['http2', 'http2'],
] as const
