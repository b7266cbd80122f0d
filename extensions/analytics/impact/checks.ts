import type { DefinitionRules } from '#shared/registry/plugin.ts'
import { isAmong } from '#gateway/callers/consumers/grants.ts'
import { catalog, enforcedRest, findRefusingOptions } from '#shared/registry/catalog.ts'
import { findLoginRules, optionsOf, listPluginRules } from '#shared/registry/sections.ts'
import { Networks } from '#shared/addresses/networks.ts'
import { mergeEntitlements, type MergedEntitlements } from '#shared/callers/entitlements.ts'
import { certificateName } from '#shared/callers/quota-count.ts'
import { lostCredentials } from '#shared/definitions/consumers/consumer-access.ts'
import { hasGroup } from '#shared/base/groups.ts'
import { isEnforced } from '#shared/registry/enforce.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { findFixedResponse } from '#shared/routing/compile/plugin-rules.ts'
import { hasLogin, listLoginPlugins, needsLogin } from '#shared/routing/lost-checks.ts'
import type { RouteEntry } from '#shared/routing/match/route-entry.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import { effectivePlugins } from '#shared/routing/table.ts'
import type { Effect } from '../contracts.ts'
import type { Consumer, Proposal, ConfigSide } from './proposal.ts'
import type { Move } from './request-classes.ts'

/** What would happen to some requests. `detail` continues the sentence "17 requests …". */
export type Verdict = Pick<Effect, 'effect' | 'detail'>

/** What the records say about the sender of some requests. */
export type Sender = {
  readonly method: string
  readonly consumer: string | null
  readonly credential: string | null
  readonly service: string | null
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
  /** The calling service, if that is the identity for limits. */
  readonly service: string | null
  readonly consumer: Consumer | undefined
  /** Whether the team of the route accepts the team of `consumer`, if there is one. */
  readonly isAccepted: boolean
  readonly isClosed: boolean
  readonly entitled: MergedEntitlements
}

/** Returns the plugins whose rules for the preview pass a test. */
function pluginsWhere(
  isWanted: (impact: NonNullable<DefinitionRules['impact']>) => unknown,
): readonly string[] {
  return catalog().names.filter((name) => isWanted(catalog().rules.get(name)?.impact ?? {}))
}

/** Their tokens and certificates may grant roles and Plans, which records do not have. */
const WITH_CLAIMS = pluginsWhere(({ credentials }) => credentials === 'claims')
const WITH_KEYS = pluginsWhere(({ credentials }) => credentials === 'keys')
const NOT_CHECKS = pluginsWhere(({ protects }) => protects === false)
/** Plugins that decide by the address of the client. */
export const BY_ADDRESS = pluginsWhere(({ admitsAddress }) => admitsAddress)
const BY_ROLES = pluginsWhere(({ admitsRoles }) => admitsRoles)
const BY_CONSUMER = [...pluginsWhere(({ admitsLabels }) => admitsLabels), ...BY_ROLES]
/** Plugins whose decision follows from the records. */
const PREDICTED = [
  ...BY_ADDRESS,
  ...BY_CONSUMER,
  ...pluginsWhere(({ isPredictable }) => isPredictable),
]
const LOGIN = listLoginPlugins()

