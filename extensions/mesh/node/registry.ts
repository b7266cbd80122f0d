import { appliedConfig } from '#control-plane/api/applied-config.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { Sees } from '#control-plane/api/definitions/shown.ts'
import type { Sender } from '#control-plane/fleet/rate-budget.ts'
import type { GatewayStatus } from '#control-plane/ports.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { ALL_GROUPS, DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import { TARGETS_PER_UPSTREAM_MAX } from '#shared/base/bounds.ts'
import { Listeners } from '#shared/base/listeners.ts'
import { isBuiltInTeam, teamOf } from '#shared/definitions/ownership.ts'
import type { Service } from '../contracts.ts'
import type { ServiceView } from '../protocol.ts'
import type { MeshReport } from '../schemas.ts'
import { deriveCallOptions, listCallers, Policies } from './policies.ts'
import type { TrustKeeper } from './trust.ts'
import { gatewayId } from '#control-plane/fleet/gateway-id.ts'

/** A sidecar that no node has heard from for this long becomes a backup for the others. @limit Service mesh */
const LOST_AFTER_MS = 30_000
/** After a start, or a time without a leader, sidecars may take this long to reconnect. Until then, callers keep the addresses they know. */
const SETTLING_MS = 60_000
const CHECK_MS = 5_000

/** A gateway with a mesh port, as it has last reported. */
type Sidecar = Sender &
  NonNullable<MeshReport['replica']> & {
    /** See `gatewayId`. */
    readonly id: string
    readonly hasStopped: boolean
    /** On the monotonic clock. Null: it is connected. */
    readonly awaySinceMs: number | null
    readonly isLost: boolean
    /** When this node learned that it cannot serve, in ISO 8601. Null: it can. */
    readonly downSince: string | null
  }

/** A replica that cannot serve, and why. */
export type DownReplica = Readonly<Record<'gateway' | 'address' | 'since' | 'reason', string>>

/** A service, as its callers may know it. */
export type ServiceEntry = {
  /** `['*']`: all. */
  readonly callers: readonly string[]
  readonly view: Exclude<ServiceView, 'forbidden'>
}

/** The services of the cluster, in this node's memory. They follow from the APIs, and from the reports of all gateways. */
export class ServiceRegistry {
  readonly #listeners = new Listeners<[service: string]>()
  /** Called when `find` may have another result for a service. */
  readonly onChange = this.#listeners.add
  readonly #api: ApiContext
  readonly #trust: TrustKeeper
  readonly #policies = new Policies()
  readonly #sidecars = new Map<string, Sidecar>()
  readonly #byGroup = new Map<string, Set<string>>()
  /** On the monotonic clock. Null: this node knows all sidecars. */
  #settledAtMs: number | null
  #wasBehind = false

