import type { ApiErrors } from '../../definitions/api-errors.ts'
import type { ApiSpec, RouteSpec } from '../../definitions/api.ts'
import type { UpstreamSpec } from '../../definitions/upstreams/upstream.ts'
import type { Definition } from '../../definitions/kinds.ts'
import { definitionKey } from '../../definitions/changes.ts'
import { REGEX_SIZE_PER_API_MAX } from '../../base/bounds.ts'
import { checkByPlugins, needsUpstream, upstreamsOfPlugins } from './plugin-rules.ts'
import { checkPlugins, ownPluginsOfApi, ownPluginsOfRoute } from './compile-plugins.ts'
import { compileRoute, type ApiSettings, type RouteContext } from './compile-route.ts'
import type { CompiledUpstream, CompileIssue, OwnPlugins, Report } from '../types.ts'
import { ANY_HOST, internalHost, MESH_HOST, parseHost, type HostPattern } from '../match/hosts.ts'
import { sizeOfRegex, sizeOfRegexesIn } from './regex-size.ts'
import type { RouteEntry } from '../match/route-entry.ts'
import { routeName } from '../../definitions/route-name.ts'
import { listUpstreamLocations } from '../../definitions/upstreams/upstream-locations.ts'
import { sameJson } from '../same-json.ts'
import { NOT_FOR_APIS, tcpTargetAt } from './tcp-targets.ts'
import { allocateUpstreamKey } from './upstream-keys.ts'
import { DEFAULT_TEAM, teamOf } from '../../definitions/ownership.ts'

export type ApiDefinition = Extract<Definition, { kind: 'Api' }>
export type UpstreamDefinition = Extract<Definition, { kind: 'Upstream' }>

/** Simple routes compiled between two yields. */
const ROUTES_AT_ONCE = 64

/** A compiled API. References and reachability of its routes are not checked yet. */
export type CompiledApi = {
  readonly definition: ApiDefinition
  /** For routes without their own plugins. */
  readonly ownPlugins: OwnPlugins
  /** Null if the API defines none. */
  readonly ownErrors: ApiErrors | null
  /** The routes that compile, in order. In a table, these are all routes of the API. */
  readonly routes: readonly RouteEntry[]
  /** Upstreams written inline in the API or its routes. */
  readonly upstreams: readonly InlineUpstream[]
  /** Names of the Upstreams that it uses, without duplicates. */
  readonly references: readonly string[]
  /** Names of the internal APIs that it calls, without duplicates. */
  readonly calls: readonly string[]
}

/**
 * An inline upstream, compiled on first use. A config may have a hundred thousand, and a gateway may never use most of
 * them.
 */
export type InlineUpstream = {
  readonly key: string
  readonly spec: UpstreamSpec
  /** Null until the first use. */
  compiled: CompiledUpstream | null
}

/** Returns the hosts of an API. Never empty. Duplicates are possible only if the API has an issue. */
export function hostsServed({ name, spec }: ApiDefinition): readonly HostPattern[] {
  const { callers, hosts, internal } = spec
  if (internal === true || callers !== undefined) {
    const host = callers === undefined ? internalHost(name) : MESH_HOST
    return [{ type: 'exact', name: host, text: host }]
  }
  return hosts === undefined ? ANY_HOSTS : hosts.map(parseHost)
}

/**
 * Compiles an API and reports every issue within it. Unchanged parts of `before`, the previous version, are reused as the same
 * objects, so the table need not touch them.
 *
 * Yields between routes, because compiling a thousand regular expressions takes longer than an election timeout.
 */
