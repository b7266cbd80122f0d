import { lazy } from '../../base/lazy.ts'
import { catalog } from '../../registry/catalog.ts'
import { listRateLimits } from '../../callers/plugin-limits.ts'
import { definitionKey } from '../../definitions/changes.ts'
import type { ApiSpec, RouteSpec } from '../../definitions/api.ts'
import { kindRules, subscriptionOf, type DefinitionInput } from '../../definitions/kinds.ts'
import { findGatewaySecretUses } from '../../definitions/secrets/secret-uses.ts'
import { fleetEvents, QUOTA_EVENT } from '../../definitions/events.ts'
import { findReferences, listPluginRules } from '../../registry/sections.ts'
import { placesOfCalls } from '../compile/api-calls.ts'
import { listUpstreamReferences } from '../compile/compile-api.ts'
import { inheritedPlugins, mergePlugins } from '../compile/compile-plugins.ts'
import { DEFAULT_GROUP } from '../../base/groups.ts'
import { APP } from '../../definitions/upstreams/application.ts'
import { placesOfStream } from '../../definitions/upstreams/upstream-locations.ts'

/** The key that stands for all Consumers. A group that needs it receives the Consumers and Plans that allow the group. */
export const CONSUMERS = 'Consumer/*'

/** The key that stands for the secrets of all Consumers, which only some plugins need. */
export const CONSUMER_SECRETS = 'Consumer/*/secrets'

/** The key that stands for all definitions of a kind. */
export function kindKey(kind: string): string {
  return definitionKey(kind, '*')
}

/** Selects the APIs that have one of the names and all of the labels. An omitted field selects all. */
export type ApiSelector = {
  readonly apis?: readonly string[] | undefined
  readonly labels?: Readonly<Record<string, string>> | undefined
}

/** Whether a selector selects an API. */
export function selects({ apis, labels }: ApiSelector, api: DefinitionInput): boolean {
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
  return [...secrets, ...calledKeys(definition)]
}

/** Returns the keys of the Upstreams and internal APIs that a definition calls. May contain duplicates. */
export function calledKeys({ kind, spec }: DefinitionInput): string[] {
  const keys: string[] = []
  const add = (upstreams: readonly { readonly upstream: string }[]): void => {
    for (const { upstream } of upstreams)
      if (upstream !== APP) keys.push(definitionKey('Upstream', upstream))
  }
  if (kind === 'Stream') {
    for (const { upstream } of placesOfStream(spec))
      if (typeof upstream === 'string') add([{ upstream }])
  }
  if (kind === 'Defaults') add(listPluginUpstreams(spec))
  if (kind !== 'Api') return keys
  for (const each of [spec, ...spec.routes]) add(listPluginUpstreams(each))
  add(listUpstreamReferences(spec))
  for (const { api } of placesOfCalls(spec)) keys.push(definitionKey('Api', api))
  return keys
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

/** Includes the optional ones. */
function listPluginUpstreams({ plugins }: Pick<ApiSpec, 'plugins'>) {
  return listPluginRules(plugins).flatMap(
    ({ name, options }) => findReferences(name, options).upstreams ?? [],
  )
}

/** Returns the keys of what the plugins of an API use, including inherited plugins: Consumers, whole kinds, and named buckets of limits. */
export function keysOfPlugins(spec: ApiSpec, defaults: ApiSpec['plugins']): string[] {
  const inherited = { ...(spec.internal === true ? {} : defaults), ...spec.plugins }
  const keys: string[] = []
  // Many routes inherit the same options, and a plugin may search a long text for its references.
  const lastOptions = new Map<string, unknown>()
  for (const own of new Set(spec.routes.map(({ plugins }) => plugins))) {
    const plugins = { ...inherited, ...own }
    for (const [name, options] of Object.entries(plugins)) {
      if (!options || lastOptions.get(name) === options) continue
      lastOptions.set(name, options)
      keys.push(...(catalog().rules.get(name)?.kinds ?? []).map(kindKey))
      const { consumers } = findReferences(name, options)
      if (consumers !== undefined || catalog().authenticators.some((each) => each === name))
        keys.push(CONSUMERS)
      if (consumers === 'with-secrets') keys.push(CONSUMER_SECRETS)
    }
    for (const { bucket } of listRateLimits(plugins))
      if (bucket !== undefined) keys.push(bucketKey(bucket))
  }
  return keys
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
  const { apis } = subscription
  if (subscription.type === 'records') {
    const { labels } = subscription
    return apis === undefined && labels === undefined ? 'all' : { apis, labels }
  }
  if (subscription.events.every((event) => nodeEvents().includes(event))) return null
  return apis === undefined ? 'all' : { apis }
}

/** The Plans that the plugins of an API or of Defaults add to those of a Consumer. May contain duplicates. */
export function plansAssignedBy({ kind, spec }: DefinitionInput): readonly string[] {
  const places = kind === 'Api' ? [spec, ...spec.routes] : kind === 'Defaults' ? [spec] : []
  return places
    .flatMap(({ plugins }) => listPluginRules(plugins))
    .flatMap(({ name, options }) => findReferences(name, options).plans ?? [])
}
