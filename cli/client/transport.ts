import { randomUUID } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { hostname, userInfo } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { describeError } from '#shared/base/errors.ts'
import { CLIENT_RETRY_MS, CLIENT_ROUNDS_MAX } from '#shared/base/bounds.ts'
import { tlsMismatch } from '#shared/net/tls-mismatch.ts'
import { explainWrongPort } from '#shared/protocols/wrong-port.ts'
import { isOfCluster } from '#shared/protocols/watch-format.ts'
import { CLIENT_CONNECT_MS, Connections, Silence } from './connections.ts'
import { ApiProblem, parseProblem } from './problem.ts'

/** After this time without a response, check whether the node is alive, provided that there is another one to try. */
const CLIENT_DOUBT_MS = 1_000
/** Longest wait for a response, in addition to the call's own wait. */
const CLIENT_REQUEST_MS = 30_000
const CLIENT_RESPONSE_BYTES_MAX = 1_024 * 1024 * 1024

/**
 * What happens if a call arrives twice. `harmless`: the same as if it arrives once. `keyed`: nodes recognize its Idempotency-Key, and
 * apply it once. `unsafe`: it may take effect twice.
 */
type Repetition = 'harmless' | 'keyed' | 'unsafe'

/** One call of the admin API. */
export type Call = {
  /** Method and path, such as `GET /v1/apis/{name}`. */
  readonly route: string
  readonly repetition: Repetition
  readonly params?: Readonly<Record<string, string>> | undefined
  readonly query?: object | undefined
  readonly headers?: object | undefined
  readonly body?: unknown
  /** How long the call itself may wait, on top of the usual timeout. */
  readonly waitMs?: number | undefined
  /** Replaces the usual timeout, for a stream that is never silent for long. */
  readonly silenceMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** Called after each attempt that another node, or a later attempt, may make up for. */
  readonly onFailure?: (failure: Failure) => void
}

/** A failed attempt on the node `url`. */
type Failure = { readonly problem: ApiProblem; readonly url: string; readonly next: string }

export type TransportOptions = {
  /** Origins of nodes. At least one. */
  readonly urls: readonly string[]
  /** Sent with every call. Null: none. */
  readonly token: string | null
  /** Trusted authorities as PEM. Null: those of the system. */
  readonly ca: string | null
  /** What the user calls these options, for error messages. */
  readonly optionNames: Readonly<Record<'urls' | 'token' | 'ca' | 'caUsage', string>>
  /** What selected the URLs, for error messages. */
  readonly origin?: string | undefined
}

/** One request to one node. `path` is encoded, and has the query. */
type Attempt = {
  readonly url: string
  readonly method: string
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string
  readonly silenceMs: number
  readonly signal: AbortSignal
  isConnected: boolean
}

/** Errors after which another node, or a later attempt, may succeed. */
const RETRIED = new Set([
  'UNREACHABLE',
  'NO_LEADER',
  'NOT_LEADER',
  'NOT_FORMED',
  'STOPPING',
  'WRITE_UNCERTAIN',
  // From a proxy that cannot reach the node.
  'HTTP_502',
  'HTTP_503',
  'HTTP_504',
])

/**
 * Sends calls to the nodes of a cluster, for `raftway/client` and the command line. It tries the URLs in turn, beginning with the one that
 * responded last. A write that may have arrived is repeated only if it cannot take effect twice.
 */
export class Transport {
  readonly #options: TransportOptions
  readonly #connections: Connections
  readonly #closing: AbortController
  /** Index of the URL to try first. */
  #at = 0

  /** A transport with a `parent` shares its connections, and is closed with it. */
  constructor(options: TransportOptions, parent?: Transport) {
    this.#options = options
    this.#connections = parent ? parent.#connections : new Connections(options.ca)
    this.#closing = parent ? parent.#closing : new AbortController()
  }

  get urls(): readonly string[] {
    return this.#options.urls
  }

  /** The node that responded last. */
  get url(): string {
    return this.#urlAt(this.#at)
  }

