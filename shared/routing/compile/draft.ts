import { definitionKey, splitKey } from '../../definitions/changes.ts'
import type { ApiSpec } from '../../definitions/api.ts'
import type { OwnedPlan } from '../../callers/entitlements.ts'
import { APP_KEY, applicationUpstream } from '../../definitions/upstreams/application.ts'
import type { UpstreamSpec } from '../../definitions/upstreams/upstream.ts'
import { hashText } from '../bytes.ts'
import { hostsServed, type CompiledApi, type InlineUpstream } from './compile-api.ts'
import type { CompiledDefaults } from './compile-defaults.ts'
import { compileUpstream, isWatched } from './compile-upstream.ts'
import { find, newEdit, update, iterateValues, type Edit, type HashMap } from '../hash-map.ts'
import { updateHost, type HostIndex } from '../match/host-index.ts'
import type { HostPattern } from '../match/hosts.ts'
import { insertRoute, removeRoute, swapRoute, type PathIndex } from '../match/path-index.ts'
import {
  NO_READINGS,
  countReadings,
  replaceReadings,
  type ReadingCounts,
} from '../match/reading-counts.ts'
import type { RouteEntry } from '../match/route-entry.ts'
import { compareText } from '../match/routes.ts'
import { sameJson } from '../same-json.ts'
import type { CompiledStream } from '../streams.ts'
import type { CompiledUpstream, RoutingChange } from '../types.ts'
import type { ListenerDefinition } from '../listeners.ts'

/** A quarantined change, and what it waits for. */
export type QuarantinedChange = {
  /** Key of the definition. */
  readonly key: string
  readonly change: RoutingChange
  readonly reason: string
  /** If true, a change to another definition may end the quarantine. Otherwise only a new version of this one can. */
  readonly waitsForOthers: boolean
}

/**
 * Everything that a gateway needs for routing, at one revision. Immutable: a change creates a new table that shares
 * nearly everything with the old one. Code outside this folder reads it with the functions of `table.ts`.
 */
export type RoutingTable = {
  /** Routes of all APIs. A route on several hosts counts once. */
  readonly routeCount: number
  /** Number of active definitions. */
  readonly definitionCount: number
  readonly hosts: HostIndex
  readonly readings: ReadingCounts
  /** Routes are joined with it by `pluginsOf`. */
  readonly defaults: CompiledDefaults
  /** By name. */
  readonly apis: HashMap<CompiledApi>
  /** Named Upstreams, by key. Inline upstreams are in their APIs. */
  readonly upstreams: HashMap<CompiledUpstream>
  /** What `upstream: app` means. Null on a gateway without an application. */
  readonly application: InlineUpstream | null
  /** By name of an Upstream, or by key of an internal API. */
  readonly users: HashMap<Users>
  /** By name. The map is replaced when a Listener changes, and only then. */
  readonly listeners: ReadonlyMap<string, ListenerDefinition>
  /** By name. */
  readonly streams: ReadonlyMap<string, CompiledStream>
  /** By name. The map is replaced when a Plan changes, and only then. */
  readonly plans: ReadonlyMap<string, OwnedPlan>
  /** Quarantined changes by definition key. Only tables of gateways have any. */
  readonly pending: HashMap<QuarantinedChange>
  /** Caches lookups in `upstreams`. Starts empty with each table. */
  readonly upstreamMemo: Map<string, CompiledUpstream>
  /** Caches lookups in `hosts` by requested host, in order of precedence. Starts empty with each table. */
  readonly hostMemo: Map<string, readonly PathIndex[]>
}

/** The APIs that use an Upstream. */
type Users = { readonly upstream: string; readonly apis: HashMap<{ readonly name: string }> }

/** Returns an API by name. */
export function findApi(table: RoutingTable, name: string): CompiledApi | undefined {
  return find(table.apis, hashText(name), (api) => api.definition.name === name)
}

/** Returns an upstream by key, named or inline. */
export function upstreamAt(table: RoutingTable, key: string): CompiledUpstream | undefined {
  const found = findUpstream(table, key)
  return found !== undefined && 'compiled' in found ? compiledInline(found) : found
}

/** Like `upstreamAt`, but returns only the spec, and compiles nothing. */
export function upstreamSpecAt(table: RoutingTable, key: string): UpstreamSpec | undefined {
  return findUpstream(table, key)?.spec
}

