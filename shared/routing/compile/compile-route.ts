import type { ApiErrors } from '../../definitions/api-errors.ts'
import type { AmbiguousPaths, ApiVersion, Match, RouteSpec } from '../../definitions/api.ts'
import { compilePredicates, type Predicate } from '../match/predicates.ts'
import { normalPath } from '../match/normal-path.ts'
import type { Branch, CompiledMirror, CompiledSplit, OwnPlugins, Report } from '../types.ts'
import { compileRewrite } from '../rewrite/compile-rewrite.ts'
import { RouteEntry, type RouteTraits } from '../match/route-entry.ts'
import type { MirrorSpec, SplitSpec } from '../../definitions/upstreams/split.ts'
import { compileKeySource } from '../match/request-key.ts'
import { conditionMark } from '../../definitions/route-name.ts'
import { compileRegex } from './regex.ts'
import { encodeRequestTarget, withoutTrailingSlash } from './rewrite.ts'
import { parseTemplate } from './template.ts'
import { toMilliseconds } from '../../text/duration.ts'

/** Distinct settings that routes of an API share in memory. */
const SHARED_TRAITS_MAX = 256

/** The settings that all routes inherit from their API. */
export type ApiSettings = {
  readonly name: string
  readonly team: string
  readonly closedBecause: string | null
  /** Null: the API has no upstream. */
  readonly upstreamKey: string | null
  readonly ports: readonly number[] | null
  readonly callers: readonly string[] | null
  readonly recordSample: number | null
  readonly isHttpsOnly: boolean
  readonly ambiguousPaths: AmbiguousPaths
  readonly version: ApiVersion | undefined
  readonly ownErrors: ApiErrors | null
  /** Traits of simple routes, by `keyOfTraits`. APIs with equal settings may share it. */
  readonly traits: Map<string, RouteTraits>
}

export type RouteContext = {
  readonly api: ApiSettings
  /** Index in the API's routes. */
  readonly at: number
  readonly upstreamKey: string
  /** The keys of all upstreams of the route, in the order of `listUpstreamLocations`. */
  readonly keys: readonly string[]
  readonly ownPlugins: OwnPlugins
}

/** Compiles a route. Returns null if it has reported issues. */
export function compileRoute(
  spec: RouteSpec,
  { api, at, upstreamKey, keys, ownPlugins }: RouteContext,
  report: Report,
): RouteEntry | null {
  const compiledPath = compilePath(spec, report)
  const key = compiledPath === null ? null : keyOfTraits(spec, compiledPath)
  const known = key === null ? undefined : api.traits.get(key)
  const traits = known ?? compileTraits(spec, { api, keys, compiledPath }, report)
  if (compiledPath === null || traits === null) return null
  if (key !== null && known === undefined && api.traits.size < SHARED_TRAITS_MAX) {
    api.traits.set(key, traits)
  }
  const place = { api: api.name, at, path: spec.path, upstreamKey, ownPlugins }
  return new RouteEntry(place, compiledPath.texts, traits)
}

/** Fields that do not affect the traits, except through `keyOfTraits`. */
const SIMPLE: ReadonlySet<string> = new Set(['path', 'match', 'methods', 'upstream', 'plugins'])

/**
 * Identifies the traits of a simple route. Nearly all routes of a large table are simple, and share few traits. Null: the
 * route has traits of its own.
 */
function keyOfTraits(spec: RouteSpec, { end, regex }: CompiledPath): string | null {
  if (regex !== null) return null
  // Loops without creating a list of the fields, because there may be a hundred thousand routes.
  for (const field in spec) if (!SIMPLE.has(field)) return null
  const { match = 'prefix', methods } = spec
  return methods === undefined ? `${match} ${end}` : `${match} ${end} ${methods.join()}`
}

function compileTraits(
  spec: RouteSpec,
  {
    api,
    keys,
    compiledPath,
  }: Pick<RouteContext, 'api' | 'keys'> & { readonly compiledPath: CompiledPath | null },
  report: Report,
): RouteTraits | null {
  const headers = compilePredicates(spec.headers, 'headers', report)
  const query = compilePredicates(spec.query, 'query', report)
  const rewritten = compiledPath === null ? null : compileRewrite(spec, compiledPath, report)
  const split = spec.split === undefined ? null : compileSplit(spec.split, keys, report)
  if (compiledPath === null || headers === null || query === null || rewritten === null) {
    return null
  }
  if (spec.split !== undefined && split === null) return null
  if (
    spec.dotSegments === 'allow' &&
    ((spec.match ?? 'prefix') !== 'prefix' || spec.rewrite?.to !== undefined)
  ) {
    report('dotSegments', 'can be allowed only with `match: prefix`, and without `rewrite.to`')
    return null
  }
  const { version } = api
  return {
    match: spec.match ?? 'prefix',
    team: api.team,
    closedBecause: api.closedBecause,
    ports: api.ports,
    callers: spec.callers ?? api.callers,
    end: compiledPath.end,
    regex: compiledPath.regex,
    methods: compileMethods(spec),
    headers: withVersion(headers, version, 'header'),
    query: withVersion(query, version, 'query'),
    timeouts:
      spec.timeouts === undefined
        ? null
        : {
            requestMs: toMilliseconds(spec.timeouts.request),
            firstByteMs: toMilliseconds(spec.timeouts.firstByte),
            idleMs: toMilliseconds(spec.timeouts.idle),
          },
    bodyBytesMax: spec.bodyBytesMax ?? null,
    split,
    mirrors: spec.mirror === undefined ? null : compileMirrors(spec.mirror, keys),
    recordSample: spec.records?.sample ?? api.recordSample,
    isHttpsOnly: api.isHttpsOnly,
    varyLine: version?.header === undefined ? null : `Vary: ${version.header}\r\n`,
    ambiguousPaths: spec.ambiguousPaths ?? api.ambiguousPaths,
    allowsDots: spec.dotSegments === 'allow',
    ownErrors: api.ownErrors,
    ...rewritten,
    priority: spec.priority ?? 0,
    mark: conditionMark(spec),
    newAddress: spec.rewrite?.prefix ?? spec.rewrite?.to ?? null,
  }
}