  /**
   * Makes a call, and returns its parsed response. Throws the reason of its signal, or ApiProblem: an error from a node, UNREACHABLE,
   * BAD_ANSWER, or WRITE_UNCERTAIN if a write may have been applied.
   */
  send(call: Call): Promise<unknown> {
    return this.#tryInTurn(call, async (response, url) =>
      parseJson(await this.#read(response, url), statusOf(response)),
    )
  }

  /** Like `send`, for a response that is a stream. The caller must read or destroy it, and start again if it breaks. */
  open(call: Call): Promise<IncomingMessage> {
    return this.#tryInTurn({ ...call, headers: { accept: '*/*' } }, async (response) => response)
  }

  /** Returns a transport for a learned address. Throws unless a ready node of this cluster responds there, which is asked without the token. */
  async toMember(url: string, clusterId: string): Promise<Transport> {
    const probe = { url: `${url}/readyz`, method: 'GET', headers: {}, silenceMs: CLIENT_CONNECT_MS }
    const { headers } = (await this.#connections.request(probe)).resume()
    if (!isOfCluster(headers, clusterId)) throw new Error('it is not a ready node of this cluster')
    return new Transport({ ...this.#options, urls: [url], origin: undefined }, this)
  }

  /** Switches to the next URL, unless another call has already left `from`. */
  moveOn(from = this.url): void {
    if (from === this.url) this.#at = (this.#at + 1) % this.urls.length
  }

  /** Closes all connections. Calls in flight and later ones fail. */
  close(): void {
    this.#closing.abort(new Error('the client is closed'))
    this.#connections.close()
  }

  async #tryInTurn<T>(
    call: Call,
    consume: (response: IncomingMessage, url: string) => Promise<T>,
  ): Promise<T> {
    const request = this.#buildRequest(call)
    // Concurrent calls move `#at`, and each of them must still try every node.
    const first = this.#at
    let last: ApiProblem | null = null
    let isUncertain = false
    let isWorthWaiting = true
    for (let round = 0; round < CLIENT_ROUNDS_MAX && isWorthWaiting; round++) {
      if (round > 0) await pause(CLIENT_RETRY_MS, null, { signal: request.signal }).catch(() => {})
      isWorthWaiting = false
      for (let tried = 0; tried < this.urls.length; tried++) {
        const url = this.#urlAt(first + tried)
        const attempt = { ...request, url, isConnected: false }
        try {
          const result = await consume(await this.#request(attempt), url)
          this.#at = this.urls.indexOf(url)
          return result
        } catch (error) {
          request.signal.throwIfAborted()
          if (!(error instanceof ApiProblem)) throw error
          const mayBeApplied = call.repetition !== 'harmless' && leavesOutcomeOpen(error, attempt)
          isUncertain ||= mayBeApplied
          if (!mayRetry(error, tried === this.urls.length - 1))
            throw isUncertain && isOfOneNode(error) ? uncertain(error) : error
          this.moveOn(url)
          if (isUncertain && call.repetition === 'unsafe') throw uncertain(error)
          last = moreInformative(last, error)
          // Waiting does not help if a node is down. A node without a leader will soon have one.
          isWorthWaiting ||= mayBeApplied || (RETRIED.has(error.code) && error.status !== 0)
          call.onFailure?.({ problem: error, url, next: this.#urlAt(first + tried + 1) })
        }
      }
    }
    last ??= new ApiProblem({ code: 'UNREACHABLE', status: 0, detail: 'no URL is given' })
    throw isUncertain ? uncertain(last) : last
  }

  #urlAt(index: number): string {
    return this.urls[index % this.urls.length] ?? ''
  }

  #buildRequest(call: Call): Omit<Attempt, 'url' | 'isConnected'> {
    const { token } = this.#options
    const [method = '', path = ''] = call.route.split(' ')
    const given = Object.entries(call.headers ?? {}).filter(([, value]) => value !== undefined)
    return {
      method,
      path: fillPath(path, call.params ?? {}) + formatQuery(call.query ?? {}),
      headers: {
        accept: 'application/json',
        ...(token !== null && { authorization: `Bearer ${token}` }),
        ...(method !== 'GET' && { 'idempotency-key': randomUUID(), 'raftway-author': author() }),
        ...(call.body !== undefined && { 'content-type': 'application/json' }),
        ...Object.fromEntries(given.map(([name, value]) => [name.toLowerCase(), String(value)])),
      },
      ...(call.body !== undefined && { body: JSON.stringify(call.body) }),
      silenceMs: call.silenceMs ?? CLIENT_REQUEST_MS + (call.waitMs ?? 0),
      signal: AbortSignal.any([this.#closing.signal, ...(call.signal ? [call.signal] : [])]),
    }
  }

  /** Returns a successful response once its head has arrived. Throws ApiProblem. */
  async #request(attempt: Attempt): Promise<IncomingMessage> {
    const { url, path, isConnected: _, ...request } = attempt
    request.signal.throwIfAborted()
    const givenUp = new AbortController()
    let response: IncomingMessage
    try {
      const pending = this.#connections.request({
        ...request,
        url: url + path,
        signal: AbortSignal.any([request.signal, givenUp.signal]),
        onConnected: () => void (attempt.isConnected = true),
      })
      if (this.urls.length > 1) await this.#assertAlive(pending, url)
      response = await pending
    } catch (error) {
      givenUp.abort()
      throw this.#unreachable(error, url)
    }
    const status = statusOf(response)
    const isOk = status >= 200 && status <= 299
    const text = isOk ? '' : await this.#read(response, url)
    const wrongPort = explainWrongPort(response, text)
    if (wrongPort === null && isOk) return response
    if (wrongPort === null) throw parseProblem(status, text)
    response.destroy()
    throw new ApiProblem({ code: `HTTP_${status}`, status, detail: `${url}: ${wrongPort}` })
  }

  /**
   * Resolves once the call has succeeded or failed. Rejects if the node stops responding, because it is frozen or cut
   * off.
   */
  async #assertAlive(response: Promise<unknown>, url: string): Promise<void> {
    const settled = response.then(
      () => true,
      () => true,
    )
    const doubt = (): Promise<boolean> => pause(CLIENT_DOUBT_MS, false, { ref: false })
    while (!(await Promise.race([settled, doubt()]))) {
      if (!(await Promise.race([settled, this.#isAlive(url)])))
        throw new Error('it accepted the request but did not respond')
    }
  }

  #isAlive(url: string): Promise<boolean> {
    const requested = { url: `${url}/healthz`, method: 'GET', headers: {} }
    return this.#connections.request({ ...requested, silenceMs: CLIENT_CONNECT_MS }).then(
      (health) => statusOf(health.resume()) < 500,
      () => false,
    )
  }

  async #read(response: IncomingMessage, url: string): Promise<string> {
    const pieces: Buffer[] = []
    let bytes = 0
    try {
      for await (const piece of response as AsyncIterable<Buffer>) {
        bytes += piece.length
        if (bytes > CLIENT_RESPONSE_BYTES_MAX) break
        pieces.push(piece)
      }
    } catch (error) {
      throw this.#unreachable(error, url)
    }
    if (bytes <= CLIENT_RESPONSE_BYTES_MAX) return Buffer.concat(pieces).toString('utf8')
    const detail = `the response is larger than ${CLIENT_RESPONSE_BYTES_MAX} bytes (CLIENT_RESPONSE_BYTES_MAX)`
    throw new ApiProblem({ code: 'BAD_ANSWER', status: statusOf(response), detail })
  }

  #unreachable(error: unknown, url: string): ApiProblem {
    if (error instanceof Silence) {
      const detail = `${url} did not respond in time`
      return new ApiProblem({ code: 'TIMEOUT', status: 504, detail, cause: error })
    }
    const { origin } = this.#options
    const detail = `cannot reach ${url}${origin === undefined ? '' : ` of ${origin}`}: ${this.#explain(error, url)}`
    return new ApiProblem({ code: 'UNREACHABLE', status: 0, detail, cause: error })
  }

  /** Why a node cannot be reached, and what to do. */
  #explain(error: unknown, url: string): string {
    const { ca, optionNames: names } = this.#options
    const code = error instanceof Error && 'code' in error ? String(error.code) : ''
    if (code === 'ECONNREFUSED')
      return `no node is listening there. Start one, or specify another with ${names.urls}`
    if (code === 'ENOTFOUND') return `there is no such host. Check ${names.urls}`
    if (isUntrusted(error)) {
      return ca === null
        ? `its certificate is not trusted: use ${names.caUsage}, or a ${names.token} that contains the fingerprint of the cluster authority`
        : `its certificate was not issued by the authority in ${names.ca}`
    }
    const hint = error instanceof Error ? tlsMismatch(error, url) : null
    return [describeError(error) || code, hint].filter((text) => text !== null).join(': ')
  }
}

