import { request, type IncomingMessage, type ServerResponse } from 'node:http'
import type { OutgoingHttpHeaders } from 'node:http'
import { onTestFinished } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import { api, targets } from './definitions.ts'
import { connectHttp2, fetchHttp2 } from './http2-client.ts'
import { startImpatientWorker, type OneWorker } from './one-worker.ts'
import { startTarget } from './target.ts'

export type Protocol = 'HTTP/1.1' | 'HTTP/2'

export const PROTOCOLS: readonly Protocol[] = ['HTTP/1.1', 'HTTP/2']

type Received = {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: Buffer
}

type Asked = {
  readonly method?: string
  readonly path?: string
  readonly headers?: OutgoingHttpHeaders
  readonly body?: string | Buffer
}

/** A worker whose API has these plugins, and a target whose responses the test supplies. */
export type BodyBench = {
  readonly worker: OneWorker
  /** The requests that the target got, and their bodies. */
  readonly requests: readonly IncomingMessage[]
  readonly bodies: readonly string[]
  ask(protocol: Protocol, asked?: Asked): Promise<Received>
}

/** `answer` is called when the request is complete. */
export async function bodyBench(
  plugins: PluginSet,
  answer: (response: ServerResponse, request: IncomingMessage) => void,
): Promise<BodyBench> {
  const bodies: string[] = []
  const target = await startTarget((incoming, response) => {
    const pieces: Buffer[] = []
    incoming.on('data', (piece: Buffer) => pieces.push(piece))
    incoming.on('end', () => {
      bodies.push(Buffer.concat(pieces).toString())
      answer(response, incoming)
    })
  })
  onTestFinished(() => target.close())
  const worker = await startImpatientWorker(
    { records: { format: 'json', query: 'none', sample: 1, gateway: 'gw' } },
    api('shop', '/', targets(target.url), { plugins }),
  )
  onTestFinished(() => worker.stop())
  return {
    worker,
    requests: target.requests,
    bodies,
    ask: (protocol, asked = {}) =>
      protocol === 'HTTP/2' ? askHttp2(worker.url, asked) : askHttp1(worker.url, asked),
  }
}

function askHttp1(
  url: string,
  { method = 'GET', path = '/', headers = {}, body }: Asked,
): Promise<Received> {
  return new Promise((resolve, reject) => {
    const sent = request(`${url}${path}`, { method, headers, agent: false }, (response) => {
      const pieces: Buffer[] = []
      response.on('data', (piece: Buffer) => pieces.push(piece))
      response.on('error', reject)
      response.on('end', () =>
        resolve({
          status: response.statusCode ?? 0,
          headers: response.headers,
          body: Buffer.concat(pieces),
        }),
      )
    })
    sent.on('error', reject)
    sent.end(body)
  })
}

async function askHttp2(
  url: string,
  { method = 'GET', path = '/', headers = {}, body }: Asked,
): Promise<Received> {
  const session = await connectHttp2(url)
  const answer = await fetchHttp2(
    session,
    { ':method': method, ':path': path, ':authority': 'shop.example', ...headers },
    body,
  )
  session.close()
  if (answer.code !== 0) throw new Error(`the stream was reset: ${answer.code}`)
  return { ...answer, body: Buffer.from(answer.body, 'latin1') }
}
