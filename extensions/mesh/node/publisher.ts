import type { ApiContext } from '#control-plane/api/context.ts'
import type { GatewayWatcher } from '#control-plane/fleet/gateway-registry.ts'
import type { GatewayStatus } from '#control-plane/ports.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { ALL_GROUPS, DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import { encodeLine } from '#shared/protocols/watch-protocol.ts'
import type { NodeMessage, ServiceChanges, ServiceView, Trust } from '../protocol.ts'
import type { ServiceEntry, ServiceRegistry } from './registry.ts'
import type { TrustKeeper } from './trust.ts'
import { gatewayId } from '#control-plane/fleet/gateway-id.ts'

/** New addresses are sent at most this often, so that a sidecar that flaps cannot flood its callers. */
const CHANGE_GAP_MS = 100

/**
 * Sends the roots, the revocations and the services to the gateways of the mesh that watch this node. Each gets everything once per
 * watch, and then only what changes for its group.
 */
export class Publisher {
  readonly #api: ApiContext
  readonly #trust: TrustKeeper
  readonly #registry: ServiceRegistry
  /** The entries as gateways know them. */
  readonly #published = new Map<string, ServiceEntry>()
  /** The names of the gateways, by group. */
  readonly #subscribers = new Map<string, Set<string>>()
  readonly #groups = new Map<string, string>()
  /** The watches that have received everything, with the group that they have received it for. */
  readonly #synced = new WeakMap<GatewayWatcher, string>()
  readonly #changed = new Set<string>()
  #trustLine: { readonly trust: Trust; readonly line: Buffer } | null = null
  #flushedAtMs = Number.NEGATIVE_INFINITY
  #cancelFlush: (() => void) | null = null

  constructor(api: ApiContext, trust: TrustKeeper, registry: ServiceRegistry) {
    this.#api = api
    this.#trust = trust
    this.#registry = registry
  }

  /** Publishes until `stack` is disposed. */
  start(stack: AsyncDisposableStack): void {
    const [api, trust, registry] = [this.#api, this.#trust, this.#registry]
    for (const name of registry.names) this.#publish(name)
    stack.defer(registry.onChange((name) => this.#flushSoon(name)))
    // `--wait` counts only the called service, so its callers must not hear of a write later than it does.
    stack.defer(api.plane.onApplied(() => this.#changed.size > 0 && this.#flushIn(0)))
    stack.defer(trust.onChange(() => this.#onTrust()))
    stack.defer(api.gateways.onChange((id, status) => this.#onStatus(id, status)))
    stack.defer(() => this.#cancelFlush?.())
  }

  #onStatus(id: string, status: GatewayStatus | null): void {
    if (status?.report === null) return
    const watchers = [...this.#api.gateways.watchersOf(id)]
    const isWanted = watchers.length > 0 && status?.report.extensions?.mesh !== undefined
    const [before, group] = [
      this.#groups.get(id),
      isWanted ? (status.group ?? DEFAULT_GROUP) : undefined,
    ]
    if (before !== undefined && before !== group) {
      const ids = this.#subscribers.get(before)
      if (ids?.delete(id) === true && ids.size === 0) this.#subscribers.delete(before)
      this.#groups.delete(id)
      for (const watcher of watchers) this.#synced.delete(watcher)
    }
    const trustLine = group === undefined ? null : this.#encodeTrust()
    if (group === undefined || trustLine === null) return
    this.#groups.set(id, group)
    getOrCreate(this.#subscribers, group, () => new Set()).add(id)
    for (const watcher of watchers.filter((each) => this.#synced.get(each) !== group)) {
      this.#synced.set(watcher, group)
      const views = Array.from(
        this.#published,
        ([service, entry]) => [service, viewFor(group, entry)] as const,
      )
      watcher.mark(trustLine)
      watcher.mark(
        encode({
          services: { isWhole: true, views },
          tokenId: this.#trust.identifyToken(status?.token),
        }),
      )
    }
  }

  #onTrust(): void {
    const isFirst = this.#trustLine === null
    const line = this.#encodeTrust()
    if (line !== null) for (const group of this.#subscribers.keys()) this.#send(group, line)
    if (!isFirst) return
    // The addresses depend on which tokens are valid.
    this.#flush()
    for (const status of this.#api.gateways.statuses()) this.#onStatus(gatewayId(status), status)
  }

  #encodeTrust(): Buffer | null {
    const { trust } = this.#trust
    if (trust !== null && trust !== this.#trustLine?.trust)
      this.#trustLine = { trust, line: encode({ trust }) }
    return this.#trustLine?.line ?? null
  }

  #flushSoon(service: string): void {
    this.#changed.add(service)
    if (this.#cancelFlush === null)
      this.#flushIn(Math.max(0, this.#flushedAtMs + CHANGE_GAP_MS - this.#api.clock.monotonic()))
  }

  #flushIn(ms: number): void {
    this.#cancelFlush?.()
    this.#cancelFlush = this.#api.clock.after(ms, () => this.#flush())
  }

  #flush(): void {
    this.#cancelFlush?.()
    this.#cancelFlush = null
    this.#flushedAtMs = this.#api.clock.monotonic()
    const byGroup = new Map<string, ServiceChanges['views'][number][]>()
    for (const name of this.#changed) {
      const before = this.#published.get(name) ?? null
      const after = this.#publish(name)
      if (JSON.stringify(before) === JSON.stringify(after)) continue
      const callers = new Set([...(before?.callers ?? []), ...(after?.callers ?? [])])
      const concernsAll = before === null || after === null || callers.has(ALL_GROUPS)
      for (const group of concernsAll ? this.#subscribers.keys() : callers)
        getOrCreate(byGroup, group, () => []).push([name, after && viewFor(group, after)])
    }
    this.#changed.clear()
    for (const [group, views] of byGroup)
      if (this.#subscribers.has(group))
        this.#send(group, encode({ services: { isWhole: false, views } }))
  }

  #publish(name: string): ServiceEntry | null {
    const entry = this.#registry.find(name)
    if (entry === null) this.#published.delete(name)
    else this.#published.set(name, entry)
    return entry
  }

  #send(group: string, line: Buffer): void {
    for (const id of this.#subscribers.get(group) ?? [])
      for (const watcher of this.#api.gateways.watchersOf(id))
        if (this.#synced.get(watcher) === group) watcher.mark(line)
  }
}

function viewFor(group: string, { callers, view }: ServiceEntry): ServiceView {
  return hasGroup(callers, group) ? view : 'forbidden'
}

function encode(body: NodeMessage): Buffer {
  return encodeLine({ type: 'extension', name: 'mesh', body })
}
