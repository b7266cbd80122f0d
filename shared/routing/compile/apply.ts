import { isInternalHost } from '../match/hosts.ts'
import { definitionKey } from '../../definitions/changes.ts'
import type { Definition } from '../../definitions/kinds.ts'
import { describeError } from '../../base/errors.ts'
import { ISSUES_MAX } from '../../base/bounds.ts'
import { iterateValues } from '../hash-map.ts'
import { sameJson } from '../same-json.ts'
import { compileStream } from '../streams.ts'
import type { CompiledUpstream, CompileIssue, DefinitionChange, RoutingChange } from '../types.ts'
import { runToEnd } from '../../base/steps.ts'
import { pathsOf } from '../match/host-index.ts'
import type { HostPattern } from '../match/hosts.ts'
import { findNeighbours } from '../match/path-index.ts'
import type { RouteEntry } from '../match/route-entry.ts'
import { compareRoutes, compareText, shadows } from '../match/routes.ts'
import { issuesOfCalls } from './api-calls.ts'
import { guessUpstream, issuesOfStreams, neededByStreams } from './apply-streams.ts'
import {
  compileApi,
  listUpstreamReferences,
  type CompiledApi,
  type UpstreamDefinition,
} from './compile-api.ts'
import { haveNewReturnPaths, issuesOfReturnPaths } from './return-paths.ts'
import { compileDefaults, NO_DEFAULTS } from './compile-defaults.ts'
import { compileUpstream } from './compile-upstream.ts'
import {
  findApi,
  TableDraft,
  upstreamAt,
  listUpstreamUsers,
  type PlacedRoute,
  type RoutingTable,
} from './draft.ts'
import { NOT_FOR_APIS, tcpTargetAt } from './tcp-targets.ts'
import { upstreamsOfPlugins } from './plugin-rules.ts'
import { shareGroup } from '../../base/groups.ts'
import { portConflicts, sharePort } from '../listeners.ts'
import { toOwnedPlan } from '../../callers/entitlements.ts'

/**
 * The table after a transaction, or every reason to refuse it. `upstreamsChanged` has the keys that were added, changed
 * or removed.
 */
export type ApplyResult =
  | {
      readonly ok: true
      readonly table: RoutingTable
      readonly upstreamsChanged: readonly string[]
    }
  | { readonly ok: false; readonly issues: readonly CompileIssue[] }

/**
 * Applies a transaction, all or nothing. Only the final state is checked, so the order of changes does not matter. The
 * cost depends on the size of the changes, not of the table.
 */
export function applyChanges(
  table: RoutingTable,
  changes: readonly DefinitionChange[],
): ApplyResult {
  return runToEnd(applyInSteps(table, changes))
}

/**
 * Like `applyChanges`, but yields after each definition, so that the caller can do other work. It decides only at the
 * end, so the caller may abandon it at any time.
 */
export function* applyInSteps(
  table: RoutingTable,
  changes: readonly DefinitionChange[],
): Generator<undefined, ApplyResult> {
  const draft = new TableDraft(table)
  const issues: CompileIssue[] = []
  const apis: CompiledApi[] = []
  const streams: string[] = []
  const latest = lastOfEach(changes)
  for (const [key, change] of latest) {
    yield
    draft.hold(key, null)
    if (change.op === 'delete') {
      removeDefinition(draft, key, change)
      continue
    }
    const { definition } = change
    if (definition.kind === 'Stream') {
      const { name } = definition
      draft.replaceStream(name, compileStream(definition, table.streams.get(name)))
      streams.push(name)
      continue
    }
    if (isSelfContained(definition)) {
      putSelfContained(draft, definition)
      continue
    }
    if (definition.kind === 'Defaults') {
      const compiled = compileDefaults(definition, table.defaults)
      issues.push(...compiled.issues)
      draft.replaceDefaults(compiled.defaults)
      continue
    }
    const before = findApi(table, definition.name)
    const compiled = yield* tryCompileApi(definition, before, issues)
    if (compiled === null) return { ok: false, issues }
    issues.push(...compiled.issues)
    // In another group, unchanged routes have other neighbours.
    if (!sameJson(before?.definition.spec.groups, definition.spec.groups))
      draft.replaceApi(definition.name, null)
    draft.replaceApi(definition.name, compiled.api)
    apis.push(compiled.api)
  }
  const affectsAll = haveNewReturnPaths(table.defaults, draft.table.defaults)
  for (const api of affectsAll ? iterateValues(draft.table.apis) : apis) {
    yield
    if (issues.length >= ISSUES_MAX) break
    issues.push(...issuesOfReturnPaths(api, draft.table.defaults))
  }
  for (const api of apis) {
    yield
    issues.push(...missingUpstreams(draft.table, api), ...unfitUpstreams(draft.table, api))
  }
  issues.push(...missingForDefaults(draft.table, latest))
  issues.push(...unfitForApis(draft.table, latest))
  issues.push(...issuesOfStreams(draft.table, streams))
  if (streams.length > 0 || draft.table.listeners !== table.listeners)
    issues.push(...portConflicts(draft.table, (...id) => latest.has(definitionKey(...id))))
  issues.push(...neededUpstreams(draft.table, latest))
  issues.push(...issuesOfCalls(draft.table, latest))
  issues.push(...(yield* unreachableRoutes(draft.table, draft.sharingPath)))
  if (issues.length > 0) return { ok: false, issues }
  return { ok: true, table: draft.finish(), upstreamsChanged: draft.upstreamsChanged }
}

