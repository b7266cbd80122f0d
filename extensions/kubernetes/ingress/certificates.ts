import { HOSTS_PER_API_MAX } from '#shared/base/bounds.ts'
import { coveringWildcard } from '#shared/routing/client-rules.ts'
import type { Ingress, IngressClass } from '../objects.ts'
import { Fault, uniqueName, type Source } from '../translate/output.ts'
import { isHostname, resolvePair } from '../translate/references.ts'
import { isValidFor, listTlsHosts, type HostClaims, type ProvidedCertificate } from './claims.ts'
import type { Host } from './hosts.ts'
import type { IngressPath } from './paths.ts'
import { authoritiesAt } from './references.ts'
import type { Surroundings } from './surroundings.ts'

/** On an IngressClass: `NAMESPACE/NAME` of the Secret for hosts without a certificate. */
const DEFAULT_ANNOTATION = 'raftway.dev/default-certificate'
/** The only host of the default Certificate, so that it competes with no other. Ingresses cannot have an underscore in a host. */
const DEFAULT_HOST = '_default.invalid'

/** An IngressClass with its Ingresses, which are ordered by age. */
type ServedClass = {
  readonly object: IngressClass
  readonly group: string
  readonly sources: readonly Source<Ingress>[]
  readonly hosts: ReadonlyMap<string, Host>
  readonly claims: HostClaims
}

type Around = Omit<Surroundings, 'hasTls'>

type Secured = {
  /** Whether a path is meant to have TLS: its host has a certificate, or its own Ingress asks for one. */
  readonly hasTls: Surroundings['hasTls']
  /** The hosts whose handshakes would get a certificate that their namespace may not use. */
  readonly httpOnly: ReadonlySet<string>
}

/** Adds the Certificates of a class. */
export function addCertificates(served: ServedClass, around: Around): Secured {
  const { group, hosts, claims } = served
  const owners = new Map(claims.certificates)
  for (const [host, { original = '' }] of hosts) {
    const provided = owners.get(original) ?? owners.get(coveringWildcard(original))
    const isFree = !owners.has(host) && !owners.has(coveringWildcard(host))
    if (provided && isFree && isValidFor(provided.pair, host)) owners.set(host, provided)
  }
  const fallback = findDefaultCertificate(served.object, around)
  // A host does not get the later wildcard certificate of another namespace.
  const borrowing = [...hosts.keys()].filter(
    (host) => isHostname(host) && claims.findLaterWildcard(host),
  )
  if (fallback !== undefined) for (const host of borrowing) owners.set(host, fallback)
  const find = (host: string) => owners.get(host) ?? owners.get(coveringWildcard(host)) ?? fallback
  const add = ({ source, at, pair }: ProvidedCertificate, part: unknown, spec: object): void => {
    const { namespace = '', name } = source.object.metadata
    const unique = uniqueName(`${namespace}.${name}`, [source.kind, group, at, part])
    around.output.addOwned(source, group, {
      kind: 'Certificate',
      name: unique,
      spec: { ...spec, ...pair },
    })
  }
  if (fallback !== undefined) add(fallback, 'default', { hosts: [DEFAULT_HOST], default: true })
  const optionalHosts = new Set<string>()
  for (const [host, { clients: path }] of hosts) {
    const rules = path?.settings.access.clients
    const [authorities, provided] = [
      rules && authoritiesAt(around.objects, rules.secret),
      find(host),
    ]
    if (path === undefined || typeof authorities !== 'string') continue
    if (provided === undefined || host === '' || !isHostname(host)) {
      around.warn(
        path.source,
        'InvalidCertificate',
        `client certificates need a host with a certificate: add ${host || 'one'} to tls`,
      )
      continue
    }
    // The routes require it. The handshake only asks, so that ACME challenges and the redirect to https still work.
    add(provided, host, { hosts: [host], clients: { mode: 'ask', authorities } })
    optionalHosts.add(host)
  }
  const plain = owners.entries().filter(([host]) => !optionalHosts.has(host))
  for (const [provided, entries] of Map.groupBy(plain, ([, each]) => each)) {
    const own = entries.map(([host]) => host)
    for (let from = 0; from < own.length; from += HOSTS_PER_API_MAX)
      add(provided, from, { hosts: own.slice(from, from + HOSTS_PER_API_MAX) })
  }
  const httpOnly = new Set(fallback === undefined ? borrowing : [])
  warnOfMissing(served, (host) => !httpOnly.has(host) && find(host) !== undefined, around)
  const hasTls = ({ host, source: { object } }: IngressPath): boolean => {
    const names = [host, hosts.get(host)?.original ?? host].flatMap((each) => [
      each,
      coveringWildcard(each),
    ])
    const own = (object.spec.tls ?? []).flatMap((entry) => listTlsHosts(object, entry))
    // Another Ingress's wildcard certificate does not start a redirect.
    return (owners.get(host) ?? fallback) !== fallback || names.some((each) => own.includes(each))
  }
  return { hasTls, httpOnly }
}

function warnOfMissing(
  { sources, hosts }: ServedClass,
  hasCertificate: (host: string) => boolean,
  { warn }: Around,
): void {
  for (const source of sources) {
    const unnamed = (source.object.spec.tls ?? []).filter(({ secretName }) => !secretName)
    for (const host of unnamed.flatMap((entry) => listTlsHosts(source.object, entry)))
      if (!hasCertificate(host) && hosts.get(host)?.passthrough === undefined)
        warn(
          source,
          'InvalidCertificate',
          `${host} has no certificate, so its HTTPS requests fail: set secretName, or the annotation ${DEFAULT_ANNOTATION} of the IngressClass`,
        )
  }
}

/** Only administrators can change an IngressClass, so the Secret may be in any namespace. */
function findDefaultCertificate(
  object: IngressClass,
  { objects, warn }: Around,
): ProvidedCertificate | undefined {
  const key = object.metadata.annotations?.[DEFAULT_ANNOTATION]
  if (!key) return undefined
  const source = { kind: 'IngressClass', object } as const
  const [, namespace, name] = /^([^/]+)\/(.+)$/.exec(key.trim()) ?? []
  const pair =
    namespace === undefined || name === undefined
      ? new Fault(
          'InvalidCertificate',
          `the annotation ${DEFAULT_ANNOTATION} must be NAMESPACE/NAME`,
        )
      : resolvePair(
          objects,
          { ...source, object: { metadata: { name, namespace } } },
          { name },
          'InvalidCertificate',
        )
  if (!(pair instanceof Fault)) return { source, at: 0, pair }
  warn(source, pair.reason, pair.message)
  return undefined
}
