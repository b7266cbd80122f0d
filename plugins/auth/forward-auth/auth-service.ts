import { hash } from 'node:crypto'
import {
  reply,
  withReason,
  type InnerResponse,
  type PluginServices,
  type Reply,
  toMilliseconds,
} from 'raftway/plugin'
import { BoundedMap, describeError } from 'raftway/util'
import { TOKEN_REPLIES } from '../tokens/bearer.ts'
import { withoutSecrets } from '../tokens/remote-document.ts'
import type { ForwardAuthOptions } from './options.ts'

/** Concurrent calls of one `forward-auth` plugin in one worker. Further requests get 503. @limit Authentication */
const FORWARD_AUTH_CALLS_MAX = 4_096
/** Body of a response of the `forward-auth` service. @limit Authentication */
const FORWARD_AUTH_BODY_BYTES_MAX = 1_024 * 1_024
/** Decisions that one `forward-auth` plugin caches in one worker. @limit Authentication */
const FORWARD_AUTH_DECISIONS_MAX = 10_000
const CACHED_CHARS_MAX = 8 * 1_024 * 1_024

/** Name and value. The value has one character per byte. */
export type Header = readonly [name: string, value: string]

/** The service lets the request pass. */
export type Permission = {
  readonly type: 'allow'
  /** Those of `copyHeaders` that it has sent. */
  readonly copied: readonly Header[]
  /** The value of `identityHeader`. Null: it is missing, empty or repeated. */
  readonly user: string | null
  /** Values of Set-Cookie for the client. */
  readonly cookies: readonly string[]
}

export type Decision = Permission | { readonly type: 'refuse'; readonly reply: Reply }

/** A request to the service. */
type Call = {
  readonly url: string
  readonly method: string
  readonly headers: readonly Header[]
  readonly body?: Buffer | undefined
}

type CachedPermission = { readonly permission: Permission; readonly untilMs: number }

/** Calls the service of one plugin, and caches its permissions. */
export class AuthService {
  readonly #options: ForwardAuthOptions
  readonly #services: PluginServices
  readonly #cached = new BoundedMap<string, CachedPermission>(FORWARD_AUTH_DECISIONS_MAX, {
    sizeMax: CACHED_CHARS_MAX,
    sizeOf: ({ permission }) => JSON.stringify(permission).length,
  })
  readonly #pending = new Map<string, Promise<Decision>>()
  #calls = 0

  constructor(options: ForwardAuthOptions, services: PluginServices) {
    this.#options = options
    this.#services = services
  }

  /** Returns the decision of the service. Never rejects: a failure is a refusal. */
  decide(call: Call): Decision | Promise<Decision> {
    if (!toMilliseconds(this.#options.cacheTtl)) return this.#query(call)
    const key = hash('sha256', JSON.stringify(call), 'base64')
    const known = this.#readCache(key)
    if (known !== null) return known
    // Only what is cached is shared. A refusal may contain a cookie or a login link for one client.
    const pending = this.#pending.get(key)
    if (pending !== undefined) return pending.then(() => this.#readCache(key) ?? this.#query(call))
    const decision = this.#queryAndCache(key, call)
    this.#pending.set(key, decision)
    return decision
  }

  #readCache(key: string): Permission | null {
    const cached = this.#cached.get(key)
    const isFresh = cached !== undefined && cached.untilMs > this.#services.steadyMs()
    return isFresh ? cached.permission : null
  }

  async #queryAndCache(key: string, call: Call): Promise<Decision> {
    const decision = await this.#query(call)
    this.#pending.delete(key)
    const untilMs = this.#services.steadyMs() + (toMilliseconds(this.#options.cacheTtl) ?? 0)
    if (decision.type === 'allow')
      this.#cached.set(key, { permission: { ...decision, cookies: [] }, untilMs })
    return decision
  }

  async #query(call: Call): Promise<Decision> {
    if (this.#calls >= FORWARD_AUTH_CALLS_MAX) return this.#failed('too many calls are in flight')
    this.#calls += 1
    try {
      const response = await this.#send(call)
      if (response.failure !== null) return this.#failed(response.failure.reason)
      return response.status < 300 ? toPermission(response, this.#options) : toRefusal(response)
    } catch (error) {
      return this.#failed(describeError(error))
    } finally {
      this.#calls -= 1
    }
  }

  /** A client that disconnects does not cancel the call: the service may be renewing its session. */
  #send({ url, method, headers, body }: Call): Promise<InnerResponse> {
    const { ca, timeout = '5s' } = this.#options
    const timeoutMs = toMilliseconds(timeout)
    const isHost = ([name]: Header): boolean => name.toLowerCase() === 'host'
    return this.#services.send({
      url,
      method,
      host: headers.find(isHost)?.[1],
      headers: headers.filter((each) => !isHost(each)),
      // A check changes nothing, whatever the client's method is.
      ...(body !== undefined && { body, isIdempotent: true }),
      timeoutMs,
      responseBytesMax: FORWARD_AUTH_BODY_BYTES_MAX,
      pool: this,
      ca,
    })
  }

  #failed(reason: string): Decision {
    const url = withoutSecrets(this.#options.url)
    this.#services.warn({ url, reason }, 'the forward-auth service cannot be asked')
    const cause = `the forward-auth service at ${url} failed: ${reason}`
    return { type: 'refuse', reply: withReason(TOKEN_REPLIES.unavailable, cause) }
  }
}

function toPermission(
  { headers }: InnerResponse,
  { copyHeaders = [], identityHeader = '' }: ForwardAuthOptions,
): Permission {
  const valuesOf = (name: string): readonly string[] =>
    headers
      .pick([name])
      .rawEntries()
      .map(([, value]) => value)
  const headersOf = (name: string): Header[] => valuesOf(name).map((value) => [name, value])
  const [user = '', ...others] = valuesOf(identityHeader)
  return {
    type: 'allow',
    copied: copyHeaders.flatMap(headersOf),
    user: user === '' || others.length > 0 ? null : Buffer.from(user, 'latin1').toString(),
    cookies: valuesOf('Set-Cookie'),
  }
}

/** The gateway sets the last two itself. */
const NOT_PASSED = ['proxy-authenticate', 'date', 'x-request-id']

function toRefusal({ status, headers, body }: InnerResponse): Decision {
  const named = (headers.get('connection') ?? '').toLowerCase().split(/\s*,\s*/)
  const passed = headers.omit([...NOT_PASSED, ...named])
  const reason = `the forward-auth service responded with ${status}`
  const refusal = { ...reply({ status, headers: passed, body }), reason }
  return { type: 'refuse', reply: status < 400 ? { ...refusal, isLogin: true } : refusal }
}
