import { isAmong } from '#gateway/callers/consumers/grants.ts'
import { catalog, enforcedRest, refusalOf } from '#shared/plugins/catalog.ts'
import { roleGroupsOf } from '#plugins/roles/plugin.ts'
import { Networks } from '#shared/addresses/networks.ts'
import { entitledOf, type Entitled } from '#shared/callers/entitlements.ts'
import { certificateName } from '#shared/callers/quota-count.ts'
import { lostCredentials } from '#shared/definitions/consumers/consumer-access.ts'
import { isEnforced } from '#shared/plugins/enforce.ts'
import type { PluginSet } from '#shared/plugins/schema.ts'
import { fixedResponseOf } from '#shared/routing/compile/plugin-rules.ts'
import type { RouteEntry } from '#shared/routing/match/route-entry.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import { pluginsOf } from '#shared/routing/table.ts'
import type { Effect } from '../contracts.ts'
import type { Consumer, Proposal, Side } from './proposal.ts'

/** What would happen to some requests. `detail` continues the sentence "17 requests …". */
export type Verdict = Pick<Effect, 'effect' | 'detail'>

/** What the records say about the sender of some requests. */
export type Sender = {
  readonly method: string
  readonly consumer: string | null
  readonly credential: string | null
  readonly scheme: string
  readonly client: string | null
  /** Whether the gateway responded with 401 or 403. */
  readonly wasRefused: boolean
  readonly bytesMin: number
  readonly bytesMax: number
}

/** A sender at a route, under one config. */
export type Visit = {
  readonly route: RouteEntry
  /** Without those that do not enforce. */
  readonly plugins: PluginSet
  readonly isIdentified: boolean
  readonly consumer: Consumer | undefined
  readonly entitled: Entitled
}

/** Their tokens and certificates may grant roles and Plans, which records do not have. */
const WITH_CLAIMS = ['jwt', 'oidc', 'oauth2-introspection', 'mtls', 'forward-auth']
/** Plugins that may refuse requests, but whose purpose is not to protect a route. */
const NOT_CHECKS = ['rate-limit', 'quota', 'concurrency-limit', 'brownout', 'buffer', 'transform']
/** Plugins whose decision follows from the records. */
const PREDICTED = ['ip-allow', 'ip-deny', 'acl', 'roles', 'rate-limit', 'quota', 'reply']
/** These can replace each other. `forward-auth` decides on every request. */
const LOGIN = [catalog().authentication, ...catalog().authenticators].filter(
  (name) => name !== 'forward-auth',
)

/** The plugins that act on the requests of a route. */
export function enforcedOn({ table }: Side, route: RouteEntry): PluginSet {
  const all = pluginsOf(table.defaults, route) ?? NO_PLUGINS
  const known = ENFORCED.get(all)
  if (known !== undefined) return known
  const enforced = Object.entries(all).flatMap(([name, options]) => {
    const rest = !options || isEnforced(options) ? options : enforcedRest(name, options)
    return rest === null ? [] : [[name, rest] as const]
  })
  ENFORCED.set(all, Object.fromEntries(enforced))
  return Object.fromEntries(enforced)
}

const NO_PLUGINS: PluginSet = {}
const ENFORCED = new WeakMap<PluginSet, PluginSet>()

/** Whether a route authenticates clients in one of these ways. */
export function hasLogin(
  plugins: PluginSet,
  ways: readonly string[] = catalog().authenticators,
): boolean {
  const identifies = (name: string): boolean =>
    name !== 'forward-auth' || plugins[name]?.identityHeader !== undefined
  return ways.some((name) => refusalOf(plugins, name) !== undefined && identifies(name))
}

function needsLogin(plugins: PluginSet): boolean {
  const { require, anonymous } = plugins.authentication ?? {}
  return hasLogin(plugins) && require !== 'none' && anonymous === undefined
}

/** Returns how both configs see a sender. */
export function visitsOf(
  proposal: Proposal,
  { from, to }: { readonly from: RouteEntry; readonly to: RouteEntry },
  { consumer: name, credential }: Sender,
): readonly [before: Visit, after: Visit] {
  const was = enforcedOn(proposal.before, from)
  const isNamed = name !== null && name !== was.authentication?.anonymous
  // A token need not belong to a Consumer.
  const hasProof = isNamed || credential !== null || (needsLogin(was) && hasLogin(was, WITH_CLAIMS))
  const visit = (side: Side, route: RouteEntry): Visit => {
    const plugins = enforcedOn(side, route)
    const isIdentified = hasProof && hasLogin(plugins)
    const consumer = side.consumer((isIdentified ? name : plugins.authentication?.anonymous) ?? '')
    const entitled = entitledOf(consumer?.spec ?? null, side.table.plans)
    return { route, plugins, isIdentified, consumer, entitled }
  }
  return [visit(proposal.before, from), visit(proposal.after, to)]
}

