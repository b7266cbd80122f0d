// The rules for the account of a developer. Pure functions: each change returns the next Consumer, or throws a Refusal.
import { hash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import {
  momentText,
  withKey,
  withoutKey,
  withRotatedKey,
  type ConsumerKey,
  type NewKey,
} from '#control-plane/access/consumer-credentials.ts'
import { nameSchema } from '#shared/schemas/common.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { MANAGED_BY_LABEL } from '#shared/definitions/managed-by.ts'
import { METADATA_CHARS_MAX } from '#shared/base/bounds.ts'
import { toMilliseconds } from '#shared/text/duration.ts'
import type { Account } from '../contracts.ts'
import { KEY_DEFAULTS, listOffers, type Offer } from '../settings.ts'
import { PENDING_LABEL, PORTAL_LABEL, Refusal, SITE_LABEL, type Portal } from './portals.ts'
import { isValid, keysOf, withRestrictionsKept } from './restrictions.ts'

/** The parts of a Consumer that a portal changes. */
export type Developer = {
  /** Omitted: it keeps its team. */
  readonly team?: string | undefined
  readonly labels?: Readonly<Record<string, string>> | undefined
  readonly spec: ConsumerSpec
}

/** The names of the metadata that a portal keeps. `warned` lists the keys whose expiry needs no mail, by their last characters. */
export const METADATA = {
  email: 'email',
  note: 'note',
  createdAt: 'portal.createdAt',
  requestedAt: 'portal.requestedAt',
  terms: 'portal.terms',
  warned: 'portal.warned',
} as const

/** The metadata that a deletion removes: those above, and those from the form of API Umbrella. */
const PERSONAL = new Set([...Object.values(METADATA), 'firstName', 'lastName', 'website', 'source'])
/** Metadata of a deleted account: a hash of its address. */
const DELETED = 'portal.deleted'

/** An account without a Plan. It must not get a key: a Consumer without Plans may call every API. */
export function newDeveloper(portal: Portal, email: string, nowMs: number): Developer {
  const labels = {
    [MANAGED_BY_LABEL]: 'portal',
    [PORTAL_LABEL]: portal.name,
    [SITE_LABEL]: portal.site,
  }
  const metadata = { [METADATA.email]: email, [METADATA.createdAt]: momentText(nowMs) }
  return { labels, spec: { description: email, emailVerified: true, metadata } }
}

/** A Consumer without a Plan would reach every group that accepts its team. Its address must stay in the groups of the portal. */
export function withPortalGroups(portal: Portal, developer: Developer): Developer {
  const { groups = portal.groups, plans = [] } = developer.spec
  if (plans.length > 0 || groups === undefined) return developer
  return { ...developer, spec: { ...developer.spec, groups: [...groups] } }
}

/** Undoes `withPortalGroups`. Groups that an operator has chosen stay. */
export function withoutPortalGroups<T extends Developer>(portal: Portal | null, developer: T): T {
  const { groups, ...spec } = developer.spec
  const isOfPortal = (spec.plans ?? []).length === 0 && groups?.join() === portal?.groups?.join()
  return isOfPortal ? { ...developer, spec } : developer
}

/**
 * What remains of a deleted account: everything that an operator has set, without credentials and personal data. Null if there is
 * nothing of the sort.
 */
export function stripAccount(
  portal: Portal,
  developer: Developer,
  nowMs: number,
): Developer | null {
  const { credentials: _credentials, description: _description, plans, ...rest } = developer.spec
  const { metadata: all = {}, ...settings } = withRestrictionsKept(developer.spec, rest, { nowMs })
  const metadata = Object.fromEntries(Object.entries(all).filter(([name]) => !PERSONAL.has(name)))
  const { labels = {} } = withDecision(developer, null)
  const spec = { ...settings, ...(!toAccount(portal, developer, nowMs).mayChoosePlan && { plans }) }
  // The values differ after a rename of the portal.
  const own = newDeveloper(portal, '', nowMs).labels
  if (
    isDeepStrictEqual([{ ...labels, ...own }, spec, metadata], [own, { emailVerified: true }, {}])
  )
    return null
  const deleted = hash('sha256', emailOf(developer))
  return { labels, spec: { ...spec, metadata: { ...metadata, [DELETED]: deleted } } }
}

/** Continues a deleted account, and returns any other unchanged. Throws a Refusal if it had another spelling of the address. */
export function withAddress<T extends Developer>(developer: T, email: string, nowMs: number): T {
  const { [DELETED]: deleted, ...kept } = developer.spec.metadata ?? {}
  if (deleted === undefined) return developer
  if (deleted !== hash('sha256', email))
    throw new Refusal(
      403,
      'This mailbox had an account with another spelling of its address. Use that one.',
    )
  const metadata = { ...kept, [METADATA.email]: email, [METADATA.createdAt]: momentText(nowMs) }
  return { ...developer, spec: { ...developer.spec, description: email, metadata } }
}

/** What the developer may see of their Consumer. */
export function toAccount(
  portal: Portal,
  developer: Developer & { readonly revision?: number },
  nowMs: number,
): Omit<Account, 'clientId' | 'missingPlans'> {
  const { labels, spec, revision = 0 } = developer
  const { plans = [] } = spec
  const offered = listOffers(portal.options).filter(({ access }) => access !== 'hidden')
  return {
    email: emailOf(developer),
    revision,
    plans,
    pending: labels?.[PENDING_LABEL] ?? null,
    mayChoosePlan: plans.every((plan) => offered.some(({ name }) => name === plan)),
    isSuspended: !isValid(spec, nowMs),
    keys: keysOf(developer.spec).map((key) => {
      const { name, lastFour = null, createdAt = null, expiresAt = null } = key
      return { name, lastFour, createdAt, expiresAt, isValid: isValid(key, nowMs) }
    }),
  }
}

export function emailOf({ spec }: Developer): string {
  return spec.metadata?.[METADATA.email] ?? ''
}

/** Finds a Plan that visitors may choose. */
export function findOffer(portal: Portal, plan: string): Offer {
  const offer = listOffers(portal.options).find(
    ({ name, access }) => name === plan && access !== 'hidden',
  )
  if (offer === undefined) throw new Refusal(404, 'This plan is not offered. Choose another one.')
  return offer
}

/** Assigns an open Plan, or requests one that needs approval. Either replaces an earlier request. */
export function withChoice(developer: Developer, offer: Offer, nowMs: number): Developer {
  const at = momentText(nowMs)
  const terms =
    offer.terms && `${offer.name} sha256:${hash('sha256', offer.terms).slice(0, 16)} ${at}`
  const next = withMetadata(developer, terms ? { [METADATA.terms]: terms } : {})
  if (offer.access === 'open' || developer.spec.plans?.includes(offer.name))
    return withDecision(next, offer.name)
  return withMetadata(
    { ...next, labels: { ...next.labels, [PENDING_LABEL]: offer.name } },
    { [METADATA.requestedAt]: at },
  )
}

/** Ends the pending request. `plan` replaces the developer's Plans, and null keeps them. */
export function withDecision(
  { labels: all = {}, spec }: Developer,
  plan: string | null,
): Developer {
  const { [PENDING_LABEL]: _pending, ...labels } = all
  return { labels, spec: plan === null ? spec : { ...spec, plans: [plan] } }
}

/** Adds the values that are not empty. They may come from visitors, and may be sent in headers or printed on a terminal. */
export function withMetadata(
  developer: Developer,
  values: Readonly<Record<string, string>>,
): Developer {
  const added = Object.entries(values)
    .map(([name, value]) => [
      name,
      value
        .replaceAll(/[\p{Cc}\p{Cf}\s]+/gu, ' ')
        .trim()
        .slice(0, METADATA_CHARS_MAX)
        .toWellFormed(),
    ])
    .filter(([, value]) => value !== '')
  return {
    ...developer,
    spec: {
      ...developer.spec,
      metadata: { ...developer.spec.metadata, ...Object.fromEntries(added) },
    },
  }
}

/** A change of keys. `name` is that of the old key, or for `create-key` that of the new one. */
export type KeyChange = {
  readonly type: 'create-key' | 'rotate-key' | 'replace-key' | 'revoke-key'
  readonly name: string
  readonly key: NewKey
  readonly nowMs: number
}

/** Changes the keys of a developer. A new key keeps the restrictions that an operator has put on earlier ones. */
export function withKeyChange(portal: Portal, developer: Developer, change: KeyChange): Developer {
  const { type, name, nowMs } = change
  const old = keysOf(developer.spec).find((key) => type !== 'create-key' && key.name === name)
  const next = changeKeys(portal, developer, change)
  return { ...next, spec: withRestrictionsKept(developer.spec, next.spec, { old, nowMs }) }
}

function changeKeys(
  portal: Portal,
  developer: Developer,
  { type, name, key, nowMs }: KeyChange,
): Developer {
  const { max = KEY_DEFAULTS.max, gracePeriod = KEY_DEFAULTS.gracePeriod } =
    portal.options.keys ?? {}
  const { spec } = developer
  const old = keysOf(developer.spec).find((each) => each.name === name)
  if (type !== 'create-key' && old === undefined)
    throw new Refusal(404, 'This key no longer exists.')
  if (type === 'revoke-key') return { ...developer, spec: withoutKey(spec, name) }
  if (!spec.plans?.length) throw new Refusal(403, 'You need a plan before you can create a key.')
  const others = keysOf(developer.spec).filter((each) => each !== old && isValid(each, nowMs))
  const addsKey = type === 'create-key' || old === undefined || !isValid(old, nowMs)
  // Rotated keys need room during their grace period. A lost key can always be replaced.
  if (others.length >= (addsKey ? max : type === 'rotate-key' ? 2 * max - 1 : Infinity))
    throw new Refusal(409, `You can have ${max} ${max === 1 ? 'key' : 'keys'}. Revoke one first.`)
  if (type === 'create-key' || old === undefined) {
    if (old !== undefined) throw new Refusal(409, 'You already have a key with this name.')
    if (name !== '' && !nameSchema.safeParse(name).success)
      throw new Refusal(
        400,
        'The name of a key may have up to 63 lower-case letters, digits, dots and hyphens.',
      )
    return { ...developer, spec: withKey(spec, { ...key, name: name || null }, nowMs).spec }
  }
  if (old.enabled === false) throw new Refusal(403, 'An operator has disabled this key.')
  const rotated = withRotatedKey(spec, {
    name,
    key,
    untilMs: nowMs + toMilliseconds(gracePeriod),
    nowMs,
  })
  if (type === 'replace-key' || !isValid(rotated.previous, nowMs))
    return { ...developer, spec: withoutKey(rotated.spec, name) }
  return withWarning({ ...developer, spec: rotated.spec }, old)
}

/** A key is warned about this long before it expires, or after half of a shorter lifetime. */
const WARNING_MS = 7 * 86_400_000

/** The keys whose expiry the developer should hear about now. */
export function expiringKeys(developer: Developer, nowMs: number): readonly ConsumerKey[] {
  const warned = listWarned(developer)
  return keysOf(developer.spec).filter((key) => {
    if (key.expiresAt === undefined || !isValid(key, nowMs) || warned.includes(computeMark(key)))
      return false
    const endMs = Date.parse(key.expiresAt)
    return endMs - nowMs < Math.min(WARNING_MS, (endMs - Date.parse(key.createdAt ?? '1970')) / 2)
  })
}

/** Notes that the expiry of a key needs no further mail. */
export function withWarning(developer: Developer, key: ConsumerKey): Developer {
  const marks = keysOf(developer.spec).map(computeMark)
  const kept = listWarned(developer).filter((mark) => marks.includes(mark))
  return withMetadata(developer, { [METADATA.warned]: [...kept, computeMark(key)].join(' ') })
}

function computeMark({ lastFour, name }: ConsumerKey): string {
  return lastFour ?? name.slice(-8)
}

function listWarned({ spec }: Developer): readonly string[] {
  return spec.metadata?.[METADATA.warned]?.split(' ') ?? []
}
