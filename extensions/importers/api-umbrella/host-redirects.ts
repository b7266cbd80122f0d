import { literalPrefix } from '../parts/expression.ts'
import type { Remarks } from '../parts/remarks.ts'
import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import { REWRITE_REGEX_SIZE_MAX } from '#shared/base/bounds.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'
import type { Names } from '../parts/names.ts'
import { refusal } from '../parts/refusal.ts'
import { PLACE, type ImportedDefinition } from '../source.ts'
import type { Original } from './documents.ts'
import { normalizeHost, servedHosts, coversHost, type Entry } from './hosts.ts'

type Parts = {
  readonly original: Original
  readonly entries: readonly Entry[]
  readonly names: Names
  readonly remarks: Remarks
}

/** A route, and the literal prefix of all its paths. */
type Redirect = { readonly route: RouteSpec; readonly literal: string }

const CLOSED = refusal('a rewrite of this host')

/** Adds an API for each host whose `rewrites`, in the syntax of nginx, are redirects. Other rewrites close their paths. */
export function withHostRewrites(
  apis: readonly ImportedDefinition[],
  { original, entries, names, remarks }: Parts,
): readonly ImportedDefinition[] {
  const lost = new Map<string, Set<string>>()
  const backendHosts = original.backends.map(({ value }) => normalizeHost(value.frontend_host))
  const redirects = original.hosts.flatMap(({ place, value }) => {
    const host = normalizeHost(value.hostname)
    const prefixes = entries.flatMap((entry) => (coversHost(entry.host, host) ? entry.prefix : []))
    const all = (value.rewrites ?? []).map((line) => parseRedirect(String(line), host))
    const routes = all.flatMap((each, at) => {
      // In nginx the first rewrite wins, even over backends. In Raftway a longer path would win.
      const others = [...prefixes, ...all.slice(at + 1).flatMap((later) => later?.literal ?? [])]
      const isBeaten =
        each !== null &&
        !each.route.path.endsWith(`${each.literal}$`) &&
        others.some((text) => text.length > each.literal.length && text.startsWith(each.literal))
      if (each !== null && !isBeaten) return { ...each.route, priority: all.length - at }
      remarks.lost(
        `${place}.rewrites`,
        `write a route with \`reply: {redirect}\` for rewrite ${at}; until then its paths respond with 503`,
      )
      const [, written = ''] = /^\s*["']?([^\s"']*)/.exec(String(value.rewrites?.[at])) ?? []
      const path = compileRegex(written).ok ? written : '^/'
      for (const served of servedHosts(host, value.default === true ? host : null, backendHosts))
        lost.set(served.host, (lost.get(served.host) ?? new Set<string>()).add(path))
      return []
    })
    if (routes.length === 0) return []
    const spec = { ...(host !== '*' && { hosts: [host] }), routes }
    return {
      kind: 'Api',
      name: names.allocate(`redirects-${host}`, 'redirects'),
      spec,
      [PLACE]: `${place}.rewrites`,
    }
  })
  const closed = Array.from(lost, ([host, paths]): ImportedDefinition => {
    const routes = Array.from(paths, (path) => ({ path, match: 'regex' }))
    const spec = { ...(host !== '*' && { hosts: [host] }), routes, plugins: CLOSED }
    return { kind: 'Api', name: names.allocate(`rewrites-${host}`, 'rewrites'), spec }
  })
  return [...apis.map((api) => withoutBypass(api, lost)), ...redirects, ...closed]
}

/** Closes routes that would take precedence over those of unsupported rewrites. `lost`: their expressions, by host. */
function withoutBypass(
  api: ImportedDefinition,
  lost: ReadonlyMap<string, ReadonlySet<string>>,
): ImportedDefinition {
  const spec = api.spec as ApiSpec
  const paths = (spec.hosts ?? ['*']).flatMap((host) => [...(lost.get(host) ?? [])])
  if (paths.length === 0) return api
  const routes = spec.routes.map((route) => {
    const own = route.match === 'regex' ? (literalPrefix(route.path) ?? '') : route.path
    const wins = paths.some((path) => {
      const literal = literalPrefix(path) ?? ''
      if (own === literal) return route.match !== undefined || route.methods !== undefined
      return own.startsWith(literal) && path !== `^${literal}$`
    })
    return wins ? { ...route, plugins: { ...route.plugins, ...CLOSED } } : route
  })
  return { ...api, spec: { ...spec, routes } }
}

/** Reads `^/old/(.*) https://$host/new/$1 permanent`. Null: it is not a redirect, or has other variables. */
function parseRedirect(line: string, host: string): Redirect | null {
  const [, path = '', origin = '', to = '', flag] =
    /^(\^\S+)\s+((?:https?|\$scheme):\/\/[^/\s]+)?(\/\S*)\s+(permanent|redirect);?$/.exec(
      line.trim(),
    ) ?? []
  const regex = path.endsWith('$') ? path : `${path}.*`
  const compiled = compileRegex(regex, REWRITE_REGEX_SIZE_MAX)
  const front = /^$|^\$scheme:\/\/\$(http_)?host$/.test(origin)
    ? '{{request.origin}}'
    : origin
        .replace('$scheme', '{{request.scheme}}')
        .replace(/\$host$/, /^[*.]/.test(host) ? '$$host' : host)
  if (flag === undefined || !compiled.ok || /\$(?!\d)/.test(`${front}${to}`) || front.includes('$'))
    return null
  // A final question mark drops the query of the request.
  const rewrite = {
    regex,
    to: to.replace(/\?$/, ''),
    ...(to.endsWith('?') && { query: { remove: ['*'] } }),
  }
  const reply = { status: flag === 'permanent' ? 301 : 302, redirect: `${front}{{request.uri}}` }
  return {
    route: { path, match: 'regex', rewrite, plugins: { reply } },
    literal: compiled.regex.literal,
  }
}
