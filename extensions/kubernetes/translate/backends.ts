import { getOrCreate } from '#shared/base/get-or-create.ts'
import { objectKey } from '../../discovery/kubernetes/informer.ts'
import { TARGET_WEIGHT_MAX } from '#shared/base/bounds.ts'
import {
  GATEWAY_API,
  type BackendRef,
  type BackendTlsPolicy,
  type Gateway,
  type Objects,
  type Service,
  type ServicePort,
} from '../objects.ts'
import { byAge, buildCondition, Fault, type Output, type Source } from './output.ts'
import { resolve, resolveAuthorities } from './references.ts'

/** The status of a policy has room for no more. */
const ANCESTORS_MAX = 16

/** A port of a Service. */
export type Backend = { readonly service: Service; readonly port: ServicePort }

/** Finds the port of a Service that a route refers to. */
export function resolveBackend(objects: Objects, route: Source, ref: BackendRef): Backend | Fault {
  const service = resolve(objects, route, ref, { kind: 'Service', missing: 'BackendNotFound' })
  if (service instanceof Fault) return service
  // Such a name could point to any host that the gateways can reach.
  if (service.spec.type === 'ExternalName')
    return new Fault(
      'InvalidKind',
      `the Service ${ref.name} has the type ExternalName: give it an EndpointSlice instead`,
    )
  const port = service.spec.ports?.find(
    ({ port: number, protocol = 'TCP' }) => number === ref.port && protocol === 'TCP',
  )
  return port === undefined
    ? new Fault('BackendNotFound', `the Service ${ref.name} has no TCP port ${ref.port}`)
    : { service, port }
}

/** The references that get a share of the traffic, with weights that Raftway accepts. */
export function weighted(
  refs: readonly BackendRef[] = [],
): readonly (BackendRef & { readonly weight: number })[] {
  const scale = Math.min(
    1,
    TARGET_WEIGHT_MAX / Math.max(1, ...refs.map(({ weight = 1 }) => weight)),
  )
  return refs.flatMap(({ weight = 1, ...ref }) =>
    weight === 0 ? [] : { ...ref, weight: Math.ceil(weight * scale) },
  )
}

/** The BackendTLSPolicies, and the Gateways that use the Service of each. */
export class BackendPolicies {
  readonly #objects: Objects
  /** By `NAMESPACE/SERVICE PORT`, oldest first. The port is empty for the whole Service. */
  readonly #byTarget = new Map<string, BackendTlsPolicy[]>()
  readonly #ancestors = new Map<BackendTlsPolicy, Set<Gateway>>()
  readonly #authorities = new Map<BackendTlsPolicy, ReturnType<typeof resolveAuthorities>>()

  constructor(objects: Objects) {
    this.#objects = objects
    for (const policy of [...objects.BackendTLSPolicy.values()].sort(byAge))
      for (const target of listTargets(policy))
        getOrCreate(this.#byTarget, target, () => []).push(policy)
  }

  /** `tls` of the Upstream for a backend. Undefined without a policy. With a fault, requests must fail. */
  tlsFor({ service, port }: Backend, gateway: Gateway): object | Fault | undefined {
    const policies = [port.name, ''].flatMap(
      (section) => this.#byTarget.get(`${objectKey(service)} ${section}`) ?? [],
    )
    for (const each of policies) getOrCreate(this.#ancestors, each, () => new Set()).add(gateway)
    const [policy] = policies
    if (policy === undefined) return undefined
    const { hostname, subjectAltNames } = policy.spec.validation
    const ca = this.#resolveAuthorities(policy).pem || undefined
    return (
      this.#findRefusal(policy) ?? {
        serverName: hostname,
        ca,
        subjectAltNames: subjectAltNames?.map((each) => each.hostname ?? each.uri),
      }
    )
  }

  /** Call it after all routes are translated. */
  setStatuses(output: Output): void {
    for (const policy of this.#objects.BackendTLSPolicy.values()) {
      const winner = listTargets(policy)
        .map((target) => this.#byTarget.get(target)?.[0])
        .find((each) => each !== policy)
      const conflict =
        winner &&
        new Fault(
          'Conflicted',
          `the older BackendTLSPolicy ${winner.metadata.name} has the same target`,
        )
      const conditions = [
        buildCondition('Accepted', conflict ?? this.#findRefusal(policy)),
        buildCondition('ResolvedRefs', this.#resolveAuthorities(policy).fault),
      ]
      const gateways = [...(this.#ancestors.get(policy) ?? [])].sort(byAge).slice(0, ANCESTORS_MAX)
      const ancestors = gateways.map(({ metadata: { namespace = '', name } }) => ({
        ancestorRef: { group: GATEWAY_API, kind: 'Gateway', namespace, name },
        conditions,
      }))
      output.setStatus({ kind: 'BackendTLSPolicy', object: policy }, { ancestors })
    }
  }

  #findRefusal(policy: BackendTlsPolicy): Fault | undefined {
    const { wellKnownCACertificates: known = '' } = policy.spec.validation
    if (known !== '')
      return known === 'System'
        ? undefined
        : new Fault('Invalid', 'wellKnownCACertificates must be System')
    if (this.#resolveAuthorities(policy).pem !== '') return undefined
    return new Fault(
      'NoValidCACertificate',
      `the BackendTLSPolicy ${policy.metadata.name} has no valid certificate in caCertificateRefs`,
    )
  }

  #resolveAuthorities(policy: BackendTlsPolicy) {
    const source = { kind: 'BackendTLSPolicy', object: policy } as const
    return getOrCreate(this.#authorities, policy, () =>
      resolveAuthorities(this.#objects, source, policy.spec.validation.caCertificateRefs ?? []),
    )
  }
}

function listTargets({ metadata, spec }: BackendTlsPolicy): readonly string[] {
  return spec.targetRefs.flatMap(({ group, kind, name, sectionName = '' }) =>
    group === '' && kind === 'Service' ? `${metadata.namespace}/${name} ${sectionName}` : [],
  )
}
