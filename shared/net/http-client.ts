import { addAbortListener } from 'node:events'
import type { ConnectionOptions } from 'node:tls'
import type * as Undici from 'undici'
import { HEAD_BYTES_MAX } from '../base/bounds.ts'
import { assertPrecondition } from '../process/precondition.ts'
import { RELAY_MARK } from './relay-mark.ts'
import type { TargetGuard } from './target-guard.ts'

/** Connections of one pool to one origin. */
const POOL_CONNECTIONS_MAX = 16
const REDIRECTS_MAX = 20

/** An HTTP request that Raftway sends on its own behalf. */
export type HttpCall = {
  readonly url: string
  /** Checks each connection, and the request gets RELAY_MARK. Null only for URLs from the command line or from process options, never from a definition. */
  readonly guard: TargetGuard | null
  /** Default GET. */
  readonly method?: string
  /** An object, or a list in which names and values alternate. */
  readonly headers?: Readonly<Record<string, string>> | string[]
  readonly body?: string | Uint8Array | null
  /** For the whole call, from connecting to the end of the response. */
  readonly timeoutMs: number
  readonly signal?: AbortSignal
  /** A larger body fails the call, unless `truncates` is set. Omitted: the body is discarded. */
  readonly responseBytesMax?: number
  readonly truncates?: boolean
  /** Without `responseBytesMax`: receives the body as it arrives. If it throws, the call fails. */
  readonly onData?: (bytes: Buffer) => void
  readonly followsRedirects?: boolean
  /** Called for each TLS connection. By default, certificates are verified against the system's certificate authorities. */
  readonly tls?: () => Pick<
    ConnectionOptions,
    'ca' | 'rejectUnauthorized' | 'secureContext' | 'servername'
  >
  /**
   * Calls that pass the same object share keep-alive connections, so their `guard` and `tls` must be the same too. Omitted: the
   * call has a connection of its own.
   */
  readonly pool?: object
  /** Whether the request may be repeated if its pooled connection closes. Default: true for GET (RFC 9110 9.2.2). */
  readonly isIdempotent?: boolean
  /** Connections to one origin. Default 16. The first call of a pool sets it, like `headBytesMax`. */
  readonly connectionsMax?: number
  /** Of a response. Default: the limit for requests. */
  readonly headBytesMax?: number
}

/** A complete response. Header names are in lower case. */
export type HttpResponse = {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly bytes: Buffer
  /** The bytes, read as UTF-8. */
  readonly text: string
}

/** The body of a response exceeds `responseBytesMax`. */
export class ResponseTooLarge extends Error {}

const POOLS = new WeakMap<object, Undici.Agent>()

/**
 * Sends a request and reads the response, whatever its status. Rejects if the connection is denied or fails, or if the response
 * is late or too large. A call that is already aborted, or whose precondition fails, opens no connection. The first call loads undici, which an idle gateway does not need.
 *
 * For commands and nodes. In a gateway, a plugin calls `host.send`.
 *
 * @example
 * const { status, text } = await httpRequest({ url, guard: null, timeoutMs: 3_000, responseBytesMax: 65_536 })
 */
export async function httpRequest(call: HttpCall): Promise<HttpResponse> {
  const undici = await import('undici')
  const { pool, method = 'GET', isIdempotent = method === 'GET' } = call
  const timeout = AbortSignal.timeout(call.timeoutMs)
  const signal = call.signal === undefined ? timeout : AbortSignal.any([call.signal, timeout])
  try {
    return await attempt(undici, { ...call, signal }, pool)
  } catch (error) {
    const mayRetry = pool !== undefined && isIdempotent && call.onData === undefined
    if (!mayRetry || !isDisconnect(error)) throw error
    // The server may have closed an idle connection just as it was reused, and the pool may hold more such connections.
    return attempt(undici, { ...call, signal }, undefined)
  }
}

