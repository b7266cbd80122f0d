import { hash } from 'node:crypto'
import type { Claims, TeamConsumers } from 'raftway/callers'
import type { Identity } from 'raftway/plugin'
import type { Reply } from 'raftway/plugin'
import { BoundedMap } from 'raftway/util'
import type { Identify } from './token-identity.ts'

/** Valid tokens that a plugin caches, and their characters in total. The oldest are dropped first. */
const KNOWN_TOKENS_MAX = 10_000
const KNOWN_TOKENS_CHARS_MAX = 16 * 1024 * 1024
/** A full cache accepts one of this many offers. Frequent tokens soon get in, and the others do not become garbage of the old generation. */
const ADMIT_EVERY = 32

type VerifiedToken = {
  readonly claims: Claims
  readonly untilMs: number
  readonly chars: number
  result: Identity | Reply
  /** `version` of the Consumers when `result` was found. */
  version: number
}

/** The hash that represents a token in memory. It cannot be used as a token. */
export function tokenHash(token: string): string {
  return hash('sha256', token, 'base64')
}

/**
 * Caches valid tokens by their hash, so that most requests need no signature check. Bounded in number and size; the oldest are evicted
 * first. After any change of a Consumer, the client of a token is looked up again.
 */
export class KnownTokens {
  readonly #identify: Identify
  readonly #consumers: TeamConsumers
  readonly #known: BoundedMap<string, VerifiedToken>
  readonly #tokensMax: number
  /** Since the cache was empty. */
  #offers = 0

  constructor(identify: Identify, consumers: TeamConsumers, tokensMax = KNOWN_TOKENS_MAX) {
    this.#known = new BoundedMap(tokensMax, {
      sizeMax: KNOWN_TOKENS_CHARS_MAX,
      sizeOf: ({ chars }) => chars,
    })
    this.#tokensMax = tokensMax
    this.#identify = identify
    this.#consumers = consumers
  }

  /** Returns the client of a cached token. Null if it is unknown or expired. */
  find(tokenHashed: string, nowMs: number): Identity | Reply | null {
    const known = this.#known.get(tokenHashed)
    if (known === undefined || known.untilMs <= nowMs) return null
    if (known.version !== this.#consumers.version) this.#identifyAgain(known)
    return known.result
  }

  /** Caches a token until `untilMs`, in milliseconds since 1970. Returns its client. */
  keep(
    tokenHashed: string,
    { claims, untilMs, chars }: Pick<VerifiedToken, 'claims' | 'untilMs' | 'chars'>,
  ): Identity | Reply {
    const result = this.#identify(claims)
    const { version } = this.#consumers
    this.#known.set(tokenHashed, { claims, untilMs, chars, result, version })
    return result
  }

  /** Like `keep`, for a token that is cheap to verify again. A full cache skips most of them. */
  offer(
    tokenHashed: string,
    token: Pick<VerifiedToken, 'claims' | 'untilMs' | 'chars'>,
  ): Identity | Reply {
    this.#offers += 1
    const isKept = this.#offers <= this.#tokensMax || this.#offers % ADMIT_EVERY === 0
    return isKept ? this.keep(tokenHashed, token) : this.#identify(token.claims)
  }

  forget(tokenHashed: string): void {
    this.#known.delete(tokenHashed)
  }

  clear(): void {
    this.#known.clear()
    this.#offers = 0
  }

  #identifyAgain(known: VerifiedToken): void {
    known.result = this.#identify(known.claims)
    known.version = this.#consumers.version
  }
}
