import { assert } from '#shared/base/assert.ts'
import type { Random } from '#shared/base/random.ts'
import type { CompiledTarget, CompiledUpstream } from '#shared/routing/types.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import { discoveredTarget } from '#shared/routing/compile/compile-discovery.ts'
import { upstreamOf, upstreamSpecAt } from '#shared/routing/table.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import type { CurrentTable } from '../base/current-table.ts'
import { Discovery } from './discovery/discovery.ts'
import type { Endpoint } from './discovery/known-endpoints.ts'
import type { TargetSources } from './discovery/target-source.ts'
import { ActiveChecks, probeKey, type Probe } from './health/health-checks.ts'
import { PollingBudget } from './polling-budget.ts'
import { findPredecessors } from './predecessors.ts'
import { hashText } from './balance.ts'
import { Breaker } from './breaker.ts'
import { RetryBudget } from './retry-budget.ts'
import { Selector, type HealthCandidate } from './selector.ts'
import {
  forgetChecks,
  forgetFailures,
  LONG_AGO,
  newTargetState,
  type TargetState,
} from './target-state.ts'
import type { DialedTarget, MeshTransport } from './connections/transport.ts'
import {
  TIMED_OUT,
  type UpstreamConnection,
  type UpstreamConnections,
  type UpstreamFailure,
} from './connections/upstream-connection.ts'

/** Runtime state of one target of one upstream. `state` survives every config change that keeps the target. */
export type LiveTarget = HealthCandidate & {
  readonly target: CompiledTarget
  readonly connection: UpstreamConnection
  readonly transport: MeshTransport | null
  fullWeight: number
}

/** Runtime state of one version of an upstream. A change of its definition or of its discovered targets builds the next one. */
export type LiveUpstream = {
  readonly compiled: CompiledUpstream
  readonly targets: readonly LiveTarget[]
  readonly selector: Selector<LiveTarget>
  /** Both survive while their options stay the same, and the breaker only while a target does. Null when not configured. */
  readonly breaker: Breaker | null
  readonly budget: RetryBudget | null
  /** Targets by the token in the cookie or id of a session. Empty without session affinity. */
  readonly byToken: ReadonlyMap<string, LiveTarget>
  /** Mirrored requests. Survives every change. */
  readonly mirroring: MirrorCounts
  /** Finds the targets. Survives while its options stay the same. Null when the definition lists the targets. */
  readonly discovery: Discovery | null
  /** What the discovery had found when this version was built. */
  readonly endpoints: readonly Endpoint[] | null
  /** Requests that hold this upstream, at least 0. */
  users: number
  /** A newer version replaced this one. It closes when the last request releases it. */
  isRetired: boolean
  /** They survive while they ask the same of the targets. Null without active checks. */
  checks: ActiveChecks<LiveUpstream> | null
}

/** Mirrored requests in flight, and those that were cancelled or never sent. */
type MirrorCounts = { underWay: number; dropped: number }

/** Opens an internal API by its name. */
type OpenApi = (api: string) => UpstreamConnection

/** The dependencies of a worker's live upstreams. */
export type LiveDependencies = {
  readonly random: Random
  /** Milliseconds of a monotonic clock. */
  readonly now: () => number
  readonly current: Pick<CurrentTable, 'table'>
  readonly probe: Probe
  readonly sources: readonly TargetSources[]
  /** Called when discovery has found other targets for an upstream, or has ended. */
  readonly onDiscoveryChange?: () => void
  /** The zone of the gateway. Null or omitted: it has none. */
  readonly zone?: string | null
  readonly onFailure?: (failure: TargetFailure) => void
}

/** A failure of a target, for the log. */
type TargetFailure = {
  readonly upstream: string
  readonly target: string
  readonly reason: string
}

/** Failures of one target are logged at most once in this time. */
const FAILURE_LOG_MS = 60_000

/**
 * Runtime state of all upstreams: calls in flight, round-robin credit, health, connections. It belongs to the worker,
 * never to a routing table. An upstream is built with its first request, so 100,000 unused upstreams cost nothing. An
 * upstream with active health checks is built as soon as the config has it.
 */
export class LiveUpstreams {
  readonly #connections: UpstreamConnections
  readonly #dependencies: LiveDependencies
  readonly #live = new Map<string, LiveUpstream>()
  /** The last state of versions that requests may still have, by their specs. */
  readonly #retired = new WeakMap<UpstreamSpec, LiveUpstream>()
  /** The newest version that has used each discovery. */
  readonly #owners = new WeakMap<Discovery, LiveUpstream>()
  readonly #polling = new PollingBudget()
  #openApi: OpenApi | null = null