  /** `startedAtMs`: when this node has started, on the monotonic clock. */
  constructor(
    api: ApiContext,
    trust: TrustKeeper,
    startedAtMs: number,
    stack: AsyncDisposableStack,
  ) {
    this.#api = api
    this.#trust = trust
    this.#settledAtMs = startedAtMs + SETTLING_MS
    const config = appliedConfig(api.plane, (error) => api.barrier.report(error), stack)
    config.watch(['Api', 'StagedChange'], (change) => {
      const groups = this.#policies.apply(change)
      // The options of internal APIs and Upstreams count for the services that use them.
      const hasInternal = change.puts.some(({ kind, spec }) => kind === 'Api' && spec.internal)
      this.#notify(hasInternal || groups.includes(ALL_GROUPS) ? this.names : groups)
    })
    config.watch(['Upstream', 'Team'], () => this.#notify(this.names))
    stack.defer(trust.onChange(() => this.#notify(this.#byGroup.keys())))
    stack.defer(api.gateways.onChange((id, status) => this.#onStatus(id, status)))
    stack.defer(api.clock.every(CHECK_MS, () => this.#check()))
    for (const status of api.gateways.statuses()) this.#onStatus(gatewayId(status), status)
    this.#check()
  }

  /** The groups that have an API with `callers`, or a gateway with a mesh port. */
  get names(): string[] {
    return [...new Set([...this.#policies.groups, ...this.#byGroup.keys()])]
  }

  /** Returns null if there is no such service. */
  find(name: string): ServiceEntry | null {
    if (!this.#policies.has(name) && !this.#byGroup.has(name)) return null
    const apis = this.#apisOf(name)
    const { state } = this.#api.plane
    const options = deriveCallOptions(apis, (...key) => state.get(...key))
    const { serving = [], others = [] } = Object.groupBy(this.#sidecarsOf(name), (sidecar) =>
      sidecar.ready && !sidecar.hasStopped && this.#trust.isValid(sidecar) ? 'serving' : 'others',
    )
    // A new sidecar may have the address of a lost one.
    const byAddress = new Map(
      serving
        .toSorted((a, b) => Number(b.isLost) - Number(a.isLost))
        .map((each) => [each.address, each]),
    )
    const replicas = [...byAddress.values()]
      .slice(-TARGETS_PER_UPSTREAM_MAX)
      .map(({ address, zone, isLost }) => ({ address, zone, isLost: isLost || undefined }))
    const removed = others.slice(0, TARGETS_PER_UPSTREAM_MAX).map(({ address }) => address)
    const view = { replicas, ...options, ...(this.#settledAtMs !== null && { removed }) }
    return { callers: listCallers(apis), view }
  }

  /** The services whose APIs a caller may see, by name. */
  list(sees: Sees): Service[] {
    return this.names.toSorted().flatMap((name) => {
      const all = this.#apisOf(name)
      const apis = all.filter(sees)
      const replicas = this.#sidecarsOf(name)
        .filter((sidecar) => !sidecar.hasStopped && this.#trust.isValid(sidecar))
        .filter((sidecar) => this.#api.gateways.status(sidecar.id) !== null)
        .map(({ name: gateway, address, ready, awaySinceMs, zone = null }) => ({
          gateway,
          address,
          ready: ready && awaySinceMs === null,
          zone,
        }))
      const isShown =
        apis.length > 0 || (all.length === 0 && replicas.length > 0 && sees({ kind: 'Api' }))
      return isShown ? [{ name, replicas, callers: listCallers(apis) }] : []
    })
  }

  /** The replicas of a service that cannot serve. Those that have stopped count only if no other is left. */
  listDown(name: string): DownReplica[] {
    const known = this.#sidecarsOf(name).filter(({ id }) => this.#api.gateways.status(id) !== null)
    const running = known.filter(({ hasStopped }) => !hasStopped)
    return (running.length > 0 ? running : known).flatMap((sidecar) => {
      const { name: gateway, address, downSince: since, hasStopped, awaySinceMs } = sidecar
      const away = hasStopped ? 'the sidecar has stopped' : 'the sidecar is not connected'
      const reason = hasStopped || awaySinceMs !== null ? away : 'the application is not ready'
      return since === null ? [] : { gateway, address, since, reason }
    })
  }

  /** The names of the APIs with `callers` that a service has, and that a caller may see. */
  listApis(name: string, sees: Sees): string[] {
    return this.#apisOf(name).flatMap((api) => (sees(api) ? api.name : []))
  }

  /** An API does not count for a group that its Team has lost. Another team may run a service there now. */
  #apisOf(group: string) {
    return this.#policies.apisOf(group).filter((api) => {
      if (isBuiltInTeam(teamOf(api))) return true
      const team = this.#api.plane.state.get('Team', teamOf(api))
      return team?.kind === 'Team' && hasGroup(team.spec.groups ?? [], group)
    })
  }

  #sidecarsOf(group: string): Sidecar[] {
    const ids = [...(this.#byGroup.get(group) ?? [])].toSorted()
    return ids.flatMap((id) => this.#sidecars.get(id) ?? [])
  }

  #onStatus(id: string, status: GatewayStatus | null): void {
    // A gateway that reconnects has no report for a moment.
    if (status?.report === null || status?.report.extensions?.mesh?.isStarting) return
    const replica = status?.report.extensions?.mesh?.replica
    const before = this.#sidecars.get(id)
    if (status === null && before !== undefined && this.#isLastResort(before)) return
    if (status === null || replica === undefined) return this.#replace(before, undefined)
    const { connected, gone, name, group = DEFAULT_GROUP, token = null } = status
    this.#replace(before, {
      ...replica,
      id,
      name,
      group,
      token,
      hasStopped: gone !== undefined,
      awaySinceMs: connected ? null : (before?.awaySinceMs ?? this.#api.clock.monotonic()),
      isLost: !connected && before?.isLost === true,
      downSince:
        connected && replica.ready && gone === undefined
          ? null
          : (before?.downSince ?? new Date(this.#api.clock.now()).toISOString()),
    })
  }

  /** A sidecar that the nodes have forgotten may only be cut off from them. It stays listed until another replica can serve. */
  #isLastResort({ awaySinceMs, group, hasStopped, ready }: Sidecar): boolean {
    if (awaySinceMs === null || hasStopped || !ready || !this.#policies.has(group)) return false
    if ((this.#byGroup.get(group)?.size ?? 0) > TARGETS_PER_UPSTREAM_MAX) return false
    return !this.#sidecarsOf(group).some((other) => other.ready && other.awaySinceMs === null)
  }

  #replace(before: Sidecar | undefined, after: Sidecar | undefined): void {
    if (JSON.stringify(before) === JSON.stringify(after)) return
    if (before !== undefined) {
      const ids = this.#byGroup.get(before.group)
      this.#sidecars.delete(before.id)
      if (ids?.delete(before.id) === true && ids.size === 0) this.#byGroup.delete(before.group)
    }
    if (after !== undefined) {
      this.#sidecars.set(after.id, after)
      getOrCreate(this.#byGroup, after.group, () => new Set()).add(after.id)
    }
    this.#notify([before, after].flatMap((each) => each?.group ?? []))
  }

  #check(): void {
    const { clock, gateways, plane } = this.#api
    const nowMs = clock.monotonic()
    const wasSettled = this.#settledAtMs === null
    const isBehind = plane.notReadyReason() !== null
    // An election is over before the second check.
    if (isBehind && this.#wasBehind) this.#settledAtMs = nowMs + SETTLING_MS
    else if (nowMs >= (this.#settledAtMs ?? 0)) this.#settledAtMs = null
    this.#wasBehind = isBehind
    if (wasSettled !== (this.#settledAtMs === null)) this.#notify(this.names)
    // A copy, because a sidecar that is replaced moves to the end of the map.
    for (const sidecar of Array.from(this.#sidecars.values())) {
      if (sidecar.awaySinceMs === null) continue
      if (gateways.status(sidecar.id) === null && !this.#isLastResort(sidecar))
        this.#replace(sidecar, undefined)
      else if (!isBehind && nowMs - sidecar.awaySinceMs >= LOST_AFTER_MS)
        this.#replace(sidecar, { ...sidecar, isLost: true })
    }
  }

  #notify(services: Iterable<string>): void {
    for (const name of services) this.#listeners.emit(name)
  }
}
