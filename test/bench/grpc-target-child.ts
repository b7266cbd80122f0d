// A gRPC server that responds to each call with one message. It runs on our engine, because it shares a core with the load and must
// not be the limit. Arguments: a port that only signals readiness, and the port for gRPC.
import { createServer as createHttpServer } from 'node:http'
import { createServer } from 'node:net'
import { FrameSocket } from '#gateway/http/http2/frame-socket.ts'
import type { EngineEvents } from '#gateway/http/http2/connection.ts'
import type { Http2Stream } from '#gateway/http/http2/stream.ts'
import { UnreadBytes } from '#gateway/http/http2/unread-bytes.ts'
import { GRPC_MESSAGE } from './proxy/peers.ts'

const MESSAGE = Buffer.from(GRPC_MESSAGE, 'latin1')
const HEAD = [':status', '200', 'content-type', 'application/grpc']
const TRAILERS = ['grpc-status', '0']
const OPTIONS = {
  role: 'server',
  headBytesMax: 65_536,
  unread: new UnreadBytes(2 ** 20),
  now: () => performance.now(),
} as const

const ignore = (): void => {}
const EVENTS: EngineEvents = {
  onRequest(stream, _fields, isEnd) {
    const onEnd = (): void => respond(stream)
    stream.handler = {
      onData: () => true,
      onEnd,
      onPause: ignore,
      onDrain: ignore,
      onClose: ignore,
    }
    if (isEnd) onEnd()
    else stream.resume()
  },
  onGoAway: ignore,
  onStreamClosed: ignore,
  onError: (_code, reason) => console.error(`gRPC target: ${reason}`),
}

function respond(stream: Http2Stream): void {
  stream.sendHeaders(HEAD, false)
  stream.write(MESSAGE, 0, MESSAGE.length)
  stream.end(TRAILERS)
}

const [port, grpcPort] = process.argv.slice(2).map(Number)
createServer({ noDelay: true }, (socket) => {
  const link = new FrameSocket(socket, OPTIONS, EVENTS)
  socket.on('data', (bytes: Buffer) => link.onBytes(bytes, bytes.length)).on('error', ignore)
}).listen({ port: grpcPort, host: '127.0.0.1', backlog: 4_096 })
createHttpServer((_request, response) => response.end()).listen(port, '127.0.0.1')
