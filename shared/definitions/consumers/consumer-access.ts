import { canonical } from '../../text/canonical-json.ts'
import type { ConsumerSpec } from './consumer.ts'

/** The fields that decide whether a Consumer is admitted, with which credential, and from where. The others specify what it may do then. */
const ACCESS_MEMBERS = [
  'enabled',
  'expiresAt',
  'emailVerified',
  'allow',
  'groups',
  'credentials',
] as const

/** Returns the spec with the access fields of another version of the Consumer. Canonical if both are. */
export function withAccessFrom(spec: ConsumerSpec, other: ConsumerSpec): ConsumerSpec {
  const access = Object.fromEntries(ACCESS_MEMBERS.map((member) => [member, other[member]]))
  // Fields that `other` lacks become undefined, and `canonical` omits them.
  return canonical({ ...spec, ...access }) as ConsumerSpec
}

/** The fields of a Consumer that commands change in the cluster. */
type ClusterOwned = { readonly enabled?: unknown; readonly credentials?: unknown }

/**
 * Returns a Consumer's spec as it will be stored. `enabled` and credentials stay if the new spec omits them, because Consumers are
 * disabled, and keys are created and revoked, in the cluster and not in files.
 *
 * This applies to each type of credential: a file that lists only `subjects` keeps the `keys`. An empty list removes one type,
 * `credentials: {}` removes all. Canonical if both are.
 */
export function withStoredAccess<T extends ClusterOwned>(
  spec: T,
  stored: ClusterOwned | undefined,
): T {
  if (stored === undefined && spec.enabled !== true) return spec
  // `true` is never stored. Otherwise an export would contain it, and undo the next disable when it is applied.
  const enabled = (spec.enabled ?? stored?.enabled) === false ? false : undefined
  const given = spec.credentials === undefined ? null : Object.entries(spec.credentials ?? {})
  const credentials =
    stored?.credentials === undefined || given?.length === 0
      ? spec.credentials
      : { ...stored.credentials, ...Object.fromEntries(given ?? []) }
  return canonical({ ...spec, enabled, credentials }) as T
}

/** How long a credential works, regardless of the state of its Consumer. */
export type CredentialTerm = {
  /** Its path in the definition. */
  readonly path: string
  /** The same for all versions of the credential, even under another name. */
  readonly secret: string
  /** Milliseconds since 1970. 0 for a disabled key, Infinity without an expiry. */
  readonly endMs: number
}

/** Lists all credentials of a Consumer. Open its HMAC secrets first: sealing one twice gives different texts. */
export function credentialTerms({ credentials = {} }: ConsumerSpec): readonly CredentialTerm[] {
  const { keys = [], basic = [], hmac = [], certificates = [], subjects = [] } = credentials
  const term = (type: string, at: number, secret: unknown, endMs = Infinity): CredentialTerm => ({
    path: `spec.credentials.${type}.${at}`,
    secret: JSON.stringify([type, secret]),
    endMs,
  })
  return [
    ...keys.map((key, at) => term('keys', at, key.hash, key.enabled === false ? 0 : expiryMs(key))),
    ...basic.map(({ hash }, at) => term('basic', at, hash)),
    ...hmac.map(({ secret }, at) => term('hmac', at, secret)),
    ...certificates.map(({ fingerprint }, at) => term('certificates', at, fingerprint)),
    ...subjects.map(({ subject, issuer }, at) => term('subjects', at, [subject, issuer])),
  ]
}

/** Identifies a credential of a Consumer. An empty object means the Consumer itself, which a token may reference. */
export type CredentialName = {
  readonly key?: string
  readonly username?: string
  readonly keyId?: string
  readonly certificate?: string
  readonly subject?: string
}

/**
 * Lists the credentials that `after` admits and `before` did not, or that last longer or reach more APIs now. Null: the Consumer does not
 * exist.
 */
export function regainedCredentials(
  before: ConsumerSpec | null,
  after: ConsumerSpec | null,
  nowMs: number,
): readonly CredentialName[] {
  const known = new Map(listEntries(before).map((entry) => [entry.proof, entry]))
  return listEntries(after)
    .filter(({ proof, endMs, apis }) => {
      const old = known.get(proof)
      const isWider =
        old?.apis !== undefined && apis?.every((api) => old.apis?.includes(api)) !== true
      return endMs > Math.max(nowMs, isWider ? 0 : (old?.endMs ?? 0))
    })
    .map(({ name }) => name)
}

/**
 * Lists the credentials that `before` admitted and `after` does not. If the whole Consumer is refused, the list contains only the Consumer.
 */
export function lostCredentials(
  before: ConsumerSpec | null,
  after: ConsumerSpec | null,
  nowMs: number,
): readonly CredentialName[] {
  const openBy = (spec: ConsumerSpec | null): readonly CredentialName[] =>
    listEntries(spec).flatMap(({ name, endMs }) => (endMs > nowMs ? [name] : []))
  const open = new Set(openBy(after).map((name) => JSON.stringify(name)))
  const lost = openBy(before).filter((name) => !open.has(JSON.stringify(name)))
  const whole = lost.find((name) => Object.keys(name).length === 0)
  return whole === undefined ? lost : [whole]
}

/** One valid credential. `proof` is what the caller must present, and from where. `endMs` is its expiry in milliseconds since 1970. */
type Entry = {
  readonly name: CredentialName
  readonly proof: string
  readonly endMs: number
  readonly apis?: readonly string[] | undefined
}

function listEntries(spec: ConsumerSpec | null): readonly Entry[] {
  if (spec === null || spec.enabled === false) return []
  const { credentials = {}, emailVerified = false, allow = null } = spec
  const consumerEndMs = expiryMs(spec)
  const entry = (name: CredentialName, proof: unknown, endMs = Infinity): Entry => ({
    name,
    proof: JSON.stringify([name, proof, emailVerified, allow]),
    endMs: Math.min(consumerEndMs, endMs),
  })
  const { keys = [], basic = [], hmac = [], certificates = [], subjects = [] } = credentials
  return [
    entry({}, null),
    ...keys.flatMap((key) =>
      key.enabled === false
        ? []
        : [{ ...entry({ key: key.name }, key.hash, expiryMs(key)), apis: key.apis }],
    ),
    ...basic.map(({ username, hash }) => entry({ username }, hash)),
    ...hmac.map(({ keyId, secret }) => entry({ keyId }, secret)),
    ...certificates.map(({ fingerprint }) => entry({ certificate: fingerprint }, null)),
    ...subjects.map(({ subject, issuer }) => entry({ subject }, issuer)),
  ]
}

function expiryMs({ expiresAt }: { readonly expiresAt?: string | undefined }): number {
  return expiresAt === undefined ? Infinity : Date.parse(expiresAt)
}
