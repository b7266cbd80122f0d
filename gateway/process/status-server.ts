import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { Server as TcpServer, type AddressInfo } from 'node:net'
import type { OwnHosts } from '#shared/addresses/own-hosts.ts'
import { RELAY_MARK } from '#shared/net/relay-mark.ts'
import { isRelayed } from '../http/relayed.ts'
import { getListeningSocket, type ListeningSocket } from '../downstream/listening-sockets.ts'
import { http } from '../base/node-http.ts'
import type { Address } from './options.ts'
import type { WorkerPool } from './worker-pool.ts'

const STATUS_HEAD_BYTES_MAX = 8 * 1024

/** After a reload: how long idle connections stay open, because a request may be in flight. */
const QUIET_MS = 1_000

const UNREADY = {
  NO_CONFIG: 'no usable config is applied',
  GATEWAY_STOPPING: 'the gateway is stopping',
} as const

/** The data source of the status port. */
export type StatusSource = {
  /** Why the gateway is not ready. Null: it serves a config with a known revision. */
  readonly unready: () => keyof typeof UNREADY | null
  readonly workers: Pick<WorkerPool, 'isStuck' | 'isResponding'>
  /** Resolves with the reason why the application of a sidecar is not ready, or null. Omitted: there is no such check. */
  readonly checkApplication?: () => Promise<string | null>
  /** Returns why an extension is not ready, or null. */
  readonly checkExtensions?: () => string | null
  /** The document of `GET /status`. */
  readonly status: () => Promise<object>
  /** Metrics in the Prometheus text format. */
  readonly metrics: () => Promise<string>
  /** The document of `GET /targets`: the state of each target in use. */
  readonly targets: () => Promise<object>
  /** Host names that the port accepts. */
  readonly hosts: OwnHosts
}

/** These reveal nothing about the gateway, and load balancers request them with their own host names. */
const FOR_ALL_HOSTS: readonly unknown[] = ['/healthz', '/readyz']

const STUCK = 'a worker hangs, and cannot be replaced: restart the gateway'

const THROUGH_GATEWAY =
  'this port serves only /healthz and /readyz to requests that come through a gateway: connect to it directly'

/** The port for operators: health, readiness, metrics, status. Separate from the traffic port. */
export class StatusServer {
  readonly #server: Server
  readonly #source: StatusSource
  /** Resolves when the connections have ended after a reload, or had the time to. */
  #drained: Promise<void> | null = null

  constructor(source: StatusSource) {
    this.#source = source
    this.#server = http.createServer(
      { maxHeaderSize: STATUS_HEAD_BYTES_MAX },
      (request, response) => {
        const [path, query] = (request.url ?? '').split('?', 2)
        request.resume()
        if (this.#drained !== null) response.setHeader('Connection', 'close')
        if (request.method !== 'GET' && request.method !== 'HEAD') {
          const headers = { Allow: 'GET, HEAD' }
          send(response, 405, problem('METHOD_NOT_ALLOWED', 'only GET is served'), headers)
          return
        }
        const { host = '' } = request.headers
        if (!this.#acceptsHost(host, request) && !FOR_ALL_HOSTS.includes(path)) {
          send(response, 421, problem('MISDIRECTED_REQUEST', otherHost(host)))
          return
        }
        if (isFromGateway(request) && !FOR_ALL_HOSTS.includes(path)) {
          send(response, 403, problem('FORBIDDEN', THROUGH_GATEWAY))
          return
        }
        // `#respond` handles its own failures.
        void this.#respond(path ?? '', new URLSearchParams(query), response)
      },
    )
    // Node would ignore the headers after the 2000th, and those of gateways come last.
    this.#server.maxHeadersCount = 0
  }