export function* compileApi(
  definition: ApiDefinition,
  before: CompiledApi | undefined,
): Generator<undefined, { readonly api: CompiledApi; readonly issues: readonly CompileIssue[] }> {
  const { name } = definition
  const { spec, isClosed } = withoutClosedUpstreams(definition)
  const issues: CompileIssue[] = []
  const report: Report = (path, message) => {
    issues.push({ kind: 'Api', name, path: `spec.${path}`, message })
  }
  checkPlugins(spec.plugins, report)
  checkHosts(spec, report)
  const ownPlugins = ownPluginsOfApi(spec, teamOf(definition), before)
  const open = compileSettings(definition, before)
  const closed = definition.closed && {
    ...open,
    closedBecause: definition.closed.reason,
    upstreamKey: '',
    traits: new Map(),
  }
  const inlines = new Map<string, UpstreamSpec>()
  if (isInline(spec.upstream)) inlines.set(definitionKey('Api', name), spec.upstream)
  const pluginsBefore = indexPlugins(before)
  // Avoids `push`: a growing array reserves space for 17 elements.
  const { routes: routeSpecs } = spec
  const compiled: (RouteEntry | null)[] = Array.from(routeSpecs, () => null)
  let regexSize = sizeOfRegexesIn(spec.plugins)
  for (const [at, route] of routeSpecs.entries()) {
    const settings = closed && isClosed(at) ? closed : open
    const isPlain = hasOnlyPath(route)
    if (!isPlain || at % ROUTES_AT_ONCE === ROUTES_AT_ONCE - 1) yield
    if (!isPlain) regexSize += sizeOfRegexesIn(route) + sizeOfPath(route)
    if (regexSize > REGEX_SIZE_PER_API_MAX) {
      const bound = `${REGEX_SIZE_PER_API_MAX} (REGEX_SIZE_PER_API_MAX)`
      report(
        `routes.${at}`,
        `makes the regular expressions of the API larger than ${bound} in total`,
      )
      compiled.length = at
      break
    }
    const known = route.plugins && pluginsBefore?.get(routeName(name, route))
    const own = ownPluginsOfRoute(route, ownPlugins, known)
    const reportHere = within(report, at)
    const keys = isPlain ? NO_NAMES : allocateKeys(name, route, inlines)
    // The route's own upstream, the first branch of its split, or the upstream of the API. A mirror does not answer requests.
    const upstreamKey = ((route.upstream ?? route.split) && keys[0]) ?? settings.upstreamKey
    if (upstreamKey === null && needsUpstream(own.merged)) {
      reportHere('upstream', 'is required: neither the route nor its API has an upstream')
    }
    // Compile the route anyway, so that its other issues are reported too.
    const place = { api: settings, at, upstreamKey: upstreamKey ?? '', keys, ownPlugins: own }
    compiled[at] = reused(route, place, before) ?? compileRoute(route, place, reportHere)
    if (route.plugins !== undefined) checkPlugins(route.plugins, reportHere)
  }
  const routes = compiled.every(isThere) ? compiled : compiled.filter(isThere)
  const upstreams = reuseUpstreams(inlines, before)
  checkTargets(spec, report)
  checkByPlugins(spec, report)
  return {
    api: {
      definition,
      ownPlugins,
      ownErrors: open.ownErrors,
      routes,
      upstreams,
      references: namesIn(spec, isClosed),
      calls: calledApis(upstreams),
    },
    issues,
  }
}

type IsClosed = (at: number) => boolean

const isNeverClosed: IsClosed = () => false

/** Returns the spec of an API without the upstreams that only its closed routes use, so that nothing connects to them. */
function withoutClosedUpstreams({ spec, closed }: ApiDefinition): {
  spec: ApiSpec
  isClosed: IsClosed
} {
  if (closed === undefined) return { spec, isClosed: isNeverClosed }
  const indexes = new Set(closed.routes)
  const routes = spec.routes.map((route, at) =>
    indexes.has(at)
      ? { ...route, upstream: undefined, split: undefined, mirror: undefined }
      : route,
  )
  const isInherited = routes.some(
    ({ upstream, split }, at) => !indexes.has(at) && !(upstream ?? split),
  )
  const upstream = isInherited ? spec.upstream : undefined
  return { spec: { ...spec, upstream, routes }, isClosed: (at) => indexes.has(at) }
}