/** The rules of a plugin may throw. The issue then names the API, so that a client can write the others. */
function* tryCompileApi(
  definition: Extract<Definition, { kind: 'Api' }>,
  before: CompiledApi | undefined,
  issues: CompileIssue[],
) {
  try {
    return yield* compileApi(definition, before)
  } catch (error) {
    const message = `cannot be compiled: ${describeError(error)}`
    issues.push({ kind: 'Api', name: definition.name, path: 'spec', message })
    return null
  }
}

type SelfContained = Extract<Definition, { kind: 'Listener' | 'Plan' | 'Upstream' }>

/** Whether a definition always compiles, and refers to no others. */
export function isSelfContained(definition: Definition): definition is SelfContained {
  const { kind } = definition
  return kind === 'Listener' || kind === 'Plan' || kind === 'Upstream'
}

/** Adds or replaces such a definition. */
export function putSelfContained(draft: TableDraft, definition: SelfContained): void {
  const { kind, name } = definition
  if (kind === 'Listener') draft.replaceListener(name, definition)
  else if (kind === 'Plan') draft.replacePlan(name, toOwnedPlan(definition))
  else
    draft.replaceUpstream(definitionKey(kind, name), compileNamedUpstream(definition, draft.table))
}

function removeDefinition(
  draft: TableDraft,
  key: string,
  { kind, name }: Extract<RoutingChange, { op: 'delete' }>,
): void {
  if (kind === 'Api') draft.replaceApi(name, null)
  else if (kind === 'Stream') draft.replaceStream(name, null)
  else if (kind === 'Listener') draft.replaceListener(name, null)
  else if (kind === 'Plan') draft.replacePlan(name, null)
  else if (kind === 'Defaults') draft.replaceDefaults(NO_DEFAULTS)
  else draft.replaceUpstream(key, null)
}

/** The last change of each definition that matters for routing, by key. */
export function lastOfEach(
  changes: readonly DefinitionChange[],
): ReadonlyMap<string, RoutingChange> {
  const latest = new Map<string, RoutingChange>()
  for (const change of changes) if (isRouting(change)) latest.set(changeKey(change), change)
  return latest
}

/** Other kinds, such as Token, do not affect routing. */
function isRouting(change: DefinitionChange): change is RoutingChange {
  const { kind } = change.op === 'put' ? change.definition : change
  return ['Api', 'Upstream', 'Defaults', 'Listener', 'Stream', 'Plan'].includes(kind)
}

/** The key of the definition that a change concerns. */
function changeKey(change: DefinitionChange): string {
  const { kind, name }: Pick<Definition, 'kind' | 'name'> =
    change.op === 'put' ? change.definition : change
  return definitionKey(kind, name)
}

