// Loaded on demand: most gateways do not run in Kubernetes.
import { describeError } from '#shared/base/errors.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { KubernetesClient, readConnection } from './client.ts'
import { Informer, objectKey } from './informer.ts'
import type { DiscoveryProviders } from '#shared/definitions/upstreams/discovery-providers.ts'
import type { WatchedSource } from '#gateway/upstream/discovery/target-source.ts'
import { joinSlices, type EndpointSlice, type ServiceOptions } from './endpoint-slices.ts'
import type { LookupResult } from '#gateway/upstream/discovery/known-endpoints.ts'

const SERVICE_LABEL = 'kubernetes.io/service-name'
/** An unused watch stays open this long, so that an Upstream that replaces another one starts with its endpoints. */
const UNUSED_MS = 1_000
const CREDENTIALS_RETRY_MS = 5_000
/** Shorter than the default, because a silent connection hides the changes of pods. */
const WATCH_SECONDS = 20

type Watcher = {
  readonly options: ServiceOptions
  readonly onFinding: (finding: LookupResult) => void
}

/** The watches of this thread, by namespace and kubeconfig file. */
const WATCHES = new Map<string, NamespaceWatch>()

/**
 * Returns the source for the endpoints of a Service. It reports them at once if they are known. With null for `kubeconfig`, it uses the
 * service account of the pod.
 */
export function serviceSource(
  { namespace, service, port }: DiscoveryProviders['kubernetes'],
  kubeconfig: string | null,
): WatchedSource {
  const options = { namespace, service, port: port ?? null }
  const key = `${namespace} ${kubeconfig ?? ''}`
  const create = () => new NamespaceWatch(namespace, kubeconfig, () => WATCHES.delete(key))
  return {
    type: 'watch',
    watch: (onFinding) => getOrCreate(WATCHES, key, create).add({ options, onFinding }),
  }
}

/** Watches the EndpointSlices of one namespace. A change costs time only for the upstreams of its Service. */
class NamespaceWatch {
  /** Both are by the name of the Service. */
  readonly #watchers = new Map<string, Set<Watcher>>()
  readonly #slices = new Map<string, Map<string, EndpointSlice>>()
  /** Services whose watchers have not seen the last change. */
  readonly #changed = new Set<string>()
  readonly #onClosed: () => void
  #open: { readonly client: KubernetesClient; readonly informer: Informer<EndpointSlice> } | null =
    null
  #failure: string | null = null
  #unusedTimer: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(namespace: string, kubeconfig: string | null, onClosed: () => void) {
    this.#onClosed = onClosed
    // `#connect` handles every failure itself.
    void this.#connect(namespace, kubeconfig)
  }

  add(watcher: Watcher): () => void {
    const { service } = watcher.options
    const watchers = getOrCreate(this.#watchers, service, () => new Set<Watcher>())
    clearTimeout(this.#unusedTimer)
    watchers.add(watcher)
    this.#report(watcher)
    return () => {
      if (watchers.delete(watcher) && watchers.size === 0) this.#watchers.delete(service)
      if (this.#watchers.size > 0) return
      clearTimeout(this.#unusedTimer)
      this.#unusedTimer = setTimeout(() => this.#close(), UNUSED_MS).unref()
    }
  }

  async #connect(namespace: string, kubeconfig: string | null): Promise<void> {
    try {
      const connection = await readConnection(kubeconfig, process.env)
      if (this.#isClosed) return
      const client = new KubernetesClient(connection)
      const informer = new Informer<EndpointSlice>(client, {
        path: `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`,
        query: { labelSelector: SERVICE_LABEL },
        watchSeconds: WATCH_SECONDS,
        trim,
        onChange: (before, after) => this.#onChange(before, after),
        onSynced: () => this.#setFailure(null),
        onError: (error) => this.#setFailure(describeError(error)),
      })
      this.#open = { client, informer }
    } catch (error) {
      if (this.#isClosed) return
      this.#setFailure(describeError(error))
      setTimeout(() => void this.#connect(namespace, kubeconfig), CREDENTIALS_RETRY_MS).unref()
    }
  }

  #onChange(before: EndpointSlice | undefined, after: EndpointSlice | undefined): void {
    // A list changes many slices at once, and requests must not see a part of that.
    if (this.#changed.size === 0) queueMicrotask(() => this.#reportChanged())
    for (const slice of [before, after]) {
      if (slice === undefined) continue
      const service = slice.metadata.labels?.[SERVICE_LABEL] ?? ''
      const slices = getOrCreate(this.#slices, service, () => new Map<string, EndpointSlice>())
      if (slice === after) slices.set(objectKey(slice), slice)
      else if (slices.delete(objectKey(slice)) && slices.size === 0) this.#slices.delete(service)
      this.#changed.add(service)
    }
  }

  #setFailure(failure: string | null): void {
    if (failure !== null && failure === this.#failure) return
    this.#failure = failure
    for (const service of this.#watchers.keys()) this.#changed.add(service)
    this.#reportChanged()
  }

  #reportChanged(): void {
    for (const service of this.#changed)
      for (const watcher of this.#watchers.get(service) ?? []) this.#report(watcher)
    this.#changed.clear()
  }

  #report({ options, onFinding }: Watcher): void {
    let reason = this.#failure
    if (this.#open?.informer.isSynced === true) {
      const slices = [...(this.#slices.get(options.service)?.values() ?? [])]
      const { endpoints, fault } = joinSlices(slices, options)
      onFinding({ type: 'found', endpoints, ttlMs: 0 })
      reason ??= fault
    }
    if (reason !== null) onFinding({ type: 'failed', reason })
  }

  #close(): void {
    this.#isClosed = true
    this.#onClosed()
    // Neither rejects.
    void this.#open?.informer.close()
    void this.#open?.client.close()
  }
}

function trim({ metadata, addressType, ports, endpoints }: EndpointSlice): EndpointSlice {
  return {
    metadata: { ...metadata, annotations: {} },
    addressType,
    ports,
    endpoints: endpoints?.map(({ addresses, conditions, targetRef, zone }) => ({
      addresses,
      conditions,
      targetRef: { uid: targetRef?.uid },
      zone,
    })),
  }
}