/** Returns the previous object if nothing changed, so that caches keyed by it stay valid. */
function compileErrors({ errors }: ApiSpec, before: CompiledApi | undefined): ApiErrors | null {
  if (errors === undefined) return null
  const isSame = before !== undefined && sameJson(before.ownErrors, errors)
  return isSame ? before.ownErrors : errors
}

function sizeOfPath({ match, path }: RouteSpec): number {
  return match === 'regex' ? sizeOfRegex(path) : 0
}

/** Loops without creating a list of the fields, because there may be a hundred thousand routes. */
function hasOnlyPath(route: RouteSpec): boolean {
  for (const field in route) if (field !== 'path') return false
  return true
}

function isThere(route: RouteEntry | null): route is RouteEntry {
  return route !== null
}

/** Lists every location where an API references an Upstream. */
export function listUpstreamReferences(
  spec: ApiSpec,
): readonly { readonly path: string; readonly upstream: string }[] {
  const references: { path: string; upstream: string }[] = []
  if (typeof spec.upstream === 'string') {
    references.push({ path: 'spec.upstream', upstream: spec.upstream })
  }
  references.push(...upstreamsOfPlugins(spec.plugins, 'spec.plugins'))
  for (const [at, route] of spec.routes.entries()) {
    for (const { path, upstream } of listUpstreamLocations(route)) {
      if (typeof upstream !== 'string') continue
      references.push({ path: `spec.routes.${at}.${path}`, upstream })
    }
    if (route.plugins === undefined) continue
    references.push(...upstreamsOfPlugins(route.plugins, `spec.routes.${at}.plugins`))
  }
  return references
}

const NO_NAMES: readonly string[] = []

/** The gateway does not receive the Upstreams that only the plugins of closed routes call. */
function namesIn(spec: ApiSpec, isClosed: IsClosed): readonly string[] {
  const references = listUpstreamReferences(spec).filter(({ path }) => {
    if (isClosed === isNeverClosed) return true
    const [, member, name = ''] = path.split('.')
    if (member === 'routes') return !isClosed(Number(name))
    const inherits = ({ plugins = {} }: RouteSpec) => !(name in plugins)
    return member !== 'plugins' || spec.routes.some((route, at) => !isClosed(at) && inherits(route))
  })
  if (references.length === 0) return NO_NAMES
  return [...new Set(references.map(({ upstream }) => upstream))]
}

function calledApis(upstreams: readonly InlineUpstream[]): readonly string[] {
  const names = upstreams.flatMap(({ spec }) => spec.api ?? [])
  return names.length === 0 ? NO_NAMES : [...new Set(names)]
}

function checkHosts({ hosts }: ApiSpec, report: Report): void {
  if (hosts === undefined || hosts.length === 1) return
  const seen = new Set<string>()
  for (const [at, { text }] of hosts.map(parseHost).entries()) {
    if (seen.has(text)) report(`hosts.${at}`, `lists the host ${text} twice`)
    seen.add(text)
  }
}

const ANY_HOSTS: readonly HostPattern[] = [ANY_HOST]

function compileSettings(definition: ApiDefinition, before: CompiledApi | undefined): ApiSettings {
  const { name, spec } = definition
  const { ambiguousPaths, errors, https, ports, records, upstream, version } = spec
  const callers = spec.callers ?? null
  const team = teamOf(definition)
  const isPlain =
    team === DEFAULT_TEAM &&
    callers === null &&
    ambiguousPaths === undefined &&
    errors === undefined &&
    https === undefined &&
    ports === undefined &&
    records === undefined &&
    version === undefined
  return {
    name,
    team,
    closedBecause: null,
    upstreamKey:
      typeof upstream === 'string'
        ? definitionKey('Upstream', upstream)
        : upstream === undefined
          ? null
          : definitionKey('Api', name),
    ports: ports ?? null,
    callers,
    recordSample: records?.sample ?? null,
    isHttpsOnly: https === 'redirect',
    ambiguousPaths: ambiguousPaths ?? 'refuse',
    version,
    ownErrors: compileErrors(spec, before),
    traits: isPlain ? PLAIN_TRAITS : new Map(),
  }
}