/** Compiles a named Upstream. Returns the object in the table if the spec is the same. */
function compileNamedUpstream(
  { name, spec }: UpstreamDefinition,
  table: RoutingTable,
): CompiledUpstream {
  const key = definitionKey('Upstream', name)
  const before = upstreamAt(table, key)
  return before !== undefined && sameJson(before.spec, spec) ? before : compileUpstream(key, spec)
}

/** Reports every location where an API references an Upstream that does not exist. */
export function missingUpstreams(table: RoutingTable, api: CompiledApi): readonly CompileIssue[] {
  const missing = api.references.filter(
    (name) => upstreamAt(table, definitionKey('Upstream', name)) === undefined,
  )
  if (missing.length === 0) return NO_ISSUES
  const { name, spec } = api.definition
  const hints = new Map(missing.map((upstream) => [upstream, guessUpstream(table, upstream)]))
  return listUpstreamReferences(spec)
    .filter(({ upstream }) => hints.has(upstream))
    .map(({ path, upstream }) => {
      const message = `no Upstream "${upstream}"${hints.get(upstream) ?? ''}`
      return { kind: 'Api', name, path, message }
    })
}

/** Reports missing Upstreams that the script in Defaults calls, when either side changes. */
function missingForDefaults(
  table: RoutingTable,
  latest: ReadonlyMap<string, RoutingChange>,
): readonly CompileIssue[] {
  const { definition } = table.defaults
  const isConcerned = (change: RoutingChange): boolean =>
    change.op === 'put' ? change.definition.kind === 'Defaults' : change.kind === 'Upstream'
  if (definition === null || !latest.values().some(isConcerned)) return NO_ISSUES
  return upstreamsOfPlugins(definition.spec.plugins, 'spec.plugins')
    .filter(({ upstream }) => upstreamAt(table, definitionKey('Upstream', upstream)) === undefined)
    .map(({ path, upstream }) => {
      const message = `no Upstream "${upstream}"${guessUpstream(table, upstream)}`
      return { kind: 'Defaults', name: definition.name, path, message }
    })
}

/** Reports every location where an API references an Upstream with TCP targets. Those are for Streams. */
export function unfitUpstreams(table: RoutingTable, api: CompiledApi): readonly CompileIssue[] {
  if (api.references.length === 0) return NO_ISSUES
  const isUnfit = (name: string): boolean => {
    const upstream = upstreamAt(table, definitionKey('Upstream', name))
    return upstream !== undefined && tcpTargetAt(upstream.spec) !== -1
  }
  const unfit = new Set(api.references.filter(isUnfit))
  if (unfit.size === 0) return NO_ISSUES
  const { name, spec } = api.definition
  return listUpstreamReferences(spec)
    .filter(({ upstream }) => unfit.has(upstream))
    .map(({ path, upstream }) => {
      const message = `Upstream "${upstream}" has a target with ${NOT_FOR_APIS}`
      return { kind: 'Api', name, path, message }
    })
}

/** Reports Upstreams that get a TCP target while an unchanged API uses them. */
function unfitForApis(
  table: RoutingTable,
  latest: ReadonlyMap<string, RoutingChange>,
): readonly CompileIssue[] {
  const issues: CompileIssue[] = []
  for (const change of latest.values()) {
    if (change.op !== 'put' || change.definition.kind !== 'Upstream') continue
    const { name, spec } = change.definition
    const at = tcpTargetAt(spec)
    if (at === -1) continue
    const user = listUpstreamUsers(table, name).find(
      (api) => !latest.has(definitionKey('Api', api)),
    )
    if (user === undefined) continue
    const message = `${NOT_FOR_APIS}, and Api "${user}" sends requests here`
    issues.push({ kind: 'Upstream', name, path: `spec.targets.${at}.url`, message })
  }
  return issues
}

const NO_ISSUES: readonly CompileIssue[] = []

