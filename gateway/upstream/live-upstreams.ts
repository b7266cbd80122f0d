import { assert } from '#shared/assert.ts'
import type { Random } from '#shared/random.ts'
import type { CompiledTarget, CompiledUpstream } from '#shared/routing/types.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import { discoveredTarget } from '#shared/routing/compile/compile-discovery.ts'
import type { Discover, Discovery } from './discovery/discovery.ts'
import { hashText } from './balance.ts'
import { Breaker } from './breaker.ts'
import { RetryBudget } from './retry-budget.ts'
import { Selector, type HealthCandidate } from './selector.ts'
import { LONG_AGO, newTargetState } from './target-state.ts'
import type { DialedTarget, TargetTransport } from './connections/transport.ts'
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
  readonly transport: TargetTransport | null
  fullWeight: number
}

/**
 * Runtime state of one upstream. It is built again when its definition or its targets change, and keeps the target
 * states.
 */
export type LiveUpstream = {
  readonly compiled: CompiledUpstream
  readonly targets: readonly LiveTarget[]
  readonly selector: Selector<LiveTarget>
  /** Both survive while their options stay the same. Null when not configured. */
  readonly breaker: Breaker | null
  readonly budget: RetryBudget | null
  /** Targets by the token in the cookie or id of a session. Empty without session affinity. */
  readonly byToken: ReadonlyMap<string, LiveTarget>
  /** Mirrored requests. Survives every change. */
  readonly mirroring: MirrorCounts
  /** Finds the targets. Survives while its options stay the same. Null when the definition lists the targets. */
  readonly discovery: Discovery | null
  /** Requests that hold this upstream, at least 0. */
  users: number
  /** A newer version replaced this one. It closes when the last request releases it. */
  isRetired: boolean
  /** Stops the active health checks. Null without them. */
  stopChecks: (() => void) | null
}

/** Mirrored requests in flight, and those that were cancelled or never sent. */
type MirrorCounts = { underWay: number; dropped: number }

/** Starts the active checks of an upstream. Returns a function that stops them. */
export type WatchTargets = (
  live: LiveUpstream,
  onFailure: (target: LiveTarget, reason: string) => void,
) => () => void

/** Opens an internal API by its name. */
type OpenApi = (api: string) => UpstreamConnection

