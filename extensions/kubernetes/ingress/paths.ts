import { getOrCreate } from '#shared/base/get-or-create.ts'
import { PATH_CHARS_MAX } from '#shared/base/bounds.ts'
import { quoteRegex } from '#shared/routing/compile/regex.ts'
import type { Ingress, IngressBackend } from '../objects.ts'
import type { Source } from '../translate/output.ts'
import { compileCachedRegex } from '../translate/precedence.ts'
import type { ClientRules } from './access.ts'
import { regexMatch, type PathRouting } from './addresses.ts'
import type { Problem } from './annotations.ts'
import type { HeaderEdit } from './headers.ts'
import { readSettings, type Settings } from './settings.ts'
import type { SnippetPath } from './snippets.ts'

/** One path of an Ingress, on one host. */
export type IngressPath = PathRouting &
  Partial<SnippetPath> & {
    readonly source: Source<Ingress>
    /** A name, `*.NAME`, or empty for any host. */
    readonly host: string
    /** As the Ingress has it. */
    readonly path: string
    /** `default` gets the requests that match no `rule`. An annotation adds a `reply`, which needs no login and has no backend. */
    readonly role: 'rule' | 'default' | 'reply'
    readonly backend: IngressBackend
    readonly settings: Settings
    /** What it gets from annotations that apply to the whole host, whichever Ingress has them. */
    readonly ofHost?: {
      readonly clients: ClientRules | undefined
      readonly edits: readonly HeaderEdit[]
      /** Those of `edits` that the auth-url service sees too. */
      readonly inputEdits: readonly HeaderEdit[]
      readonly problems: readonly Problem[]
    }
  }

/** Every change of any object translates all Ingresses again. By `HOST ALIAS`. */
const PATHS = new WeakMap<Ingress, Map<string, readonly IngressPath[]>>()

/** Lists the paths of an Ingress. Its default backend is a path on each of its hosts, or on any host if it has no rules. */
export function listPaths(ingress: Ingress): readonly IngressPath[] {
  const hosts = new Set(ingress.spec.rules?.map(({ host = '' }) => host))
  return (hosts.size === 0 ? [''] : [...hosts]).flatMap((host) => pathsOn(ingress, host, host))
}

/** Lists the paths that an Ingress has for `ruleHost`, as they are served on `host`, which may be an alias. */
export function pathsOn(ingress: Ingress, ruleHost: string, host: string): readonly IngressPath[] {
  const known = getOrCreate(PATHS, ingress, () => new Map<string, readonly IngressPath[]>())
  return getOrCreate(known, `${ruleHost} ${host}`, () => {
    const { rules = [], defaultBackend } = ingress.spec
    const pathOf = (
      path: string,
      pathType: string | null,
      backend: IngressBackend,
    ): IngressPath => {
      const settings = readSettings({ ingress, host, path, pathType, backend })
      const source = { kind: 'Ingress', object: ingress } as const
      const role = pathType === null ? 'default' : 'rule'
      return { source, host, path, role, backend, settings, ...settings.routing }
    }
    const paths = rules
      .filter((rule) => (rule.host ?? '') === ruleHost)
      .flatMap(({ http }) => http?.paths ?? [])
      .map(({ path, pathType, backend }) => pathOf(path || '/', pathType, backend))
    if (defaultBackend !== undefined) paths.push(pathOf('/', null, defaultBackend))
    return [...addedPaths(paths[0] ?? pathOf('/', null, {}), paths.find(isRoot)), ...paths]
  })
}

/** Whether a path gets every request that no other one matches. */
export function isRoot({ match }: IngressPath): boolean {
  return match.match === 'prefix' && match.path === '/'
}

/** The paths of app-root and server-snippet. A rewrite continues with `root`. */
function addedPaths(
  { source, host, settings }: IngressPath,
  root?: IngressPath,
): readonly IngressPath[] {
  const { appRoot, canary, server } = settings
  if (canary !== undefined) return []
  const common = { source, host, settings, role: 'reply', backend: {} } as const
  const paths = (server?.paths ?? []).map((path): IngressPath =>
    path.target === undefined
      ? { ...common, ...path }
      : { ...common, role: 'rule', backend: root?.backend ?? {}, ...path },
  )
  const reply = { status: 302, redirect: appRoot }
  if (appRoot !== undefined)
    paths.push({ ...common, path: '/', match: { path: '/', match: 'exact' }, reply })
  return paths
}

/**
 * Returns the match and the priority of each path of one host. If a host has an expression, ingress-nginx tries its paths from the longest
 * to the shortest, so prefixes become expressions too. Those of a server-snippet come first.
 * `paths` are ordered by age.
 */
export function rankPaths(
  paths: readonly IngressPath[],
): readonly (readonly [IngressPath, IngressPath['match'], priority?: number])[] {
  if (paths.every(({ match }) => match.match !== 'regex'))
    return paths.map((each) => [each, each.match])
  const lengthOf = ({ isFirst, problem, match, path }: IngressPath) =>
    isFirst ? Number.MAX_SAFE_INTEGER : (problem ? match.path : path).length
  const rewrites = paths.filter(({ isRewrite }) => isRewrite)
  return paths
    .filter((each) => !rewrites.some((rewrite) => hidesExactPath(rewrite, each)))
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

/** Only within a namespace, so that no other one can take an Exact path. */
function hidesExactPath(rewrite: IngressPath, { match, source }: IngressPath): boolean {
  const isOwn = source.object.metadata.namespace === rewrite.source.object.metadata.namespace
  const compiled = match.match === 'exact' && isOwn ? compileCachedRegex(rewrite.match.path) : null
  return compiled?.ok === true && compiled.regex.test(match.path)
}
