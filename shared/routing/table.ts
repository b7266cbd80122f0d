import { apiOfRoute } from '../definitions/route-name.ts'
import { clientRuleIssues } from './client-rules.ts'
import { applyChanges } from './compile/apply.ts'
import { NO_DEFAULTS } from './compile/compile-defaults.ts'
import {
  allUpstreams,
  applicationAt,
  findApi,
  upstreamAt,
  upstreamSpecAt,
  type RoutingTable,
} from './compile/draft.ts'
import { EMPTY_HOSTS } from './match/host-index.ts'
import { NO_READINGS } from './match/reading-counts.ts'
import type { CompiledRoute, CompiledUpstream, CompileIssue, Definition } from './types.ts'

/** The table without definitions. It matches nothing. */
export const EMPTY_TABLE: RoutingTable = {
  routeCount: 0,
  definitionCount: 0,
  hosts: EMPTY_HOSTS,
  readings: NO_READINGS,
  defaults: NO_DEFAULTS,
  apis: null,
  upstreams: null,
  application: applicationAt(),
  users: null,
  listeners: new Map(),
  streams: new Map(),
  plans: new Map(),
  pending: null,
  upstreamMemo: new Map(),
  hostMemo: new Map(),
}

/** Returns the empty table of a gateway whose application has this URL. Null: it has none. */
export function emptyTableFor(app: string | null): RoutingTable {
  return {
    ...EMPTY_TABLE,
    application: app === null ? null : applicationAt(app),
    upstreamMemo: new Map(),
  }
}

/**
 * Compiles a table from scratch, all or nothing. On failure returns every issue of every definition. Order does not
 * matter.
 */
export function compileTable(
  definitions: Iterable<Definition>,
):
  | { readonly ok: true; readonly table: RoutingTable }
  | { readonly ok: false; readonly issues: readonly CompileIssue[] } {
  const all = [...definitions]
  const changes = all.map((definition) => ({ op: 'put', definition }) as const)
  const applied = applyChanges(EMPTY_TABLE, changes)
  const issues = clientRuleIssues(all)
  if (issues.length === 0) return applied
  return { ok: false, issues: applied.ok ? issues : [...applied.issues, ...issues] }
}

/** Returns an upstream by key. Keys from routes of the same table always have one. */
export function upstreamOf(table: RoutingTable, key: string): CompiledUpstream | undefined {
  const known = table.upstreamMemo.get(key)
  if (known !== undefined) return known
  const upstream = upstreamAt(table, key)
  if (upstream !== undefined) table.upstreamMemo.set(key, upstream)
  return upstream
}

/** Returns the route with this name. */
export function findRoute(table: RoutingTable, name: string): CompiledRoute | undefined {
  return findApi(table, apiOfRoute(name))?.routes.find((route) => route.name === name)
}

/** Whether there is an internal API with this name. */
export function hasInternalApi(table: RoutingTable, name: string): boolean {
  return findApi(table, name)?.definition.spec.internal === true
}

/** Whether the table still has exactly this route. */
export function isUnchanged(table: RoutingTable, route: CompiledRoute): boolean {
  return findApi(table, route.api)?.routes[route.at] === route
}

export { allUpstreams as upstreams, findApi, upstreamSpecAt }
export { adoptChanges, adoptInSteps, type AdoptionResult } from './compile/adopt.ts'
export { applyChanges, applyInSteps } from './compile/apply.ts'
export { effectivePlugins } from './compile/compile-defaults.ts'
export { explain, explainInSteps } from './match/explain.ts'
export { matchRoute } from './match/match.ts'
export { hasGuards, isEvaded, isStricter, otherRoutes } from './match/other-readings.ts'
export type { RoutingTable }
