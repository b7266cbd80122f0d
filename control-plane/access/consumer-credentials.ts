import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { CREDENTIALS_PER_CONSUMER_MAX, NAME_CHARS_MAX } from '#shared/base/bounds.ts'

type Credentials = NonNullable<ConsumerSpec['credentials']>
export type ConsumerKey = NonNullable<Credentials['keys']>[number]
type BasicCredential = NonNullable<Credentials['basic']>[number]
type HmacCredential = NonNullable<Credentials['hmac']>[number]

/** A key to add. If `name` is null, the first free name is used. */
export type NewKey = Omit<ConsumerKey, 'name'> & { readonly name: string | null }

/** Returns the Consumer's spec with the key added, and the key. Throws CREDENTIAL_EXISTS. */
export function withKey(
  spec: ConsumerSpec,
  key: NewKey,
  nowMs: number,
): { readonly spec: ConsumerSpec; readonly key: ConsumerKey } {
  const current = keysOf(spec)
  const name = key.name ?? freeName('key', current)
  if (current.some((each) => each.name === name)) throw exists(`a key named ${name}`)
  const added = { ...key, name }
  const keys = [...withRoom(current, nowMs), added]
  return { spec: withCredentials(spec, { keys }), key: added }
}

/** The new key, and the old key with its expiry. */
export type RotationResult = {
  readonly spec: ConsumerSpec
  readonly key: ConsumerKey
  readonly previous: ConsumerKey
}

/**
 * Replaces a key with one for the same APIs. The old key stays valid until `untilMs`, or until its own expiry if that is earlier. Throws
 * CREDENTIAL_NOT_FOUND or CREDENTIAL_EXISTS.
 */
export function withRotatedKey(
  spec: ConsumerSpec,
  rotation: {
    readonly name: string
    readonly key: NewKey
    readonly untilMs: number
    readonly nowMs: number
  },
): RotationResult {
  const old = findKey(spec, rotation.name)
  const endMs = old.expiresAt === undefined ? Infinity : Date.parse(old.expiresAt)
  const previous =
    endMs <= rotation.untilMs ? old : { ...old, expiresAt: momentText(rotation.untilMs) }
  const keys = keysOf(spec).map((each) => (each === old ? previous : each))
  const name = rotation.key.name ?? freeName(old.name.replace(/-\d{1,6}$/, ''), keys)
  const key = { ...rotation.key, name, ...(old.apis && { apis: old.apis }) }
  const added = withKey(withCredentials(spec, { keys }), key, rotation.nowMs)
  return { ...added, previous }
}

/** Returns the Consumer's spec without the key. Throws CREDENTIAL_NOT_FOUND. */
export function withoutKey(spec: ConsumerSpec, name: string): ConsumerSpec {
  const revoked = findKey(spec, name)
  return withCredentials(spec, { keys: keysOf(spec).filter((each) => each !== revoked) })
}

/** Returns the Consumer's spec with this username and password hash. Replaces an earlier password of the username. */
export function withPassword(spec: ConsumerSpec, basic: BasicCredential): ConsumerSpec {
  const others = (spec.credentials?.basic ?? []).filter(
    ({ username }) => username !== basic.username,
  )
  return withCredentials(spec, { basic: [...others, basic] })
}

/** Returns the Consumer's spec without the username. Throws CREDENTIAL_NOT_FOUND. */
export function withoutPassword(spec: ConsumerSpec, username: string): ConsumerSpec {
  const current = spec.credentials?.basic ?? []
  const basic = current.filter((each) => each.username !== username)
  if (basic.length === current.length) throw notFound(`username ${username}`)
  return withCredentials(spec, { basic })
}

/** Returns the Consumer's spec with one more HMAC secret. Throws CREDENTIAL_EXISTS. */
export function withHmac(spec: ConsumerSpec, hmac: HmacCredential): ConsumerSpec {
  const current = spec.credentials?.hmac ?? []
  if (current.some(({ keyId }) => keyId === hmac.keyId)) throw exists(`the keyId ${hmac.keyId}`)
  return withCredentials(spec, { hmac: [...current, hmac] })
}

/**
 * Returns the Consumer's spec without an HMAC secret. Throws CREDENTIAL_NOT_FOUND. A sealed secret is bound to its
 * path. Secrets after the removed one move up, so `reopen` decrypts them with their old path.
 */
export function withoutHmac(
  spec: ConsumerSpec,
  keyId: string,
  reopen: (hmac: HmacCredential, path: string) => HmacCredential,
): ConsumerSpec {
  const current = spec.credentials?.hmac ?? []
  const gone = current.findIndex((each) => each.keyId === keyId)
  if (gone === -1) throw notFound(`keyId ${keyId}`)
  const hmac = current.flatMap((each, at) => {
    if (at === gone) return []
    return at < gone ? [each] : [reopen(each, `spec.credentials.hmac.${at}.secret`)]
  })
  return withCredentials(spec, { hmac })
}

/** A time in the format of definitions: ISO 8601. */
export function momentText(ms: number): string {
  return new Date(ms).toISOString()
}

function keysOf(spec: ConsumerSpec): readonly ConsumerKey[] {
  return spec.credentials?.keys ?? []
}

function findKey(spec: ConsumerSpec, name: string): ConsumerKey {
  const found = keysOf(spec).find((each) => each.name === name)
  if (found === undefined) throw notFound(`key named ${name}`)
  return found
}

/** Drops expired keys, but only when the list is full. */
function withRoom(keys: readonly ConsumerKey[], nowMs: number): readonly ConsumerKey[] {
  if (keys.length < CREDENTIALS_PER_CONSUMER_MAX) return keys
  return keys.filter(({ expiresAt }) => expiresAt === undefined || Date.parse(expiresAt) > nowMs)
}

/** Returns `BASE-N` with the lowest free number. */
function freeName(base: string, keys: readonly ConsumerKey[]): string {
  const taken = new Set(keys.map(({ name }) => name))
  for (let number = 1; ; number++) {
    const ending = `-${number}`
    const name = base.slice(0, NAME_CHARS_MAX - ending.length) + ending
    if (!taken.has(name)) return name
  }
}

/** Omits empty lists. */
function withCredentials(spec: ConsumerSpec, changed: Credentials): ConsumerSpec {
  const lists = Object.entries({ ...spec.credentials, ...changed })
  const kept = lists.filter(([, list]) => list !== undefined && list.length > 0)
  const { credentials: _credentials, ...rest } = spec
  return kept.length === 0 ? rest : { ...rest, credentials: Object.fromEntries(kept) }
}

function exists(what: string): RaftwayError {
  return new RaftwayError('CREDENTIAL_EXISTS', `The Consumer already has ${what}.`)
}

function notFound(what: string): RaftwayError {
  return new RaftwayError('CREDENTIAL_NOT_FOUND', `The Consumer has no ${what}.`)
}
