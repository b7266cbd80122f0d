import { catalog } from '#shared/registry/catalog.ts'
import { isExemptFromLimits, listRateLimits } from '#shared/callers/plugin-limits.ts'
import { optionsOf } from '#shared/registry/sections.ts'
import type { AccessRule } from '#shared/schemas/access-rule.ts'
import { apiOfRoute, routeName } from '#shared/definitions/route-name.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import type { MergedEntitlements, Source } from '#shared/callers/entitlements.ts'
import {
  EVERYWHERE,
  mergeLimits,
  type GivenLimits,
  type MergedLimit,
} from '#shared/callers/merge-limits.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { mergePlugins } from '#shared/routing/compile/compile-plugins.ts'
import { isEnforced } from '#shared/registry/enforce.ts'
import { toMilliseconds } from '#shared/text/duration.ts'

/** The Consumer whose limits are requested. */
type Caller = {
  readonly name: string
  readonly labels?: Readonly<Record<string, string>> | undefined
}

/** A rate limit that applies to a Consumer, in one bucket. */
export type HeldLimit = {
  readonly limit: RateLimitSpec
  readonly from: Source | { readonly type: 'api'; readonly name: string }
  /** The name of an API or a route, or the limit's own bucket. EVERYWHERE: all APIs share the count. */
  readonly bucket: string
  /** The only API that counts in the bucket. */
  readonly api?: string
}

/** A route of an API, as access rules and counters identify it. */
type RouteLocation = { readonly api: string; readonly path: string; readonly name: string }

/**
 * Finds every rate limit that applies to a Consumer: its own, those of its Plans, and those of routes it may call that
 * count by Consumer, key or label. Merges them as gateways do, and returns each limit once for each bucket.
 */
export class HeldLimits {
  readonly #caller: Caller
  readonly #entitled: MergedEntitlements
  readonly #given: GivenLimits
  /** Whether the Consumer's limits or access rules can differ between routes of one API. */
  readonly #distinguishesRoutes: boolean
  readonly #held = new Map<string, HeldLimit>()

  constructor(caller: Caller, entitled: MergedEntitlements) {
    this.#caller = caller
    this.#entitled = entitled
    const limits = entitled.limits.map(({ limit }) => limit)
    this.#given = {
      limits: new Map(limits.map((limit) => [limit.name, limit])),
      replacesLimits: entitled.replacesLimits,
    }
    const access = entitled.access?.map(({ rule }) => rule) ?? []
    const rules = [...access, ...limits.flatMap(({ only = [] }) => only)]
    this.#distinguishesRoutes = rules.some(({ routes }) => routes !== undefined)
  }

  /** Adds the limits on the routes of an API. `defaults`: the plugins of Defaults. */
  addApi(api: string, spec: ApiSpec, defaults: PluginSet | null): void {
    const access = this.#entitled.access?.map(({ rule }) => rule)
    const ofApi = mergePlugins(defaults, spec.plugins)
    let isPlainDone = false
    for (const route of spec.routes) {
      // Most routes inherit everything from their API. We check one of them for all, because there may be a million.
      const isPlain = route.plugins === undefined && !this.#distinguishesRoutes
      if (isPlain && isPlainDone) continue
      isPlainDone ||= isPlain
      const place = { api, path: route.path, name: routeName(api, route) }
      if (!isNamed(access, place)) continue
      const plugins = mergePlugins(ofApi, route.plugins)
      // Without authentication there is no Consumer.
      if (!catalog().authenticators.some((name) => optionsOf(plugins, name))) continue
      if (isExemptFromLimits(plugins)) continue
      const isOwn = optionsOf(route.plugins, catalog().limiter) !== undefined
      const own = isEnforced(optionsOf(plugins, catalog().limiter)) ? listRateLimits(plugins) : []
      for (const merged of mergeLimits(own, this.#given, isOwn ? place.name : api))
        this.#add(merged, place)
    }
  }

  /** Returns the limits of the Consumer and its Plans first, even those that apply to no route. */
  all(): readonly HeldLimit[] {
    const held = [...this.#held.values()]
    const given = this.#entitled.limits.flatMap(({ limit, from }): readonly HeldLimit[] => {
      if (this.#isExempt(limit)) return []
      const places = held.filter((each) => each.limit === limit)
      if (places.length > 0) return places
      return [{ limit, from, bucket: limit.bucket ?? EVERYWHERE }]
    })
    return [...given, ...held.filter(({ from }) => from.type === 'api')]
  }

  #add({ limit, bucket: usual, takenBy }: MergedLimit, place: RouteLocation): void {
    const given = this.#entitled.limits.find((each) => each.limit === limit)
    if (limit.unlimited === true || !isNamed(limit.only, place) || this.#isExempt(limit)) return
    if (given === undefined && (!countsCallers(limit) || isTaken(takenBy, place))) return
    const bucket = limit.bucket ?? usual
    const id = JSON.stringify([
      bucket,
      limit.name,
      limit.limit,
      toMilliseconds(limit.window),
      limit.by,
    ])
    if (this.#held.has(id)) return
    const from = given?.from ?? ({ type: 'api', name: place.api } as const)
    const isOwn = limit.bucket === undefined && apiOfRoute(bucket) === place.api
    this.#held.set(id, { limit, from, bucket, ...(isOwn && { api: place.api }) })
  }

  /** Whether the limit never counts this Consumer. */
  #isExempt({ authenticated, exempt }: RateLimitSpec): boolean {
    if (authenticated === 'skip') return true
    const { name, labels } = this.#caller
    return (
      exempt !== undefined &&
      (exempt.consumers?.includes(name) === true ||
        this.#entitled.roles.some(({ role }) => exempt.roles?.includes(role)) ||
        Object.entries(exempt.labels ?? {}).some(([key, value]) => labels?.[key] === value))
    )
  }
}

/** Whether a route's limit counts Consumers separately. */
function countsCallers({ by = 'consumer' }: RateLimitSpec): boolean {
  return [by]
    .flat()
    .some(
      (part) =>
        part === 'consumer' || part === 'key' || (typeof part === 'object' && 'label' in part),
    )
}

/** Whether the rules cover any request to the route. */
function isNamed(rules: readonly AccessRule[] | undefined, { api, path }: RouteLocation): boolean {
  return (
    rules === undefined ||
    rules.some((rule) => rule.api === api && (rule.routes?.includes(path) ?? true))
  )
}

/** Whether a caller's limit replaces the route's limit for all requests to that route. */
function isTaken(taking: RateLimitSpec | null, place: RouteLocation): boolean {
  const rules = taking?.only?.filter(({ methods }) => methods === undefined)
  return rules !== undefined && isNamed(rules, place)
}