  /** Resolves with the port. Rejects if it is in use. */
  listen(address: Address | { readonly fd: number }): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject)
      this.#server.listen(address, () => {
        this.#server.off('error', reject)
        const bound = this.#server.address() as AddressInfo // A TCP server has a TCP address.
        resolve(bound.port)
      })
    })
  }

  /** Throws if the socket cannot be passed to another process. */
  get socket(): ListeningSocket {
    return getListeningSocket(this.#server)
  }

  /** Leaves new connections to the process that has inherited the socket. */
  stopAccepting(): void {
    this.#drained = new Promise((resolve) => {
      setTimeout(resolve, QUIET_MS).unref()
      // The method of an HTTP server would also close idle connections at once.
      TcpServer.prototype.close.call(this.#server, () => resolve())
    })
  }

  async close(): Promise<void> {
    await this.#drained
    return new Promise((resolve) => {
      this.#server.close(() => resolve())
      this.#server.closeAllConnections()
    })
  }

  /** HTTP/1.0 needs no Host. Browsers always send one. */
  #acceptsHost(host: string, { socket }: IncomingMessage): boolean {
    return host === '' || this.#source.hosts.has(host, socket.localAddress)
  }

  async #respond(path: string, query: URLSearchParams, response: ServerResponse): Promise<void> {
    try {
      await this.#send(path, query, response)
    } catch {
      send(response, 500, problem('INTERNAL', 'internal error in the gateway'))
    }
  }

  /** Returns the body of a 503 from `/readyz`, or null if the gateway is ready. */
  async #unready(query: URLSearchParams): Promise<string | null> {
    const reason = this.#source.unready()
    if (reason !== null) return problem(reason, UNREADY[reason])
    if (!(await this.#source.workers.isResponding()))
      return problem('NO_WORKER', 'no worker responds')
    const lacking = this.#source.checkExtensions?.() ?? null
    if (lacking !== null) return problem('NO_CONFIG', lacking)
    // An application may start only after its sidecar.
    if (query.get('exclude') === 'application') return null
    const failure = (await this.#source.checkApplication?.()) ?? null
    if (failure === null) return null
    return problem('APPLICATION_NOT_READY', `the application is not ready: ${failure}`)
  }

  async #send(path: string, query: URLSearchParams, response: ServerResponse): Promise<void> {
    switch (path) {
      case '/healthz':
        if (this.#source.workers.isStuck) return send(response, 503, problem('NO_WORKER', STUCK))
        send(response, 200, '{"status":"ok"}\n')
        return
      case '/readyz': {
        const unready = await this.#unready(query)
        send(response, unready === null ? 200 : 503, unready ?? '{"status":"ready"}\n')
        return
      }
      case '/status':
        send(response, 200, `${JSON.stringify(await this.#source.status())}\n`)
        return
      case '/metrics':
        send(response, 200, await this.#source.metrics(), {
          'Content-Type': 'text/plain; version=0.0.4; charset=utf-8',
        })
        return
      case '/targets':
        send(response, 200, `${JSON.stringify(await this.#source.targets())}\n`)
        return
      default:
        send(
          response,
          404,
          problem(
            'NOT_FOUND',
            'the available paths are /healthz, /readyz, /metrics, /status, /targets',
          ),
        )
    }
  }
}

function isFromGateway({ headers }: IncomingMessage): boolean {
  return isRelayed(headers.via, headers[RELAY_MARK.name]?.toString())
}

function otherHost(host: string): string {
  const name = host.replace(/:\d*$/, '')
  return `this port does not serve the host "${name}"; if that is a name of this gateway, start it with --status-hosts ${name}`
}

function problem(code: string, message: string): string {
  return `${JSON.stringify({ error: { code, message } })}\n`
}

function send(
  response: ServerResponse,
  status: number,
  body: string,
  headers: Readonly<Record<string, string>> = {},
): void {
  response.writeHead(status, {
    'Content-Type': 'application/json',
    'Content-Length': Buffer.byteLength(body),
    'Cache-Control': 'no-store',
    ...headers,
  })
  response.end(body)
}