function isDisconnect(error: unknown): boolean {
  const { code } = Object(error) as { readonly code?: unknown }
  return code === 'UND_ERR_SOCKET' || code === 'ECONNRESET' || code === 'EPIPE'
}

async function attempt(
  undici: typeof Undici,
  call: HttpCall & { readonly signal: AbortSignal },
  pool: object | undefined,
): Promise<HttpResponse> {
  const { signal } = call
  signal.throwIfAborted()
  assertPrecondition()
  const agent =
    (pool && POOLS.get(pool)) ??
    new undici.Agent({
      connections: call.connectionsMax ?? POOL_CONNECTIONS_MAX,
      maxHeaderSize: call.headBytesMax ?? HEAD_BYTES_MAX,
      connect: connector(undici, call, pool === undefined ? { signal } : {}),
    })
  if (pool !== undefined) POOLS.set(pool, agent)
  // undici notices an abort only once it has connected.
  const aborted = Promise.withResolvers<never>()
  const listener = addAbortListener(signal, () => aborted.reject(signal.reason))
  try {
    return await Promise.race([aborted.promise, send(undici, agent, call)])
  } finally {
    listener[Symbol.dispose]()
    if (pool === undefined) await agent.destroy()
  }
}

/** The headers of a response as name-value pairs for the Fetch API. */
export function headerPairs({ headers }: HttpResponse): [string, string][] {
  return Object.entries(headers).flatMap(([name, values = []]) =>
    [values].flat().map((value): [string, string] => [name, value]),
  )
}

/** Closes the connections of a pool. Calls in flight fail. */
export async function closePool(pool: object): Promise<void> {
  const agent = POOLS.get(pool)
  POOLS.delete(pool)
  await agent?.destroy()
}

function connector(
  { buildConnector }: typeof Undici,
  { guard, tls }: HttpCall,
  lifetime: { readonly signal?: AbortSignal },
): Undici.buildConnector.connector {
  return (target, callback) => {
    const isTls = target.protocol === 'https:'
    try {
      lifetime.signal?.throwIfAborted()
      const options = (isTls ? tls?.() : undefined) ?? {}
      const { servername = target.servername } = options
      const guarded = guard?.dialOptions(target.hostname, Number(target.port) || (isTls ? 443 : 80))
      const connect = buildConnector({ ...options, ...guarded, ...lifetime })
      connect(servername === undefined ? target : { ...target, servername }, callback)
    } catch (error) {
      callback(error instanceof Error ? error : new Error(String(error)), null)
    }
  }
}

async function send(
  { interceptors, request }: typeof Undici,
  agent: Undici.Agent,
  call: HttpCall & { readonly signal: AbortSignal },
): Promise<HttpResponse> {
  const { url, method = 'GET', headers: given = {}, body = null, signal, responseBytesMax } = call
  const mark = call.guard === null ? [] : [RELAY_MARK.name, RELAY_MARK.value]
  const headers = [...(Array.isArray(given) ? given : Object.entries(given).flat()), ...mark]
  const dispatcher =
    call.followsRedirects === true
      ? agent.compose(interceptors.redirect({ maxRedirections: REDIRECTS_MAX }))
      : agent
  const response = await request(url, { dispatcher, method, headers, body, signal })
  const head = { status: response.statusCode, headers: response.headers }
  if (responseBytesMax === undefined) {
    if (call.onData === undefined) await response.body.dump()
    else for await (const bytes of response.body as AsyncIterable<Buffer>) call.onData(bytes)
    return { ...head, bytes: Buffer.alloc(0), text: '' }
  }
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of response.body as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes <= responseBytesMax) chunks.push(chunk)
    else if (call.truncates === true) break
    else
      throw new ResponseTooLarge(`the response is too large: more than ${responseBytesMax} bytes`)
  }
  const whole = Buffer.concat(chunks)
  return { ...head, bytes: whole, text: whole.toString() }
}
