import { getOrCreate } from '../../../shared/get-or-create.ts'
import { PATH_CHARS_MAX } from '../../../shared/limits.ts'
import { compileRegex, quoteRegex } from '../../../shared/routing/compile/regex.ts'
import { normalPath } from '../../../shared/routing/match/normal-path.ts'
import { asTargetText } from '../../../shared/routing/compile/rewrite.ts'
import type { Ingress, IngressBackend } from '../objects.ts'
import type { RouteMatch, Source } from '../translate/output.ts'
import type { Problem } from './annotations.ts'
import { readSettings, type Settings } from './settings.ts'

/** One path of an Ingress, on one host. */
export type IngressPath = {
  readonly source: Source<Ingress>
  /** A name, `*.NAME`, or empty for any host. */
  readonly host: string
  /** As the Ingress has it. */
  readonly path: string
  readonly match: Pick<RouteMatch, 'path' | 'match'>
  /** `default` gets the requests that match no `rule`, and `root` is the redirect of app-root. */
  readonly role: 'rule' | 'default' | 'root'
  readonly backend: IngressBackend
  readonly settings: Settings
  /** `rewrite` of the route. */
  readonly rewrite?: object | undefined
  /** The scheme and host of a rewrite-target that is a URL, and therefore a redirect. */
  readonly redirectOrigin?: string | undefined
  readonly problem?: Problem
}

/** Matches every path, and ranks below every other match. */
export const ALL_PATHS = { path: '/', match: 'prefix' } as const

/** Every change of any object translates all Ingresses again. */
const PATHS = new WeakMap<Ingress, readonly IngressPath[]>()

/** Lists the paths of an Ingress. Its default backend is a path on each of its hosts, or on any host if it has no rules. */
export function pathsOf(object: Ingress): readonly IngressPath[] {
  return getOrCreate(PATHS, object, () => {
    const { rules = [], defaultBackend } = object.spec
    const byHost = Map.groupBy(rules.length > 0 ? rules : [{}], ({ host = '' }: Rule) => host)
    return Array.from(byHost).flatMap(([host, own]): IngressPath[] => {
      const settings = readSettings(object, host)
      const common = { source: { kind: 'Ingress', object }, host, settings, path: '/' } as const
      const paths = own
        .flatMap(({ http }: Rule) => http?.paths ?? [])
        .map(({ path, pathType, backend }): IngressPath => {
          const given = path || '/'
          return {
            ...common,
            role: 'rule',
            path: given,
            backend,
            ...matchOf(given, pathType, settings),
          }
        })
      if (settings.appRoot !== undefined && settings.canary === undefined)
        paths.unshift({
          ...common,
          role: 'root',
          match: { path: '/', match: 'exact' },
          backend: {},
        })
      if (defaultBackend !== undefined)
        paths.push({ ...common, role: 'default', match: ALL_PATHS, backend: defaultBackend })
      return paths
    })
  })
}

type Rule = NonNullable<Ingress['spec']['rules']>[number]

/** As in ingress-nginx, rewrite-target implies use-regex, and an expression matches the start of the path in any letter case. */
function matchOf(
  path: string,
  pathType: string,
  { usesRegex, rewriteTarget }: Settings,
): Pick<IngressPath, 'match' | 'rewrite' | 'redirectOrigin' | 'problem'> {
  const target = rewriteTarget === path ? undefined : rewriteTarget
  if (!usesRegex && target === undefined) return { match: plainMatch(path, pathType) }
  const source = pathType === 'Exact' ? quoteRegex(path) : path
  const compiled = compileRegex(source)
  if (!compiled.ok) {
    // Otherwise another route, which may lack the protection of this one, would get these requests.
    const [start = '/'] = /^\/(?:[\w/-](?![*?{]))*/.exec(path) ?? []
    const message = `the path ${path} ${compiled.reason}`
    return {
      match: plainMatch(start, ''),
      problem: { reason: 'InvalidPath', message, closes: true },
    }
  }
  const match = pathType === 'Exact' ? plainMatch(path, pathType) : regexMatch(`(?i:${source})`)
  if (target === undefined) return { match }
  const [, redirectOrigin, rest = ''] = /^(https?:\/\/[^/?$]+)?(.*)$/s.exec(target) ?? []
  // nginx leaves a group that does not exist empty, and replaces the whole path.
  const to = rest.replaceAll(/\$(\d)/g, (group, number) =>
    Number(number) > compiled.regex.groupCount ? '' : group,
  )
  const regex = /\$\d/.test(to) ? `(?i)^(?:${source}).*` : undefined
  return { match, redirectOrigin, rewrite: { regex, to: to || '/' } }
}

function plainMatch(given: string, pathType: string): IngressPath['match'] {
  // Two spellings of one path must conflict.
  const path = normalPath(asTargetText(given))
  if (pathType === 'Exact') return { path, match: 'exact' }
  if (pathType !== 'Prefix' && path !== '/') return { path, match: 'text-prefix' }
  return { path: path.replace(/\/+$/, '') || '/', match: 'prefix' }
}

/** Raftway ranks expressions by their literal start. The second anchor hides it, so that `priority` alone decides. */
function regexMatch(source: string): IngressPath['match'] {
  return { path: `^^${source}`, match: 'regex' }
}

/**
 * Returns the match and the priority of each path of one host. If a host has an expression, ingress-nginx tries its paths from the longest
 * to the shortest, so prefixes become expressions too. `paths` are ordered by age.
 */
export function rankPaths(
  paths: readonly IngressPath[],
): readonly (readonly [IngressPath, IngressPath['match'], priority?: number])[] {
  if (paths.every(({ match }) => match.match !== 'regex'))
    return paths.map((each) => [each, each.match])
  const lengthOf = ({ problem, match, path }: IngressPath) => (problem ? match.path : path).length
  return paths
    .toSorted((a, b) => lengthOf(b) - lengthOf(a))
    .map((each, at) => {
      const { path, match } = each.match
      if (match === 'exact' || path === '/') return [each, each.match]
      const end = match === 'prefix' ? '(?:/|$)' : ''
      const ranked = match === 'regex' ? each.match : regexMatch(quoteRegex(path) + end)
      // A neighbor's expression must not make a valid path too long.
      return [each, ranked.path.length > PATH_CHARS_MAX ? each.match : ranked, paths.length - at]
    })
}
