import { catalog } from '#shared/registry/catalog.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import {
  EMPTY_TABLE,
  findApi,
  hasGuards,
  findRoute,
  isStricter,
  matchRoute,
  effectivePlugins,
  upstreamOf,
  upstreamSpecAt,
  type RoutingTable,
} from '#shared/routing/table.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { RouteEntry } from '#shared/routing/match/route-entry.ts'
import type { CompiledRoute, CompiledUpstream, RequestView } from '#shared/routing/types.ts'

/** `closedBecause` of the routes that this gateway has closed itself. */
export const QUARANTINED_API = 'the API is quarantined'

/** Holds the routing table for new requests. Plugins get it as `host.current`, and query it with its methods. */
export class CurrentTable {
  /** Read this once per request: a request keeps the table that it started with. Only the worker writes it. */
  table: RoutingTable = EMPTY_TABLE
  /** The revision of the last change that the worker has adopted. 0: none. */
  revision = 0
  /** The rollout whose staged change the table contains, and the APIs that it affects (null: all). Null: the stable config. */
  rollout: { readonly id: string; readonly apis: readonly string[] | null } | null = null
  /** Whether the gateway has a config that it may serve. An empty config counts. */
  hasConfig = false
  /** Whether no API is served, because Defaults cannot be used here. */
  lacksDefaults = false
  /** Whether the config is older than `--stored-config-max-age`, and must not be served. */
  isExpired = false
  /** Whether a target could interpret some path as belonging to a stricter route. */
  hasGuards = false

  /** Whether a route with this name exists now. */
  hasRoute(name: string): boolean {
    return findRoute(this.table, name) !== undefined
  }

  /** Whether an upstream with this key exists now. */
  hasUpstream(key: string): boolean {
    return upstreamSpecAt(this.table, key) !== undefined
  }

  /** Returns the route that would serve a request. Null: none matches. */
  matchRoute(request: RequestView): RouteEntry | null {
    return matchRoute(this.table, request)
  }

  /** Returns the options of the plugins of a route, including those of its API and of Defaults. Null: it has none. */
  pluginsOf(route: CompiledRoute): PluginSet | null {
    return effectivePlugins(this.table.defaults, route)
  }

  /** Returns the spec of an API by its name. */
  apiOf(name: string): ApiSpec | undefined {
    return findApi(this.table, name)?.definition.spec
  }

  /** Returns the revision that created an API. It distinguishes the API from a deleted one of the same name. 0: unknown. */
  createdRevisionOf(api: string): number {
    return findApi(this.table, api)?.definition.createdRevision ?? 0
  }

  /** Returns the current version of an upstream. For the version that a request keeps, use `upstreamFor`. */
  upstreamOf(key: string): CompiledUpstream | undefined {
    return upstreamOf(this.table, key)
  }

  /** Whether `other` can refuse requests that `chosen` allows. */
  isStricter(other: CompiledRoute, chosen: CompiledRoute): boolean {
    return isStricter(other, chosen, this.table)
  }

  /** Whether two routes authenticate callers with the same plugins and options. */
  hasSameAuthentication(a: CompiledRoute, b: CompiledRoute): boolean {
    const first: Readonly<Record<string, unknown>> = this.pluginsOf(a) ?? {}
    const second: Readonly<Record<string, unknown>> = this.pluginsOf(b) ?? {}
    const isSame = (name: string): boolean => sameJson(first[name], second[name])
    return isSame(catalog().authentication) && catalog().authenticators.every(isSame)
  }

  /** Swaps the table. Everything that can fail has already succeeded. */
  swap(table: RoutingTable): void {
    this.table = table
    this.hasConfig = true
    this.hasGuards = hasGuards(table)
  }
}
