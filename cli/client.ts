import { randomUUID } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { hostname, userInfo } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { z } from 'zod'
import {
  type Contract,
  type InputOf,
  type ResponseOf,
  methodAndPath,
} from '#shared/api/contract.ts'
import { describeError, type Issue } from '#shared/errors.ts'
import { tlsMismatch } from '#shared/net/tls-mismatch.ts'
import { CLIENT_RETRY_MS, CLIENT_ROUNDS_MAX } from '#shared/limits.ts'
import { WATCH_FORMAT_HEADER, watchFormatIssue } from '#shared/protocols/watch-format.ts'
import { CLIENT_CONNECT_MS, Connections, Silence } from './connections.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { ApiProblem, CommandFailure } from '#shared/command/failures.ts'
import type { Terminal } from '#shared/command/command.ts'

/** After this time without a response, check whether the node is alive, provided that there is another one to try. */
const CLIENT_DOUBT_MS = 1_000
/** Longest wait for a response, in addition to the command's own wait. */
const CLIENT_REQUEST_MS = 30_000
const CLIENT_RESPONSE_BYTES_MAX = 1_024 * 1024 * 1024

/** The parts of a contract that the client needs. */
type ContractSummary = Pick<Contract, 'route' | 'response'> & Partial<Pick<Contract, 'need'>>

/** The input of a call, and how to wait for it. */
export type CallInput<C extends ContractSummary> = InputOf<C> & WaitOptions

type WaitOptions = {
  /** How long the call itself may wait, on top of the usual timeout. */
  readonly waitMs?: number
  /** Shown to people while the call runs. Default: the URL of the node. */
  readonly waitingFor?: string
}

type Input = WaitOptions & {
  readonly params?: Readonly<Record<string, string>>
  readonly query?: object
  readonly headers?: object
  readonly body?: unknown
}

/** A call as an HTTP request. `path` is encoded. */
type Call = Input & { readonly method: string; readonly path: string }

/** The progress of a call. */
type CallState = { last: ApiProblem | null }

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
 * A client of the control plane. It tries the URLs in turn, beginning with the one that responded last. It repeats a
 * write with the same Idempotency-Key, so that the write happens once. Close it, or the process will not exit.
 */
export class ControlClient {
  readonly #urls: readonly string[]
  readonly #report: (message: string) => void
  readonly #progress: Terminal['progress'] | null
  readonly #token: string | null
  readonly #authorization: Readonly<Record<string, string>>
  readonly #ca: string | null
  readonly #origin: string | null
  readonly #connections: Connections
  /** Messages already shown. Each failing node is reported once. */
  readonly #reported = new Set<string>()
  /** Index of the URL that responded last. 0 ≤ at < urls. */
  #at = 0

  /**
   * `token` is sent with every call; null sends none. `log` explains to people why another node is tried. `progress`
   * shows slow calls.
   */
  constructor(parts: {
    readonly urls: readonly string[]
    readonly token: string | null
    /** Trusted authorities as PEM. Null: those of the system. */
    readonly ca?: string | null
    /** What selected these URLs, if the user may not be aware of it. The cluster is then announced before the first write. */
    readonly origin?: string | null
    readonly log: (message: string) => void
    readonly progress?: Terminal['progress']
  }) {
    this.#urls = parts.urls
    this.#report = parts.log
    this.#progress = parts.progress ?? null
    this.#token = parts.token
    this.#origin = parts.origin ?? null
    this.#ca = parts.ca ?? null
    this.#connections = new Connections(this.#ca)
    this.#authorization = parts.token === null ? {} : { authorization: `Bearer ${parts.token}` }
  }

  /** The URLs of all nodes that it tries. */
  get urls(): readonly string[] {
    return this.#urls
  }

  /** The node that responded last. */
  get url(): string {
    return this.#urls[this.#at] ?? ''
  }

  /** The cluster, for people: its URLs and what selected them. */
  get cluster(): string {
    return this.#urls.join(',') + (this.#origin === null ? '' : ` (${this.#origin})`)
  }

  /** Whether calls carry a token. */
  get hasToken(): boolean {
    return this.#token !== null
  }

