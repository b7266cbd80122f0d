import type { Agent } from 'node:http'
import { RaftwayError } from '#shared/base/errors.ts'
import { controlRequest } from './control-request.ts'
import { isRefusedFor, refusalText } from './node-responses.ts'
import { tryParseJson } from '#shared/text/json.ts'

/** How long a node may take to respond to a report, or to a request for a certificate. */
export const REPORT_RESPONSE_MS_MAX = 5_000

/**
 * Sends JSON to a node and returns its JSON response. Rejects with the node's error or the connection's. Rejects with
 * PEER_REFUSED if the node refuses this gateway.
 */
export function postJson(
  node: { readonly origin: string; readonly agent: Agent; readonly token: string | null },
  call: {
    readonly path: string
    readonly body: unknown
    readonly silenceMs: number
    readonly responseBytesMax: number
  },
): Promise<unknown> {
  const body = Buffer.from(JSON.stringify(call.body))
  const { promise, resolve, reject } = Promise.withResolvers<unknown>()
  const request = controlRequest({
    ...node,
    path: call.path,
    method: 'POST',
    headers: { 'Content-Type': 'application/json', 'Content-Length': body.length },
    silenceMs: call.silenceMs,
  })
  request.on('error', reject)
  request.on('response', (response) => {
    const pieces: Buffer[] = []
    let size = 0
    response.on('data', (piece: Buffer) => {
      size += piece.length
      if (size <= call.responseBytesMax) pieces.push(piece)
      else request.destroy(new Error('the response is too large'))
    })
    response.on('error', reject)
    response.on('end', () => {
      const text = Buffer.concat(pieces).toString()
      const status = response.statusCode ?? 0
      if (status === 200 || status === 201) return resolve(tryParseJson(text))
      const refusal = refusalText(status, text)
      reject(isRefusedFor(status) ? new RaftwayError('PEER_REFUSED', refusal) : new Error(refusal))
    })
  })
  request.end(body)
  return promise
}
