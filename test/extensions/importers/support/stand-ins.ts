import {
  createServer as createHttpServer,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http'
import {
  createSecureServer,
  createServer as createHttp2Server,
  type Http2ServerRequest,
  type Http2ServerResponse,
} from 'node:http2'
import {
  createServer,
  type AddressInfo,
  type LookupFunction,
  type Server,
  type Socket,
} from 'node:net'
import { join } from 'node:path'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { RaftwayError } from '#shared/errors.ts'
import { TargetGuard } from '#shared/net/target-guard.ts'
import { TestAuthority, type Pair } from '#test/gateway/support/test-authority.ts'
import type { RequestFile, SampleRequest } from './sample.ts'

/** A request that a stand-in has seen. Header names are in lower case. */
export type SeenRequest = {
  readonly name: string
  readonly method: string
  readonly url: string
  readonly headers: IncomingMessage['headers']
  readonly body: string
}

type Place = { readonly port: number; readonly socketPath: string }
type Asked = IncomingMessage | Http2ServerRequest
type Answered = ServerResponse | Http2ServerResponse

const TLS_HANDSHAKE = 22
const HTTP2_PREFACE = 'PRI '

/** Stand-ins for all targets of a sample. The gateway keeps the original addresses; only its connections are redirected here. */
export class StandIns {
  /** The next response of the targets. */
  reply: SampleRequest['reply'] = { status: 200, headers: {}, body: 'ok' }
  readonly guard: TargetGuard
  readonly #servers: Server[] = []
  readonly #sockets = new Set<Socket>()
  readonly #places = new Map<string, Place>()
  #seen: SeenRequest[] = []
  #strangers = new Set<string>()

  private constructor() {
    this.guard = new StandInGuard((address) => this.#placeOf(address))
  }

  /** `folder` is for sockets. The caller deletes it. */
  static async start(
    { targets, documents }: Pick<RequestFile, 'targets' | 'documents'>,
    folder: string,
  ): Promise<StandIns> {
    const standIns = new StandIns()
    const urls = [...Object.keys(targets), ...Object.keys(documents)].map((url) => new URL(url))
    const pair = urls.some(({ protocol }) => protocol === 'https:') ? await pairFor(urls) : null
    const names = new Map(Object.entries(targets).map(([url, name]) => [addressOf(url), name]))
    const answers = new Map(
      Object.entries(documents).map(([url, text]) => [
        `${addressOf(url)}${url.replace(/^[^/]*\/\/[^/]*/, '')}`,
        text,
      ]),
    )
    for (const address of new Set(urls.map(({ href }) => addressOf(href)))) {
      const name = names.get(address) ?? address
      const onRequest = (request: Asked, response: Answered): void => {
        const document = answers.get(`${address}${request.url ?? ''}`)
        if (document === undefined) return void standIns.#answer(name, request, response)
        response.setHeader('content-type', 'application/json')
        response.end(document)
      }
      await standIns.#listen(
        address,
        join(folder, `${standIns.#places.size}`),
        accepting(onRequest, pair),
      )
    }
    return standIns
  }

  /** Returns the requests since the last call, without health checks. */
  take(): readonly SeenRequest[] {
    const seen = this.#seen
    this.#seen = []
    return seen
  }

  /** Returns the addresses without a stand-in that the gateway has tried since the last call. */
  takeStrangers(): readonly string[] {
    const strangers = [...this.#strangers]
    this.#strangers.clear()
    return strangers
  }

  async close(): Promise<void> {
    const closed = this.#servers.map(
      (server) => new Promise<void>((resolve) => server.close(() => resolve())),
    )
    for (const socket of this.#sockets) socket.destroy()
    await Promise.all(closed)
  }

  #placeOf(address: string): Place {
    const place = this.#places.get(address)
    if (place !== undefined) return place
    this.#strangers.add(address)
    throw new RaftwayError('UPSTREAM_DENIED', `the sample names no target ${address}`)
  }

  /** Listens on a port for the gateway's own connections, and on a path for its HTTP client, which keeps its ports. */
  async #listen(
    address: string,
    socketPath: string,
    accept: (socket: Socket) => void,
  ): Promise<void> {
    const onSocket = (socket: Socket): void => {
      this.#sockets.add(socket)
      socket.on('close', () => this.#sockets.delete(socket))
      socket.on('error', () => {})
      accept(socket)
    }
    const [tcp, path] = [createServer(onSocket), createServer(onSocket)]
    this.#servers.push(tcp, path)
    await new Promise<void>((resolve) => tcp.listen(0, '127.0.0.1', () => resolve()))
    await new Promise<void>((resolve) => path.listen(socketPath, () => resolve()))
    const { port } = tcp.address() as AddressInfo
    this.#places.set(address, { port, socketPath })
  }

  async #answer(name: string, request: Asked, response: Answered): Promise<void> {
    const { method = '', url = '', headers } = request
    const chunks: Buffer[] = []
    try {
      for await (const chunk of request) chunks.push(chunk as Buffer)
    } catch {
      // The gateway gave up. The request still counts.
    }
    const isCheck = headers['user-agent'] === 'raftway-health-check'
    const body = Buffer.concat(chunks).toString()
    if (!isCheck) this.#seen.push({ name, method, url, headers: withHost(headers), body })
    const reply = isCheck ? { status: 200, headers: {}, body: 'ok' } : this.reply
    response.statusCode = reply.status
    for (const [header, value] of Object.entries(reply.headers)) {
      if (value !== null) response.setHeader(header, value)
    }
    response.end(reply.body)
  }
}