  constructor(connections: UpstreamConnections, dependencies: LiveDependencies) {
    this.#connections = connections
    this.#dependencies = dependencies
  }

  /** Sets the function that opens internal APIs, which upstreams may have in place of targets. Call it before the first request. */
  serveApis(open: OpenApi): void {
    this.#openApi = open
  }

  /** Returns the live upstream for one request, in the version that the request has. The request must `release` it. */
  acquire(compiled: CompiledUpstream): LiveUpstream {
    const newest = this.find(compiled.key)
    // A plugin may have copied `compiled` to change a default, so the spec identifies the version.
    const live = newest?.compiled.spec === compiled.spec ? newest : this.#revive(compiled, newest)
    live.users += 1
    return live
  }

  /** Whether a sticky session's token references a target of this upstream. */
  hasStickyTarget(compiled: CompiledUpstream, token: string): boolean {
    const live = this.acquire(compiled)
    this.release(live)
    return live.byToken.has(token)
  }

  release(live: LiveUpstream): void {
    live.users -= 1
    if (live.isRetired && live.users === 0) this.#close(live)
  }

  /** Returns the current version of an upstream, and builds it if it has had no request yet. Null: there is none. */
  find(key: string): LiveUpstream | null {
    const live = this.#live.get(key)
    if (live !== undefined) return live
    const compiled = upstreamOf(this.#dependencies.current.table, key)
    return compiled === undefined ? null : this.#start(compiled, null)
  }

  /**
   * Follows a swap of the routing table, in the same tick. `changed`: the keys that were added, changed or removed. `watched`: those
   * among them that must start before their first request.
   */
  adoptChanges(changed: readonly string[], watched: readonly string[]): void {
    const { table } = this.#dependencies.current
    const keys = [...new Set(changed)]
    const removed = keys.flatMap((key) => {
      const live = this.#live.get(key)
      return live === undefined ? [] : { key, spec: live.compiled.spec, live }
    })
    const written = (removed.length === 0 ? [] : keys).flatMap((key) => {
      const spec = upstreamSpecAt(table, key)
      return spec === undefined ? [] : { key, spec }
    })
    for (const { key } of removed) this.#live.delete(key)
    const successors = new Map<LiveUpstream, LiveUpstream>()
    for (const [key, { live }] of findPredecessors(removed, written)) {
      const compiled = upstreamOf(table, key)
      if (compiled !== undefined) successors.set(live, this.#start(compiled, live))
    }
    for (const { live } of removed) this.#retire(live, successors.get(live) ?? null)
    for (const key of watched) this.find(key)
  }

  /** Adds or replaces an upstream that is not in the routing table, before its first request. Null removes it. */
  adopt(key: string, compiled: CompiledUpstream | null): void {
    const old = this.#live.get(key) ?? null
    this.#live.delete(key)
    const next = compiled === null ? null : this.#start(compiled, old)
    if (old !== null) this.#retire(old, next)
  }

  /** Exchanges an upstream that a request holds for one with the targets that discovery knows now. */
  renew(held: LiveUpstream): LiveUpstream {
    // If its discovery has had no result, the request has no target to keep.
    const newest = held.discovery?.endpoints === null ? this.#live.get(held.compiled.key) : null
    const renewed = this.acquire((newest ?? held).compiled)
    this.release(held)
    return renewed
  }

  /** Whether discovery has changed the targets of an upstream that a request holds. */
  isRetargeted({ discovery, endpoints }: LiveUpstream): boolean {
    return discovery !== null && discovery.endpoints !== endpoints
  }

  /** Whether the upstream was built. */
  has(key: string): boolean {
    return this.#live.has(key)
  }

  /** The live upstreams, oldest first. */
  all(): Iterable<LiveUpstream> {
    return this.#live.values()
  }

  get count(): number {
    return this.#live.size
  }

  /** Keeps the last failure of a target for the status page, and reports it from time to time. */
  noteFailure(
    { compiled, discovery }: LiveUpstream,
    from: LiveTarget | null,
    { code, detail: reason }: Pick<UpstreamFailure, 'detail'> & Partial<UpstreamFailure>,
  ): void {
    // A request that cannot be sent says nothing about the target.
    if (code === 'BAD_REQUEST' || from === null) return
    const { state, target } = from
    const isUnreachable = code === 'UPSTREAM_UNREACHABLE' || reason === TIMED_OUT.connect
    if (isUnreachable || !state.isUp) discovery?.noteDown(target)
    if (isUnreachable) discovery?.refresh()
    const nowMs = this.#dependencies.now()
    state.lastFailure = { epochMs: Date.now(), reason }
    if (code === 'UPSTREAM_BAD_RESPONSE') state.badResponse = { atMs: nowMs, reason }
    // The guard logs its own refusals.
    if (code === 'UPSTREAM_DENIED' || nowMs - state.failureLoggedAtMs < FAILURE_LOG_MS) return
    state.failureLoggedAtMs = nowMs
    this.#dependencies.onFailure?.({ upstream: compiled.key, target: target.origin, reason })
  }

  /** Stops health checks and discovery. No more requests will come. */
  close(): void {
    for (const live of this.#live.values()) {
      live.checks?.stop()
      live.discovery?.stop()
    }
  }

  /** Makes a version the current one. It takes over from `old` whatever state its own settings would have produced too. */
  #start(compiled: CompiledUpstream, old: LiveUpstream | null): LiveUpstream {
    const live = this.#build(compiled, old, this.#discoveryFor(compiled, old))
    const { active, passive } = compiled.health
    const isSameProbe = probeKey(old?.compiled.health.active ?? null) === probeKey(active)
    const lostPassive = passive === null && Boolean(old?.compiled.health.passive)
    const keepsFailures = old !== null && !lostPassive && connectsAlike(old.compiled, compiled)
    const kept = new Set(old?.targets.map(({ state }) => state))
    for (const { state } of live.targets) {
      if (!isSameProbe || !kept.has(state)) forgetChecks(state, { isUnproven: active !== null })
      if (!keepsFailures) forgetFailures(state)
    }
    this.#live.set(compiled.key, live)
    if (live.discovery !== null) this.#owners.set(live.discovery, live)
    if (active === null) return live
    live.checks = (isSameProbe ? old?.checks : null) ?? this.#createChecks()
    live.checks.follow(live, active)
    return live
  }

  /** Returns an outdated version, for a request that has waited since it matched. No later request gets it. */
  #revive(compiled: CompiledUpstream, newest: LiveUpstream | null): LiveUpstream {
    const last = this.#retired.get(compiled.spec)
    if (last !== undefined && last.users > 0 && !this.isRetargeted(last)) return last
    const live = this.#build(compiled, last ?? newest, last?.discovery ?? null)
    this.#markRetired(live)
    return live
  }

