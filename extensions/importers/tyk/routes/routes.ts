import type { RouteSpec } from '#shared/definitions/api.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { REGEX_CHARS_MAX } from '#shared/base/bounds.ts'
import { compileRegex, quoteRegex } from '#shared/routing/compile/regex.ts'
import { CLOSED, REFUSE } from '../common-plugins.ts'
import type { Endpoint, Plugins } from '../model.ts'
import { blockedPaths } from './blocked-paths.ts'
import { EndpointPath, isAnySegment } from './endpoint-path.ts'
import { methodsAt, outcomeAt, type Outcome, type Rules, type Samples } from './outcomes.ts'
import {
  contains,
  isLiteral,
  literalPrefix,
  findOverlaps,
  pathOfRegion,
  findRegions,
  generateSamples,
  findWiderRegions,
  type Region,
} from './region.ts'
import { buildRewrite, routesWith, type TargetPath } from './route-settings.ts'

// Tyk searches the endpoints of each list, while Raftway selects one route per request. So for each endpoint path, we compute what Tyk
// would do, and write a route where that differs from the enclosing route.

/** The paths of an API, or of one of its versions. */
export type ServedPaths = Rules & {
  readonly listen: Region
  /** The listen path as it was written. */
  readonly listenPath: string
  readonly target: TargetPath
  readonly upstream: UpstreamSpec
  /** Switches the login off. */
  readonly withoutLogin: Plugins
}

export type PlacedRoute = {
  readonly route: RouteSpec
  /** Paths that it matches. */
  readonly samples: Samples
  /** Printed above it in the YAML. */
  readonly comment?: string
  /** The route is closed, because this endpoint could not be combined with others. */
  readonly lost?: Endpoint
}

/** Requests to a region that are treated alike. `methods` null: all that no other group has. */
type Group = { readonly methods: readonly string[] | null; readonly outcome: Outcome }

type RouteRegion = {
  readonly region: Region
  readonly samples: Samples
  readonly groups: readonly Group[]
}

/** Returns the routes of an API. The first one takes the whole listen path. */
export function buildRoutes(served: ServedPaths): readonly PlacedRoute[] {
  const { written, gaps } = planRegions(served)
  const [base = [], ...others] = written.map((each) =>
    each.groups.flatMap((group) => routesOfGroup(each, group, { served, written })),
  )
  const isTaken = written.some(
    ({ region }) =>
      region.end === 'alone' && region.segments.length === served.listen.segments.length,
  )
  const exact = isTaken ? [] : finalSlash(served, base)
  return [...base, ...exact, ...others.flat(), ...blocks(written, gaps, served)]
}

/** Overlaps multiply. Above this number of added regions, they are closed. */
const OVERLAPS_MAX = 400

/** A region whose routes would take requests to a filter without applying it, and the parts of it where that happens. */
type Gap = {
  readonly each: RouteRegion
  readonly filter: Endpoint
  readonly parts: readonly Region[]
}

/** Returns the regions that need routes, with those where a filter meets another path. `gaps`: overlaps that have no region. */
function planRegions(served: ServedPaths): {
  readonly written: readonly RouteRegion[]
  readonly gaps: readonly Gap[]
} {
  const found = new Map(allRegions(served).map((region) => [regionId(region), region]))
  const sizeMax = found.size + OVERLAPS_MAX
  const parents = new Map<Region, Region>()
  for (;;) {
    const regions = [...found.values()]
    const written = regions.flatMap((region): readonly RouteRegion[] => {
      const samples = generateSamples(region)
      const around =
        region === served.listen
          ? null
          : (parents.get(region) ?? regionAround(region, samples, regions))
      const groups = findGroups(samples, around === null ? null : generateSamples(around), served)
      return groups.length === 0 ? [] : [{ region, samples, groups }]
    })
    const gaps = written.flatMap((each) =>
      served.endpoints.flatMap((filter): readonly Gap[] => {
        if (!isMissing(filter, each)) return []
        const all = findOverlaps(filter.path, each.region, served.listen)
        const parts = all.filter((part) => !found.has(regionId(part)))
        return parts.length === 0 ? [] : [{ each, filter, parts }]
      }),
    )
    for (const { each, parts } of gaps) {
      for (const part of parts) {
        found.set(regionId(part), part)
        parents.set(part, each.region)
      }
    }
    if (gaps.length === 0 || found.size > sizeMax) return { written, gaps }
  }
}