/** Sends every connection of a gateway to a stand-in. */
class StandInGuard extends TargetGuard {
  readonly #placeOf: (address: string) => Place

  constructor(placeOf: (address: string) => Place) {
    super({ networks: [], ownPorts: [] }, () => {})
    this.#placeOf = placeOf
  }

  override dialOptions(
    host: string,
    port: number,
  ): ReturnType<TargetGuard['dialOptions']> & Place & { readonly host: string } {
    const place = this.#placeOf(`${host.replace(/^\[(.*)\]$/, '$1').toLowerCase()}:${port}`)
    const lookup: LookupFunction = (_name, options, callback) => {
      if (options.all === true) callback(null, [{ address: '127.0.0.1', family: 4 }])
      else callback(null, '127.0.0.1', 4)
    }
    return { ...place, host: '127.0.0.1', lookup }
  }
}

/** Reads the first bytes of a connection, and serves what it speaks: HTTP/1.1 or HTTP/2, with or without TLS. */
function accepting(
  onRequest: (request: Asked, response: Answered) => void,
  pair: Pair | null,
): (socket: Socket) => void {
  const plain = createHttpServer({ maxHeaderSize: 65_536 }, onRequest)
  const http2 = createHttp2Server(onRequest)
  const secure =
    pair === null
      ? null
      : createSecureServer({ allowHTTP1: true, cert: pair.certificate, key: pair.key }, onRequest)
  return (socket) => {
    socket.once('data', (first: Buffer) => {
      socket.pause()
      socket.unshift(first)
      const isHttp2 = first.toString('latin1').startsWith(HTTP2_PREFACE)
      const server = first[0] === TLS_HANDSHAKE ? secure : isHttp2 ? http2 : plain
      if (server === null) socket.destroy()
      else server.emit('connection', socket)
      process.nextTick(() => socket.resume())
    })
  }
}

let authority: Promise<TestAuthority> | null = null

/** Issues a certificate for these hosts. This thread trusts it from now on, in addition to the usual authorities. */
async function pairFor(urls: readonly URL[]): Promise<Pair> {
  authority ??= TestAuthority.make('stand-ins').then((made) => {
    setDefaultCACertificates([...getCACertificates('default'), made.pem])
    return made
  })
  const hosts = new Set(urls.map(({ hostname }) => hostname.replace(/^\[(.*)\]$/, '$1')))
  return (await authority).issue([...hosts, '127.0.0.1'])
}

/** Returns `HOST:PORT` of a URL, with the port that its scheme implies. */
function addressOf(text: string): string {
  const { hostname, port, protocol } = new URL(text)
  const usual = protocol === 'https:' ? '443' : '80'
  return `${hostname.replace(/^\[(.*)\]$/, '$1')}:${port === '' ? usual : port}`
}

/** HTTP/2 has `:authority` in place of Host. */
function withHost(headers: IncomingMessage['headers']): IncomingMessage['headers'] {
  const authorityField = headers[':authority']
  return typeof authorityField === 'string' ? { host: authorityField, ...headers } : headers
}
