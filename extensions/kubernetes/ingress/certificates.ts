import { X509Certificate } from 'node:crypto'
import { coversHost } from '#shared/definitions/certificate-hosts.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { objectKey } from '../../discovery/kubernetes/informer.ts'
import { HOSTS_PER_API_MAX } from '#shared/base/bounds.ts'
import { coveringWildcard } from '#shared/routing/client-rules.ts'
import type { Ingress, IngressClass } from '../objects.ts'
import { Fault, uniqueName, type Source } from '../translate/output.ts'
import { isHostname, resolvePair, type Pair } from '../translate/references.ts'
import type { Host } from './hosts.ts'
import type { IngressPath } from './paths.ts'
import { authoritiesAt } from './references.ts'
import type { Surroundings } from './surroundings.ts'

/** On an IngressClass: `NAMESPACE/NAME` of the Secret for hosts without a certificate. */
const DEFAULT_ANNOTATION = 'raftway.dev/default-certificate'
/** The only host of the default Certificate, so that it competes with no other. Ingresses cannot have an underscore in a host. */
const DEFAULT_HOST = '_default.invalid'

const LEAVES = new WeakMap<Pair, X509Certificate>()

/** An IngressClass with its Ingresses, which are ordered by age. */
type ServedClass = {
  readonly object: IngressClass
  readonly group: string
  readonly sources: readonly Source<Ingress>[]
  readonly hosts: ReadonlyMap<string, Host>
}

type Around = Omit<Surroundings, 'hasTls'>

/** A certificate, and the object that provides it. `at` is its place in `tls`. */
type ProvidedCertificate = { readonly source: Source; readonly at: number; readonly pair: Pair }

/**
 * Adds the Certificates of a class. Returns a function that tells whether a path is meant to have TLS: its host has a certificate, or its
 * own Ingress asks for one.
 */
export function addCertificates(served: ServedClass, around: Around): Surroundings['hasTls'] {
  const { group, sources, hosts } = served
  const owners = new Map<string, ProvidedCertificate>()
  for (const source of sources) claimHosts(source, owners, around)
  for (const [host, { original = '' }] of hosts) {
    const provided = owners.get(original) ?? owners.get(coveringWildcard(original))
    const isFree = !owners.has(host) && !owners.has(coveringWildcard(host))
    if (provided && isFree && coversHost(parseLeaf(provided.pair), host)) owners.set(host, provided)
  }
  const fallback = findDefaultCertificate(served.object, around)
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
  if (fallback !== undefined) add(fallback, 0, { hosts: [DEFAULT_HOST], default: true })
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
  for (const source of sources) {
    const unnamed = (source.object.spec.tls ?? []).filter(({ secretName }) => !secretName)
    for (const host of unnamed.flatMap((entry) => resolveHosts(source.object, entry)))
      if (find(host) === undefined && hosts.get(host)?.passthrough === undefined)
        around.warn(
          source,
          'InvalidCertificate',
          `${host} has no certificate, so its TLS handshakes fail: set secretName, or the annotation ${DEFAULT_ANNOTATION} of the IngressClass`,
        )
  }
  return ({ host, source: { object } }: IngressPath) => {
    const names = [host, hosts.get(host)?.original ?? host].flatMap((each) => [
      each,
      coveringWildcard(each),
    ])
    const own = (object.spec.tls ?? []).flatMap((entry) => resolveHosts(object, entry))
    // Another Ingress's wildcard certificate does not start a redirect.
    return owners.has(host) || names.some((each) => own.includes(each))
  }
}

/** Gives each host in `tls` of an Ingress its certificate, unless an older Ingress has done so. */
function claimHosts(
  source: Source<Ingress>,
  owners: Map<string, ProvidedCertificate>,
  { objects, warn }: Around,
): void {
  const ingress = source.object
  for (const [at, entry] of (ingress.spec.tls ?? []).entries()) {
    // Without a Secret, another Ingress or the class provides the certificate.
    if (!entry.secretName) continue
    const pair = resolvePair(objects, source, { name: entry.secretName }, 'InvalidCertificate')
    if (pair instanceof Fault) {
      warn(source, pair.reason, pair.message)
      continue
    }
    const provided = { source, at, pair }
    for (const host of resolveHosts(ingress, entry)) {
      // Gateways prefer an exact host, so it would displace the older wildcard of another namespace.
      const wildcard = owners.get(coveringWildcard(host))
      const isForeign = wildcard?.source.object.metadata.namespace !== ingress.metadata.namespace
      const owner = owners.get(host) ?? (isForeign ? wildcard : undefined)
      if (!coversHost(parseLeaf(pair), host))
        warn(source, 'InvalidCertificate', `the Secret ${entry.secretName} does not cover ${host}`)
      else if (owner === undefined) owners.set(host, provided)
      else if (owner.pair.certificate !== pair.certificate)
        warn(
          source,
          'Conflict',
          `${host} uses the certificate of the Ingress ${objectKey(owner.source.object)}`,
        )
    }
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

function parseLeaf(pair: Pair): X509Certificate {
  return getOrCreate(LEAVES, pair, () => new X509Certificate(pair.certificate))
}

/** An entry without hosts applies to those of the rules. */
function resolveHosts(
  { spec }: Ingress,
  { hosts }: { readonly hosts?: readonly string[] },
): string[] {
  return [...new Set(hosts?.length ? hosts : spec.rules?.flatMap(({ host }) => host || []))]
}