/** Returns the checks that a route has and its successor lacks. */
export function lostChecks([before, after]: readonly [Visit, Visit]): readonly Verdict[] {
  const isLost = (name: string): boolean =>
    refusalOf(before.plugins, name) !== undefined && refusalOf(after.plugins, name) === undefined
  const lost = catalog().refusing.filter((name) => {
    if (!LOGIN.includes(name)) return !NOT_CHECKS.includes(name) && isLost(name)
    if (name === catalog().authentication || refusalOf(before.plugins, name) === undefined)
      return false
    if (!needsLogin(before.plugins)) return !hasLogin(after.plugins)
    const neededAll = before.plugins.authentication?.require === 'all'
    const needsAll = after.plugins.authentication?.require === 'all'
    return !needsLogin(after.plugins) || (neededAll && (isLost(name) || !needsAll))
  })
  if (before.route.traits.isHttpsOnly && !after.route.traits.isHttpsOnly) lost.push('https')
  return lost.map((name) => ({ effect: 'unprotected', detail: `would lose the ${name} check` }))
}

/** Returns why the proposed config refuses a sender that the current one admits, or why that is unknown. Null: it admits them. */
export function newRefusal(
  proposal: Proposal,
  [before, after]: readonly [Visit, Visit],
  sender: Sender,
): Verdict | null {
  const differs = (name: string): boolean =>
    !sameJson(refusalOf(before.plugins, name), refusalOf(after.plugins, name))
  // The result would reveal the labels and roles of another team's Consumer.
  const isHidden = after.consumer !== undefined && !proposal.sees(after.consumer)
  const probing = ['acl', 'roles'].find((name) => differs(name) && refusalOf(after.plugins, name))
  if (isHidden && probing !== undefined)
    return unknown(`${probing} depends on a Consumer that this token cannot read`)
  const refusal = lostLogin(proposal, [before, after], sender) ?? refusalAt(after, sender, proposal)
  if (refusal?.effect === 'refused') return refusal
  const changed = catalog().refusing.find(
    (name) =>
      refusalOf(after.plugins, name) !== undefined &&
      differs(name) &&
      !PREDICTED.includes(name) &&
      !LOGIN.includes(name),
  )
  if (changed !== undefined) return unknown(`the records do not show what ${changed} would decide`)
  if (!sameJson(before.consumer?.spec.allow?.referers, after.consumer?.spec.allow?.referers))
    if (after.consumer?.spec.allow?.referers) return unknown('the allowed referers would change')
  const hasClaims = after.isIdentified && hasLogin(after.plugins, WITH_CLAIMS)
  if (hasClaims && proposal.before.table.plans !== proposal.after.table.plans)
    return unknown('their tokens may grant a Plan that would change')
  // A doubt that both configs share is not an effect of the change.
  const isOld =
    refusal !== null &&
    sameJson(refusal, refusalAt(before, sender, proposal)) &&
    sameJson(groundsOf(before), groundsOf(after))
  return isOld ? null : refusal
}

/** What the doubts of `refusalAt` depend on. */
function groundsOf({ plugins, consumer, entitled: { roles, access }, route }: Visit): unknown {
  const lists = [plugins['ip-allow'], plugins['ip-deny'], consumer?.spec.allow]
  const place = access === null ? null : [route.api, route.path]
  return [lists, plugins.roles, roles, access, place, route.traits.bodyBytesMax]
}

/** For a sender that is refused now: whether a check with new options may admit them. */
export function loosenedCheck(
  proposal: Proposal,
  [before, after]: readonly [Visit, Visit],
  sender: Sender,
): readonly Verdict[] {
  const name = catalog().refusing.find((each) => {
    const was = NOT_CHECKS.includes(each) ? undefined : refusalOf(before.plugins, each)
    return was !== undefined && !sameJson(was, refusalOf(after.plugins, each))
  })
  if (name === undefined) return []
  const isHidden = after.consumer !== undefined && !proposal.sees(after.consumer)
  const [was, now] = [before, after].map((visit) => refusalAt(visit, sender, proposal)?.effect)
  if (!isHidden && now === 'refused') return []
  return !isHidden && was === 'refused' && now === undefined
    ? [{ effect: 'unprotected', detail: `would no longer be refused by ${name}` }]
    : [unknown(`${name} may no longer refuse them`)]
}

