import { request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { isIP } from 'node:net'
import type { CheckResponse } from './compare.ts'
import type { CheckRequest } from './requests.ts'

const RESPONSE_MS_MAX = 10_000
const BODY_BYTES_MAX = 64 * 1024

/** A response, and the address that the gateway saw the request come from. */
export type Sent = CheckResponse & { readonly from: string }

/** Sends a request to a gateway, and follows no redirect. Rejects if there is no response within 10 seconds. */
export function sendCheck(
  gateway: URL,
  { host, method, path, headers }: Pick<CheckRequest, 'host' | 'method' | 'path' | 'headers'>,
): Promise<Sent> {
  const { promise, resolve, reject } = Promise.withResolvers<Sent>()
  const hostname = gateway.hostname.replaceAll(/[[\]]/g, '')
  const called = host ?? hostname
  const send = gateway.protocol === 'https:' ? httpsRequest : httpRequest
  const request = send(
    {
      hostname,
      port: gateway.port,
      method,
      path,
      headers: {
        Accept: '*/*',
        'User-Agent': 'raftway-import',
        ...headers,
        Host: host ?? gateway.host,
      },
      agent: false,
      signal: AbortSignal.timeout(RESPONSE_MS_MAX),
      // Gateways choose their certificate by this name.
      ...(isIP(called) === 0 && { servername: called }),
    },
    (response) => {
      const from = response.socket.localAddress ?? ''
      void errorBody(response).then((body) => resolve({ ...headOf(response), body, from }), reject)
    },
  )
  request.on('error', reject)
  request.end()
  return promise
}

function headOf({ statusCode = 0, headersDistinct }: IncomingMessage): Omit<CheckResponse, 'body'> {
  const headers = Object.entries(headersDistinct).map(([name, values = []]) => [name, values])
  return { status: statusCode, headers: Object.fromEntries(headers) as CheckResponse['headers'] }
}

/** Only bodies of errors are compared. Others may be large, or never end. */
async function errorBody(response: IncomingMessage): Promise<string> {
  if ((response.statusCode ?? 0) < 400) {
    response.destroy()
    return ''
  }
  const pieces: Buffer[] = []
  let bytes = 0
  for await (const piece of response as AsyncIterable<Buffer>) {
    pieces.push(piece)
    bytes += piece.length
    if (bytes > BODY_BYTES_MAX) break
  }
  return Buffer.concat(pieces).toString('utf8')
}
