import { hash } from 'node:crypto'
import { isIP, type BlockList } from 'node:net'
import { parseAllDocuments } from 'yaml'
import type { ControlClient } from '#cli/client/control-client.ts'
import { listAll } from '#cli/definitions.ts'
import { CLUSTER } from '#shared/api/cluster.ts'
import { definitionContracts } from '#shared/api/definitions.ts'
import { describeError } from '#shared/base/errors.ts'
import { hasStatus, type KubernetesClient } from '../../discovery/kubernetes/client.ts'
import type { KubeObject } from '../../discovery/kubernetes/informer.ts'
import { GATEWAY_API, resourcePath, RESOURCES, type Objects } from '../objects.ts'
import { Fault, type DataPlane } from '../translate/output.ts'

/** The collection of Deployments. */
export const DEPLOYMENTS = ['apps/v1', 'deployments'] as const

/** The label of everything that the controller creates for a gateway group. */
export const GROUP_LABEL = 'raftway.dev/gateway-group'

/** On a Secret: the uid of its Deployment, and the revision of the Token that it holds. */
const TOKEN_ANNOTATION = 'raftway.dev/token'
const TOKEN_PREFIX = 'kubernetes-gateways-'

type Metadata = Partial<KubeObject['metadata']>
type Manifest = {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: Metadata & { readonly name: string }
  readonly spec?: { readonly template?: { readonly metadata?: Metadata } }
}

export type Deployment = KubeObject & { readonly status?: { readonly readyReplicas?: number } }
type ServiceState = {
  readonly spec: {
    readonly type?: string
    readonly clusterIPs?: readonly string[]
    readonly ports?: readonly { readonly port: number }[]
  }
  readonly status?: {
    readonly loadBalancer?: {
      readonly ingress?: readonly { readonly ip?: string; readonly hostname?: string }[]
    }
  }
}

/** What clients can use of a group's gateways. */
export type PlaneState = {
  /** IP addresses or host names. */
  readonly addresses: readonly string[]
  /** Pods that the Service sends traffic to. Null if the controller does not run them. */
  readonly readyCount: number | null
  /** Why the Gateway cannot be reached. */
  readonly fault: Fault | undefined
}

export type PlaneOptions = {
  readonly client: KubernetesClient
  readonly control: ControlClient
  readonly namespace: string
  /** YAML documents with `__NAME__` and `__GROUP__`. Null: operators run the gateways themselves. */
  readonly template: string | null
  /** The addresses that Gateways may request. Anyone who can set an external IP can intercept the traffic to it. */
  readonly addressPool: BlockList
  readonly deployments: ReadonlyMap<string, Deployment>
  readonly services: Objects['Service']
}

/** Runs the gateways of each group, with a token for that group only. Everything else belongs to the Deployment, and is deleted with it. */
export class DataPlanes {
  readonly #options: PlaneOptions
  /** By group: the digest of what was applied, and the uid of its Deployment. */
  readonly #applied = new Map<
    string,
    { readonly digest: string; readonly uid: string | undefined }
  >()
  readonly #failures = new Map<string, string>()
  /** The revisions of the groups' Tokens, by name. Null until they are read. */
  #tokens: Map<string, number> | null = null

  constructor(options: PlaneOptions) {
    this.#options = options
  }

  /** Makes the next `write` apply everything again, which undoes changes by others. */
  forget(): void {
    this.#applied.clear()
    this.#tokens = null
  }