/** Whether the sender's credential would stop working. */
function lostLogin(
  { nowMs }: Proposal,
  [before, after]: readonly [Visit, Visit],
  { credential }: Sender,
): Verdict | null {
  if (!before.isIdentified || !after.isIdentified) return null
  const ways = catalog().authenticators.filter((name) => hasLogin(before.plugins, [name]))
  if (!hasLogin(after.plugins, ways) && needsLogin(after.plugins))
    return refused('401, unless they also send the new kind of credentials')
  const [was, now] = [before.consumer?.spec ?? null, after.consumer?.spec ?? null]
  if (was !== null && now === null) return refused('401: their Consumer would be deleted')
  const lost = sameJson(was, now) ? [] : lostCredentials(was, now, nowMs)
  const names = lost.map(({ key, username, keyId, certificate }) =>
    certificate === undefined ? (key ?? username ?? keyId) : certificateName(certificate),
  )
  const [oldHash, newHash] = [was, now].map(
    (spec) => spec?.credentials?.keys?.find(({ name }) => name === credential)?.hash,
  )
  const isReplaced = typeof newHash === 'string' && oldHash !== undefined && oldHash !== newHash
  if (isReplaced || (credential !== null && names.includes(credential)))
    return refused('an error: their credential would be revoked')
  if (lost.some(({ subject }) => subject !== undefined) && hasLogin(after.plugins, WITH_CLAIMS))
    return unknown('a subject of their Consumer would be removed')
  const isAll = ({ plugins }: Visit): boolean => plugins.authentication?.require === 'all'
  const compared = isAll(after) ? LOGIN : ways
  const changed = compared.find(
    (name) => !sameJson(refusalOf(before.plugins, name), refusalOf(after.plugins, name)),
  )
  return changed === undefined ? null : unknown(`the options of ${changed} would change`)
}

/** Returns why a config refuses a sender, or why that is unknown. Null: the checks that records can answer admit them. */
export function refusalAt(visit: Visit, sender: Sender, { nowMs }: Proposal): Verdict | null {
  const { route, plugins, consumer, entitled, isIdentified } = visit
  const { isHttpsOnly, bodyBytesMax } = route.traits
  if (isHttpsOnly && sender.scheme === 'http') return refused('a redirect to https')
  if (sender.bytesMin > (bodyBytesMax ?? Infinity)) return refused('413: their body is too large')
  const address = addressRefusal(visit, sender)
  if (address?.effect === 'refused') return address
  if (needsLogin(plugins) && !isIdentified)
    return refused('401, unless they already send credentials')
  const { enabled, expiresAt } = consumer?.spec ?? {}
  if (enabled === false || (expiresAt !== undefined && Date.parse(expiresAt) <= nowMs))
    return refused('403: their Consumer would be disabled or expired')
  const key = consumer?.spec.credentials?.keys?.find(({ name }) => name === sender.credential)
  // Records do not show which API has called an internal one.
  const isOutside = key?.apis?.includes(route.api) === false && !route.ownPlugins.isInternal
  if (isOutside && hasLogin(plugins, ['key-auth']))
    return refused('403: their key would not be valid for the API')
  const labels = consumer?.labels ?? {}
  const fits = ({ label, values }: { label: string; values?: string[] | undefined }): boolean =>
    Object.hasOwn(labels, label) && (values?.includes(labels[label] ?? '') ?? true)
  const { allow, deny = [] } = plugins.acl ?? {}
  if (deny.some(fits) || allow?.some(fits) === false) return refused('403 from acl')
  const has = (role: string): boolean => entitled.roles.some((each) => each.role === role)
  const roles = plugins.roles ?? {}
  const hasRoles = (roles.all ?? []).every(has) && roleGroupsOf(roles).every((any) => any.some(has))
  const rules = entitled.access?.map(({ rule }) => rule)
  if (!hasRoles || (rules !== undefined && !isAmong(rules, route, sender.method))) {
    if (isIdentified && hasLogin(plugins, WITH_CLAIMS))
      return unknown('the records do not show the roles and Plans in their tokens')
    return refused(hasRoles ? '403: their Plans would not allow the route' : '403 from roles')
  }
  const { plugin, status = 0 } = fixedResponseOf(plugins, nowMs) ?? {}
  if (status >= 400) return refused(`${status} from ${plugin}`)
  const mayBeLarge = sender.bytesMax > (bodyBytesMax ?? Infinity)
  return mayBeLarge ? unknown('some of their bodies would be too large') : address
}

function addressRefusal({ plugins, consumer }: Visit, { client }: Sender): Verdict | null {
  const lists = [
    ['ip-deny', plugins['ip-deny']?.networks, true],
    ['ip-allow', plugins['ip-allow']?.networks, false],
    ['the addresses of their Consumer', consumer?.spec.allow?.ips, false],
  ] as const
  for (const [name, networks, isDenied] of lists) {
    if (networks === undefined) continue
    if (client === null) return unknown('their full address is not stored')
    if (isWithin(networks, client) === isDenied) return refused(`403 from ${name}`)
  }
  return null
}

/** Whether an address is in one of the networks of a definition. */
export function isWithin(networks: readonly string[], address: string): boolean {
  const compiled = NETWORKS.get(networks) ?? new Networks(networks)
  NETWORKS.set(networks, compiled)
  return compiled.hasText(address)
}

const NETWORKS = new WeakMap<readonly string[], Networks>()

function refused(what: string): Verdict {
  return { effect: 'refused', detail: `would get ${what}` }
}

/** The verdict for requests whose records do not tell what would happen. */
export function unknown(why: string): Verdict {
  return { effect: 'unknown', detail: `may be affected: ${why}` }
}
