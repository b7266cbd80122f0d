import { objectKey } from '../../discovery/kubernetes/informer.ts'
import { NAME_CHARS_MAX } from '#shared/base/bounds.ts'
import { quoteRegex } from '#shared/routing/compile/regex.ts'
import { coveringWildcard } from '#shared/routing/client-rules.ts'
import { INGRESS_CONTROLLER, type Ingress, type IngressClass, type Objects } from '../objects.ts'
import {
  type Candidate,
  byAge,
  Fault,
  objectId,
  uniqueName,
  type Output,
  type Source,
} from '../translate/output.ts'
import { addApis } from '../translate/precedence.ts'
import { isHostname } from '../translate/references.ts'
import { addUpstream } from '../translate/upstreams.ts'
import { ALL_PATHS } from './addresses.ts'
import { addCertificates } from './certificates.ts'
import { HostClaims } from './claims.ts'
import { groupByHost } from './hosts.ts'
import { isRoot, listPaths, rankPaths, type IngressPath } from './paths.ts'
import { buildAction, errorAction, findBackend } from './routes.ts'
import type { Surroundings, Warn } from './surroundings.ts'

const DEFAULT_CLASS = 'ingressclass.kubernetes.io/is-default-class'
const LEGACY_CLASS = 'kubernetes.io/ingress.class'
const PORTS = { http: 80, https: 443 }
const NOT_FOUND = errorAction(404, 'NOT_FOUND', 'no route matches the request')

/** Adds the gateways and definitions for each of our IngressClasses, and the statuses and Events of their Ingresses. */
export function translateIngresses(objects: Objects, output: Output): void {
  const classes = [...objects.IngressClass.values()]
    .filter(({ spec }) => spec.controller === INGRESS_CONTROLLER)
    .sort(byAge)
  const fallback = classes.find(({ metadata }) => metadata.annotations?.[DEFAULT_CLASS] === 'true')
  const byClass = Map.groupBy(
    objects.Ingress.values(),
    ({ metadata, spec }) =>
      spec.ingressClassName ?? metadata.annotations?.[LEGACY_CLASS] ?? fallback?.metadata.name,
  )
  const raised = new Set<string>()
  const warn: Warn = (source, reason, message) => {
    const key = `${objectId(source)} ${message}`
    if (!raised.has(key)) output.events.push({ ...source, reason, message })
    raised.add(key)
  }
  for (const object of classes) {
    const sources = (byClass.get(object.metadata.name) ?? [])
      .sort(byAge)
      .map((ingress): Source<Ingress> => ({ kind: 'Ingress', object: ingress }))
    const group = addPlane(object, sources, output)
    for (const source of sources) output.setStatus(source, { addressesOf: group })
    const claims = new HostClaims(sources, { objects, warn })
    const hosts = groupByHost(
      sources.flatMap((source) => listPaths(source.object)),
      claims,
      warn,
    )
    const { hasTls, httpOnly } = addCertificates(
      { object, group, sources, hosts, claims },
      { objects, output, warn },
    )
    for (const { passthrough } of hosts.values())
      if (passthrough !== undefined) addStream(passthrough, group, { objects, output })
    const paths = [...hosts.values()].flatMap((host) => host.paths)
    const candidates = buildCandidates(paths, claims, { objects, output, warn, hasTls })
    addApis(output, group, withoutHttps(candidates, httpOnly))
  }
}

/** Keeps the candidates of these hosts on the port for HTTP. Their HTTPS requests get 404, and do not continue with a wildcard. */
function withoutHttps(all: readonly Candidate[], hosts: ReadonlySet<string>): readonly Candidate[] {
  if (hosts.size === 0) return all
  return [...Map.groupBy(all, ({ host }) => host)].flatMap(([host, own]) => {
    const [first] = own
    if (first === undefined || !hosts.has(host)) return own
    const notFound = buildCandidate({ ...first, path: '/' }, ALL_PATHS, NOT_FOUND)
    return [
      ...own.map((each) => ({ ...each, port: PORTS.http })),
      { ...notFound, port: PORTS.https },
    ]
  })
}

/** Returns the name of the group. */
function addPlane(object: IngressClass, ingresses: readonly Source[], output: Output): string {
  const source: Source = { kind: 'IngressClass', object }
  const plain = `ingress-${object.metadata.name}`
  const isUsable = plain.length <= NAME_CHARS_MAX && !plain.includes('.')
  const group = isUsable ? plain : uniqueName(plain.replaceAll('.', '-'), plain)
  output.planes.push({
    group,
    source,
    ports: Object.values(PORTS),
    isUnused: ingresses.length === 0,
  })
  for (const [protocol, port] of Object.entries(PORTS)) {
    const name = uniqueName(`${group}-${protocol}`, source.kind)
    output.addOwned(source, group, { kind: 'Listener', name, spec: { port, protocol } })
  }
  return group
}

/** A missing Service is reported with the route of the path. */
function addStream(
  path: IngressPath,
  group: string,
  { objects, output }: Pick<Surroundings, 'objects' | 'output'>,
): void {
  const { source, host } = path
  const found = findBackend(path, objects)
  if (found instanceof Fault || !isHostname(host)) return
  const { namespace, name } = source.object.metadata
  const upstream = addUpstream(output, found.service, found.port)
  output.addOwned(source, group, {
    kind: 'Stream',
    name: uniqueName(`${namespace}.${name}`, [source.kind, group, host]),
    spec: { port: PORTS.https, sni: [host], upstream },
  })
}

