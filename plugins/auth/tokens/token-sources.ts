import { toMilliseconds } from 'raftway/plugin'
import type { JwtOptions } from '../jwt/options.ts'
import { remoteKeys } from './jwks.ts'
import type { RemoteDocument } from './remote-document.ts'
import { keyOfJwk, keyOfPem, keyOfSecret, type TokenKey } from './token-keys.ts'
import type { TokenDependencies } from './token-identity.ts'
import { SHARED_KEY_BYTES_MIN } from './bounds.ts'

/**
 * Keys, or why there are none. `unavailable`: they cannot be loaded now. `unusable`: their Secret is missing or empty.
 */
export type FoundKeys = readonly TokenKey[] | 'unavailable' | 'unusable'

/** The tokens that a source's keys apply to. */
type TokensOf = {
  /** Issuers whose tokens these keys verify. Null: any. */
  readonly issuers: readonly string[] | null
  /** Overrides the audiences of the rules. Null: those apply. */
  readonly audiences: readonly string[] | null
  /** Values that tokens must have, in their claims or their header. */
  readonly claims?: Readonly<Record<string, string>> | undefined
  /** The Consumer that all tokens of these keys belong to. */
  readonly consumer?: string | undefined
  /** The options name only the issuer, whose metadata has the URL of the keys. */
  readonly isDiscovered?: boolean
}

/** A source of keys. */
export type KeySource = TokensOf & {
  /** The keys are shared secrets, for HS algorithms. */
  readonly isShared: boolean
  readonly find: () => FoundKeys | Promise<FoundKeys>
  /** Returns keys that are newer than the given number of loads. Null if the source never changes. */
  readonly findNewer: ((loads: number) => Promise<FoundKeys>) | null
  /** The document that the keys are loaded from. Null for local keys. */
  readonly document: RemoteDocument<readonly TokenKey[]> | null
}

type KeySpec = NonNullable<JwtOptions['keys']>[number]

/** Returns the key sources of the options, in their order. */
export function keySources(
  { keys, issuers }: Pick<JwtOptions, 'keys' | 'issuers'>,
  dependencies: TokenDependencies,
): readonly KeySource[] {
  const specs: readonly KeySpec[] = keys ?? issuers?.map((issuer) => ({ issuer })) ?? []
  return specs.map((spec) => {
    const of = {
      issuers: spec.issuer === undefined ? (issuers ?? null) : [spec.issuer],
      audiences: spec.audiences ?? null,
      claims: spec.claims,
      consumer: spec.consumer,
    }
    if ('secret' in spec) return sharedSource(spec, of, dependencies)
    if (!('pem' in spec) && !('jwk' in spec)) {
      const { jwks, ca, token, cacheTtl = '10m', staleTtl = '24h' } = spec
      const { issuer = '', timeout = '5s' } = spec
      const timeoutMs = toMilliseconds(timeout)
      const times = {
        cacheMs: toMilliseconds(cacheTtl),
        staleMs: toMilliseconds(staleTtl),
        timeoutMs,
      }
      const from = { url: jwks ?? issuer, isIssuer: jwks === undefined, ca, secret: token?.secret }
      return remoteSource(remoteKeys({ ...from, ...times }, dependencies), {
        ...of,
        isDiscovered: from.isIssuer,
      })
    }
    const key = 'pem' in spec ? keyOfPem(spec.pem, spec.kid) : keyOfJwk(spec.jwk)
    const known = key === null ? [] : [key]
    return { ...of, isShared: false, find: () => known, findNewer: null, document: null }
  })
}

/** A source that loads its keys from a URL. */
export function remoteSource(
  document: RemoteDocument<readonly TokenKey[]>,
  of: TokensOf,
): KeySource {
  return {
    ...of,
    isShared: false,
    find: () => document.fresh ?? document.get().then((keys) => keys ?? 'unavailable'),
    findNewer: async (loads) => (await document.getNewer(loads)) ?? 'unavailable',
    document,
  }
}

function sharedSource(
  { secret, encoding = 'utf8', kid }: Extract<KeySpec, { secret: string }>,
  of: TokensOf,
  { secrets, warn }: TokenDependencies,
): KeySource {
  let version = -1
  let found: FoundKeys = 'unusable'
  return {
    ...of,
    isShared: true,
    find: () => {
      if (version === secrets.version) return found
      version = secrets.version
      const text = secrets.get(secret)
      const made = text === null ? null : keyOfSecret(text, encoding, kid)
      if (made?.isShort === true) {
        const cure = `a Secret of at least ${SHARED_KEY_BYTES_MIN} bytes`
        warn({ secret, cure }, 'tokens are checked with a secret that can be guessed')
      }
      found = made === null ? 'unusable' : [made.key]
      return found
    },
    findNewer: null,
    document: null,
  }
}