  /** Applies what has changed. A failure is noted for its group, and retried by the next call. Returns whether all succeeded. */
  async write(
    planes: readonly DataPlane[],
    signal: AbortSignal,
    { doubtsDeletions }: { readonly doubtsDeletions: boolean },
  ): Promise<boolean> {
    const { client, control, template, deployments } = this.#options
    if (template === null) return true
    const tokens = (this.#tokens ??= new Map(
      (await listAll(control, 'Token', {})).items.flatMap(({ name, revision }) =>
        name.startsWith(TOKEN_PREFIX) ? [[name, revision]] : [],
      ),
    ))
    this.#failures.clear()
    for (const plane of planes)
      await this.#apply(plane, tokens, signal).catch((error: unknown) =>
        this.#failures.set(plane.group, describeError(error)),
      )
    // Routes that stay need their gateways.
    if (doubtsDeletions) return this.#failures.size === 0
    const groups = new Set(planes.map(({ group }) => group))
    const wanted = new Set([...groups].map(formatTokenName))
    for (const { metadata } of deployments.values()) {
      const group = metadata.labels?.[GROUP_LABEL] ?? ''
      // Gateways need their token to report that they stop. The Deployment stays until they have.
      wanted.add(formatTokenName(group))
      if (groups.has(group) || metadata.deletionTimestamp !== undefined) continue
      this.#applied.delete(group)
      await client
        .call('DELETE', `${resourcePath(DEPLOYMENTS, metadata)}?propagationPolicy=Foreground`, {
          signal,
        })
        .catch(ignoreMissing)
    }
    for (const name of tokens.keys()) {
      if (wanted.has(name)) continue
      signal.throwIfAborted()
      await control.call(definitionContracts('Token').delete, { params: { name } })
      tokens.delete(name)
    }
    return this.#failures.size === 0
  }

  stateOf({ group, ports, addresses: requested = [] }: DataPlane): PlaneState {
    const { template, deployments, services, namespace } = this.#options
    if (template === null) return { addresses: requested, readyCount: null, fault: undefined }
    const isOwn = ({ metadata }: KubeObject): boolean =>
      metadata.namespace === namespace && metadata.labels?.[GROUP_LABEL] === group
    const { spec, status } = (services.values().find(isOwn) ?? { spec: {} }) as ServiceState // It has these members.
    const balanced =
      status?.loadBalancer?.ingress?.flatMap(({ ip, hostname }) => ip ?? hostname ?? []) ?? []
    const unusable = requested.find((address) => !this.#isUsable(address))
    const addresses =
      requested.length > 0
        ? requested.filter((each) => this.#isUsable(each))
        : spec.type === 'LoadBalancer'
          ? balanced
          : (spec.clusterIPs ?? [])
    const failure = this.#failures.get(group)
    const fault =
      (failure === undefined ? undefined : new Fault('NoResources', failure)) ??
      (unusable === undefined
        ? undefined
        : new Fault(
            'AddressNotUsable',
            `${unusable} is not in --address-pool of the controller`,
          )) ??
      (ports.every((port) => spec.ports?.some((each) => each.port === port))
        ? undefined
        : new Fault('Pending', 'its Service does not have all ports yet')) ??
      (addresses.length > 0
        ? undefined
        : new Fault(
            'AddressNotAssigned',
            'its Service has no address yet. Without a load balancer, use the Service type ClusterIP or NodePort',
          ))
    return {
      addresses,
      readyCount: deployments.values().find(isOwn)?.status?.readyReplicas ?? 0,
      fault,
    }
  }

  #isUsable(address: string): boolean {
    return this.#options.addressPool.check(address, isIP(address) === 6 ? 'ipv6' : 'ipv4')
  }

  async #apply(plane: DataPlane, tokens: Map<string, number>, signal: AbortSignal): Promise<void> {
    const { client, control, namespace, deployments, services } = this.#options
    const { group } = plane
    const manifests = this.#buildManifests(plane)
    const [deployment, ...others] = manifests
    if (deployment?.kind !== 'Deployment') throw new Error('--gateway-template has no Deployment')
    const { name } = deployment.metadata
    const existing = deployments.get(`${namespace}/${name}`)?.metadata
    if (plane.isUnused === true && existing === undefined) return
    // Whatever it came to own now would be deleted with it.
    if (existing?.deletionTimestamp !== undefined)
      throw new Error('the pods of a deleted Gateway of this name are still stopping')
    const digest = hash('sha256', JSON.stringify([manifests, buildOwnerReference(plane)]))
    const hasService = others.every(
      ({ kind, metadata }) => kind !== 'Service' || services.has(`${namespace}/${metadata.name}`),
    )
    const known = this.#applied.get(group)
    if (known?.digest === digest && known.uid === existing?.uid && hasService) return
    const { uid } = (await this.#patch(deployment, buildOwnerReference(plane), signal)).metadata
    const owned = { ownerReferences: [{ apiVersion: 'apps/v1', kind: 'Deployment', name, uid }] }
    const tokenName = formatTokenName(group)
    // Read from the API server: a copy that lags would revoke the token of running gateways.
    const stored = await client
      .call<KubeObject>('GET', resourcePath(['v1', 'secrets'], { namespace, name }), { signal })
      .catch(ignoreMissing)
    if (stored?.metadata.annotations?.[TOKEN_ANNOTATION] !== `${uid}/${tokens.get(tokenName)}`) {
      if (tokens.has(tokenName))
        await control.call(definitionContracts('Token').delete, { params: { name: tokenName } })
      tokens.delete(tokenName)
      const description = `The gateways of ${group}, on Kubernetes`
      const { token, revision } = await control.call(CLUSTER.issueToken, {
        params: { name: tokenName },
        body: { spec: { role: 'gateway', groups: [group], names: [`${name}-*`], description } },
      })
      tokens.set(tokenName, revision)
      const secret = {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: {
          name,
          labels: { [GROUP_LABEL]: group },
          annotations: { [TOKEN_ANNOTATION]: `${uid}/${revision}` },
        },
        data: { token: Buffer.from(token ?? '').toString('base64') },
      }
      await this.#patch(secret, owned, signal)
    }
    for (const each of others) await this.#patch(each, owned, signal)
    this.#applied.set(group, { digest, uid })
  }

  /** A server-side apply. */
  #patch(manifest: Manifest, metadata: object, signal: AbortSignal): Promise<KubeObject> {
    const { client, namespace } = this.#options
    const path = resourcePath([manifest.apiVersion, `${manifest.kind.toLowerCase()}s`], {
      namespace,
      name: manifest.metadata.name,
    })
    return client.call<KubeObject>('PATCH', `${path}?fieldManager=raftway&force=true`, {
      body: { ...manifest, metadata: { ...manifest.metadata, ...metadata } },
      type: 'application/apply-patch+yaml',
      signal,
    })
  }

  /** The Deployment comes first. */
  #buildManifests(plane: DataPlane): readonly Manifest[] {
    const { group, source, ports, addresses = [] } = plane
    const { name, namespace } = source.object.metadata
    // The name of a Service must begin with a letter.
    const label = `${name.replace(/^\d/, 'g$&').replaceAll('.', '-').slice(0, 16).replace(/-+$/, '')}-${hash('sha256', group).slice(0, 12)}`
    const text = (this.#options.template ?? '')
      .replaceAll('__NAME__', label)
      .replaceAll('__GROUP__', group)
    const own = {
      [GROUP_LABEL]: group,
      ...(namespace !== undefined &&
        name.length <= 63 && {
          [`${GATEWAY_API}/gateway-name`]: name,
          'raftway.dev/gateway-namespace': namespace,
        }),
    }
    // A tenant's labels could make a pod pass for a node, or for another Gateway's, in selectors and network policies.
    const requested = (all: Readonly<Record<string, string>> = {}) =>
      Object.fromEntries(
        Object.entries(all).filter(
          ([key]) => !/^(app\.kubernetes\.io|([\w.-]+\.)?raftway\.dev)\//.test(key),
        ),
      )
    const labelled = ({ labels, annotations, ...rest }: Metadata = {}, isService = false) => ({
      ...rest,
      labels: { ...requested(plane.labels), ...labels, ...own },
      // On a pod, annotations can inject containers and secrets of the controller's namespace.
      annotations: { ...(isService ? requested(plane.annotations) : {}), ...annotations },
    })
    const externalIPs = addresses.filter((each) => this.#isUsable(each))
    const manifests = parseAllDocuments(text).flatMap((document) => {
      const manifest = document.toJS() as Manifest | null // The API server validates it.
      if (manifest === null) return []
      const { kind, spec } = manifest
      const more =
        kind === 'Service'
          ? {
              ports: ports.map((port) => ({
                name: `tcp-${port}`,
                port,
                targetPort: port,
                protocol: 'TCP',
              })),
              ...(externalIPs.length > 0 && { externalIPs }),
            }
          : spec?.template && {
              template: { ...spec.template, metadata: labelled(spec.template.metadata) },
            }
      return {
        ...manifest,
        metadata: {
          ...labelled(manifest.metadata, kind === 'Service'),
          name: manifest.metadata.name,
        },
        spec: { ...spec, ...more },
      }
    })
    return manifests.sort(
      (a, b) => Number(b.kind === 'Deployment') - Number(a.kind === 'Deployment'),
    )
  }
}

/**
 * Kubernetes deletes the gateways of an IngressClass with it, even if `helm uninstall` has already stopped the controller. A Gateway
 * cannot own objects in another namespace.
 */
function buildOwnerReference({ source: { kind, object } }: DataPlane): object {
  if (kind !== 'IngressClass') return {}
  const { name, uid } = object.metadata
  return { ownerReferences: [{ apiVersion: RESOURCES[kind][0], kind, name, uid }] }
}

function formatTokenName(group: string): string {
  return TOKEN_PREFIX + hash('sha256', group).slice(0, 32)
}

function ignoreMissing(error: unknown): undefined {
  if (!hasStatus(error, 404)) throw error
}
