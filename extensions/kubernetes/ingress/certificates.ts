import { X509Certificate } from 'node:crypto'
import { coversHost } from '../../../shared/definitions/certificate-hosts.ts'
import { getOrCreate } from '../../../shared/get-or-create.ts'
import { keyOf } from '../../../shared/kubernetes/informer.ts'
import { HOSTS_PER_API_MAX } from '../../../shared/limits.ts'
import { wildcardOf } from '../../../shared/routing/client-rules.ts'
import type { Ingress } from '../objects.ts'
import { Fault, nameOf, type Source } from '../translate/output.ts'
import { resolvePair, type Pair } from '../translate/references.ts'
import type { IngressPath } from './paths.ts'
import type { Surroundings } from './routes.ts'

const LEAVES = new WeakMap<Pair, X509Certificate>()

/**
 * Adds the Certificates of Ingresses, which are ordered by age. Returns a function that tells whether a path is meant to have TLS: its host
 * has a certificate, or its own Ingress asks for one.
 */
export function addCertificates(
  sources: readonly Source<Ingress>[],
  group: string,
  { objects, output, warn }: Omit<Surroundings, 'hasTls'>,
): Surroundings['hasTls'] {
  const owners = new Map<string, { readonly ingress: Ingress; readonly pair: Pair }>()
  for (const source of sources) {
    const ingress = source.object
    const { namespace, name } = ingress.metadata
    for (const [at, entry] of (ingress.spec.tls ?? []).entries()) {
      // Without a Secret, another Ingress provides the certificate.
      if (!entry.secretName) continue
      const pair = resolvePair(objects, source, { name: entry.secretName }, 'InvalidCertificate')
      if (pair instanceof Fault) {
        warn(source, pair.reason, pair.message)
        continue
      }
      const leaf = getOrCreate(LEAVES, pair, () => new X509Certificate(pair.certificate))
      const hosts = hostsOf(ingress, entry).filter((host) => {
        // Gateways prefer an exact host, so it would displace the older wildcard of another namespace.
        const wildcard = owners.get(wildcardOf(host))
        const isForeign = wildcard?.ingress.metadata.namespace !== namespace
        const owner = owners.get(host) ?? (isForeign ? wildcard : undefined)
        if (!coversHost(leaf, host))
          warn(
            source,
            'InvalidCertificate',
            `the Secret ${entry.secretName} does not cover ${host}`,
          )
        else if (owner === undefined) return owners.set(host, { ingress, pair })
        else if (owner.pair.certificate !== pair.certificate)
          warn(
            source,
            'Conflict',
            `${host} uses the certificate of the Ingress ${keyOf(owner.ingress)}`,
          )
        return false
      })
      for (let from = 0; from < hosts.length; from += HOSTS_PER_API_MAX)
        output.addOwned(source, group, {
          kind: 'Certificate',
          name: nameOf(`${namespace}.${name}`, [source.kind, group, at, from]),
          spec: { hosts: hosts.slice(from, from + HOSTS_PER_API_MAX), ...pair },
        })
    }
  }
  return ({ host, source: { object } }: IngressPath) => {
    const names = [host, wildcardOf(host)]
    const own = (object.spec.tls ?? []).flatMap((entry) => hostsOf(object, entry))
    // Another Ingress's wildcard certificate does not start a redirect.
    return owners.has(host) || names.some((each) => own.includes(each))
  }
}

/** An entry without hosts applies to those of the rules. */
function hostsOf({ spec }: Ingress, { hosts }: { readonly hosts?: readonly string[] }): string[] {
  return [...new Set(hosts?.length ? hosts : spec.rules?.flatMap(({ host }) => host || []))]
}