/** Adds the API version condition, if the version is in this part of the request. */
function withVersion(
  predicates: readonly Predicate[],
  version: ApiVersion | undefined,
  part: 'header' | 'query',
): readonly Predicate[] {
  const name = version?.[part]
  if (version === undefined || name === undefined) return predicates
  const { value: text, default: isDefault } = version
  const pattern = { type: isDefault === true ? 'default' : 'exact', text } as const
  return [...predicates, { name: part === 'header' ? name.toLowerCase() : name, pattern }]
}

/** How a path begins, and what may follow. See `RouteEntry`. */
export type CompiledPath = Pick<RouteTraits, 'end' | 'regex'> & {
  readonly texts: readonly [string, ...string[]]
}

/** Compiles the path of a route. Returns null if it has reported issues. */
export function compilePath(
  spec: Pick<RouteSpec, 'path' | 'match'>,
  report: Report,
): CompiledPath | null {
  const { match = 'prefix' } = spec
  if (match === 'regex') return compileRegexPath(spec.path, report)
  const path = normalText(spec.path, match)
  if (!path.startsWith('/')) {
    report('path', 'must begin with "/"')
    return null
  }
  if (/[?#]/.test(path)) {
    report('path', 'must not contain "?" or "#": a path ends before them; see `query`')
    return null
  }
  if (match === 'template') return compileTemplatePath(path, report)
  const literal = match === 'prefix' ? withoutTrailingSlash(path) : path
  return { texts: [literal], end: ENDS[match], regex: null }
}

/** Normalizes a path like those of requests. Names of parameters stay unchanged. */
function normalText(path: string, match: Match): string {
  const pieces = match === 'template' ? path.split(/(\{[^}]*\})/) : [path]
  return pieces
    .map((piece, at) => (at % 2 === 1 ? piece : normalPath(encodeRequestTarget(piece))))
    .join('')
}

const ENDS = { exact: 'end', prefix: 'segment', 'text-prefix': 'rest' } as const

function compileRegexPath(path: string, report: Report): CompiledPath | null {
  const compiled = compileRegex(path)
  if (!compiled.ok) {
    report('path', compiled.reason)
    return null
  }
  const { regex } = compiled
  return { texts: [regex.literal], end: 'expression', regex }
}

function compileTemplatePath(path: string, report: Report): CompiledPath | null {
  const parsed = parseTemplate(path)
  if (!parsed.ok) {
    report('path', parsed.reason)
    return null
  }
  const { texts, end, expression } = parsed.template
  if (expression === null) return { texts, end, regex: null }
  const compiled = compileRegex(expression)
  if (!compiled.ok) {
    report('path', `is too large a template: ${compiled.reason}`)
    return null
  }
  return { texts, end, regex: compiled.regex }
}

/** HEAD is GET without the body (RFC 9110 9.3.2), so by default allowing GET allows HEAD. */
function compileMethods({ methods, implicitHead = true }: RouteSpec): readonly string[] | null {
  const addsHead = implicitHead && methods?.includes('GET') === true && !methods.includes('HEAD')
  return addsHead ? [...methods, 'HEAD'] : (methods ?? null)
}

/** Compiles a split. Returns null if it has reported issues. */
function compileSplit(
  spec: SplitSpec,
  keys: readonly string[],
  report: Report,
): CompiledSplit | null {
  const branches: Branch[] = []
  for (const [at, { when, weight }] of spec.branches.entries()) {
    const path = `split.branches.${at}.when`
    const headers = compilePredicates(when?.headers, `${path}.headers`, report)
    const cookies = compilePredicates(when?.cookies, `${path}.cookies`, report)
    if (headers === null || cookies === null) return null
    const weightDefault = when === undefined ? 1 : 0
    branches.push({
      upstreamKey: keys[at] ?? '',
      weight: weight ?? weightDefault,
      headers,
      cookies,
    })
  }
  const total = branches.reduce((sum, { weight }) => sum + weight, 0)
  return { branches, total, isKeyed: spec.on !== undefined, on: compileKeySource(spec.on) }
}

/** `keys` are those of all upstreams of the route. The mirrors come last. */
function compileMirrors(spec: MirrorSpec, keys: readonly string[]): readonly CompiledMirror[] {
  const all = [spec].flat()
  return all.map(({ percent = 100 }, at) => ({
    upstreamKey: keys.at(at - all.length) ?? '',
    share: percent / 100,
  }))
}