function findUpstream(
  table: RoutingTable,
  key: string,
): CompiledUpstream | InlineUpstream | undefined {
  if (key === APP_KEY) return table.application ?? undefined
  const { kind, name } = splitKey(key)
  const isMeant = (upstream: { readonly key: string }): boolean => upstream.key === key
  if (kind === 'Api') return findApi(table, name)?.upstreams.find(isMeant)
  if (kind === 'Stream') return table.streams.get(name)?.inlines.find(isMeant)
  return find(table.upstreams, hashText(key), isMeant)
}

/** Returns the `application` of a table. */
export function applicationAt(url?: string): InlineUpstream {
  return { key: APP_KEY, spec: applicationUpstream(url), compiled: null }
}

function compiledInline(inline: InlineUpstream): CompiledUpstream {
  inline.compiled ??= compileUpstream(inline.key, inline.spec)
  return inline.compiled
}

/** Lists every upstream, named and inline, in order of key. */
export function allUpstreams(table: RoutingTable): CompiledUpstream[] {
  const apis = [...iterateValues(table.apis)]
  const inline = apis.flatMap(({ upstreams }) => upstreams.map(compiledInline))
  for (const stream of table.streams.values()) inline.push(...stream.inlines)
  return [...iterateValues(table.upstreams), ...inline].sort((a, b) => compareText(a.key, b.key))
}

/** Names of the APIs that use an Upstream, in order. */
export function listUpstreamUsers(table: RoutingTable, upstream: string): string[] {
  const users = find(table.users, hashText(upstream), (each) => each.upstream === upstream)
  if (users === undefined) return []
  return Array.from(iterateValues(users.apis), ({ name }) => name).sort(compareText)
}

/** Names of the APIs that call an internal API, in order. */
export function listApiCallers(table: RoutingTable, api: string): string[] {
  return listUpstreamUsers(table, definitionKey('Api', api))
}

/** Lists all quarantined changes in order of key. */
export function listQuarantined(table: RoutingTable): QuarantinedChange[] {
  return [...iterateValues(table.pending)].sort((a, b) => compareText(a.key, b.key))
}

/** Whether the newest version of a definition is in quarantine. */
export function isHeld({ pending }: RoutingTable, key: string): boolean {
  return find(pending, hashText(key), (each) => each.key === key) !== undefined
}

/** A route on one of its hosts. */
export type PlacedRoute = { readonly route: RouteEntry; readonly host: HostPattern }

/**
 * Builds the next table. The draft owns what it creates until `finish`. The table that it started from stays unchanged.
 */
export class TableDraft {
  readonly #edit: Edit = newEdit()
  readonly #changedKeys: string[] = []
  readonly #watchedKeys: string[] = []
  readonly #sharingPath: PlacedRoute[] = []
  readonly #table: Mutable<RoutingTable>
  /** Null until a Stream changes. */
  #streams: Map<string, CompiledStream> | null = null
  /** Null until a Listener changes. */
  #listeners: Map<string, ListenerDefinition> | null = null
  /** Null until a Plan changes. */
  #plans: Map<string, OwnedPlan> | null = null

  constructor(table: RoutingTable) {
    this.#table = { ...table }
  }

  /** The table so far. Read it immediately, because the next change alters it. */
  get table(): RoutingTable {
    return this.#table
  }

