// In ingress-nginx, some annotations configure the server of a host, and so apply to the paths of other Ingresses too. Here a host belongs
// to the namespace of its oldest Ingress. The annotations of other namespaces apply only to their own paths.
import { objectKey } from '../../discovery/kubernetes/informer.ts'
import { hostSchema } from '#shared/schemas/common.ts'
import { compileCachedRegex } from '../translate/precedence.ts'
import { describeReserved } from '../translate/references.ts'
import { ALL_PATHS, matchOfExpression } from './addresses.ts'
import { PREFIX, type Problem } from './annotations.ts'
import type { HostClaims } from './claims.ts'
import { isRoot, pathsOn, type IngressPath } from './paths.ts'
import { PLUGINS_ANNOTATION } from './plugins.ts'
import type { Warn } from './surroundings.ts'

/** Paths that the aliases of one Ingress may add. */
const ALIAS_PATHS_MAX = 2_000

/** One host of an IngressClass. */
export type Host = {
  /** Ordered by age. Canaries come last. */
  readonly paths: readonly IngressPath[]
  /** The host whose alias or www redirect it is. */
  readonly original: string | undefined
  /** The path whose Ingress decides which client certificates the handshake asks for. */
  readonly clients: IngressPath | undefined
  /** The path whose backend gets the TLS connections. */
  readonly passthrough: IngressPath | undefined
}

/** The paths of each host, and the host that each added one stands for. */
type Sites = {
  readonly byHost: Map<string, readonly IngressPath[]>
  readonly originals: Map<string, string>
  readonly claims: HostClaims
}

/**
 * Groups paths by their host, without those on hosts that another namespace has reserved. Adds aliases, and applies the annotations for
 * whole hosts. `given` are ordered by age.
 */
export function groupByHost(
  given: readonly IngressPath[],
  claims: HostClaims,
  warn: Warn,
): ReadonlyMap<string, Host> {
  const all = given.filter(({ source, host }) => {
    const owner = claims.findOwner(source, host)
    if (owner !== undefined) warn(source, 'Conflict', describeReserved(host, owner))
    return owner === undefined
  })
  const sites: Sites = {
    byHost: Map.groupBy(all, ({ host }) => host),
    originals: new Map(),
    claims,
  }
  const mains = all.filter(({ settings }) => !settings.canary)
  for (const path of firstOfEachIngress(mains)) addAliases(path, sites, warn)
  for (const path of mains) if (path.settings.redirectsWww) addWwwRedirect(path, sites)
  const hosts = sites.byHost.entries()
  return new Map(
    hosts.map(([name, paths]) => [
      name,
      { ...buildHost(withExpressions(paths), warn), original: sites.originals.get(name) },
    ]),
  )
}

/**
 * In ingress-nginx, one Ingress with use-regex turns all paths of its host into expressions. Read only as text, `/v[0-9]/admin` would leave
 * its requests to a path without its checks. The text still matches too, and paths without checks stay text, so a neighbor opens no path.
 */
