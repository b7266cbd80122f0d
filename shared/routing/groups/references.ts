import { lazy } from '../../base/lazy.ts'
import { catalog } from '../../registry/catalog.ts'
import { listRateLimits } from '../../callers/plugin-limits.ts'
import { definitionKey } from '../../definitions/changes.ts'
import type { ApiSpec, RouteSpec } from '../../definitions/api.ts'
import {
  kindRules,
  subscriptionOf,
  type DefinitionInput,
  type Kind,
} from '../../definitions/kinds.ts'
import { findGatewaySecretUses } from '../../definitions/secrets/secret-uses.ts'
import { fleetEvents, QUOTA_EVENT } from '../../definitions/events.ts'
import { findReferences, listPluginRules } from '../../registry/sections.ts'
import { placesOfCalls } from '../compile/api-calls.ts'
import { listUpstreamReferences } from '../compile/compile-api.ts'
import { inheritedPlugins, mergePlugins } from '../compile/compile-plugins.ts'
import { DEFAULT_GROUP } from '../../base/groups.ts'
import { APP } from '../../definitions/upstreams/application.ts'
import { placesOfStream } from '../../definitions/upstreams/upstream-locations.ts'
import { DEFAULT_TEAM, KUBERNETES_TEAM, teamOf } from '../../definitions/ownership.ts'
import { upstreamsOfPlugins } from '../compile/plugin-rules.ts'
import { bucketOfTeam } from '../../callers/merge-limits.ts'

/** A group needs this key if it authenticates clients. `consumerKeys` decides which Consumers it receives. */
export const CONSUMERS = 'Consumer/*'

/** The key that stands for the secrets of all Consumers, which only some plugins need. */
export const CONSUMER_SECRETS = 'Consumer/*/secrets'

/** The key that stands for all definitions of a kind that a team may use. */
export function kindKey(kind: string, team: string): string {
  return definitionKey(kind, `*/${team}`)
}

/** How all keys of `consumerKeys` begin. */
export const CONSUMER_KEYS = 'consumers/'

/**
 * The keys that stand for the Consumers of a team. An API that accepts them needs `all`, and either `of` its name or `any`. With `any`,
 * it also gets the Consumers whose Plans do not allow it. `named`: only those that list their `groups`.
 */
export function consumerKeys(team: string, which: 'all' | 'named') {
  const all = `${CONSUMER_KEYS}${team}/${which}`
  return { all, any: `${all}/*`, of: (api: string) => `${all}/${api}` }
}

/** Selects the APIs of the team that have one of the names and all of the labels. An omitted field selects all. */
export type ApiSelector = {
  readonly team?: string | undefined
  readonly apis?: readonly string[] | undefined
  readonly labels?: Readonly<Record<string, string>> | undefined
}

/** Whether a selector selects an API. */
export function selects({ team, apis, labels }: ApiSelector, api: DefinitionInput): boolean {
  if (team !== undefined && team !== teamOf(api)) return false
  if (apis?.includes(api.name) === false) return false
  for (const key in labels) if (api.labels?.[key] !== labels[key]) return false
  return true
}

/**
 * Returns the groups that serve a definition, or null if it has none of its own. Internal APIs and the other kinds go to the groups
 * of the definitions that refer to them.
 */
export function servingGroups({ kind, spec }: DefinitionInput): readonly string[] | null {
  if (kind === 'StagedChange' || (kind === 'Rollout' && spec.state === 'running'))
    return spec.groups
  if (kind !== 'Api' && kind !== 'Listener' && kind !== 'Stream' && kind !== 'Certificate')
    return (
      kindRules()
        .get(kind)
        ?.groups?.(spec as never) ?? null
    ) // The rules of a kind accept its spec.
  if (kind === 'Api' && spec.internal === true) return spec.groups ?? null
  return spec.groups ?? [DEFAULT_GROUP]
}

/** Returns the keys of the Upstreams, internal APIs and Secrets that gateways need for a definition. May contain duplicates. */
export function referencedKeys(definition: DefinitionInput): string[] {
  const secrets = findGatewaySecretUses(definition).map(({ secret }) =>
    definitionKey('Secret', secret),
  )
  return [...secrets, ...listCalls(definition).map(({ kind, name }) => definitionKey(kind, name))]
}

/** A definition that another one names at a path. */
type NamedAt = { readonly kind: Kind; readonly name: string; readonly path: string }

/** Lists the Upstreams and internal APIs that a definition calls. May contain duplicates. */
export function listCalls({ kind, spec }: DefinitionInput): readonly NamedAt[] {
  const named = (places: readonly { readonly path: string; readonly upstream: unknown }[]) =>
    places.flatMap(({ path, upstream: name }): NamedAt[] =>
      typeof name === 'string' && name !== APP ? [{ kind: 'Upstream', name, path }] : [],
    )
  if (kind === 'Stream')
    return named(placesOfStream(spec).map((each) => ({ ...each, path: `spec.${each.path}` })))
  if (kind === 'Defaults') return named(upstreamsOfPlugins(spec.plugins, 'spec.plugins'))
  if (kind !== 'Api') return []
  const apis = placesOfCalls(spec).map(({ path, api: name }) => ({ kind, name, path }))
  return [...named(listUpstreamReferences(spec)), ...apis]
}