/** Whether an endpoint checks or filters messages, and a route of the region serves its method without one of that kind. */
function isMissing(endpoint: Endpoint, { groups }: RouteRegion): boolean {
  const { effect, method } = endpoint
  if (effect.type !== 'plugins' || !isGuard(endpoint)) return false
  const { headers, transform, validate } = effect.plugins
  if ((headers ?? transform ?? validate) === undefined) return false
  const own = groups.filter(({ methods }) => method === null || methods?.includes(method) === true)
  return (own.length > 0 ? own : groups.filter(({ methods }) => methods === null)).some(
    ({ outcome }) =>
      outcome.type === 'served' &&
      !outcome.endpoints.some(
        (other) => other.effect.type === 'plugins' && other.effect.name === effect.name,
      ),
  )
}

/** Returns the region of the listen path, then those of endpoints, of their rewrites, and of paths that policies name. */
function allRegions({ listen, listenPath, endpoints, ruled }: ServedPaths): readonly Region[] {
  const found = new Map([[regionId(listen), listen]])
  const regions = [
    ...endpoints.flatMap((each) => regionsOfEndpoint(each, listen, listenPath)),
    ...ruled.flatMap((path) => findRegions(path, listen)),
    ...endpoints.filter(isGuard).flatMap(({ path }) => findWiderRegions(path, listen)),
  ]
  for (const region of regions)
    if (!found.has(regionId(region))) found.set(regionId(region), region)
  return [...found.values()]
}

function regionsOfEndpoint(
  { path, effect }: Endpoint,
  listen: Region,
  listenPath: string,
): readonly Region[] {
  if (effect.type === 'block') return []
  const reading = {
    isPrefix: false,
    isSuffix: false,
    ignoresCase: false,
    isExpression: true,
  } as const
  const rewrites = effect.type === 'rewrite' ? effect.rewrites : []
  const rewritten = rewrites.flatMap(({ rewrite }) =>
    findRegions(new EndpointPath(rewrite.regex ?? '', reading, listenPath), listen),
  )
  // `/items/(\d{3})` also matches `/items/1234`.
  const widened = rewritten.map((region): Region => {
    const last = region.segments.at(-1)
    return region.end === 'below' && last?.text === null && !isAnySegment(last)
      ? { ...region, end: 'text' }
      : region
  })
  return [...findRegions(path, listen), ...widened]
}

/** Whether an endpoint refuses some requests or hides a part of them, so that other spellings of its path must not avoid it. */
export function isGuard({ effect }: Endpoint): boolean {
  if (effect.type !== 'plugins') return false
  const { cache, headers } = effect.plugins
  if (!headers) return cache === undefined
  return (headers.request ?? headers.response)?.remove !== undefined
}

function regionId({ segments, end }: Region): string {
  return JSON.stringify([segments.map(({ source }) => source), end])
}

/** Returns the region whose route would receive the requests if this one had none. */
function regionAround(region: Region, [sample]: Samples, regions: readonly Region[]): Region {
  const around = regions.filter(
    (each) => each.end !== 'alone' && isWider(each, region) && contains(each, sample),
  )
  return around.toSorted((a, b) => (isWider(a, b) ? 1 : -1))[0] ?? region
}

/** Whether the route of another region would win, as Raftway orders routes. */
function isWider(region: Region, other: Region): boolean {
  const less = literalPrefix(region).length - literalPrefix(other).length
  if (less !== 0) return less < 0
  const fewer = region.segments.length - other.segments.length
  return fewer === 0
    ? WIDEST_FIRST.indexOf(region.end) < WIDEST_FIRST.indexOf(other.end)
    : fewer < 0
}

const WIDEST_FIRST = ['text', 'below', 'alone']

/** Returns the groups that are treated differently from the enclosing region. Null: there is no enclosing region. */
function findGroups(samples: Samples, around: Samples | null, rules: Rules): readonly Group[] {
  const methods = [
    ...methodsAt(samples, rules),
    ...(around === null ? [] : methodsAt(around, rules)),
  ]
  const others = outcomeAt(samples, null, rules)
  const differs = (method: string | null, outcome: Outcome): boolean => {
    if (around === null) return true
    const outer = outcomeAt(around, method, rules)
    // Blocked paths have routes of their own, except within an open region.
    if (outcome.type === 'blocked') return outer.isOpen || outer.overridesBlock === true
    return outer.key !== outcome.key
  }
  const isWhole = differs(null, others)
  const byKey = new Map<string, { methods: string[]; outcome: Outcome }>()
  for (const method of new Set(methods)) {
    const outcome = outcomeAt(samples, method, rules)
    // A route for all methods needs exceptions. Without it, the other routes and the blocked paths are already equivalent.
    const isNeeded = isWhole ? outcome.key !== others.key : differs(method, outcome)
    if (!isNeeded) continue
    const group = byKey.get(outcome.key)
    if (group === undefined) byKey.set(outcome.key, { methods: [method], outcome })
    else group.methods.push(method)
  }
  return [...(isWhole ? [{ methods: null, outcome: others }] : []), ...byKey.values()]
}