function withExpressions(paths: readonly IngressPath[]): readonly IngressPath[] {
  const isOfRule = ({ role, isFirst }: IngressPath) => role === 'rule' && isFirst === undefined
  if (!paths.some((each) => isOfRule(each) && each.match.match === 'regex')) return paths
  return paths.flatMap((each) => {
    const isText = isOfRule(each) && each.match.match.endsWith('prefix') && !each.problem
    if (!isText || !hasChecks(each) || !/[*+?([{|$\\]/.test(each.path)) return each
    const { match, problem } = matchOfExpression(each.path, 'ImplementationSpecific')
    return [each, { ...each, match, problem }]
  })
}

function firstOfEachIngress(paths: readonly IngressPath[]): readonly IngressPath[] {
  return paths.filter(({ source }, at) => source.object !== paths[at - 1]?.source.object)
}

/** An alias gets all paths that this namespace has on the host. */
function addAliases(first: IngressPath, { byHost, originals, claims }: Sites, warn: Warn): void {
  const { source, host, settings } = first
  if (settings.aliases === undefined) return
  const all = byHost.get(host) ?? []
  const own = all.filter((path) => namespaceOf(path) === namespaceOf(first))
  const mains = all.filter((path) => !path.settings.canary)
  const owner = namespaceOf(mains[0] ?? first)
  const skipsChecks =
    owner !== namespaceOf(first) &&
    mains.some((path) => namespaceOf(path) === owner && restrictsHost(path))
  for (const [at, alias] of settings.aliases.entries()) {
    if (alias === host || originals.get(alias) === host) continue
    const ignore = (fault: string): void =>
      warn(
        source,
        'InvalidAnnotation',
        `the annotation ${PREFIX}server-alias contains ${alias}, which ${fault}`,
      )
    if (at * own.length >= ALIAS_PATHS_MAX)
      return ignore(`is ignored with all that follow: aliases may add ${ALIAS_PATHS_MAX} paths`)
    if (/^[._]/.test(alias) || !hostSchema.safeParse(alias).success)
      ignore('is not a host name, and is ignored')
    else if (skipsChecks)
      ignore(`would bypass the checks that another namespace has for ${host}, and is ignored`)
    else if (claims.findOwner(source, alias)) ignore('belongs to another namespace, and is ignored')
    else if (byHost.has(alias)) ignore('is already a host of this class, and is ignored')
    else {
      byHost.set(
        alias,
        firstOfEachIngress(own).flatMap((each) => pathsOn(each.source.object, host, alias)),
      )
      originals.set(alias, host)
    }
  }
}

function addWwwRedirect(
  { source, host, settings }: IngressPath,
  { byHost, originals, claims }: Sites,
): void {
  const from = host.startsWith('www.') ? host.slice('www.'.length) : `www.${host}`
  if (!/^[^*]/.test(host) || byHost.has(from) || claims.findOwner(source, from)) return
  const reply = { status: 308, redirect: `{{request.scheme}}://${host}{{request.uri}}` }
  byHost.set(from, [
    {
      source,
      host: from,
      settings,
      path: '/',
      match: ALL_PATHS,
      role: 'reply',
      backend: {},
      reply,
    },
  ])
  originals.set(from, host)
}

function buildHost(all: readonly IngressPath[], warn: Warn): Omit<Host, 'original'> {
  const { mains = [], canaries = [] } = Object.groupBy(all, ({ settings }) =>
    settings.canary ? 'canaries' : 'mains',
  )
  const [oldest] = mains
  if (oldest === undefined || !mains.some(affectsHost))
    return { paths: all, clients: undefined, passthrough: undefined }
  const affecting = Map.groupBy(firstOfEachIngress(mains.filter(affectsHost)), namespaceOf)
  const ofOwner = affecting.get(namespaceOf(oldest)) ?? []
  const clients = ofOwner.find(hasClients)
  const root = mains.find((path) => path.role !== 'reply' && isRoot(path))
  const isPassedThrough = root?.settings.passesThrough && namespaceOf(root) === namespaceOf(oldest)
  const fault = isPassedThrough ? faultOfPassthrough(root, mains) : null
  const passthrough = isPassedThrough && fault === null ? root : undefined
  const paths = mains.map((path): IngressPath => {
    const { source, host, settings } = path
    const isForeign = namespaceOf(path) !== namespaceOf(oldest)
    const causes = [...ofOwner, ...((isForeign && affecting.get(namespaceOf(path))) || [])]
    const problems = [
      ...causes.flatMap((each) => problemsForHost(each, path)),
      ...rewriteProblems(path, mains),
    ]
    const foreign = `cannot apply to ${host}, which belongs to the namespace of an older Ingress`
    const [own, first] = [[path, ...causes].find(hasClients), clients].map(
      (each) => each?.settings.access.clients,
    )
    if (own !== undefined && first === undefined)
      problems.push(conflict('auth-tls-secret', foreign))
    if (own !== undefined && first !== undefined && own.secret !== first.secret)
      warn(
        source,
        'Conflict',
        `client certificates for ${host} must also be from the authorities of the Secret ${first.secret}`,
      )
    const refusal = settings.passesThrough ? (isForeign ? foreign : fault) : null
    if (refusal !== null) problems.push(conflict('ssl-passthrough', refusal))
    else if (settings.passesThrough && passthrough === undefined)
      warn(
        source,
        'InvalidAnnotation',
        `the annotation ${PREFIX}ssl-passthrough needs the path / of ${host}. The gateway terminates TLS`,
      )
    else if (passthrough !== undefined && passthrough.source.object !== source.object)
      warn(
        source,
        'Conflict',
        `all TLS connections for ${host} are passed through to the Ingress ${objectKey(passthrough.source.object)}`,
      )
    // Nothing is more lenient than the oldest rules, which are the only ones in ingress-nginx.
    const rules = own &&
      first && {
        ...own,
        isOptional: own.isOptional && first.isOptional,
        subject: own.subject ?? first.subject,
      }
    // Never those of another namespace, which could forge the headers that a backend trusts.
    const neighbors = [path, ...(affecting.get(namespaceOf(path)) ?? [])]
    const { edits = [], inputEdits = [] } =
      neighbors.find((each) => each.settings.server)?.settings.server ?? {}
    return { ...path, ofHost: { clients: rules, edits, inputEdits, problems } }
  })
  return { paths: [...paths, ...canaries], clients, passthrough }
}

function namespaceOf({ source }: IngressPath): string | undefined {
  return source.object.metadata.namespace
}

function hasClients({ settings }: IngressPath): boolean {
  return settings.access.clients !== undefined
}

function affectsHost({
  settings: { server, access, passesThrough, problems },
}: IngressPath): boolean {
  return (
    server !== undefined ||
    access.clients !== undefined ||
    passesThrough ||
    problems.some(closesHost)
  )
}

/** Whether its Ingress may refuse requests for the paths of other Ingresses on the host. */
function restrictsHost(path: IngressPath): boolean {
  return hasClients(path) || path.isFirst !== undefined || path.settings.problems.some(closesHost)
}

function closesHost({ closes, annotation = '' }: Problem): boolean {
  return closes && /^(?:server-snippet|auth-tls-.*)$/.test(annotation)
}

/** The problems of `cause` that close `path`, which is on the same host. */
function problemsForHost(cause: IngressPath, path: IngressPath): readonly Problem[] {
  if (cause.source.object === path.source.object) return []
  return cause.settings.problems.filter(closesHost).map(({ reason, annotation }) => ({
    reason,
    message: `the annotation ${PREFIX}${annotation} of the Ingress ${objectKey(cause.source.object)} applies to the whole host, and cannot be translated`,
    closes: true,
  }))
}

/** nginx chooses a location for the rewritten path, with the checks of that location. We can only continue with the path `/`. */
function rewriteProblems(
  { source, target, path }: IngressPath,
  all: readonly IngressPath[],
): readonly Problem[] {
  if (target === undefined) return []
  const matching = all.filter(({ match, target: other }) => {
    if (other !== undefined) return false
    if (match.match !== 'regex')
      return target.startsWith(match.path) && (match.match !== 'exact' || target === match.path)
    const compiled = compileCachedRegex(match.path)
    return !compiled.ok || compiled.regex.test(target)
  })
  const isOwnRoot = (each: IngressPath) =>
    each.source.object === source.object && isRoot(each) && !each.rewrite && !each.reply
  if (matching.length > 0 && matching.every(isOwnRoot)) return []
  return [
    conflict(
      'server-snippet',
      `rewrites ${path} to ${target}, which is supported only if the path / of the same Ingress serves that`,
    ),
  ]
}

/** ingress-nginx silently skips all checks of a host with passthrough. Null: it has none. */
function faultOfPassthrough(root: IngressPath, all: readonly IngressPath[]): string | null {
  if (!/^[^*]/.test(root.host)) return 'needs a host without a wildcard'
  const checked = all.find((path) => namespaceOf(path) === namespaceOf(root) && hasChecks(path))
  if (checked === undefined) return null
  return `would bypass the access checks of the Ingress ${objectKey(checked.source.object)}: remove these, or use backend-protocol HTTPS instead`
}

/** Whether a path may refuse requests. */
function hasChecks({ settings, isFirst, source }: IngressPath): boolean {
  return (
    Object.values(settings.access).some(Boolean) ||
    settings.problems.some(({ closes }) => closes) ||
    isFirst !== undefined ||
    source.object.metadata.annotations?.[PLUGINS_ANNOTATION] !== undefined
  )
}

function conflict(annotation: string, fault: string): Problem {
  return {
    reason: 'Conflict',
    message: `the annotation ${PREFIX}${annotation} ${fault}`,
    closes: true,
  }
}
