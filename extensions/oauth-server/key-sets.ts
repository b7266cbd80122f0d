// The life of a signing key: published as the next one, signing after one rotation, retired after another, and dropped a week later.
import { generateKeyPairSync, randomBytes } from 'node:crypto'
import type { Specs } from '#shared/registry/kind-spec.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { ALL_GROUPS, DEFAULT_GROUP } from '#shared/base/groups.ts'
import { listServerRoutes } from './manifest.ts'

export type KeySet = Specs['SigningKeySet']

/** What new keys depend on. `seal` gets the path of the key in its definition. */
export type KeyContext = {
  readonly nowMs: number
  readonly clusterId: string
  readonly seal: (path: string, pem: string) => KeySet['privateKeys'][string]
}

/** How long a key of `oauth-server` signs. @limit Authentication */
const SIGNING_KEY_ROTATION_MS = 30 * 86_400_000
/** How long a retired key of `oauth-server` stays published, for its tokens and for gateways that miss the rotation. @limit Authentication */
const RETIRED_KEY_MS = 7 * 86_400_000

/** Returns the issuer of an API, the path of its options, and the groups that serve it. Null if it has none. */
export function findIssuer(api: DefinitionInput | undefined) {
  if (api?.kind !== 'Api') return null
  const [first] = listServerRoutes(api.spec)
  const groups = (api.spec.groups ?? [DEFAULT_GROUP]).toSorted()
  return first === undefined ? null : { issuer: first.options.issuer, groups, place: first.place }
}

/** Returns a set with a signing key and the next one. No earlier token is valid with it. */
export function createKeySet(
  { issuer, groups }: Pick<KeySet, 'issuer' | 'groups'>,
  context: KeyContext,
): KeySet {
  const [next, signing] = [createKey(context), createKey(context)]
  return {
    issuer,
    groups,
    salt: randomBytes(32).toString('base64url'),
    keys: [{ jwk: next.jwk }, { jwk: signing.jwk }],
    signingKey: signing.kid,
    privateKeys: { [next.kid]: next.secret, [signing.kid]: signing.secret },
    createdAtMs: context.nowMs,
    clusterId: context.clusterId,
  }
}

/** Signs with the next key, which verifiers already have, and publishes a new next one. */
export function rotateKeys(set: KeySet, context: KeyContext): KeySet {
  const { [set.signingKey]: _retired, ...kept } = set.privateKeys
  const next = createKey(context)
  const keys = set.keys.map((key) =>
    key.jwk['kid'] === set.signingKey ? { ...key, retiredAtMs: context.nowMs } : key,
  )
  return {
    ...set,
    keys: [{ jwk: next.jwk }, ...keys],
    signingKey: Object.keys(kept)[0] ?? '',
    privateKeys: { ...kept, [next.kid]: next.secret },
    rotatedAtMs: context.nowMs,
  }
}

/** Returns the set after the change that is due, or the same object. */
export function maintainKeys(set: KeySet, context: KeyContext): KeySet {
  const { nowMs, clusterId } = context
  // A backup may contain keys that were revoked after it was saved.
  if (set.clusterId !== clusterId) return createKeySet(set, context)
  if ((set.rotatedAtMs ?? set.createdAtMs) + SIGNING_KEY_ROTATION_MS <= nowMs)
    return rotateKeys(set, context)
  const keys = set.keys.filter(({ retiredAtMs = Infinity }) => retiredAtMs + RETIRED_KEY_MS > nowMs)
  return keys.length === set.keys.length ? set : { ...set, keys }
}

/** Returns the part of a set that all gateways receive. */
export function toIssuerSpec({ issuer, groups, salt, keys }: KeySet): Specs['TokenIssuer'] {
  return { issuer, groups, salt, keys }
}

/** Returns keys for one run of `raftway test`. Every group gets the private ones, so that `as` can sign a token. */
export function createTestKeys(
  definitions: readonly DefinitionInput[],
): readonly DefinitionInput[] {
  return definitions.flatMap((api): readonly DefinitionInput[] => {
    const found = findIssuer(api)
    if (found === null) return []
    const set = createKeySet(found, { nowMs: 0, clusterId: '', seal: (_path, pem) => pem })
    return [
      { kind: 'SigningKeySet', name: api.name, spec: { ...set, groups: [ALL_GROUPS] } },
      { kind: 'TokenIssuer', name: api.name, spec: toIssuerSpec(set) },
    ]
  })
}

function createKey({ seal }: KeyContext) {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const { x = '', y = '' } = publicKey.export({ format: 'jwk' })
  const kid = `k${randomBytes(8).toString('hex')}`
  const pem = privateKey.export({ format: 'pem', type: 'pkcs8' })
  const jwk = { kty: 'EC', crv: 'P-256', x, y, kid, use: 'sig', alg: 'ES256' }
  return { kid, jwk, secret: seal(`spec.privateKeys.${kid}`, pem) }
}