/** Shared by all APIs without such settings. */
const PLAIN_TRAITS: ApiSettings['traits'] = new Map()

/** Returns the entry of the previous version if it is the same. */
function reused(
  route: RouteSpec,
  { api, at, upstreamKey, keys, ownPlugins }: RouteContext,
  before: CompiledApi | undefined,
): RouteEntry | null {
  const old = before?.routes[at]
  if (before === undefined || old === undefined) return null
  const isSame =
    old.upstreamKey === upstreamKey &&
    old.traits.team === api.team &&
    old.traits.closedBecause === api.closedBecause &&
    keys.every((key) => key === upstreamKey || isBranchOrMirror(old, key)) &&
    old.traits.recordSample === (route.records?.sample ?? api.recordSample) &&
    old.traits.isHttpsOnly === api.isHttpsOnly &&
    old.traits.ambiguousPaths === (route.ambiguousPaths ?? api.ambiguousPaths) &&
    sameJson(old.traits.ports, api.ports) &&
    sameJson(old.traits.callers, route.callers ?? api.callers) &&
    old.ownPlugins === ownPlugins &&
    old.traits.ownErrors === api.ownErrors &&
    sameJson(before.definition.spec.version, api.version) &&
    sameJson(before.definition.spec.routes[at], route)
  return isSame ? old : null
}

function isBranchOrMirror({ traits: { mirrors, split } }: RouteEntry, key: string): boolean {
  return [...(split?.branches ?? []), ...(mirrors ?? [])].some((each) => each.upstreamKey === key)
}

/** The settings of the routes that have their own plugins, by name. Those plugins keep their state wherever a route moves. */
function indexPlugins(api: CompiledApi | undefined): ReadonlyMap<string, OwnPlugins> | undefined {
  const routes = api?.routes.filter(({ ownPlugins }) => ownPlugins.route !== undefined)
  return routes && new Map(routes.map(({ name, ownPlugins }) => [name, ownPlugins]))
}

/** Returns the keys of a route's upstreams, and adds the inline ones to `inlines`. */
function allocateKeys(
  api: string,
  route: RouteSpec,
  inlines: Map<string, UpstreamSpec>,
): readonly string[] {
  const places = listUpstreamLocations(route)
  const owner = places.length === 0 ? '' : definitionKey('Api', routeName(api, route))
  return places.map((place) => {
    const key = allocateUpstreamKey(owner, place, inlines)
    if (isInline(place.upstream)) inlines.set(key, place.upstream)
    return key
  })
}

function reuseUpstreams(
  inlines: ReadonlyMap<string, UpstreamSpec>,
  before: CompiledApi | undefined,
): readonly InlineUpstream[] {
  const known = before && new Map(before.upstreams.map((each) => [each.key, each]))
  // `map` returns an array of the exact size.
  return [...inlines].map(([key, spec]) => {
    const old = known?.get(key)
    return old !== undefined && sameJson(old.spec, spec) ? old : { key, spec, compiled: null }
  })
}

/** Reports TCP targets in the inline upstreams of an API. Those are for Streams. */
function checkTargets(spec: ApiSpec, report: Report): void {
  const check = (path: string, upstream: ApiSpec['upstream']): void => {
    const at = isInline(upstream) ? tcpTargetAt(upstream) : -1
    if (at !== -1) report(`${path}.targets.${at}.url`, NOT_FOR_APIS)
  }
  check('upstream', spec.upstream)
  for (const [at, route] of spec.routes.entries()) {
    for (const { path, upstream } of listUpstreamLocations(route))
      check(`routes.${at}.${path}`, upstream)
  }
}

function isInline(upstream: ApiSpec['upstream']): upstream is UpstreamSpec {
  return upstream !== undefined && typeof upstream !== 'string'
}

/** Reports issues of the route at an index. */
function within(report: Report, at: number): Report {
  return (path, message) => report(`routes.${at}.${path}`, message)
}
