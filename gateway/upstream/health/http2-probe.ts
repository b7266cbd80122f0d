import type { Socket } from 'node:net'
import type { RawFields } from '../../http/http2/frames.ts'
import type { StreamHandler } from '../../http/http2/stream.ts'
import { FrameSocket } from '../../http/http2/frame-socket.ts'
import { UNREAD } from '../../http/http2/unread.ts'
import { parseStatus } from '../connections/http2-status.ts'
import { USER_AGENT, type CheckRequest } from './probe-session.ts'
import { RELAY_MARK } from '#shared/net/relay-mark.ts'
import { HTTP2_HEAD_BYTES_MAX } from '../../http/http2/settings.ts'

/** Bytes that a health check reads of a response body before it ends the check. */
export const CHECK_RESPONSE_BYTES_MAX = 64 * 1024

/** The request of a check. Without a body, only the head of the response is awaited. */
type ProbeRequest = {
  readonly method: string
  readonly path: string
  readonly fields: RawFields
  readonly body: Buffer | null
}

/** `fields` has the head, and then the trailers. */
type ProbeResponse = { readonly status: number; readonly fields: RawFields; readonly body: Buffer }

const OPTIONS = {
  role: 'client',
  headBytesMax: HTTP2_HEAD_BYTES_MAX,
  unread: UNREAD,
  now: () => performance.now(),
} as const

/**
 * Sends one request over HTTP/2, and closes the socket afterwards. Returns the response, or the reason why there is none. Throws the
 * error of the socket, and when the check times out.
 */
export async function probeHttp2(
  { target, check, signal }: CheckRequest,
  socket: Socket,
  { method, path, fields, body }: ProbeRequest,
): Promise<ProbeResponse | string> {
  const { promise, resolve, reject } = Promise.withResolvers<ProbeResponse | string>()
  const link = new FrameSocket(socket, OPTIONS, {
    onGoAway: () => {},
    onStreamClosed: () => {},
    onError: (_code, reason) => resolve(`not valid HTTP/2: ${reason}`),
  })
  socket.on('data', (bytes: Buffer) => link.onBytes(bytes, bytes.length))
  socket.on('error', reject)
  socket.on('close', () => link.engine.destroy())
  const stop = (): void => reject(new Error('no response in time'))
  signal.addEventListener('abort', stop)
  if (signal.aborted) stop()

  const stream = link.engine.openStream(responseReader(body === null ? 'head' : 'whole', resolve))
  const place = [
    ':scheme',
    target.isTls ? 'https' : 'http',
    ':authority',
    check.host ?? target.authority,
  ]
  const head = [':method', method, ...place, ':path', path, ...fields, 'user-agent', USER_AGENT]
  head.push(RELAY_MARK.name, RELAY_MARK.value)
  stream.sendHeaders(head, body === null)
  if (body !== null) stream.write(body, 0, body.length)
  stream.end()
  stream.resume()
  try {
    return await promise
  } finally {
    signal.removeEventListener('abort', stop)
    link.engine.close()
    link.flush()
    socket.destroy()
  }
}

/** Collects a response. Only the first call of `done` counts. */
function responseReader(
  wanted: 'head' | 'whole',
  done: (response: ProbeResponse | string) => void,
): StreamHandler {
  let status = 0
  let head: RawFields = []
  let body = Buffer.alloc(0)
  return {
    onHeaders(fields, isEnd) {
      head = fields
      status = parseStatus(fields) ?? 0
      if (status === 0) done('malformed response')
      else if (status >= 200 && (isEnd || wanted === 'head')) done({ status, fields, body })
    },
    onData(bytes, from, to) {
      body = Buffer.concat([body, bytes.subarray(from, to)])
      const fits = body.length <= CHECK_RESPONSE_BYTES_MAX
      if (!fits) done('the response is too large')
      return fits
    },
    onEnd: (trailers) => done({ status, fields: [...head, ...(trailers ?? [])], body }),
    onClose: () => done('no response'),
    onPause: () => {},
    onDrain: () => {},
  }
}
