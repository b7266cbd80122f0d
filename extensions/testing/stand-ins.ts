import { generateKeyPairSync } from 'node:crypto'
import {
  createServer as createHttpServer,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http'
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2'
import type { Server, Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { TargetGuard } from '#shared/net/target-guard.ts'
import type { LocalSockets } from './local-sockets.ts'
import { encodeMessage, type StandInReply, type Suite, type TestCase } from './suite.ts'

/** A request that a stand-in has received. Header names are in lower case. */
export type ReceivedRequest = {
  /** From `targets` of the suite. Default: the address. */
  readonly name: string
  /** `HOST:PORT` as in the definition, or the path of a Unix socket. */
  readonly address: string
  readonly isTls: boolean
  readonly method: string
  readonly url: string
  readonly headers: IncomingMessage['headers']
  readonly body: string
}

type Handler = (
  request: IncomingMessage | Http2ServerRequest,
  response: ServerResponse | Http2ServerResponse,
) => void

const TLS_HANDSHAKE = 22
const HTTP2_PREFACE = 'PRI '
const HEAD_BYTES_MAX = 1024 * 1024

type Arrival = Omit<ReceivedRequest, 'name'>
/** Responds in place of an identity service. Null: there is none at the URL. */
type IdentityServices = (url: string) => Partial<StandInReply> | null

/** What the stand-ins have seen since a request began. */
type Traffic = {
  readonly received: ReceivedRequest[]
  /** The URLs of calls that are neither for a target nor for a known document. */
  readonly unanswered: string[]
}

/** Stand-ins for everything that the gateway of a suite connects to. */
export class StandIns {
  readonly guard: TargetGuard
  readonly #documents: Suite['documents']
  /** By address. */
  readonly #names: Map<string, string>
  #respond: (request: Arrival) => Partial<StandInReply> = () => ({ status: 404 })

  constructor(sockets: LocalSockets, { targets, documents }: Suite) {
    this.guard = new StandInGuard(sockets, (request) => ({
      status: 200,
      headers: {},
      body: '',
      ...this.#respond(request),
    }))
    this.#documents = documents
    this.#names = new Map(Object.entries(targets).map(([url, name]) => [toAddress(url), name]))
  }

  /** Requests to these URLs count as requests to targets. */
  addTargets(urls: readonly string[]): void {
    for (const address of urls.map(toAddress))
      this.#names.set(address, this.#names.get(address) ?? address)
  }

  /** Responds as a case specifies, until the next call. The result grows as requests arrive. */
  begin({ reply, documents: own }: TestCase, identityServices: IdentityServices): Traffic {
    const traffic: Traffic = { received: [], unanswered: [] }
    const documents = new Map(
      Object.entries({ ...this.#documents, ...own }).map(([url, each]) => [
        new URL(url).href,
        each,
      ]),
    )
    this.#respond = (request) => {
      const url = formatUrl(request)
      const document = documents.get(url) ?? documents.get(url.replace(/\?.*/, ''))
      if (typeof document === 'string')
        return { headers: { 'content-type': 'application/json' }, body: document }
      if (document !== undefined) return document
      // An identity service may also be a target. The gateway adds this header only to requests that it forwards.
      const identity = 'x-forwarded-port' in request.headers ? null : identityServices(url)
      const name = this.#names.get(request.address)
      if (identity !== null) return identity
      if (name === undefined) traffic.unanswered.push(url)
      else traffic.received.push({ ...request, name })
      return name === undefined ? { status: 404 } : reply
    }
    return traffic
  }
}

function formatUrl({ address, isTls, url }: Arrival): string {
  const authority = address.replace(/^(.*:.*)(:\d+)$/, '[$1]$2')
  return URL.parse(`${isTls ? 'https' : 'http'}://${authority}${url}`)?.href ?? url
}

/** Sends every connection of a gateway to a stand-in. The gateway keeps the original addresses, and resolves no names. */
class StandInGuard extends TargetGuard {
  readonly #sockets: LocalSockets
  readonly #respond: (request: Arrival) => StandInReply

  constructor(sockets: LocalSockets, respond: (request: Arrival) => StandInReply) {
    super({ networks: [], ownPorts: [] }, () => {})
    this.#sockets = sockets
    this.#respond = respond
  }

  override dialOptions(host: string, port: number): ReturnType<TargetGuard['dialOptions']> {
    // Addresses that every gateway denies, such as the metadata service of a cloud, are denied here too.
    const options = super.dialOptions(host, port)
    const path = this.#listen(formatAddress(host, port))
    // node:net reads `path`, and undici reads `socketPath`.
    const redirected = { path, socketPath: path, rejectUnauthorized: false }
    return { ...options, ...redirected }
  }

  override withSocketPath(path: string, connect: (path: string) => Socket): Socket {
    return connect(this.#listen(path))
  }

  #listen(address: string): string {
    // `#answer` never rejects.
    const handle: Handler = (...args) => void this.#answer(address, ...args)
    return this.#sockets.listen(`target ${address}`, () => acceptAnyProtocol(handle))
  }

  async #answer(address: string, ...[request, response]: Parameters<Handler>): Promise<void> {
    const { method = '', url = '', headers: given, socket } = request
    const isTls = 'encrypted' in socket
    // The gateway may abort a request, for example because its body is too large.
    const body = await text(request).catch(() => '')
    const headers = { host: given[':authority']?.toString(), ...given }
    const reply = this.#respond({ address, isTls, method, url, headers, body })
    const message = encodeMessage(reply)
    try {
      response.statusCode = reply.status
      for (const [name, value] of Object.entries(message.headers))
        response.setHeader(name, toLatin1(value))
      response.end(message.body)
    } catch {
      // HTTP/2 forbids some headers. The gateway then sees a broken response.
      response.destroy()
    }
  }
}

