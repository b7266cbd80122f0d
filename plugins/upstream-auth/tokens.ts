// The supervisor fetches each token once, and workers keep copies. All times are on the workers' clock `steadyMs`.
import type { Awaitable, SupervisorHost } from 'raftway/plugin'
import { BoundedMap } from 'raftway/util'
import {
  tokenFailure,
  type TokenOutcome,
  type TokenFailure,
  type TokenSource,
} from './token-sources.ts'

/** Tokens that `upstream-auth` caches for callers. The oldest are dropped. @limit Other plugins */
export const CACHED_TOKENS_MAX = 10_000
/** Token exchanges in flight from one gateway to one token endpoint. Further ones fail. @limit Other plugins */
const EXCHANGES_IN_FLIGHT_MAX = 2_048
/** Within this period, a token is replaced at most twice because targets have rejected it. */
const REJECTION_PERIOD_MS = 10_000
/** The shortest time between two calls for the same token, except after a rejection. */
const CALL_PAUSE_MS = 1_000
/** A token must still be valid when it reaches the target. */
const EXPIRY_MARGIN_MS_MAX = 10_000
const REFRESH_SHARE = 0.75

/** A token, and when to replace it. */
export type Token = {
  readonly type: 'token'
  /** Differs even if the issuer returns the same value again. */
  readonly id: number
  readonly value: string
  readonly refreshAtMs: number
  readonly expiresAtMs: number
  /** Until then, a rejection does not replace it. */
  readonly keepUntilMs: number
}

/** A token, or why there is none and when to ask again. */
export type TokenResult = Token | (TokenFailure & { readonly retryAtMs: number })

/** The token that a worker has. `id` is null if it has none. */
export type HeldToken = {
  readonly id: number | null
  readonly isRejected: boolean
  readonly nowMs: number
}

type Entry = { result: TokenResult | null; pending: Promise<TokenResult> | null }

/** Entries by source. Callers' tokens are apart, so that clients cannot evict the gateway's own. */
class Entries<Extra> {
  readonly #own = new BoundedMap<string, Entry & Extra>(CACHED_TOKENS_MAX)
  readonly #ofCallers = new BoundedMap<string, Entry & Extra>(CACHED_TOKENS_MAX)
  readonly #extra: Extra

  constructor(extra: Extra) {
    this.#extra = extra
  }

  of({ key, subject }: TokenSource): Entry & Extra {
    const entries = subject === '' ? this.#own : this.#ofCallers
    return entries.get(key) ?? entries.set(key, { result: null, pending: null, ...this.#extra })
  }
}

/** The tokens of a gateway, in its supervisor. There is at most one call in flight for each. */
export class GatewayTokens {
  readonly #entries = new Entries({ replacedAtMs: -Infinity })
  /** By token endpoint. */
  readonly #exchanges = new Map<string, number>()
  readonly #fetch: (source: TokenSource) => Promise<TokenOutcome>
  readonly #host: Pick<SupervisorHost, 'now' | 'warn'>
  #lastId = 0

  constructor(
    fetch: (source: TokenSource) => Promise<TokenOutcome>,
    host: Pick<SupervisorHost, 'now' | 'warn'>,
  ) {
    this.#fetch = fetch
    this.#host = host
  }

  /** Returns a better token than the one that a worker holds, if there can be one. Never rejects. */
  get(source: TokenSource, held: HeldToken): Awaitable<TokenResult> {
    const { nowMs } = held
    const entry = this.#entries.of(source)
    const token = validToken(entry, nowMs)
    if (token !== null && token.id !== held.id) return token
    if (entry.pending !== null) return entry.pending
    if (entry.result?.type === 'failure' && nowMs < entry.result.retryAtMs) return entry.result
    const isReplaced = token !== null && held.isRejected && nowMs >= token.keepUntilMs
    if (token !== null && !isReplaced && nowMs < token.refreshAtMs) return token
    const keepUntilMs = isReplaced ? entry.replacedAtMs + REJECTION_PERIOD_MS : -Infinity
    if (isReplaced) entry.replacedAtMs = nowMs
    const startedAtMs = this.#host.now()
    entry.pending = this.#call(source).then((issued) => {
      const retryAtMs = nowMs + this.#host.now() - startedAtMs + CALL_PAUSE_MS
      entry.pending = null
      entry.result = this.#toResult(issued, token, { nowMs, retryAtMs, keepUntilMs })
      return entry.result
    })
    return entry.pending
  }