/** Reports unchanged APIs and Streams that use an Upstream which the changes delete. */
function neededUpstreams(
  table: RoutingTable,
  latest: ReadonlyMap<string, RoutingChange>,
): readonly CompileIssue[] {
  const issues: CompileIssue[] = []
  for (const change of latest.values()) {
    if (change.op === 'put' || change.kind !== 'Upstream') continue
    for (const name of listUpstreamUsers(table, change.name)) {
      // Changed APIs were already checked for missing Upstreams.
      if (latest.has(definitionKey('Api', name))) continue
      const spec = findApi(table, name)?.definition.spec
      for (const { path, upstream } of spec === undefined ? [] : listUpstreamReferences(spec)) {
        if (upstream !== change.name) continue
        const message = `no Upstream "${upstream}": it would be deleted, but is needed here`
        issues.push({ kind: 'Api', name, path, message })
      }
      if (issues.length >= ISSUES_MAX) return issues
    }
    const isChanged = (name: string) => latest.has(definitionKey('Stream', name))
    issues.push(...neededByStreams(table, change.name, isChanged))
  }
  return issues
}

/**
 * Finds routes that can never match, because another route with the same group, port, host and path matches all their requests. Also finds duplicate
 * default versions, which would never receive an unversioned request. Compares only pairs with a route of `newcomers`, because all
 * others were checked before. Yields after each newcomer, like `applyInSteps`.
 */
function* unreachableRoutes(
  table: RoutingTable,
  newcomers: readonly PlacedRoute[],
): Generator<undefined, readonly CompileIssue[]> {
  if (newcomers.length === 0) return []
  const defaults = new Map<string, CompileIssue>()
  const found = new Map<RouteEntry, Shadow>()
  const note = (shadow: Shadow): void => {
    const known = found.get(shadow.later)
    // If several routes match all requests, report the one that matches first.
    if (known !== undefined && compareRoutes(known.first, shadow.first) <= 0) return
    found.set(shadow.later, shadow)
  }
  const groupsOf = ({ api }: RouteEntry) => findApi(table, api)?.definition.spec.groups
  for (const { route, host } of newcomers) {
    yield
    const groups = groupsOf(route)
    for (const other of findNeighbours(pathsOf(table.hosts, host), route)) {
      if (other === route || (other.api !== route.api && !shareGroup(groups, groupsOf(other))))
        continue
      if (!sharePort(route.traits.ports, other.traits.ports)) continue
      if (shadows(other, route)) note({ later: route, first: other, host })
      else if (shadows(route, other)) note({ later: other, first: route, host })
      else if (areSameDefault(route, other)) {
        const [first, later] = [route, other].toSorted(compareRoutes)
        if (first !== undefined && later !== undefined)
          defaults.set(later.api, secondDefault(later, first))
      }
    }
  }
  return [...defaults.values(), ...[...found.values()].sort(byPlace).map(toIssue)]
}

/** Whether two routes of different versions differ only in their version, and both claim unversioned requests. */
function areSameDefault(
  { traits: a, api }: RouteEntry,
  { traits: b, api: other }: RouteEntry,
): boolean {
  return (
    api !== other &&
    hasDefault(a) &&
    a.priority === b.priority &&
    sameJson(a.methods, b.methods) &&
    sameJson(withoutVersions(a), withoutVersions(b))
  )
}

function hasDefault({ headers, query }: RouteEntry['traits']): boolean {
  return [...headers, ...query].some(({ pattern }) => pattern.type === 'default')
}

/** The conditions of a route, without the values of default versions. */
function withoutVersions({ headers, query }: RouteEntry['traits']): unknown {
  return [headers, query].map((list) =>
    list.map(({ name, pattern }) => ({
      name,
      pattern: pattern.type === 'default' ? null : pattern,
    })),
  )
}

function secondDefault(later: RouteEntry, first: RouteEntry): CompileIssue {
  const message =
    `can be set on only one version: Api "${first.api}" is already the default for the same requests. ` +
    'Remove it here or there'
  return { kind: 'Api', name: later.api, path: 'spec.version.default', message }
}

type Shadow = {
  readonly later: RouteEntry
  readonly first: RouteEntry
  readonly host: HostPattern
}

function byPlace(a: Shadow, b: Shadow): number {
  return compareText(a.later.api, b.later.api) || a.later.at - b.later.at
}

function toIssue({ later, first, host }: Shadow): CompileIssue {
  const where = host.type === 'any' || isInternalHost(host.name) ? '' : ` on ${host.text}`
  const message =
    `can never be reached${where}: ` +
    `Api "${first.api}" route ${first.at} matches every such request`
  return { kind: 'Api', name: later.api, path: `spec.routes.${later.at}`, message }
}