type Context = { readonly served: ServedPaths; readonly written: readonly RouteRegion[] }

function routesOfGroup(
  each: RouteRegion,
  { methods, outcome }: Group,
  { served, written }: Context,
): readonly PlacedRoute[] {
  const { region, samples } = each
  const hasBlocks = served.endpoints.some(({ effect }) => effect.type === 'block')
  const precedence = computePrecedence(each, written)
  const hasCauses = served.endpoints.some(
    ({ effect }) => effect.type === 'block' && effect.cause !== undefined,
  )
  const mayBeTemplate = (outcome.isOpen && !hasCauses) || (!hasBlocks && !precedence.hasPeers)
  const path = buildPath(region, mayBeTemplate, { served, written })
  const priority = precedence.priority === 0 ? {} : { priority: precedence.priority }
  const named =
    methods === null && precedence.methods.length > 0 ? [null, precedence.methods] : [methods]
  return named.flatMap((only): readonly PlacedRoute[] => {
    const taken = { ...path, ...(only === null ? {} : { methods: [...only] }), ...priority }
    if (outcome.type === 'closed') return [{ route: { ...taken, plugins: CLOSED }, samples }]
    if (outcome.type !== 'served') return [{ route: { ...taken, plugins: REFUSE }, samples }]
    const isReplied = outcome.endpoints.some(({ effect }) => effect.type === 'reply')
    const bare = { ...taken, ...(isReplied ? {} : buildRewrite(region, path, served)) }
    const plugins = outcome.isOpen ? served.withoutLogin : {}
    const routes = routesWith(outcome.endpoints, bare, { plugins, upstream: served.upstream })
    return routes.map((route) => ({ route, samples }))
  })
}

function buildPath(
  region: Region,
  mayBeTemplate: boolean,
  { served: { listen, listenPath }, written }: Context,
): Pick<RouteSpec, 'path' | 'match'> {
  const path = pathOfRegion(region, mayBeTemplate)
  if (region === listen && isLiteral(region)) return { ...path, path: listenPath }
  // Plans name routes by their path. So the path alone and the paths below it need different names.
  const hasTwin =
    region.end === 'below' &&
    written.some(
      (each) =>
        each.region.end === 'alone' &&
        regionId({ ...each.region, end: 'below' }) === regionId(region),
    )
  return hasTwin && path.match === undefined ? { path: `${path.path}/` } : path
}

/**
 * Tyk drops a trailing slash behind the path of the target: the listen path `/x/` itself reaches `/base`. Returns routes that do the same.
 */
function finalSlash(
  { listen, listenPath, target }: ServedPaths,
  base: readonly PlacedRoute[],
): readonly PlacedRoute[] {
  const isKept = !target.strips && listen.segments.length > 0
  if (isKept || target.path === '' || !isLiteral(listen)) return []
  return base.flatMap(({ route, samples }) => {
    const { plugins, rewrite } = route
    // Refused requests have no target, and a rewritten address is written out.
    if (plugins?.['ip-deny'] !== undefined || rewrite?.prefix === undefined) return []
    const own: RouteSpec = {
      ...route,
      path: listenPath.replace(/\/?$/, '/'),
      match: 'exact',
      rewrite: { ...rewrite, prefix: target.path },
    }
    return { route: own, samples, comment: FINAL_SLASH }
  })
}

const FINAL_SLASH = 'As in Tyk, the target gets no trailing slash after its own path.'

type Block = {
  readonly expression: string
  readonly methods: readonly string[] | null
  readonly samples: Samples
  /** Whether expressions come before the routes of the region anyway. */
  readonly isFirst: boolean
  readonly plugins: Plugins
  readonly lost?: Endpoint
}

