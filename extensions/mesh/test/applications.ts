// Applications and clients for tests of the mesh.
import { once } from 'node:events'
import { createServer, request, type IncomingHttpHeaders, type RequestOptions } from 'node:http'
import {
  Client,
  credentials,
  Server,
  ServerCredentials,
  type sendUnaryData,
  type ServerDuplexStream,
  type ServerUnaryCall,
} from '@grpc/grpc-js'
import { WebSocketServer } from 'ws'

/** What an application responds with. */
type Echo = {
  name: string
  method: string
  url: string
  headers: IncomingHttpHeaders
  body: string
}

export type Application = { readonly seen: Echo[]; close(): Promise<void> }

/**
 * Serves HTTP/1.1 and WebSocket. It drops the connection for /drop, responds with 503 to /busy, and never ends the response for /endless.
 * It never responds to /silent, creates an MCP session for /session, and adds early hints and a trailer for /extras.
 */
export async function startApplication(name: string, port: number): Promise<Application> {
  const seen: Echo[] = []
  const server = createServer((incoming, response) => {
    const { method = '', url = '', headers } = incoming
    incoming.toArray().then(
      (chunks) => {
        const echo = { name, method, url, headers, body: Buffer.concat(chunks).toString() }
        seen.push(echo)
        if (url.endsWith('/drop')) return incoming.socket.destroy()
        if (url.endsWith('/busy'))
          return response
            .writeHead(503, { 'Proxy-Status': headers['x-status'] ?? 'application' })
            .end('{}')
        if (url.endsWith('/silent')) return undefined
        if (url.endsWith('/session')) response.setHeader('Mcp-Session-Id', 'one')
        if (url.endsWith('/extras')) {
          response.writeEarlyHints({ link: '</a.css>; rel=preload' })
          response.setHeader('Trailer', 'X-Exit').addTrailers({ 'X-Exit': '3' })
        }
        if (url.endsWith('/endless')) return response.write('begun')
        return response.setHeader('Cache-Control', 'max-age=60').end(JSON.stringify(echo))
      },
      () => {},
    )
  })
  const sockets = new WebSocketServer({ server }).on('connection', (socket, { headers }) =>
    socket.on('message', (text: Buffer) =>
      socket.send(`${String(headers['x-caller-service'])}: ${String(text)}`),
    ),
  )
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return {
    seen,
    async close() {
      for (const socket of sockets.clients) socket.terminate()
      server.close().closeAllConnections()
      await once(server, 'close')
    },
  }
}

const same = (bytes: Buffer): Buffer => bytes
const method = (name: string, isStream: boolean) => ({
  path: `/test.Echo/${name}`,
  requestStream: isStream,
  responseStream: isStream,
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
})

/** Serves gRPC. It responds with the calling service and the message. */
export async function startGrpcApplication(port: number): Promise<{ close: () => void }> {
  const server = new Server()
  server.addService(
    { unary: method('unary', false), chat: method('chat', true) },
    {
      unary: (call: ServerUnaryCall<Buffer, Buffer>, respond: sendUnaryData<Buffer>) =>
        respond(
          null,
          Buffer.from(`${call.metadata.get('x-caller-service').join()}: ${String(call.request)}`),
        ),
      chat: (call: ServerDuplexStream<Buffer, Buffer>) =>
        call.on('data', (message: Buffer) => call.write(message)).on('end', () => call.end()),
    },
  )
  await new Promise((resolve, reject) =>
    server.bindAsync(`127.0.0.1:${port}`, ServerCredentials.createInsecure(), (error) =>
      error === null ? resolve(null) : reject(error),
    ),
  )
  return { close: () => server.forceShutdown() }
}

/** A client of grpc-js that reaches a service as it does with `http_proxy`: with CONNECT to the outbound port. */
export function connectGrpc(outboundPort: number, service: string) {
  const client = new Client(`127.0.0.1:${outboundPort}`, credentials.createInsecure(), {
    'grpc.http_connect_target': `dns:${service}`,
    'grpc.default_authority': service,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_retries': 0,
  })
  return {
    /** Resolves with the response, or with the message of the error. */
    unary: (message: string): Promise<string> =>
      new Promise((resolve) =>
        client.makeUnaryRequest(
          '/test.Echo/unary',
          same,
          same,
          Buffer.from(message),
          (error, response) => resolve(error?.message ?? String(response)),
        ),
      ),
    chat: () => client.makeBidiStreamRequest('/test.Echo/chat', same, same),
    close: () => client.close(),
  }
}

export type Called = {
  status: number
  headers: IncomingHttpHeaders
  code: string | undefined
  echo: Echo
}

/** Sends a request to a port as clients do with HTTP_PROXY. With `options.path`, the URL only provides the host. */
export async function callThrough(
  port: number,
  url: string,
  { body, ...options }: RequestOptions & { readonly body?: string } = {},
): Promise<Called> {
  const headers = { host: new URL(url).host, ...(options.headers as object) }
  const sent = request({ host: '127.0.0.1', port, path: url, agent: false, ...options, headers })
  const [response] = await once(sent.end(body), 'response')
  const echo = JSON.parse(Buffer.concat(await response.toArray()).toString())
  return { status: response.statusCode, headers: response.headers, code: echo.error?.code, echo }
}