/** Returns `HOST:PORT`, with the host in lower case and without brackets. */
function formatAddress(host: string, port: number | string): string {
  return `${host.replace(/^\[(.*)\]$/, '$1').toLowerCase()}:${port}`
}

/** Returns the `address` of a target's URL. */
export function toAddress(url: string): string {
  if (url.startsWith('unix:')) return url.slice('unix:'.length)
  const { hostname, port, protocol } = new URL(url)
  return formatAddress(hostname, port || (protocol === 'https:' ? 443 : 80))
}

/** Node writes one byte for each character of a head. */
export function toLatin1(value: string): string {
  return Buffer.from(value).toString('latin1')
}

/** Reads the first bytes of a connection, and serves what it speaks: HTTP/1.1 or HTTP/2, with or without TLS. */
function acceptAnyProtocol(handle: Handler): (socket: Socket) => void {
  const createServer = (first: Buffer): Server => {
    const isTls = first[0] === TLS_HANDSHAKE
    if (!isTls && !first.toString('latin1').startsWith(HTTP2_PREFACE))
      return createHttpServer({ maxHeaderSize: HEAD_BYTES_MAX }, handle)
    const http2 = process.getBuiltinModule('node:http2')
    return isTls
      ? http2.createSecureServer({ allowHTTP1: true, ...createCertificate() }, handle)
      : http2.createServer(handle)
  }
  return (socket) => {
    socket.once('data', (first: Buffer) => {
      socket.pause().unshift(first)
      createServer(first).emit('connection', socket)
      process.nextTick(() => socket.resume())
    })
    socket.resume()
  }
}

/** Nobody verifies it, so it needs no signature (RFC 5280 4.1). A library for certificates would take longer to load than the tests take. */
function createCertificate(): { readonly cert: string; readonly key: string } {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519')
  const der = (tag: number, ...parts: readonly Buffer[]): Buffer => {
    const content = Buffer.concat(parts)
    return Buffer.concat([
      Buffer.of(tag, ...(content.length < 128 ? [] : [0x81]), content.length),
      content,
    ])
  }
  const algorithm = der(0x30, der(0x06, Buffer.of(43, 101, 112)))
  const time = der(0x17, Buffer.from('700101000000Z'))
  const key = publicKey.export({ type: 'spki', format: 'der' })
  const fields = der(
    0x30,
    der(0x02, Buffer.of(1)),
    algorithm,
    der(0x30),
    der(0x30, time, time),
    der(0x30),
    key,
  )
  const certificate = der(0x30, fields, algorithm, der(0x03, Buffer.alloc(65))).toString('base64')
  return {
    cert: `-----BEGIN CERTIFICATE-----\n${certificate}\n-----END CERTIFICATE-----\n`,
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  }
}
