// Gateways prefer an exact host to a wildcard, and serve any route of a host with its certificate. So the controller must keep a later
// namespace from the wildcards and the certificates of an earlier one.
import { X509Certificate } from 'node:crypto'
import { coversHost } from '#shared/definitions/certificate-hosts.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { coveringWildcard } from '#shared/routing/client-rules.ts'
import { objectKey } from '../../discovery/kubernetes/informer.ts'
import type { Ingress } from '../objects.ts'
import { byAge, Fault, type Source } from '../translate/output.ts'
import { describeReserved, resolvePair, sharesHosts, type Pair } from '../translate/references.ts'
import { listPaths } from './paths.ts'
import type { Surroundings } from './surroundings.ts'

const LEAVES = new WeakMap<Pair, X509Certificate>()

/** A certificate, and the object that provides it. `at` is its place in `tls`. */
export type ProvidedCertificate = {
  readonly source: Source
  readonly at: number
  readonly pair: Pair
}

type Around = Pick<Surroundings, 'objects' | 'warn'>

/** Which Ingress of a class was the first to serve each host, and to give it a certificate. */
export class HostClaims {
  /** By host. */
  readonly certificates = new Map<string, ProvidedCertificate>()
  /** By host: the oldest Ingress with paths there. */
  readonly #servers = new Map<string, Source>()
  /** By `formatHold`. A namespace keeps a host when another one later adds a wildcard above it. */
  readonly #held = new Set<string>()
  /** By namespace: the certificates whose keys it has. */
  readonly #keys = new Map<string | undefined, Set<string>>()

  /** `sources` are ordered by age. Warns about the certificates and the hosts that are ignored. */
  constructor(sources: readonly Source<Ingress>[], around: Around) {
    for (const source of sources) {
      this.#claimCertificates(source, around)
      const paths = listPaths(source.object).filter(({ settings }) => !settings.canary)
      for (const host of new Set([
        ...paths.map((path) => path.host),
        ...(paths[0]?.settings.aliases ?? []),
      ])) {
        if (this.findOwner(source, host) !== undefined) continue
        this.#held.add(formatHold(source, host))
        getOrCreate(this.#servers, host, () => source)
      }
    }
  }

  /** Returns the older Ingress of another namespace whose wildcard or certificate reserves a host. Undefined: `source` may serve it. */
  findOwner(source: Source, host: string): Source | undefined {
    if (host === '' || this.#held.has(formatHold(source, host))) return undefined
    const wildcard = coveringWildcard(host)
    const providers = [host, wildcard].map((each) => this.#findProvider(source, each))
    return [this.#servers.get(wildcard), ...providers].find((owner) => excludes(owner, source))
  }

  /** Returns the Ingress whose wildcard certificate came after a host, and is not meant for the namespace that serves that host. */
  findLaterWildcard(host: string): Source | undefined {
    const server = this.certificates.has(host) ? undefined : this.#servers.get(host)
    return server && this.#findProvider(server, coveringWildcard(host))
  }

  /** Returns the Ingress with the certificate for exactly this host, unless `source` may use that. */
  #findProvider({ object }: Source, host: string): Source | undefined {
    const provided = this.certificates.get(host)
    if (provided === undefined || sharesHosts(provided.source.object, object)) return undefined
    const hasKey = this.#keys.get(object.metadata.namespace)?.has(provided.pair.certificate)
    return hasKey ? undefined : provided.source
  }

  /** Gives each host in `tls` of an Ingress its certificate, unless an older Ingress has the host. */
  #claimCertificates(source: Source<Ingress>, { objects, warn }: Around): void {
    const ingress = source.object
    for (const [at, entry] of (ingress.spec.tls ?? []).entries()) {
      // Without a Secret, another Ingress or the class provides the certificate.
      if (!entry.secretName) continue
      const pair = resolvePair(objects, source, { name: entry.secretName }, 'InvalidCertificate')
      if (pair instanceof Fault) {
        warn(source, pair.reason, pair.message)
        continue
      }
      getOrCreate(this.#keys, ingress.metadata.namespace, () => new Set()).add(pair.certificate)
      const provided = { source, at, pair }
      for (const host of listTlsHosts(ingress, entry)) {
        const known = this.certificates.get(host)
        const server = this.#servers.get(host)
        const owner = excludes(server, source) ? server : this.findOwner(source, host)
        if (!isValidFor(pair, host))
          warn(
            source,
            'InvalidCertificate',
            `the Secret ${entry.secretName} does not cover ${host}`,
          )
        else if (known?.pair.certificate === pair.certificate) continue
        else if (owner !== undefined)
          warn(source, 'Conflict', `the certificate for ${describeReserved(host, owner)}`)
        else if (known !== undefined)
          warn(
            source,
            'Conflict',
            `${host} uses the certificate of the Ingress ${objectKey(known.source.object)}`,
          )
        else {
          this.certificates.set(host, provided)
          this.#held.add(formatHold(source, host))
        }
      }
    }
  }
}

function formatHold({ object }: Source, host: string): string {
  return `${object.metadata.namespace} ${host}`
}

function excludes(owner: Source | undefined, { object }: Source): boolean {
  return (
    owner !== undefined && !sharesHosts(owner.object, object) && byAge(owner.object, object) < 0
  )
}

/** Whether a certificate covers a host. */
export function isValidFor(pair: Pair, host: string): boolean {
  return coversHost(
    getOrCreate(LEAVES, pair, () => new X509Certificate(pair.certificate)),
    host,
  )
}

/** Lists the hosts of an entry of `tls`. One without hosts applies to those of the rules. */
export function listTlsHosts(
  { spec }: Ingress,
  { hosts }: { readonly hosts?: readonly string[] },
): string[] {
  return [...new Set(hosts?.length ? hosts : spec.rules?.flatMap(({ host }) => host || []))]
}
