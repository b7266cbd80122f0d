import type { PatternSpec } from '#shared/schemas/pattern.ts'
import {
  PATH_CHARS_MAX,
  PREDICATE_CHARS_MAX,
  REGEX_CHARS_MAX,
  RETRIES_MAX,
  TIMEOUT_MS_MAX,
} from '#shared/base/bounds.ts'
import { formatDuration } from '#shared/text/duration.ts'
import type { BackendRef, Match, NameMatch, Rule } from '../objects.ts'
import { resolveBackend, weighted } from './backends.ts'
import {
  byName,
  readFilters,
  translateRedirect,
  translateRewrite,
  type Filters,
  type RouteContext,
} from './filters.ts'
import type { Listener } from './listeners.ts'
import { type RouteMatch, Fault, uniqueName } from './output.ts'
import { compileCachedRegex } from './precedence.ts'

/** A match of a rule. `action` returns the other members of its route: see `Candidate`. */
export type RuleMatch = {
  readonly match: RouteMatch
  readonly place: string
  readonly action: (listener: Listener, rest: string) => object
}

/** Translates the rules of an HTTPRoute or a GRPCRoute. Requests that match a faulty rule fail, so that no other rule gets them. */
export function readRules(context: RouteContext): readonly RuleMatch[] {
  return (context.route.object.spec.rules ?? []).flatMap((rule, at) => {
    const place = `rule ${at + 1}`
    const invalid = ({ reason, message }: Fault): void =>
      context.invalid(new Fault(reason, `${place}: ${message}`))
    const action = buildAction({ ...context, invalid }, rule)
    return (rule.matches?.length ? rule.matches : [{}]).flatMap((given) => {
      const { match, fault } = translateMatch(given)
      if (fault === undefined)
        return {
          match,
          place,
          action: (listener: Listener, rest: string) => action(match, listener, rest),
        }
      invalid(new Fault('UnsupportedValue', fault))
      // Otherwise a rule without these plugins would get the requests.
      return hasPlugins(rule)
        ? { match, place, action: () => ({ plugins: failureResponse(context) }) }
        : []
    })
  })
}

function hasPlugins({ filters = [], backendRefs = [] }: Rule): boolean {
  return [...filters, ...backendRefs.flatMap((ref) => ref.filters ?? [])].some(
    ({ extensionRef }) => extensionRef,
  )
}

/** gRPC clients read 503 as UNAVAILABLE. */
function failureResponse({ route }: RouteContext) {
  return { reply: { status: route.kind === 'GRPCRoute' ? 503 : 500 } }
}