/** The paths of each host are ordered by age. */
function buildCandidates(
  all: readonly IngressPath[],
  claims: HostClaims,
  around: Surroundings,
): readonly Candidate[] {
  const { warn } = around
  for (const { source, settings } of all)
    for (const { reason, message, closes } of settings.problems)
      if (!closes) warn(source, reason, message)
  const mains = selectOldest(
    all.filter(({ settings }) => !settings.canary),
    warn,
  )
  const canaries = matchCanaries(all, mains, warn)
  const byHost = Map.groupBy(mains.values(), ({ host }) => host)
  const anyHost = byHost.get('') ?? []
  const common = anyHost.find(
    ({ role, source }) => role === 'default' && !source.object.spec.rules?.length,
  )
  const hasCatchAll = anyHost.some((path) => path !== common)
  const guarded = findGuardedHosts(byHost, claims)
  return [...byHost, ...guarded].flatMap(([host, own]) => {
    const hasRoot = own.some((path) => path.role !== 'default' && isRoot(path))
    const served = own.filter(({ role }) => role !== 'default' || !hasRoot)
    const candidates = rankPaths(served).flatMap(([path, match, priority]) => {
      const action = buildAction(path, canaries.get(path), around)
      return action === null
        ? []
        : buildCandidate({ ...path, host }, match, { ...action, priority })
    })
    // Raftway would continue with the routes of a less specific host. In ingress-nginx, only the default backend follows.
    const wildcard = host.replace(/^[^.]+/, '*')
    const last = common && claims.findOwner(common.source, host) === undefined ? common : undefined
    const isCovered =
      host !== '' && (hasCatchAll || last !== common || (wildcard !== host && byHost.has(wildcard)))
    const { source } = last ?? own[0] ?? claims.certificates.get(host) ?? {}
    if (!isCovered || !isHostname(host) || served.some(isRoot) || source === undefined)
      return candidates
    const action = last && buildAction(last, canaries.get(last), around)
    return [
      ...candidates,
      buildCandidate({ source, host, path: '/' }, ALL_PATHS, action ?? NOT_FOUND),
    ]
  })
}

/**
 * A host with a certificate but without rules gets the paths of a wildcard, or those for any host. Finds the hosts where some of these
 * are from a later namespace, each with the paths that remain.
 */
function findGuardedHosts(
  byHost: ReadonlyMap<string, readonly IngressPath[]>,
  claims: HostClaims,
): readonly (readonly [string, readonly IngressPath[]])[] {
  return [...claims.certificates.keys()].flatMap((host) => {
    if (byHost.has(host)) return []
    const inherited = byHost.get(coveringWildcard(host)) ?? byHost.get('') ?? []
    const allowed = inherited.filter(({ source }) => claims.findOwner(source, host) === undefined)
    return allowed.length === inherited.length ? [] : [[host, allowed] as const]
  })
}

function buildCandidate(
  { source, host, path }: Pick<Candidate, 'source' | 'host'> & { readonly path: string },
  match: IngressPath['match'],
  action: object,
): Candidate {
  // Raftway's wildcard matches any number of labels, and that of an Ingress exactly one.
  const headers = host.startsWith('*.')
    ? { host: { regex: `(?i)^[^.]+${quoteRegex(host.slice(1))}\\.?(?::\\d*)?$` } }
    : undefined
  const place = `the path ${path}`
  return {
    source,
    port: null,
    host,
    tier: 0,
    match: { ...match, headers },
    place,
    action: () => action,
  }
}

/** Keeps the first path for each host and match. */
function selectOldest(paths: readonly IngressPath[], warn: Warn): ReadonlyMap<string, IngressPath> {
  const kept = new Map<string, IngressPath>()
  for (const path of paths) {
    const { host, match, role, source } = path
    const key = `${host} ${role === 'default' ? role : match.match} ${match.path}`
    const winner = kept.get(key)?.source.object
    if (winner === undefined) kept.set(key, path)
    else
      warn(
        source,
        'Conflict',
        `${formatLocation(path)} is ignored, because the Ingress ${objectKey(winner)} already has it`,
      )
  }
  return kept
}

/** Returns the canary of each main path that has one. A canary repeats the host and the path, but not the annotations that change their meaning. */
function matchCanaries(
  all: readonly IngressPath[],
  mains: ReadonlyMap<string, IngressPath>,
  warn: Warn,
): ReadonlyMap<IngressPath, IngressPath> {
  // With the namespace, so that a canary cannot take the traffic of another one.
  const keyOfPath = ({ source, host, role, path }: IngressPath) =>
    `${source.object.metadata.namespace} ${host} ${role} ${path}`
  const byPath = Map.groupBy(mains.values(), keyOfPath)
  const canaries = new Map<IngressPath, IngressPath>()
  for (const canary of all.filter(({ settings }) => settings.canary)) {
    const free = byPath.get(keyOfPath(canary))?.filter((each) => !canaries.has(each))
    const main = free?.find(({ match }) => match.match === canary.match.match) ?? free?.[0]
    const fault = free ? 'an older canary has it' : 'no other Ingress in this namespace serves it'
    if (main !== undefined) canaries.set(main, canary)
    else
      warn(
        canary.source,
        'Conflict',
        `the canary for ${formatLocation(canary)} is ignored, because ${fault}`,
      )
  }
  return canaries
}

function formatLocation({ host, path, role }: IngressPath): string {
  return `${role === 'default' ? 'the default backend' : `the path ${path}`} of ${host || 'all hosts'}`
}
