import { once } from 'node:events'
import { connect } from 'node:net'

/** A response as the gateway has sent it, with one character per byte. */
export type RawResponse = {
  readonly status: number
  /** The status line and the headers, separated by CRLF. */
  readonly head: string
  /** It is neither decompressed nor freed from the chunked coding. */
  readonly body: string
  /** The code of an error of the gateway or of a plugin, such as `API_KEY_MISSING`. Otherwise null. */
  readonly code: string | null
}

/** Implements `send` of a test gateway. */
export async function sendRequest(
  port: number,
  head: string,
  body: string | Uint8Array = '',
): Promise<RawResponse> {
  const lines = head.endsWith('\r\n') ? head : `${head}\r\n`
  const host = /^host:/im.test(head) ? '' : 'Host: shop.example\r\n'
  const socket = connect(port, '127.0.0.1')
  await once(socket, 'connect')
  const pieces: Buffer[] = []
  socket.on('data', (piece: Buffer) => pieces.push(piece))
  // The gateway may respond and close before it has read the body.
  socket.on('error', () => {})
  socket.write(
    Buffer.concat([Buffer.from(`${lines}${host}Connection: close\r\n\r\n`), Buffer.from(body)]),
  )
  await new Promise((resolve) => socket.once('close', resolve))
  return parseResponse(Buffer.concat(pieces).toString('latin1'))
}

function parseResponse(text: string): RawResponse {
  const end = text.indexOf('\r\n\r\n')
  const head = text.slice(0, end)
  const body = text.slice(end + 4)
  // As JSON, or as the page for browsers.
  const code = /(?:"code":"|<h1>)([A-Z_]+)/.exec(body)?.[1] ?? null
  return { status: Number(head.split(' ', 2)[1]), head, body, code }
}

/** Returns a request that a target has received, for a snapshot: lines end in LF, and ports and the request id are `*`. */
export function formatRequest(request: { readonly raw: string } | undefined): string {
  return (request?.raw ?? '')
    .replace(/^(X-Request-Id): .*$/m, '$1: *')
    .replace(/^(X-Forwarded-Port): .*$/m, '$1: *')
    .replace(/^(Host): 127\.0\.0\.1:[0-9]+/m, '$1: *')
    .replaceAll('\r\n', '\n')
}