/** Returns an API with only one of its routes and what that route inherits, so that its references are those of the route. */
export function isolateRoute(
  { name, spec: { upstream, ...spec } }: { readonly name: string; readonly spec: ApiSpec },
  { plugins: own, ...route }: RouteSpec,
  defaults: DefinitionInput | null | undefined,
): DefinitionInput {
  const isInherited = defaults?.kind === 'Defaults' && spec.internal !== true
  const ofDefaults = inheritedPlugins(
    mergePlugins(null, isInherited ? defaults.spec.plugins : undefined),
    mergePlugins(mergePlugins(null, spec.plugins), own),
  )
  const plugins = mergePlugins(mergePlugins(ofDefaults, spec.plugins), own) ?? {}
  const inheritsUpstream = route.upstream === undefined && route.split === undefined
  const isolated = { ...spec, ...(inheritsUpstream && { upstream }), plugins, routes: [route] }
  return { kind: 'Api', name, spec: isolated }
}

/**
 * Returns the keys of what the plugins of an API use, including inherited plugins: Consumers, whole kinds, and named buckets of limits.
 * `accepted` lists the teams whose Consumers are valid there.
 */
export function keysOfPlugins(
  api: Extract<DefinitionInput, { kind: 'Api' }>,
  defaults: ApiSpec['plugins'],
  accepted: readonly string[],
): string[] {
  const { spec } = api
  const team = teamOf(api)
  const inherited = { ...(spec.internal === true ? {} : defaults), ...spec.plugins }
  const keys: string[] = []
  // A request can pass although its Consumer is unknown, so the gateway must also know those that it has to refuse.
  let needsAny = spec.internal === true
  // Many routes inherit the same options, and a plugin may search a long text for its references.
  const lastOptions = new Map<string, unknown>()
  for (const own of new Set(spec.routes.map(({ plugins }) => plugins))) {
    const plugins = { ...inherited, ...own }
    for (const [name, options] of Object.entries(plugins)) {
      if (!options || lastOptions.get(name) === options) continue
      lastOptions.set(name, options)
      const rules = catalog().rules.get(name)
      keys.push(...(rules?.kinds ?? []).map((kind) => kindKey(kind, team)))
      needsAny ||= rules?.login !== undefined
      const { consumers } = findReferences(name, options)
      if (consumers === undefined && !catalog().authenticators.some((each) => each === name))
        continue
      keys.push(CONSUMERS, ...(consumers === 'with-secrets' ? [CONSUMER_SECRETS] : []))
      const given = options as never // The rules of a plugin accept its options.
      needsAny ||=
        !rules?.admitsOnlyConsumers?.(given) || rules.createsConsumers?.isEnabled(given) === true
    }
    for (const { bucket } of listRateLimits(plugins))
      if (bucket !== undefined) keys.push(bucketKey(bucketOfTeam(bucket, team)))
  }
  if (!keys.includes(CONSUMERS)) return keys
  for (const each of accepted) {
    const { all, any, of } = consumerKeys(each, team === KUBERNETES_TEAM ? 'named' : 'all')
    keys.push(all, needsAny ? any : of(api.name), kindKey('Plan', each))
  }
  return [...keys, definitionKey('Team', team)]
}

/** The key that stands for the counters in a named bucket. */
export function bucketKey(bucket: string): string {
  return definitionKey('bucket', bucket)
}

const nodeEvents = lazy((): readonly string[] => [...fleetEvents(), QUOTA_EVENT])

/**
 * Returns the APIs whose gateways need a definition, although they do not refer to it. `all`: every gateway needs it. Null: only
 * references decide.
 */
export function apiSelector(definition: DefinitionInput): ApiSelector | 'all' | null {
  if (definition.kind === 'Defaults') return 'all'
  const subscription = subscriptionOf(definition)
  if (subscription === null) return null
  const isOfRecords = subscription.type === 'records'
  if (!isOfRecords && subscription.events.every((event) => nodeEvents().includes(event)))
    return null
  const team = teamOf(definition) === DEFAULT_TEAM ? undefined : teamOf(definition)
  const [apis, labels] = [subscription.apis, isOfRecords ? subscription.labels : undefined]
  return (team ?? apis ?? labels) === undefined ? 'all' : { team, apis, labels }
}

/** Lists the Plans of a Consumer, or those that the plugins of an API or of Defaults add to them. May contain duplicates. */
export function listPlans({ kind, spec }: DefinitionInput): readonly NamedAt[] {
  if (kind === 'Consumer')
    return (spec.plans ?? []).map((name, at) => ({ kind: 'Plan', name, path: `spec.plans.${at}` }))
  const places = kind === 'Api' ? [spec, ...spec.routes] : kind === 'Defaults' ? [spec] : []
  return places.flatMap(({ plugins }, at) =>
    listPluginRules(plugins).flatMap(({ name: plugin, options }) => {
      const path = `spec${at === 0 ? '' : `.routes.${at - 1}`}.plugins.${plugin}`
      const names = findReferences(plugin, options).plans ?? []
      return names.map((name) => ({ kind: 'Plan', name, path }) as const)
    }),
  )
}

/** The Plans that the plugins of an API or of Defaults add to those of a Consumer. May contain duplicates. */
export function plansAssignedBy(definition: DefinitionInput): readonly string[] {
  return definition.kind === 'Consumer' ? [] : listPlans(definition).map(({ name }) => name)
}