  /** Changes nothing in `old`. */
  #build(
    compiled: CompiledUpstream,
    old: LiveUpstream | null,
    discovery: Discovery | null,
  ): LiveUpstream {
    const { now, random } = this.#dependencies
    const states = new Map(old?.targets.map(({ target, state }) => [target.origin, state]))
    // Only a target that joins an upstream in use gets a slow start.
    const upSinceMs = old === null ? LONG_AGO : now()
    const byOrigin = new Map<string, LiveTarget>()
    for (const target of resolveTargets(compiled, discovery)) {
      const same = byOrigin.get(target.origin)
      const state = states.get(target.origin) ?? newTargetState(upSinceMs)
      // The same address twice is one target with the sum of both weights. As a backup of itself, it adds nothing.
      if (same === undefined) byOrigin.set(target.origin, this.#liveTarget(compiled, target, state))
      else if (same.isBackup === (target.isBackup ?? false)) same.fullWeight += target.weight
    }
    const targets = [...byOrigin.values()]
    const keepsTarget = targets.some(
      ({ isBackup, target }) => !isBackup && states.has(target.origin),
    )
    const { balance, health, spec } = compiled
    const zone = spec.preferZone === false ? null : (this.#dependencies.zone ?? null)
    return {
      compiled,
      targets,
      selector: new Selector({ balance, health, zone }, targets, random),
      breaker: breakerFor(compiled, keepsTarget ? old : null),
      budget: budgetFor(compiled, old, now()),
      byToken: new Map(
        compiled.sticky === null && compiled.plugin === null
          ? []
          : targets.map((target) => [targetToken(target), target]),
      ),
      mirroring: old?.mirroring ?? { underWay: 0, dropped: 0 },
      discovery,
      endpoints: discovery?.endpoints ?? null,
      users: 0,
      isRetired: false,
      checks: null,
    }
  }

  #liveTarget(compiled: CompiledUpstream, target: DialedTarget, state: TargetState): LiveTarget {
    return {
      target,
      connection: this.#open(target, compiled),
      transport: target.transport ?? null,
      fullWeight: target.weight,
      weight: target.weight,
      isBackup: target.isBackup ?? false,
      zone: target.zone ?? null,
      seed: hashText(target.origin),
      state,
    }
  }

  #createChecks(): ActiveChecks<LiveUpstream> {
    return new ActiveChecks({
      ...this.#dependencies,
      budget: this.#polling,
      onFailure: (live, target, reason) =>
        this.noteFailure(live, target, { detail: `the health check failed: ${reason}` }),
    })
  }

  #open(target: CompiledTarget, compiled: CompiledUpstream): UpstreamConnection {
    const { api } = compiled.spec
    if (api === undefined) return this.#connections.open(target, compiled)
    assert(this.#openApi !== null, 'the worker serves APIs before it accepts requests')
    return this.#openApi(api)
  }

  #discoveryFor(compiled: CompiledUpstream, old: LiveUpstream | null): Discovery | null {
    const options = compiled.discovery
    if (options === null) return null
    const before = old?.discovery ?? null
    if (before !== null && sameJson(before.options, options)) return before
    const { now, sources } = this.#dependencies
    const onChange = (): void => this.#retarget(begun)
    const pace = this.#polling.run.bind(this.#polling, compiled.key)
    const begun = new Discovery(options, { sources, now, onChange, pace, before })
    return begun
  }

  /** Discovery found other targets. Targets that stay keep their state. Calls to removed targets may finish. */
  #retarget(discovery: Discovery): void {
    const old = this.#owners.get(discovery)
    if (old === undefined || old.isRetired) return
    this.#retire(old, this.#start(old.compiled, old))
    this.#dependencies.onDiscoveryChange?.()
  }

  #retire(live: LiveUpstream, next: LiveUpstream | null): void {
    this.#markRetired(live)
    if (live.checks !== next?.checks) live.checks?.stop()
    if (live.discovery !== null && live.discovery !== next?.discovery) {
      live.discovery.stop()
      this.#dependencies.onDiscoveryChange?.()
    }
    if (live.users === 0) this.#close(live)
  }

  #markRetired(live: LiveUpstream): void {
    live.isRetired = true
    live.selector.retire()
    this.#retired.set(live.compiled.spec, live)
  }

  #close(live: LiveUpstream): void {
    for (const target of live.targets) target.connection.release()
  }
}

