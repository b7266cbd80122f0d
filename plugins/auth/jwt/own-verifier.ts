import type { Claims, Consumer } from 'raftway/callers'
import { Identity } from 'raftway/plugin'
import { withReason, type PluginServices, type Reply } from 'raftway/plugin'
import { insufficientScope, TOKEN_REPLIES } from '../tokens/bearer.ts'
import {
  computeBinding,
  findOwnIssuers,
  KEY_CLAIM,
  listTokenPlans,
  type OwnIssuer,
  type OwnIssuers,
} from '../tokens/own-tokens.ts'
import { readToken } from '../tokens/read-token.ts'
import { keyOfJwk } from '../tokens/token-keys.ts'
import type { KeySource } from '../tokens/token-sources.ts'

/** What the verifier reads in a worker. */
export type OwnDependencies = Pick<
  PluginServices,
  'consumers' | 'current' | 'epochMs' | 'findService'
>

/** Marks the claims of a token that a key of this cluster has verified, with the id of that key. A token cannot contain a symbol. */
const SIGNED_BY = Symbol('signed by')

type OwnClaims = Claims & { readonly [SIGNED_BY]?: string }

/** The keys that may verify a token, and what to add to its claims if they do. */
export type TokenSources = { readonly sources: readonly KeySource[]; readonly marks?: OwnClaims }

const revoked = (reason: string): Reply => withReason(TOKEN_REPLIES.revoked, reason)
const KEY_GONE = revoked(
  'the API key of the token was revoked or disabled, or its Consumer is not in this gateway group',
)
const SIGNER_GONE = revoked('the signing key of the token was withdrawn')
const ISSUER_GONE = revoked('the issuer of the token was removed from this cluster')
const OTHER_GROUP = revoked('the Consumer of the token is not valid in the groups of the issuer')
const NO_PLAN = withReason(
  insufficientScope([]),
  'the Consumer has no Plan that is in the scope of the token, and whose `access` names the API of the issuer',
)
const NOT_LISTED = withReason(
  TOKEN_REPLIES.invalid,
  'the token is from an oauth-server of this cluster whose issuer is not in `issuers`',
)
const UNKNOWN_ISSUER = withReason(
  TOKEN_REPLIES.invalid,
  'the token is from an oauth-server that this cluster does not have, so its revocation cannot be checked: to accept it anyway, set `jwks` in `keys`',
)

/** Verifies the tokens of the plugin `oauth-server` from the config alone, and ends them with their API keys. */
export class OwnVerifier {
  readonly #dependencies: OwnDependencies
  readonly #issuers: OwnIssuers | null
  readonly #all: TokenSources
  readonly #discovers: boolean
  readonly #sources = new WeakMap<OwnIssuer, readonly KeySource[]>()
  /** When the API key expires, and the version of the issuers at the last check. */
  readonly #states = new WeakMap<Identity, { untilMs: number; version: number }>()

  constructor(sources: readonly KeySource[], dependencies: OwnDependencies) {
    this.#dependencies = dependencies
    this.#issuers = findOwnIssuers(dependencies)
    this.#all = { sources }
    this.#discovers = sources.some(({ isDiscovered }) => isDiscovered)
  }

  /** Cached tokens are invalid when it changes. */
  get version(): number {
    return this.#issuers?.version ?? 0
  }

  /** Only the cluster's keys verify a token of its issuers, whichever keys the options have. */
  selectSources(token: string): TokenSources | Reply {
    if (this.#issuers?.isEmpty !== false && !this.#discovers) return this.#all
    const { issuer: url = null, kid = null, claims = {} } = readToken(token) ?? {}
    if (url === null) return this.#all
    const listed = this.#all.sources.filter(({ issuers }) => issuers?.includes(url))
    const issuer = this.#issuers?.find(url) ?? null
    if (issuer === null) {
      const wouldFetch = listed.some(({ isDiscovered }) => isDiscovered)
      return wouldFetch && KEY_CLAIM in claims ? UNKNOWN_ISSUER : this.#all
    }
    if (listed.length === 0) return NOT_LISTED
    if (issuer.keys.length === 0) return ISSUER_GONE
    let sources = this.#sources.get(issuer)
    if (sources === undefined) {
      const keys = issuer.keys.flatMap(({ jwk }) => keyOfJwk(jwk) ?? [])
      const local = { isShared: false, find: () => keys, findNewer: null, document: null }
      sources = listed.map((source) => ({ ...source, ...local, consumer: undefined }))
      this.#sources.set(issuer, sources)
    }
    return { sources, marks: { [SIGNED_BY]: kid ?? '' } }
  }

  /** Returns the caller of a token of this cluster, who also gets `plans`. Null: it is another issuer's token. */
  readonly identify = (claims: OwnClaims, plans: readonly string[]): Identity | Reply | null => {
    if (claims[SIGNED_BY] === undefined) return null
    const issuer = this.#issuers?.find(String(claims['iss']))
    if (!issuer?.keys.some(({ jwk }) => jwk['kid'] === claims[SIGNED_BY])) return SIGNER_GONE
    const { keys = [], createdRevision = 0 } =
      this.#dependencies.consumers.keysOf(String(claims['sub'])) ?? {}
    const { jti } = claims
    const key = keys.find(
      ({ hash }) => computeBinding(issuer, { jti, hash, createdRevision }) === claims[KEY_CLAIM],
    )
    if (!key?.isEnabled || key.identity.consumer === null) return KEY_GONE
    const { consumer, credential, createdAtMs, apis, validity } = key.identity
    if (!this.#isValidIn(issuer.groups, consumer)) return OTHER_GROUP
    const scopes = String(claims['scope']).split(' ')
    const held = listTokenPlans(key, issuer.api, this.#dependencies).flatMap(({ plan, scope }) =>
      scopes.includes(scope) ? plan : [],
    )
    if (held.length === 0) return NO_PLAN
    const identity = new Identity({
      consumer,
      credential,
      createdAtMs,
      claims,
      plans,
      key: key.hash,
      apis: apis ?? undefined,
      grantingPlans: [...held, ...plans],
      validity: (own) => (this.identify(claims, plans) instanceof Identity ? validity(own) : 0),
    })
    this.#states.set(identity, { untilMs: key.expiresAtMs, version: this.version })
    return identity
  }

  /** Whether a token of this cluster has ended without a change of its Consumer. */
  hasEnded(identity: Identity): boolean {
    const state = this.#states.get(identity)
    if (state === undefined) return false
    if (state.version !== this.version) state.untilMs = identity.validity(identity)
    state.version = this.version
    return state.untilMs <= this.#dependencies.epochMs()
  }

  /** Whether the `groups` of a Consumer include one of these. */
  #isValidIn(groups: readonly string[], { spec: { groups: allowed = ['*'] } }: Consumer): boolean {
    return allowed.some((group) => group === '*' || groups.includes('*') || groups.includes(group))
  }
}
