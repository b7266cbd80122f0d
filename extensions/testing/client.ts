import { Agent, request as httpRequest, type IncomingMessage } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { brotliDecompressSync, unzipSync, zstdDecompressSync } from 'node:zlib'
import type { Http1Listener } from '#gateway/downstream/http1.ts'
import type { PortOptions, WorkerListeners } from '#gateway/process/worker-listeners.ts'
import type { TestRequest } from '#sdk/callers/test-credentials.ts'
import { CallingService } from '#gateway/request/mesh/calling-service.ts'
import { createMeshRules } from '#gateway/request/mesh/mesh-port.ts'
import { DEFAULT_TRUST_DOMAIN } from '#shared/definitions/service-identity.ts'
import { MESH_HOST } from '#shared/routing/match/hosts.ts'
import { describeError } from '#shared/base/errors.ts'
import { portOfUrl } from '#shared/routing/listeners.ts'
import type { LocalSockets } from './local-sockets.ts'
import { toLatin1 } from './stand-ins.ts'

/** How long a test case waits for its response. @limit Command line */
const TEST_RESPONSE_MS_MAX = 20_000

const DECODERS = new Map<string, (bytes: Buffer) => Buffer>([
  ['gzip', unzipSync],
  ['deflate', unzipSync],
  ['br', brotliDecompressSync],
  ['zstd', zstdDecompressSync],
])

/** What the client has received. The body is decompressed. */
export type ClientResponse =
  | {
      readonly type: 'response'
      readonly status: number
      readonly headers: IncomingMessage['headers']
      readonly body: string
    }
  | { readonly type: 'failure'; readonly reason: string }

type Sender = { readonly from: string; readonly service?: string | undefined }

/** Sends requests to the listeners of a worker. It sets the facts of each connection itself: address, port, TLS and calling service. */
export class TestClient implements Disposable {
  readonly #agent = new Agent({ keepAlive: true })
  readonly #sockets: LocalSockets
  readonly #listeners: WorkerListeners
  readonly #group: string
  readonly #paths = new Map<string, string>()

  constructor(sockets: LocalSockets, listeners: WorkerListeners, group: string) {
    this.#sockets = sockets
    this.#listeners = listeners
    this.#group = group
  }

  /** Never rejects because of the gateway. */
  async send(
    { method, origin, path, query, headers, body }: TestRequest,
    sender: Sender,
  ): Promise<ClientResponse> {
    const socketPath = await this.#open(origin, sender)
    const host = origin.replace(/^.*\/\//, '')
    const length =
      body === '' || 'transfer-encoding' in headers
        ? {}
        : { 'content-length': String(Buffer.byteLength(body)) }
    const fields = Object.entries({ host, ...length, ...headers })
      .flat()
      .map(toLatin1)
    const target = toLatin1(query === '' ? path : `${path}?${query}`)
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const options = {
          agent: this.#agent,
          socketPath,
          method,
          path: target,
          timeout: TEST_RESPONSE_MS_MAX,
        }
        const request = httpRequest({ ...options, headers: fields }, resolve).on('error', reject)
        request.on('timeout', () =>
          request.destroy(new Error(`no response within ${TEST_RESPONSE_MS_MAX} ms`)),
        )
        request.end(body)
      })
      const bytes = await buffer(response)
      const decode = bytes.length > 0 && DECODERS.get(response.headers['content-encoding'] ?? '')
      const status = response.statusCode ?? 0
      return {
        type: 'response',
        status,
        headers: response.headers,
        body: String(decode ? tryDecode(decode, bytes) : bytes),
      }
    } catch (error) {
      return { type: 'failure', reason: describeError(error) }
    }
  }

  /** Closes the connections. Later requests open new ones. */
  [Symbol.dispose](): void {
    this.#agent.destroy()
  }

  async #open(origin: string, { from, service }: Sender): Promise<string> {
    const key = `client ${from} ${service} ${origin}`
    const known = this.#paths.get(key)
    if (known !== undefined) return known
    const listener = this.#createListener(origin, service)
    const path = this.#sockets.listen(key, () => (socket) => {
      const facts = {
        remoteAddress: from,
        localAddress: '127.0.0.1',
        localPort: portOfUrl(origin),
        // A Unix socket cannot be reset.
        resetAndDestroy: () => socket.destroy(),
      }
      for (const [name, value] of Object.entries(facts))
        Object.defineProperty(socket, name, { value })
      listener.accept(socket)
    })
    this.#paths.set(key, path)
    return path
  }

  #createListener(origin: string, service: string | undefined): Http1Listener {
    if (service !== undefined)
      return this.#listeners.createOther(createMeshPort(service, this.#group))
    const { protocol, hostname } = new URL(origin)
    if (protocol === 'http:') return this.#listeners.http
    const facts = { certificate: 'test', serverName: hostname, client: null }
    return this.#listeners.create('https', {
      accept: (socket, { onSecure }) => onSecure(socket, facts),
    })
  }
}

/** Returns a mesh port on which every client is the service `from`, without a certificate. */
function createMeshPort(from: string, to: string): PortOptions {
  const uri = `spiffe://${DEFAULT_TRUST_DOMAIN}/${from}`
  const caller = new CallingService({ uri, group: from, validToMs: Infinity })
  return {
    name: 'mesh',
    fixedHost: MESH_HOST,
    tls: { accept: (socket, { onSecure }) => onSecure(socket, caller) },
    createRules: (services) => createMeshRules({ group: to, calls: null }, services),
  }
}

/** A stand-in may claim an encoding that its body does not have. */
function tryDecode(decode: (bytes: Buffer) => Buffer, bytes: Buffer): Buffer {
  try {
    return decode(bytes)
  } catch {
    return bytes
  }
}