/** The discovered targets, or the configured ones while discovery has found none. The backups follow in both cases. */
function resolveTargets(
  compiled: CompiledUpstream,
  discovery: Discovery | null,
): readonly DialedTarget[] {
  const endpoints = discovery?.endpoints ?? []
  const primaries =
    discovery === null || endpoints.length === 0
      ? compiled.targets.filter(({ isBackup }) => isBackup !== true)
      : endpoints.map((endpoint) => ({
          ...discoveredTarget(endpoint, discovery.options.isTls),
          transport: endpoint.transport,
        }))
  return [...primaries, ...compiled.targets.filter(({ isBackup }) => isBackup === true)]
}

/** Returns the targets of `live` that are the same as `earlier` ones, which may belong to a version that it replaced. */
export function sameTargets(live: LiveUpstream, earlier: readonly LiveTarget[]): LiveTarget[] {
  return earlier.map((old) => live.targets.find(({ state }) => state === old.state) ?? old)
}

/** The target's token in the sticky cookie. It is the same on every gateway and does not reveal the address. */
export function targetToken({ seed }: LiveTarget): string {
  return seed.toString(36)
}

/** If not, failures of the old version may have been caused by a setting that is now corrected. */
function connectsAlike(a: CompiledUpstream, b: CompiledUpstream): boolean {
  return a.protocol === b.protocol && a.proxyProtocol === b.proxyProtocol && sameJson(a.tls, b.tls)
}

function breakerFor(compiled: CompiledUpstream, old: LiveUpstream | null): Breaker | null {
  const { breaker } = compiled
  if (breaker === null) return null
  const before = old !== null && connectsAlike(old.compiled, compiled) ? old.breaker : null
  return before !== null && sameJson(before.options, breaker) ? before : new Breaker(breaker)
}

function budgetFor(
  { retry }: CompiledUpstream,
  old: LiveUpstream | null,
  nowMs: number,
): RetryBudget | null {
  if (retry.budget === null) return null
  const before = old?.budget ?? null
  const isSame = before !== null && sameJson(before.options, retry.budget)
  return isSame ? before : new RetryBudget(retry.budget, nowMs)
}