/** Returns routes that refuse what is blocked. Each region needs its own, since longer paths win. */
function blocks(
  written: readonly RouteRegion[],
  gaps: readonly Gap[],
  served: ServedPaths,
): readonly PlacedRoute[] {
  const found = new Map<string, Block>()
  const closed = [...Map.groupBy(gaps, ({ each }) => each)].flatMap(([each, own]) => {
    const all = own.flatMap(({ filter }) =>
      buildBlocks(
        { ...filter, effect: { type: 'block', cause: 'lost' } },
        [each],
        served.listen,
      ).map((block): Block => ({ ...block, lost: filter })),
    )
    return joined(all, each.region)
  })
  const blocked = served.endpoints.flatMap((each) => buildBlocks(each, written, served.listen))
  for (const block of [...closed, ...blocked]) {
    const { expression, methods } = block
    const id = JSON.stringify([expression, methods === null])
    const before = found.get(id)?.methods ?? []
    const isFirst = block.isFirst && found.get(id)?.isFirst !== false
    found.set(id, { ...block, isFirst, methods: methods && [...new Set([...before, ...methods])] })
  }
  const top = 1 + Math.max(...written.map((each) => computePrecedence(each, written).priority))
  return [...found.values()].map(({ expression, methods, samples, isFirst, plugins, lost }) => {
    const only = methods === null ? {} : { methods: [...methods] }
    const priority = isFirst ? {} : { priority: top }
    const path = { path: expression, match: 'regex' } as const
    return { route: { ...path, ...only, ...priority, plugins }, samples, ...(lost && { lost }) }
  })
}

/** Joins blocks of one region into few expressions, since an Api has a limited number of routes. */
function joined(all: readonly Block[], region: Region): readonly Block[] {
  const front = `^${quoteRegex(literalPrefix(region))}`
  const result: Block[] = []
  for (const same of Map.groupBy(all, ({ methods }) => String(methods)).values()) {
    let rests: string[] = []
    for (const block of same) {
      const rest = block.expression.slice(front.length)
      const expression = `${front}(?:${[...rests, rest].join('|')})`
      if (!block.expression.startsWith(front)) result.unshift(block)
      else if (
        rests.length > 0 &&
        expression.length <= REGEX_CHARS_MAX &&
        compileRegex(expression).ok
      ) {
        result[result.length - 1] = { ...block, expression }
        rests.push(rest)
      } else {
        result.push(block)
        rests = [rest]
      }
    }
  }
  return result
}

function buildBlocks(
  { path, method, effect }: Endpoint,
  written: readonly RouteRegion[],
  listen: Region,
): readonly Block[] {
  if (effect.type !== 'block') return []
  const plugins = effect.cause === 'lost' ? CLOSED : REFUSE
  return written.flatMap(({ region, groups, samples }) => {
    const isFirst = isLiteral(region)
    // For a single path, it is already known whether it is blocked.
    const isKnown = region.end === 'alone' && isFirst
    const all = isKnown
      ? []
      : methodsToBlock(
          groups.filter(({ outcome }) => !outcome.isOpen || effect.cause !== undefined),
          method,
          isFirst,
        )
    const expressions = all.length === 0 ? [] : blockedPaths(path, region, listen)
    return all.flatMap((methods) =>
      expressions.map((expression) => ({ expression, methods, samples, isFirst, plugins })),
    )
  })
}

/**
 * Returns the methods of the routes that refuse an endpoint in a region. `isFirst`: expressions come before the routes of the region.
 * Otherwise the number of conditions counts, so a route with methods needs one with methods.
 */
function methodsToBlock(
  groups: readonly Group[],
  method: string | null,
  isFirst: boolean,
): readonly (readonly string[] | null)[] {
  const served = groups.filter(
    ({ methods, outcome }) =>
      outcome.type === 'served' &&
      (method === null || methods === null || methods.includes(method)),
  )
  if (served.length === 0) return []
  if (method !== null) return [[method]]
  return isFirst ? [null] : served.map(({ methods }) => methods)
}

/** How a region takes precedence over wider ones with the same literal prefix. */
type Precedence = {
  readonly priority: number
  /** Methods that the wider ones name. The number of conditions counts before the priority, so this region must name them too. */
  readonly methods: readonly string[]
  /** Whether other expressions begin with the same text. */
  readonly hasPeers: boolean
}

const FIRST: Precedence = { priority: 0, methods: [], hasPeers: false }

/** Raftway orders expressions by their literal prefix. If two have the same prefix, the narrower one must win. */
function computePrecedence(each: RouteRegion, all: readonly RouteRegion[]): Precedence {
  if (isLiteral(each.region)) return FIRST
  const literal = literalPrefix(each.region)
  const peers = all.filter(
    (other) =>
      other !== each && !isLiteral(other.region) && literalPrefix(other.region) === literal,
  )
  const wider = peers.filter((other) => isWithin(each, other) && !isWithin(other, each))
  const own = new Set(each.groups.flatMap(({ methods }) => methods ?? []))
  const methods = wider.flatMap(({ groups }) => groups.flatMap((group) => group.methods ?? []))
  return {
    priority: wider.length,
    methods: [...new Set(methods)].filter((method) => !own.has(method)),
    hasPeers: peers.length > 0,
  }
}

function isWithin({ samples }: RouteRegion, { region }: RouteRegion): boolean {
  return samples.every((sample) => contains(region, sample))
}