  async #call(source: TokenSource): Promise<TokenOutcome> {
    if (source.type === 'aws' || source.subject === '') return this.#fetch(source)
    const { tokenUrl } = source.client
    const count = this.#exchanges.get(tokenUrl) ?? 0
    if (count >= EXCHANGES_IN_FLIGHT_MAX) {
      return tokenFailure(`${count} token exchanges are in flight (EXCHANGES_IN_FLIGHT_MAX)`)
    }
    this.#exchanges.set(tokenUrl, count + 1)
    const issued = await this.#fetch(source)
    const left = (this.#exchanges.get(tokenUrl) ?? 1) - 1
    if (left === 0) this.#exchanges.delete(tokenUrl)
    else this.#exchanges.set(tokenUrl, left)
    return issued
  }

  #toResult(
    issued: TokenOutcome,
    old: Token | null,
    {
      nowMs,
      retryAtMs,
      keepUntilMs,
    }: Readonly<Record<'nowMs' | 'retryAtMs' | 'keepUntilMs', number>>,
  ): TokenResult {
    if (issued.type === 'token') {
      const lifetimeMs = Math.max(issued.lifetimeMs, CALL_PAUSE_MS)
      return {
        type: 'token',
        id: ++this.#lastId,
        value: issued.value,
        refreshAtMs: nowMs + lifetimeMs * REFRESH_SHARE,
        expiresAtMs: nowMs + lifetimeMs - Math.min(lifetimeMs / 10, EXPIRY_MARGIN_MS_MAX),
        keepUntilMs,
      }
    }
    if (issued.isCallers) return { ...issued, retryAtMs }
    this.#host.warn(
      { plugin: 'upstream-auth', reason: issued.reason },
      'a credential for a target could not be obtained',
    )
    // The old token serves until it expires, even if one target has rejected it.
    if (old === null || old.expiresAtMs <= retryAtMs - CALL_PAUSE_MS)
      return { ...issued, retryAtMs }
    return { ...old, refreshAtMs: retryAtMs, keepUntilMs: Math.max(retryAtMs, keepUntilMs) }
  }
}

/** A worker's copies of the gateway's tokens. */
export class WorkerTokens {
  readonly #entries = new Entries({ isRejected: false })
  readonly #query: (source: TokenSource, held: HeldToken) => Promise<TokenResult>
  readonly #now: () => number

  constructor(
    ask: (source: TokenSource, held: HeldToken) => Promise<TokenResult>,
    now: () => number,
  ) {
    this.#query = ask
    this.#now = now
  }

  /** Waits only if there is no usable token. An old one is refreshed in the background. Never rejects. */
  get(source: TokenSource): Awaitable<TokenResult> {
    const nowMs = this.#now()
    const entry = this.#entries.of(source)
    if (entry.result?.type === 'failure' && nowMs < entry.result.retryAtMs) return entry.result
    const token = validToken(entry, nowMs)
    const isUsable = token !== null && !entry.isRejected
    if (isUsable && nowMs < token.refreshAtMs) return token
    entry.pending ??= this.#query(source, {
      id: token?.id ?? null,
      isRejected: entry.isRejected,
      nowMs,
    })
      .catch(() => ({ ...tokenFailure('the supervisor did not respond'), retryAtMs: nowMs }))
      .then((result) => {
        Object.assign(entry, { result, pending: null, isRejected: false })
        return result
      })
    return isUsable ? token : entry.pending
  }

  /** Notes that a target has rejected a token. Returns whether `get` may now return another one. */
  reject(source: TokenSource, { id }: Token): boolean {
    const entry = this.#entries.of(source)
    const { result } = entry
    if (result?.type !== 'token' || result.id !== id) return true
    entry.isRejected ||= this.#now() >= result.keepUntilMs
    return entry.isRejected
  }
}

function validToken({ result }: Entry, nowMs: number): Token | null {
  return result?.type === 'token' && nowMs < result.expiresAtMs ? result : null
}
