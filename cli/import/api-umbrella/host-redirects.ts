import type { RouteSpec } from '../../../shared/definitions/api.ts'
import { REWRITE_REGEX_SIZE_MAX } from '../../../shared/limits/limits.ts'
import { compileRegex } from '../../../shared/routing/compile/regex.ts'
import type { Names } from '../parts/names.ts'
import { PLACE, type ImportedDefinition, type Loss } from '../source.ts'
import type { Original } from './documents.ts'
import { hostOf, takesHost, type Entry } from './hosts.ts'

type Parts = {
  readonly original: Original
  readonly entries: readonly Entry[]
  readonly names: Names
  readonly say: (loss: Loss) => void
}

/** A route, and the text with which all its paths begin. */
type Redirect = { readonly route: RouteSpec; readonly literal: string }

/** Returns an Api for each host whose `rewrites`, in the syntax of nginx, are redirects. */
export function hostRedirects({
  original,
  entries,
  names,
  say,
}: Parts): readonly ImportedDefinition[] {
  return original.hosts.flatMap(({ place, value }) => {
    const host = hostOf(value.hostname)
    const prefixes = entries.flatMap((entry) => (takesHost(entry.host, host) ? entry.prefix : []))
    const all = (value.rewrites ?? []).map((line) => redirectOf(String(line), host))
    const routes = all.flatMap((each, at) => {
      // In nginx the first rewrite wins, also over backends. Here a longer path would.
      const others = [...prefixes, ...all.slice(at + 1).flatMap((later) => later?.literal ?? [])]
      const isBeaten =
        each !== null &&
        !each.route.path.endsWith(`${each.literal}$`) &&
        others.some((text) => text.length > each.literal.length && text.startsWith(each.literal))
      if (each !== null && !isBeaten) return { ...each.route, priority: all.length - at }
      say({
        place: `${place}.rewrites`,
        kind: 'lost',
        text: `write a route with \`reply: {redirect}\` for rewrite ${at}`,
      })
      return []
    })
    if (routes.length === 0) return []
    const spec = { ...(host !== '*' && { hosts: [host] }), routes }
    return {
      kind: 'Api',
      name: names.take(`redirects-${host}`, 'redirects'),
      spec,
      [PLACE]: `${place}.rewrites`,
    }
  })
}

/** Reads `^/old/(.*) https://$host/new/$1 permanent`. Null: it is not a redirect, or has other variables. */
function redirectOf(line: string, host: string): Redirect | null {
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