  /** Returns the finished table. The draft must not be used any more. */
  finish(): RoutingTable {
    return { ...this.#table, upstreamMemo: new Map(), hostMemo: new Map() }
  }

  /** Keys of upstreams that were added, changed or removed, in order of the changes. */
  get upstreamsChanged(): readonly string[] {
    return this.#changedKeys
  }

  /** The subset that must start before their first request. */
  get upstreamsWatched(): readonly string[] {
    return this.#watchedKeys
  }

  /** Added routes that share their path with others. Only these can be unreachable, or make others unreachable. */
  get sharingPath(): readonly PlacedRoute[] {
    return this.#sharingPath
  }

  /** Replaces an API, or removes it if `after` is null. Parts that both versions share are not touched. */
  replaceApi(name: string, after: CompiledApi | null): void {
    const table = this.#table
    let before: CompiledApi | null = null
    const change = (old: CompiledApi | undefined): CompiledApi | undefined => {
      before = old ?? null
      return after ?? undefined
    }
    const isMeant = (api: CompiledApi) => api.definition.name === name
    table.apis = update(table.apis, { hash: hashText(name), isMeant }, change, this.#edit)
    this.#moveRoutes(before, after)
    this.#noteUpstreams(before, after)
    this.#moveReferences(name, before, after)
    table.routeCount += routeCount(after) - routeCount(before)
    table.readings = replaceReadings(table.readings, readingsOfApi(before), readingsOfApi(after))
    table.definitionCount += count(after) - count(before)
  }

  /** Replaces Defaults. The routes are not touched. */
  replaceDefaults(after: CompiledDefaults): void {
    const table = this.#table
    table.definitionCount += count(after.definition) - count(table.defaults.definition)
    table.defaults = after
  }

  /** Replaces a named Upstream, or removes it if `after` is null. */
  replaceUpstream(key: string, after: CompiledUpstream | null): void {
    const table = this.#table
    const before = upstreamAt(table, key) ?? null
    const isMeant = (upstream: CompiledUpstream) => upstream.key === key
    const change = () => after ?? undefined
    table.upstreams = update(table.upstreams, { hash: hashText(key), isMeant }, change, this.#edit)
    if (before !== after) {
      this.#changedKeys.push(key)
      if (after?.isWatched === true) this.#watchedKeys.push(key)
    }
    table.definitionCount += count(after) - count(before)
  }

  /** Replaces a Stream, or removes it if `after` is null. */
  replaceStream(name: string, after: CompiledStream | null): void {
    const table = this.#table
    const before = table.streams.get(name) ?? null
    if (before === after) return
    // One copy serves all changes of this draft. There are few Streams.
    this.#streams ??= new Map(table.streams)
    table.streams = this.#streams
    if (after === null) this.#streams.delete(name)
    else this.#streams.set(name, after)
    table.definitionCount += count(after) - count(before)
    const gone = difference(before?.inlines ?? [], after?.inlines ?? [])
    const come = difference(after?.inlines ?? [], before?.inlines ?? [])
    this.#changedKeys.push(...new Set([...gone, ...come].map(({ key }) => key)))
    for (const { key, isWatched } of come) if (isWatched) this.#watchedKeys.push(key)
  }

  /** Replaces a Listener, or removes it if `after` is null. */
  replaceListener(name: string, after: ListenerDefinition | null): void {
    const table = this.#table
    table.definitionCount += count(after) - count(table.listeners.get(name) ?? null)
    this.#listeners ??= new Map(table.listeners)
    table.listeners = this.#listeners
    if (after === null) this.#listeners.delete(name)
    else this.#listeners.set(name, after)
  }

  /** Replaces a Plan, or removes it if `after` is null. */
  replacePlan(name: string, after: OwnedPlan | null): void {
    const table = this.#table
    const before = table.plans.get(name) ?? null
    if (after === before || (after !== null && sameJson(before, after))) return
    // One copy serves all changes of this draft. There are few Plans.
    this.#plans ??= new Map(table.plans)
    table.plans = this.#plans
    if (after === null) this.#plans.delete(name)
    else this.#plans.set(name, after)
    table.definitionCount += count(after) - count(before)
  }

  /** Quarantines a change. Null ends the quarantine. */
  hold(key: string, pending: QuarantinedChange | null): void {
    const table = this.#table
    if (table.pending === null && pending === null) return
    const isMeant = (each: QuarantinedChange) => each.key === key
    const change = () => pending ?? undefined
    table.pending = update(table.pending, { hash: hashText(key), isMeant }, change, this.#edit)
  }

  #moveRoutes(before: CompiledApi | null, after: CompiledApi | null): void {
    if (before === null) {
      // The usual case when a whole config arrives. The sets below would cost more than the routes.
      for (const host of hostsOfApi(after)) this.#moveOnHost(host, [], after?.routes ?? [])
      return
    }
    const oldRoutes = before.routes
    const newRoutes = after?.routes ?? []
    const gone = difference(oldRoutes, newRoutes)
    const come = difference(newRoutes, oldRoutes)
    if (after !== null && haveSameHosts(before.definition.spec, after.definition.spec)) {
      for (const host of hostsOfApi(after)) this.#moveOnHost(host, gone, come)
      return
    }
    const oldHosts = new Map(hostsOfApi(before).map((host) => [host.text, host]))
    const newHosts = new Map(hostsOfApi(after).map((host) => [host.text, host]))
    for (const host of oldHosts.values()) {
      if (newHosts.has(host.text)) this.#moveOnHost(host, gone, come)
      else this.#moveOnHost(host, oldRoutes, [])
    }
    for (const host of newHosts.values()) {
      if (!oldHosts.has(host.text)) this.#moveOnHost(host, [], newRoutes)
    }
  }

  #moveOnHost(host: HostPattern, gone: readonly RouteEntry[], come: readonly RouteEntry[]): void {
    if (gone.length + come.length === 0) return
    const onSharedPath = (route: RouteEntry): void => {
      this.#sharingPath.push({ route, host })
    }
    const change = (paths: PathIndex): PathIndex => {
      let here = paths
      const [before, after] = [gone[0], come[0]]
      if (gone.length === 1 && come.length === 1 && before !== undefined && after !== undefined) {
        const swapped = swapRoute(paths, before, after, this.#edit)
        if (swapped !== null) return swapped
      }
      // Remove first: a route's old and new version would have the same position.
      for (const route of gone) here = removeRoute(here, route, this.#edit)
      for (const route of come) here = insertRoute(here, route, this.#edit, onSharedPath)
      return here
    }
    this.#table.hosts = updateHost(this.#table.hosts, host, change, this.#edit)
  }

  #noteUpstreams(before: CompiledApi | null, after: CompiledApi | null): void {
    for (const { key } of before?.upstreams ?? []) {
      const isKept = after?.upstreams.some((upstream) => upstream.key === key) ?? false
      if (!isKept) this.#changedKeys.push(key)
    }
    for (const upstream of after?.upstreams ?? []) {
      if (before?.upstreams.includes(upstream) === true) continue
      this.#changedKeys.push(upstream.key)
      if (isWatched(upstream.spec)) this.#watchedKeys.push(upstream.key)
    }
  }

  #moveReferences(name: string, before: CompiledApi | null, after: CompiledApi | null): void {
    for (const upstream of difference(before?.references ?? [], after?.references ?? [])) {
      this.#setUser(upstream, name, undefined)
    }
    for (const upstream of difference(after?.references ?? [], before?.references ?? [])) {
      this.#setUser(upstream, name, { name })
    }
    for (const api of difference(before?.calls ?? [], after?.calls ?? [])) {
      this.#setUser(definitionKey('Api', api), name, undefined)
    }
    for (const api of difference(after?.calls ?? [], before?.calls ?? [])) {
      this.#setUser(definitionKey('Api', api), name, { name })
    }
  }

  #setUser(upstream: string, api: string, user: { readonly name: string } | undefined): void {
    const table = this.#table
    const key = { hash: hashText(api), isMeant: (each: { name: string }) => each.name === api }
    const change = (before: Users | undefined): Users | undefined => {
      const apis = update(before?.apis ?? null, key, () => user, this.#edit)
      return apis === null ? undefined : { upstream, apis }
    }
    const isMeant = (each: Users) => each.upstream === upstream
    table.users = update(table.users, { hash: hashText(upstream), isMeant }, change, this.#edit)
  }
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] }

function haveSameHosts(a: ApiSpec, b: ApiSpec): boolean {
  if ((a.callers === undefined) !== (b.callers === undefined)) return false
  return (a.internal === true) === (b.internal === true) && sameJson(a.hosts, b.hosts)
}

function hostsOfApi(api: CompiledApi | null): readonly HostPattern[] {
  return api === null ? [] : hostsServed(api.definition)
}

function readingsOfApi(api: CompiledApi | null): ReadingCounts {
  return api === null ? NO_READINGS : countReadings(api.routes, hostsOfApi(api), api.calls)
}

function routeCount(api: CompiledApi | null): number {
  return api?.routes.length ?? 0
}

function count(definition: object | null): number {
  return definition === null ? 0 : 1
}

/** Up to this length, scanning the list is faster than building a set. */
const FEW = 8

function difference<T>(all: readonly T[], without: readonly T[]): readonly T[] {
  if (without.length === 0 || all.length === 0) return all
  if (without.length <= FEW) return all.filter((item) => !without.includes(item))
  const known = new Set(without)
  return all.filter((item) => !known.has(item))
}
