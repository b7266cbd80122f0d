// What an operator has restricted in the keys of a developer also applies to their later keys. Pure functions.
import { momentText, type ConsumerKey } from '#control-plane/access/consumer-credentials.ts'
import { nameSchema } from '#shared/schemas/common.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { METADATA_CHARS_MAX } from '#shared/base/bounds.ts'
import { Refusal } from './portals.ts'

/** Metadata: the APIs of new keys, once the key with that restriction is gone. `-`: none. */
const KEY_APIS = 'portal.keyApis'
/** Metadata: the latest expiry of new keys. */
const KEYS_UNTIL = 'portal.keysUntil'
/** Metadata: the expiries that the portal has set itself. Any other comes from an operator. */
const OWN_EXPIRIES = 'portal.expiries'

/** The limits for a new key. `apis` is null for all. `untilMs` is in milliseconds since 1970, or Infinity. */
type Restrictions = { readonly apis: readonly string[] | null; readonly untilMs: number }

/**
 * Completes a developer's change of keys: restricts a key that `after` adds, and records the restrictions of those that it removes.
 * `old` is the key that the new one succeeds. Throws a Refusal if the restrictions allow no new key.
 */
export function withRestrictionsKept(
  before: ConsumerSpec,
  after: ConsumerSpec,
  { old, nowMs }: { readonly old?: ConsumerKey | undefined; readonly nowMs: number },
): ConsumerSpec {
  const general = collectRestrictions(before, nowMs)
  const forNewKey =
    old !== undefined && isValid(old, nowMs)
      ? { apis: old.apis ?? null, untilMs: Math.min(general.untilMs, imposedExpiryMs(before, old)) }
      : general
  const earlier = new Map(keysOf(before).map((key) => [key.hash, key]))
  const keys = keysOf(after).map((key) =>
    earlier.has(key.hash) ? key : restrictKey(key, forNewKey, nowMs),
  )
  const hasOwnExpiry = (key: ConsumerKey): boolean => {
    // A deadline of one key is not in the metadata, so its successors carry it.
    if (earlier.get(key.hash)?.expiresAt !== key.expiresAt)
      return forNewKey.untilMs === general.untilMs
    // An operator's rotation leaves an expired key beside an unrestricted one.
    const isObsolete = general.untilMs === Infinity && expiryMs(key) <= nowMs
    return isObsolete || imposedExpiryMs(before, key) === Infinity
  }
  const own = keys.filter((key) => key.expiresAt !== undefined && hasOwnExpiry(key))
  const next = keys.length === 0 ? after : { ...after, credentials: { ...after.credentials, keys } }
  const { [OWN_EXPIRIES]: _own, ...metadata } = next.metadata ?? {}
  if (own.length > 0) metadata[OWN_EXPIRIES] = own.map(expiryMark).join(' ')
  if (general.untilMs !== Infinity) metadata[KEYS_UNTIL] = momentText(general.untilMs)
  if (
    general.apis !== null &&
    general.apis.length !== collectRestrictions(next, nowMs).apis?.length
  )
    metadata[KEY_APIS] = formatApis(general.apis)
  return { ...next, metadata }
}

/** The keys of a Consumer. */
export function keysOf({ credentials }: ConsumerSpec): readonly ConsumerKey[] {
  return credentials?.keys ?? []
}

/** Whether a key or a Consumer is enabled, and has not expired. */
export function isValid(
  subject: Pick<ConsumerSpec, 'enabled' | 'expiresAt'>,
  nowMs: number,
): boolean {
  return subject.enabled !== false && expiryMs(subject) > nowMs
}

/**
 * A new key gets only the APIs that all keys allow, and a disabled key allows none. It ends with the last key whose expiry an operator
 * has set, unless they have left a valid key without one.
 */
function collectRestrictions(spec: ConsumerSpec, nowMs: number): Restrictions {
  const keys = keysOf(spec)
  const { [KEY_APIS]: recordedApis, [KEYS_UNTIL]: recordedEnd } = spec.metadata ?? {}
  const lists = [
    recordedApis?.split(' ').filter((name) => nameSchema.safeParse(name).success),
    ...keys.map((key) => (key.enabled === false ? [] : key.apis)),
  ].filter((list) => list !== undefined)
  const apis = lists[0]?.filter((api) => lists.every((list) => list.includes(api))) ?? null
  const ends = keys
    .filter((key) => isValid(key, nowMs) || imposedExpiryMs(spec, key) !== Infinity)
    .map((key) => imposedExpiryMs(spec, key))
  const untilMs = Math.min(
    ends.length === 0 ? Infinity : Math.max(...ends),
    recordedEnd === undefined ? Infinity : Date.parse(recordedEnd) || 0,
  )
  return { apis: apis && [...new Set(apis)], untilMs }
}

function restrictKey(
  key: ConsumerKey,
  { apis, untilMs }: Restrictions,
  nowMs: number,
): ConsumerKey {
  if (apis?.length === 0 || untilMs <= nowMs)
    throw new Refusal(
      403,
      'An operator has disabled or restricted your keys, so you cannot get a new one. Contact the operators of this portal.',
    )
  return {
    ...key,
    ...(apis !== null && { apis: [...apis] }),
    ...(untilMs < expiryMs(key) && { expiresAt: momentText(untilMs) }),
  }
}

/** The expiry of a key if an operator has set it, or else Infinity. */
function imposedExpiryMs({ metadata }: ConsumerSpec, key: ConsumerKey): number {
  return metadata?.[OWN_EXPIRIES]?.split(' ').includes(expiryMark(key)) ? Infinity : expiryMs(key)
}

/** Short enough that those of all keys fit into one value. */
function expiryMark(key: ConsumerKey): string {
  return expiryMs(key).toString(36)
}

function expiryMs({ expiresAt }: Pick<ConsumerSpec, 'expiresAt'>): number {
  return expiresAt === undefined ? Infinity : Date.parse(expiresAt)
}

/** Omits the names that do not fit, which only restricts more. */
function formatApis(apis: readonly string[]): string {
  const text = `${apis.join(' ')} `.slice(0, METADATA_CHARS_MAX)
  return text.slice(0, text.lastIndexOf(' ')) || '-'
}