/** Returns the origin of a node's URL. `HOST:PORT` alone means http. Null: it is not such a URL. */
export function parseNodeUrl(text: string): string | null {
  const url = URL.parse(text.includes('://') ? text : `http://${text}`)
  const isBare = url?.pathname === '/' && url.search === '' && url.hash === ''
  return url !== null && isBare && /^https?:$/.test(url.protocol) ? url.origin : null
}

/** Whether to repeat a call. */
function mayRetry(problem: ApiProblem, isLastUrl: boolean): boolean {
  return RETRIED.has(problem.code) || (!isLastUrl && isOfOneNode(problem))
}

/** Whether only another URL can help: after a timeout, or a response that is not from a node (HTTP_404 of a web server). */
function isOfOneNode({ code }: ApiProblem): boolean {
  return code === 'TIMEOUT' || code === 'STORAGE_FULL' || code.startsWith('HTTP_')
}

/** Whether a write may have been applied despite this error. */
function leavesOutcomeOpen({ code }: ApiProblem, { isConnected }: Attempt): boolean {
  return isConnected && /^(UNREACHABLE|TIMEOUT|WRITE_UNCERTAIN|HTTP_5..)$/.test(code)
}

/** Returns the error for a write that may have been applied. */
function uncertain(last: ApiProblem): ApiProblem {
  // A TIMEOUT with a revision says that the write is committed.
  if (last.code === 'WRITE_UNCERTAIN' || 'revision' in last.document) return last
  const detail = `the write may or may not have been applied, so check before you repeat it: ${last.message}`
  return new ApiProblem({ code: 'WRITE_UNCERTAIN', status: 503, detail, cause: last })
}