  /** Tells people which cluster this is, once. */
  announce(): void {
    this.#logOnce(`cluster: ${this.cluster}`)
  }

  /**
   * Makes a call. Throws ApiProblem: an error from the node, UNREACHABLE, or BAD_ANSWER if the response
   * does not fit the contract.
   */
  call<C extends ContractSummary>(contract: C, input?: CallInput<C>): Promise<ResponseOf<C>> {
    const call = buildCall(contract, input)
    const onlyObserves = typeof contract.need === 'object' && contract.need.right === 'observe'
    if (this.#origin !== null && call.method !== 'GET' && !onlyObserves) this.announce()
    const course: CallState = { last: null }
    // `checked` has compared it with the contract.
    const work = () => this.#callInTurn(call, contract, course) as Promise<ResponseOf<C>>
    if (this.#progress === null) return work()
    return this.#progress.aside(() => courseText(course, call.waitingFor ?? this.url), work)
  }

  async #callInTurn(call: Call, contract: ContractSummary, course: CallState): Promise<unknown> {
    const isRead = call.method === 'GET'
    const key = isRead ? {} : { 'idempotency-key': randomUUID(), 'raftway-author': author() }
    const headers = { accept: 'application/json', ...key, ...call.headers }
    for (let round = 0; round < CLIENT_ROUNDS_MAX; round++) {
      if (round > 0) await pause(CLIENT_RETRY_MS)
      let isWorthWaiting = false
      for (let tried = 0; tried < this.#urls.length; tried++) {
        try {
          return checked(await this.#send({ ...call, headers }), contract)
        } catch (error) {
          const isLastUrl = tried === this.#urls.length - 1
          if (!(error instanceof ApiProblem) || !mayRetry(error, isLastUrl)) throw error
          course.last = moreInformative(course.last, error)
          // Waiting does not help if a node is down. A node without a leader will soon have one.
          isWorthWaiting ||= RETRIED.has(error.code) && error.status !== 0
          this.#next(error)
        }
      }
      if (!isWorthWaiting) break
    }
    throw (
      course.last ??
      new ApiProblem({ code: 'UNREACHABLE', status: 0, detail: 'no control url is given' })
    )
  }

  /**
   * Opens a watch on the current node. Throws like `call`, but never retries, because only the caller knows the next
   * revision.
   */
  async openWatch(from: number | null, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>> {
    const { CONFIG } = await import('#shared/api/config.ts')
    const call = buildCall(CONFIG.watch, { query: { from: from ?? undefined } })
    const answer = await this.#request(call, CLIENT_REQUEST_MS, signal)
    if (answer.statusCode !== 200) throw parseProblem(statusOf(answer), await this.#read(answer))
    const issue = watchFormatIssue(answer.headers[WATCH_FORMAT_HEADER])
    if (issue === null) return answer
    answer.destroy()
    throw new CommandFailure(EXIT.error, issue)
  }

  /**
   * Opens a response that is too large for memory, on the first node that provides it. Throws like `call`. If the
   * stream breaks later, the caller must start again.
   */
  async openStream<C extends ContractSummary>(
    contract: C,
    input: CallInput<C>,
  ): Promise<IncomingMessage> {
    const call = buildCall(contract, input)
    let last: ApiProblem | null = null
    for (let tried = 0; tried < CLIENT_ROUNDS_MAX * this.#urls.length; tried++) {
      if (tried > 0 && tried % this.#urls.length === 0) await pause(CLIENT_RETRY_MS)
      try {
        const answer = await this.#request(call, CLIENT_REQUEST_MS + (call.waitMs ?? 0))
        if (answer.statusCode === 200) return answer
        throw parseProblem(statusOf(answer), await this.#read(answer))
      } catch (error) {
        const isLastUrl = tried % this.#urls.length === this.#urls.length - 1
        if (!(error instanceof ApiProblem) || !mayRetry(error, isLastUrl)) throw error
        last = moreInformative(last, error)
        this.#next(error)
      }
    }
    throw last ?? new ApiProblem({ code: 'UNREACHABLE', status: 0, detail: 'no url is given' })
  }

  /** Switches to the next URL, for instance after a broken watch. */
  moveOn(): void {
    this.#at = (this.#at + 1) % this.#urls.length
  }

  /** Creates a client for one other node, with the same token and without messages. Close it. */
  another(url: string): ControlClient {
    return new ControlClient({ urls: [url], token: this.#token, ca: this.#ca, log: () => {} })
  }

  close(): void {
    this.#connections.close()
  }

  async #send(call: Call): Promise<unknown> {
    const answer = await this.#request(call, CLIENT_REQUEST_MS + (call.waitMs ?? 0))
    const text = await this.#read(answer)
    const status = statusOf(answer)
    if (status < 200 || status > 299) throw parseProblem(status, text)
    return parseJson(text, status)
  }

  /** Returns the response once its head has arrived. Throws ApiProblem if none arrives: TIMEOUT or UNREACHABLE. */
  async #request(call: Call, silenceMs: number, signal?: AbortSignal): Promise<IncomingMessage> {
    const body = call.body === undefined ? {} : { body: JSON.stringify(call.body) }
    const given = new AbortController()
    const type = call.body === undefined ? {} : { 'content-type': 'application/json' }
    try {
      const answer = this.#connections.request({
        ...body,
        url: `${this.url}${call.path}${queryText(call.query ?? {})}`,
        method: call.method,
        headers: { ...this.#authorization, ...call.headers, ...type },
        silenceMs,
        signal: signal === undefined ? given.signal : AbortSignal.any([signal, given.signal]),
      })
      if (this.#urls.length > 1) await this.#assertAlive(answer)
      return await answer
    } catch (error) {
      given.abort()
      throw this.#unreachable(error)
    }
  }

  /**
   * Resolves once the call has succeeded or failed. Rejects if the node stops responding, because it is frozen or cut
   * off.
   */
  async #assertAlive(answer: Promise<unknown>): Promise<void> {
    const settled = answer.then(
      () => true,
      () => true,
    )
    const doubt = (): Promise<boolean> => pause(CLIENT_DOUBT_MS, false, { ref: false })
    while (!(await Promise.race([settled, doubt()]))) {
      if (!(await Promise.race([settled, this.#isAlive()])))
        throw new Error('it accepted the request but did not respond')
    }
  }

  #isAlive(): Promise<boolean> {
    const requested = { url: `${this.url}/healthz`, method: 'GET', headers: {} }
    return this.#connections.request({ ...requested, silenceMs: CLIENT_CONNECT_MS }).then(
      (health) => statusOf(health.resume()) < 500,
      () => false,
    )
  }

  async #read(answer: IncomingMessage): Promise<string> {
    const pieces: Buffer[] = []
    let bytes = 0
    try {
      for await (const piece of answer as AsyncIterable<Buffer>) {
        bytes += piece.length
        if (bytes > CLIENT_RESPONSE_BYTES_MAX) break
        pieces.push(piece)
      }
    } catch (error) {
      throw this.#unreachable(error)
    }
    if (bytes <= CLIENT_RESPONSE_BYTES_MAX) return Buffer.concat(pieces).toString('utf8')
    const detail = `the response is larger than ${CLIENT_RESPONSE_BYTES_MAX} bytes (CLIENT_RESPONSE_BYTES_MAX)`
    throw new ApiProblem({ code: 'BAD_ANSWER', status: statusOf(answer), detail })
  }

  #unreachable(error: unknown): ApiProblem {
    const code = error instanceof Error && 'code' in error ? String(error.code) : ''
    if (error instanceof Silence) {
      const detail = `${this.url} did not respond in time`
      return new ApiProblem({ code: 'TIMEOUT', status: 504, detail, cause: error })
    }
    const away = AWAY[code]
    if (away !== undefined) {
      const detail = `cannot reach ${this.url}${this.#origin?.startsWith('context') ? ` of ${this.#origin}` : ''}: ${away}`
      return new ApiProblem({ code: 'UNREACHABLE', status: 0, detail, cause: error })
    }
    const hint = error instanceof Error ? tlsMismatch(error, this.url) : null
    const reason = isUntrusted(error)
      ? this.#disbelief()
      : [describeError(error) || code, hint].filter((text) => text !== null).join(': ')
    const detail = `cannot reach ${this.url}: ${reason}`
    return new ApiProblem({ code: 'UNREACHABLE', status: 0, detail, cause: error })
  }

  #disbelief(): string {
    return this.#ca === null
      ? 'its certificate is not trusted: use --ca FILE, or a --token that contains the fingerprint of the cluster authority'
      : 'its certificate was not issued by the authority in --ca'
  }

  #next(problem: ApiProblem): void {
    const from = this.url
    this.moveOn()
    if (this.#urls.length > 1) this.#logOnce(`${from}: ${problem.code}; trying ${this.url}`)
  }

  #logOnce(text: string): void {
    if (this.#reported.has(text)) return
    this.#reported.add(text)
    this.#report(text)
  }
}

/**
 * Whether to repeat a call. After a timeout, or a response that is not from a node (HTTP_404 of a web server), only
 * another URL can help.
 */
function mayRetry({ code }: ApiProblem, isLastUrl: boolean): boolean {
  const isOfOneNode = code === 'TIMEOUT' || code === 'STORAGE_FULL' || code.startsWith('HTTP_')
  return RETRIED.has(code) || (!isLastUrl && isOfOneNode)
}

function courseText({ last }: CallState, what: string): string {
  return last === null ? `waiting for ${what}` : `${last.message}; trying again`
}

/** Why the node cannot be reached, and what to do. */
const AWAY: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'no node is listening there. Start one, or specify another with --control',
  ENOTFOUND: 'there is no such host. Check --control',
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

function buildCall(contract: ContractSummary, { params = {}, ...input }: Input = {}): Call {
  const { method, path } = methodAndPath(contract)
  const encode = (_: string, name: string): string => encodeURIComponent(params[name] ?? '')
  return { ...input, method, path: path.replace(/\{(\w+)\}/g, encode) }
}

function queryText(query: object): string {
  const params = new URLSearchParams()
  for (const [name, value] of Object.entries(query)) {
    for (const one of Array.isArray(value) ? value : [value]) {
      if (one !== undefined) params.append(name, String(one))
    }
  }
  return params.size === 0 ? '' : `?${params.toString()}`
}

/** A client's responses always have a status. */
function statusOf(answer: IncomingMessage): number {
  return answer.statusCode ?? 0
}

function parseJson(text: string, status: number): unknown {
  try {
    return text === '' ? {} : (JSON.parse(text) as unknown)
  } catch (error) {
    const detail = `the response is not JSON: ${text.slice(0, 200)}`
    throw new ApiProblem({ code: 'BAD_ANSWER', status, detail, cause: error })
  }
}

/** Rejects only missing members and wrong types. A newer node may send more members and values, and `-o json` shows them. */
function checked(body: unknown, { response }: ContractSummary): unknown {
  const error = response instanceof z.ZodType ? response.safeParse(body).error : undefined
  const issue = error?.issues.find(({ code }) => code === 'invalid_type')
  if (issue === undefined) return body
  const detail = `unexpected response: ${issue.path.join('.')} ${issue.message}`
  throw new ApiProblem({ code: 'BAD_ANSWER', status: 200, detail, cause: error })
}

/** Reads the error from a response: a problem document, or whatever a proxy sent. */
function parseProblem(status: number, text: string): ApiProblem {
  let document: Readonly<Record<string, unknown>> = {}
  try {
    const parsed: unknown = JSON.parse(text)
    if (parsed !== null && typeof parsed === 'object') document = parsed as typeof document
  } catch {
    // Not from a node. Only the status is known.
  }
  const { code, detail, title, issues } = document
  const words = [detail, title].find((part) => typeof part === 'string' && part !== '')
  return new ApiProblem({
    code: typeof code === 'string' ? code : `HTTP_${status}`,
    status,
    detail: typeof words === 'string' ? words : `the response has status ${status}`,
    issues: Array.isArray(issues) ? issues.filter(isIssue) : [],
    document: { status, ...document },
  })
}

function isIssue(value: unknown): value is Issue {
  const issue = value as { path?: unknown; message?: unknown } | null
  return typeof issue?.path === 'string' && typeof issue.message === 'string'
}