/** The plugins that act on the requests of a route. */
export function enforcedOn({ table }: ConfigSide, route: RouteEntry): PluginSet {
  const all = effectivePlugins(table.defaults, route) ?? NO_PLUGINS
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

/** Returns how both configs see a sender. */
export function resolveVisits(
  proposal: Proposal,
  { from, to }: { readonly from: RouteEntry; readonly to: RouteEntry },
  { consumer: name, credential, service: calling }: Sender,
): readonly [before: Visit, after: Visit] {
  const was = enforcedOn(proposal.before, from)
  const isNamed = name !== null && name !== findLoginRules(was)?.anonymous
  // A token need not belong to a Consumer.
  const hasProof = isNamed || credential !== null || (needsLogin(was) && hasLogin(was, WITH_CLAIMS))
  const visit = (side: ConfigSide, route: RouteEntry): Visit => {
    const plugins = enforcedOn(side, route)
    const isIdentified = hasProof && hasLogin(plugins)
    const consumer = side.consumer((isIdentified ? name : findLoginRules(plugins)?.anonymous) ?? '')
    const entitled = mergeEntitlements(
      consumer ? { ...consumer.spec, team: consumer.team } : null,
      side.table.plans,
    )
    const isReplaced = isIdentified || findLoginRules(plugins)?.anonymous !== undefined
    const service = isReplaced ? null : calling
    const isAccepted = consumer === undefined || side.accepts(route, consumer)
    const isClosed = side.isClosed(route)
    return { route, plugins, isIdentified, service, consumer, isAccepted, isClosed, entitled }
  }
  return [visit(proposal.before, from), visit(proposal.after, to)]
}

/** Returns what `callers` would do to a service. Null: both configs admit it. */
export function judgeService({ from, to }: Move, service: string): readonly Verdict[] | null {
  const admits = (route: RouteEntry | null): boolean =>
    hasGroup(route?.traits.callers ?? [], service)
  if (!admits(from))
    return admits(to)
      ? [{ effect: 'unprotected', detail: 'would no longer be refused by callers' }]
      : []
  if (to === null)
    return [{ effect: 'unrouted', detail: 'would be cut off: no route with callers would match' }]
  return admits(to)
    ? null
    : [{ effect: 'refused', detail: 'would be cut off with 403 CALLER_NOT_ALLOWED' }]
}

/** Returns why the proposed config refuses a sender that the current one admits, or why that is unknown. Null: it admits them. */
export function newRefusal(
  proposal: Proposal,
  [before, after]: readonly [Visit, Visit],
  sender: Sender,
): Verdict | null {
  const differs = (name: string): boolean =>
    !sameJson(findRefusingOptions(before.plugins, name), findRefusingOptions(after.plugins, name))
  // The result would reveal the labels and roles of another team's Consumer.
  const isHidden = after.consumer !== undefined && !proposal.sees(after.consumer)
  const probing = BY_CONSUMER.find(
    (name) => differs(name) && findRefusingOptions(after.plugins, name),
  )
  if (isHidden && probing !== undefined)
    return unknown(`${probing} depends on a Consumer that this token cannot read`)
  const refusal = lostLogin(proposal, [before, after], sender) ?? refusalAt(after, sender, proposal)
  if (refusal?.effect === 'refused') return refusal
  const changed = catalog().refusing.find(
    (name) =>
      findRefusingOptions(after.plugins, name) !== undefined &&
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
    sameJson(refusalInputs(before), refusalInputs(after))
  return isOld ? null : refusal
}

/** What the doubts of `refusalAt` depend on. */
function refusalInputs({ plugins, consumer, entitled: { roles, access }, route }: Visit): unknown {
  const lists = [...BY_ADDRESS, ...BY_ROLES].map((name) => optionsOf(plugins, name))
  const place = access === null ? null : [route.api, route.path]
  return [lists, consumer?.spec.allow, roles, access, place, route.traits.bodyBytesMax]
}

/** For a sender that is refused now: whether a check with new options may admit them. */
export function loosenedCheck(
  proposal: Proposal,
  [before, after]: readonly [Visit, Visit],
  sender: Sender,
): readonly Verdict[] {
  const name = catalog().refusing.find((each) => {
    const was = NOT_CHECKS.includes(each) ? undefined : findRefusingOptions(before.plugins, each)
    return was !== undefined && !sameJson(was, findRefusingOptions(after.plugins, each))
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
  const isAll = ({ plugins }: Visit): boolean => findLoginRules(plugins)?.require === 'all'
  const compared = isAll(after) ? LOGIN : ways
  const changed = compared.find(
    (name) =>
      !sameJson(
        findRefusingOptions(before.plugins, name),
        findRefusingOptions(after.plugins, name),
      ),
  )
  return changed === undefined ? null : unknown(`the options of ${changed} would change`)
}

/** Returns why a config refuses a sender, or why that is unknown. Null: the checks that records can answer admit them. */
export function refusalAt(visit: Visit, sender: Sender, { nowMs }: Proposal): Verdict | null {
  const { route, plugins, consumer, entitled, isIdentified } = visit
  const { isHttpsOnly, bodyBytesMax } = route.traits
  if (visit.isClosed) return refused('503: their route needs something that its team may not use')
  if (isHttpsOnly && sender.scheme === 'http') return refused('a redirect to https')
  if (sender.bytesMin > (bodyBytesMax ?? Infinity)) return refused('413: their body is too large')
  const address = addressRefusal(visit, sender)
  if (address?.effect === 'refused') return address
  if (needsLogin(plugins) && !isIdentified)
    return refused('401, unless they already send credentials')
  if (!visit.isAccepted)
    return hasLogin(plugins, WITH_CLAIMS) || !needsLogin(plugins)
      ? unknown('the team of the API would not accept their Consumer')
      : refused('401: the team of the API would not accept their Consumer')
  const { enabled, expiresAt } = consumer?.spec ?? {}
  if (enabled === false || (expiresAt !== undefined && Date.parse(expiresAt) <= nowMs))
    return refused('403: their Consumer would be disabled or expired')
  const key = consumer?.spec.credentials?.keys?.find(({ name }) => name === sender.credential)
  // Records do not show which API has called an internal one.
  const isOutside = key?.apis?.includes(route.api) === false && !route.ownPlugins.isInternal
  if (isOutside && hasLogin(plugins, WITH_KEYS))
    return refused('403: their key would not be valid for the API')
  const labels = consumer?.labels ?? {}
  const checks = listPluginRules(plugins)
  const byLabels = checks.find(
    ({ rules, options }) => rules.impact?.admitsLabels?.(options, labels) === false,
  )
  if (byLabels !== undefined) return refused(`403 from ${byLabels.name}`)
  const has = (role: string): boolean => entitled.roles.some((each) => each.role === role)
  const byRoles = checks.find(
    ({ rules, options }) => rules.impact?.admitsRoles?.(options, has) === false,
  )
  const rules = entitled.access?.map(({ rule }) => rule)
  if (byRoles !== undefined || (rules !== undefined && !isAmong(rules, route, sender.method))) {
    if (isIdentified && hasLogin(plugins, WITH_CLAIMS))
      return unknown('the records do not show the roles and Plans in their tokens')
    return refused(
      byRoles === undefined
        ? '403: their Plans would not allow the route'
        : `403 from ${byRoles.name}`,
    )
  }
  const { plugin, status = 0 } = findFixedResponse(plugins, nowMs) ?? {}
  if (status >= 400) return refused(`${status} from ${plugin}`)
  const mayBeLarge = sender.bytesMax > (bodyBytesMax ?? Infinity)
  return mayBeLarge ? unknown('some of their bodies would be too large') : address
}

function addressRefusal({ plugins, consumer }: Visit, { client }: Sender): Verdict | null {
  const names = BY_ADDRESS.filter((name) => optionsOf(plugins, name))
  const allowed = consumer?.spec.allow?.ips
  if (names.length === 0 && allowed === undefined) return null
  if (client === null) return unknown('their full address is not stored')
  const isListed = (networks: readonly string[]): boolean => isWithin(networks, client)
  const findDeciding = (verdict: false | null): string | undefined =>
    names.find(
      (name) =>
        catalog()
          .rules.get(name)
          ?.impact?.admitsAddress?.(optionsOf(plugins, name) as never, isListed) === verdict,
    )
  const [refusing, doubtful] = [findDeciding(false), findDeciding(null)]
  if (refusing !== undefined) return refused(`403 from ${refusing}`)
  if (allowed !== undefined && !isListed(allowed))
    return refused('403 from the addresses of their Consumer')
  return doubtful === undefined
    ? null
    : unknown(`only gateways know what ${doubtful} would decide for their address`)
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