const NOT_BELIEVED = new Set([
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
])

/** Whether a connection failed because no trusted authority issued the node's certificate. */
export function isUntrusted(error: unknown): boolean {
  return error instanceof Error && 'code' in error && NOT_BELIEVED.has(String(error.code))
}

/** The author for the history. It is not verified. */
function author(): string {
  try {
    return `${userInfo().username}@${hostname()}`
  } catch {
    // Accounts in containers often have no entry.
    return `unknown@${hostname()}`
  }
}

/** Returns the more informative of two errors. A node's own error is more useful than the failure to reach another. */
function moreInformative(last: ApiProblem | null, error: ApiProblem): ApiProblem {
  return last !== null && error.status === 0 ? last : error
}

/** Throws INVALID_REQUEST for a value that would select another call: `/consumers/ann/keys/..` is the Consumer itself. */
function fillPath(path: string, params: Readonly<Record<string, string>>): string {
  return path.replaceAll(/\{(\w+)\}/g, (_, name: string) => {
    const value = params[name] ?? ''
    if (!/^\.{0,2}$/.test(value)) return encodeURIComponent(value)
    const detail = `the parameter "${name}" must not be empty, "." or ".."`
    throw new ApiProblem({ code: 'INVALID_REQUEST', status: 400, detail })
  })
}

function formatQuery(query: object): string {
  const params = new URLSearchParams()
  for (const [name, value] of Object.entries(query)) {
    for (const one of Array.isArray(value) ? value : [value]) {
      if (one !== undefined) params.append(name, String(one))
    }
  }
  return params.size === 0 ? '' : `?${params.toString()}`
}

/** A client's responses always have a status. */
function statusOf(response: IncomingMessage): number {
  return response.statusCode ?? 0
}

function parseJson(text: string, status: number): unknown {
  try {
    return text === '' ? {} : (JSON.parse(text) as unknown)
  } catch (error) {
    const detail = `the response is not JSON: ${text.slice(0, 200)}`
    throw new ApiProblem({ code: 'BAD_ANSWER', status, detail, cause: error })
  }
}