/** With a fault, the match is a wider one that nodes accept. They would refuse all rules of the route for one invalid match. */
function translateMatch({ path, method, headers, queryParams }: Match): {
  readonly match: RouteMatch
  readonly fault: string | undefined
} {
  const faults: string[] = []
  const isValid = (regex: string, charsMax: number): boolean => {
    const compiled = regex.length > charsMax ? null : compileCachedRegex(regex)
    if (compiled?.ok !== true) faults.push(`a match ${compiled?.reason ?? 'is too long'}`)
    return compiled?.ok === true
  }
  const patternOf = ({ type, value }: NameMatch): PatternSpec => {
    if (type === 'RegularExpression')
      return isValid(whole(value), REGEX_CHARS_MAX) ? { regex: whole(value) } : { present: true }
    if (value.length <= PREDICATE_CHARS_MAX) return value
    faults.push(`a value has more than ${PREDICATE_CHARS_MAX} characters`)
    return { present: true }
  }
  const own = typeof method === 'object' ? translateGrpcPath(method) : translateHttpPath(path ?? {})
  const [, start = '/'] = /^\^\(\?:\^?(\/(?:[\w/-](?![*?{]))*)/.exec(own.path) ?? []
  const match = {
    ...(own.match !== 'regex' || isValid(own.path, PATH_CHARS_MAX)
      ? own
      : ({ path: start, match: 'text-prefix' } as const)),
    methods: typeof method === 'string' ? ([method] as const) : undefined,
    headers: byName(headers, patternOf),
    query: byName(queryParams, patternOf, String),
  }
  return { match, fault: faults[0] }
}

/** Envoy, and so most implementations, match the whole value. */
function whole(regex: string): string {
  return `^(?:${regex})$`
}

type PathMatch = Pick<RouteMatch, 'path' | 'match'>

function translateHttpPath({ type, value = '/' }: NonNullable<Match['path']>): PathMatch {
  if (type === 'RegularExpression') return { path: whole(value), match: 'regex' }
  return { path: value, match: type === 'Exact' ? 'exact' : 'prefix' }
}

function translateGrpcPath({
  type,
  service,
  method,
}: Exclude<Match['method'], string | undefined>): PathMatch {
  if (type === 'RegularExpression')
    return { path: whole(`/(?:${service ?? '[^/]+'})/(?:${method ?? '[^/]+'})`), match: 'regex' }
  if (service === undefined) return { path: `^/[^/]+/${method}$`, match: 'regex' }
  return method === undefined
    ? { path: `/${service}`, match: 'prefix' }
    : { path: `/${service}/${method}`, match: 'exact' }
}

type Action = (match: RouteMatch, listener: Listener, rest: string) => object

function buildAction(context: RouteContext, rule: Rule): Action {
  const failure = failureResponse(context)
  const filters = readFilters(context, rule.filters)
  const { timeouts, retries } = translateTiming(rule)
  const hostHeader = filters instanceof Fault ? undefined : filters.hostname
  const branches = weighted(rule.backendRefs).map((ref) => ({
    weight: ref.weight,
    target: resolveTarget(context, ref, { retries, hostHeader }),
  }))
  // A backend without traffic must exist too.
  for (const ref of rule.backendRefs ?? []) if (ref.weight === 0) resolveTarget(context, ref, null)
  if (filters instanceof Fault) {
    context.invalid(filters)
    return () => ({ plugins: failure })
  }
  return (match, listener, rest) => {
    const route = { ...applyFilters(filters, listener, rest), timeouts }
    if (filters.redirect !== undefined) return route
    if (branches.every(({ target }) => target === null))
      return {
        ...route,
        mirror: undefined,
        plugins: { ...filters.plugins, reply: filters.plugins['reply'] ?? failure.reply },
      }
    const upstreams = branches.map(({ weight, target }) => ({
      weight,
      upstream:
        target?.(match, listener) ?? internalApi(context, [{ path: '/', plugins: failure }]),
    }))
    const destination =
      upstreams.length === 1
        ? { upstream: upstreams[0]?.upstream }
        : { split: { branches: upstreams } }
    return { ...route, ...destination, ...(hasPlugins(rule) && { ambiguousPaths: undefined }) }
  }
}

/** The members of a route that follow from filters. */
function applyFilters(filters: Filters, listener: Listener, rest: string) {
  const { redirect, mirrors, mayProtect } = filters
  const plugins = {
    ...filters.plugins,
    ...(redirect && { reply: translateRedirect(redirect, listener) }),
  }
  return {
    rewrite: translateRewrite(filters, rest),
    mirror: mirrors.length === 0 ? undefined : mirrors,
    plugins: Object.keys(plugins).length === 0 ? undefined : plugins,
    // Other routes must not refuse unusual paths on behalf of one that protects nothing.
    ambiguousPaths: mayProtect ? undefined : 'allow',
  }
}

/** Returns a function for the `upstream` of a backend, or null if its requests must fail. With null options, only checks the reference. */
function resolveTarget(
  context: RouteContext,
  ref: BackendRef,
  options: { readonly retries: object | undefined; readonly hostHeader: string | undefined } | null,
) {
  const backend = resolveBackend(context.objects, context.route, ref)
  if (backend instanceof Fault) context.unresolved(backend)
  if (backend instanceof Fault || options === null) return null
  const filters = readFilters(context, ref.filters)
  if (filters instanceof Fault) {
    context.invalid(filters)
    return null
  }
  const name = filters.hostname ?? options.hostHeader
  const upstream = context.resolveUpstream(backend, {
    ...options,
    hostHeader: name === 'client' || name === 'target' ? `=${name}` : name,
  })
  if (upstream instanceof Fault) return null
  if (!ref.filters?.length) return () => upstream
  return ({ path }: RouteMatch, listener: Listener) => {
    const route = { path: '/', upstream, ...applyFilters(filters, listener, '') }
    // A rewrite of the rule may have left another prefix.
    const hasPrefix = filters.path?.replacePrefixMatch !== undefined && path !== '/'
    return internalApi(
      context,
      hasPrefix
        ? [
            { ...route, path },
            { ...route, rewrite: undefined },
          ]
        : [route],
    )
  }
}

/** Filters of one backend run in an internal API. */
function internalApi(
  { output, route }: RouteContext,
  routes: readonly object[],
): { readonly api: string } {
  const { namespace, name } = route.object.metadata
  return {
    api: output.addShared('Api', uniqueName(`${namespace}.${name}`, routes), {
      internal: true,
      routes,
    }),
  }
}

function translateTiming({ timeouts, retry }: Rule): {
  readonly timeouts: object | undefined
  readonly retries: object | undefined
} {
  const [requestMs, perTryMs] = [
    parseDurationMs(timeouts?.request),
    parseDurationMs(timeouts?.backendRequest),
  ]
  const totalMs = retry === undefined ? (perTryMs ?? requestMs) : requestMs
  const baseMs = parseDurationMs(retry?.backoff)
  return {
    timeouts: totalMs === undefined ? undefined : { request: formatDuration(totalMs) },
    retries: retry && {
      attempts: Math.min(retry.attempts ?? 1, RETRIES_MAX),
      statuses: retry.codes?.length ? retry.codes : undefined,
      perTryTimeout: perTryMs && formatDuration(perTryMs),
      backoff: baseMs && { base: formatDuration(baseMs) },
    },
  }
}

const UNITS_MS: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1_000, ms: 1 }

/** Reads a duration such as `1m30s` (GEP-2257). Zero means no limit. */
function parseDurationMs(duration = ''): number | undefined {
  const ms = duration
    .matchAll(/(\d+)(ms|h|m|s)/g)
    .reduce((sum, [, count, unit = '']) => sum + Number(count) * (UNITS_MS[unit] ?? 0), 0)
  return ms === 0 ? undefined : Math.min(ms, TIMEOUT_MS_MAX)
}