/** The dependencies of a worker's live upstreams. */
export type LiveDependencies = {
  readonly random: Random
  /** Milliseconds of a monotonic clock. */
  readonly now: () => number
  readonly watchTargets: WatchTargets
  readonly discover: Discover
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
  #openApi: OpenApi | null = null

  constructor(connections: UpstreamConnections, dependencies: LiveDependencies) {
    this.#connections = connections
    this.#dependencies = dependencies
  }

  /** Sets the function that opens internal APIs, which upstreams may have in place of targets. Call it before the first request. */
  serveApis(open: OpenApi): void {
    this.#openApi = open
  }

  /** Returns the live upstream for one request. The request must `release` it. */
  acquire(compiled: CompiledUpstream): LiveUpstream {
    const live = this.#live.get(compiled.key) ?? this.#bringToLife(compiled, null)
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

  /**
   * Applies a change of the upstream `key`; null deletes it. Runs in the same tick as the swap of the routing table.
   */
  adopt(key: string, compiled: CompiledUpstream | null): void {
    const old = this.#live.get(key)
    const next = compiled === null ? null : this.#bringToLife(compiled, old ?? null)
    if (next === null) this.#live.delete(key)
    if (old !== undefined) this.#retire(old, next)
  }

  /** Exchanges an upstream that a request holds for its newest version. Returns the same one if nothing replaced it. */
  renew(held: LiveUpstream): LiveUpstream {
    const newest = this.#live.get(held.compiled.key)
    if (newest === undefined) return held
    newest.users += 1
    this.release(held)
    return newest
  }

  /** Whether discovery has changed the targets of an upstream that a request holds, while its definition stayed the same. */
  isRetargeted(held: LiveUpstream): boolean {
    return held.isRetired && this.#live.get(held.compiled.key)?.compiled === held.compiled
  }

  /** Whether the upstream was built. If not, a change does not concern it. */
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
    if (code === 'UPSTREAM_UNREACHABLE' || reason === TIMED_OUT.connect) discovery?.refresh()
    const { state, target } = from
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
      stopWatching(live)
      live.discovery?.stop()
    }
  }

  #bringToLife(compiled: CompiledUpstream, old: LiveUpstream | null): LiveUpstream {
    const discovery = this.#discoveryFor(compiled, old)
    const byOrigin = new Map<string, LiveTarget>()
    for (const target of resolveTargets(compiled, discovery)) {
      const same = byOrigin.get(target.origin)
      // The same address twice is one target with the sum of both weights. As a backup of itself, it adds nothing.
      if (same === undefined) byOrigin.set(target.origin, this.#liveTarget(compiled, target, old))
      else if (same.isBackup === (target.isBackup ?? false)) same.fullWeight += target.weight
    }
    const targets = [...byOrigin.values()]
    const { random, watchTargets } = this.#dependencies
    const { balance, health, spec } = compiled
    const zone = spec.preferZone === false ? null : (this.#dependencies.zone ?? null)
    const selector = new Selector({ balance, health, zone }, targets, random)
    const live: LiveUpstream = {
      compiled,
      targets,
      selector,
      breaker: breakerFor(compiled, old),
      budget: budgetFor(compiled, old, this.#dependencies.now()),
      byToken: new Map(
        compiled.sticky === null && compiled.plugin === null
          ? []
          : targets.map((target) => [targetToken(target), target]),
      ),
      mirroring: old?.mirroring ?? { underWay: 0, dropped: 0 },
      discovery,
      users: 0,
      isRetired: false,
      stopChecks: null,
    }
    this.#live.set(compiled.key, live)
    if (compiled.health.active === null) return live
    live.stopChecks = watchTargets(live, (target, reason) =>
      this.noteFailure(live, target, { detail: `the health check failed: ${reason}` }),
    )
    return live
  }

  #liveTarget(
    compiled: CompiledUpstream,
    target: DialedTarget,
    old: LiveUpstream | null,
  ): LiveTarget {
    const before = old?.targets.find((live) => live.target.origin === target.origin)
    // Only a target that joins an upstream in use gets a slow start.
    const upSinceMs = old === null ? LONG_AGO : this.#dependencies.now()
    return {
      target,
      connection: this.#open(target, compiled),
      transport: target.transport ?? null,
      fullWeight: target.weight,
      weight: target.weight,
      isBackup: target.isBackup ?? false,
      zone: target.zone ?? null,
      seed: hashText(target.origin),
      state: before?.state ?? newTargetState(upSinceMs),
    }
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
    const begun = this.#dependencies.discover(options, () => this.#retarget(compiled.key, begun))
    return begun
  }

  /** Discovery found other targets. Targets that stay keep their state. Calls to removed targets may finish. */
  #retarget(key: string, discovery: Discovery): void {
    const old = this.#live.get(key)
    if (old === undefined || old.discovery !== discovery) return
    this.#retire(old, this.#bringToLife(old.compiled, old))
  }

  #retire(live: LiveUpstream, next: LiveUpstream | null): void {
    live.isRetired = true
    if (live.discovery !== null && live.discovery !== next?.discovery) live.discovery.stop()
    live.selector.retire()
    stopWatching(live)
    if (live.users === 0) this.#close(live)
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

function breakerFor({ breaker }: CompiledUpstream, old: LiveUpstream | null): Breaker | null {
  if (breaker === null) return null
  const before = old?.breaker ?? null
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

function stopWatching(live: LiveUpstream): void {
  live.stopChecks?.()
  live.stopChecks = null
}
