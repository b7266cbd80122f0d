// What a worker knows about targets, in a form that outlives it. The next release reads it, so fields may only be added.
import { hash } from 'node:crypto'
import type { Endpoint } from './discovery/known-endpoints.ts'
import { probeKey } from './health/health-checks.ts'
import type { LiveUpstream, LiveUpstreams } from './live-upstreams.ts'
import type { TargetState } from './target-state.ts'

/** The addresses that a discovery has found. `source` is a hash, because a URL may contain a password. */
export type SavedEndpoints = { readonly source: string; readonly endpoints: readonly Endpoint[] }

/** The health of the targets of one upstream. */
export type SavedHealth = {
  readonly key: string
  /** See `probeKey`. */
  readonly probe: string | null
  /** Null: there is no breaker, or it is closed. */
  readonly breakerOpenForMs: number | null
  readonly targets: readonly {
    readonly origin: string
    readonly checks: Pick<TargetState, 'isUp' | 'isUnproven' | 'checksInRow' | 'checkFailure'>
    readonly ejectedForMs: number
    readonly ejections: number
  }[]
}

/** What a new worker begins with. */
export type SavedTargets = {
  readonly discovered: readonly SavedEndpoints[]
  /** Null after a restart: targets are checked anew, and the addresses may be old. */
  readonly health: readonly SavedHealth[] | null
}

/** Lists the discovered addresses. Those with a transport of their own are left to the extension that provides them. */
export function saveEndpoints(upstreams: LiveUpstreams): readonly SavedEndpoints[] {
  return [...upstreams.all()].flatMap(({ discovery }) => {
    const endpoints = discovery?.lastKnown ?? []
    if (discovery === null || endpoints.every(({ transport }) => transport !== undefined)) return []
    return { source: hash('sha256', discovery.options.source), endpoints }
  })
}

/** Lists the upstreams with active checks, an ejected target, or an open breaker. */
export function saveHealth(upstreams: LiveUpstreams, nowMs: number): readonly SavedHealth[] {
  return [...upstreams.all()].flatMap(({ breaker, compiled, targets }) => {
    const isOpen = breaker !== null && breaker.stateAt(nowMs) !== 'closed'
    const probe = probeKey(compiled.health.active)
    const hasEjected = targets.some(({ state }) => state.ejectedUntilMs > nowMs)
    if (probe === null && !isOpen && !hasEjected) return []
    return {
      key: compiled.key,
      probe,
      breakerOpenForMs: isOpen ? breaker.retryAfterMs(nowMs) : null,
      targets: targets.map(({ state, target: { origin } }) => {
        const { isUp, isUnproven, checksInRow, checkFailure, ejectedUntilMs, ejections } = state
        const checks = { isUp, isUnproven, checksInRow, checkFailure }
        return { origin, checks, ejectedForMs: Math.max(0, ejectedUntilMs - nowMs), ejections }
      }),
    }
  })
}

/** Applies saved state to the first config of a worker. State of a source or a check that has changed since is ignored. */
export function restoreTargets(
  upstreams: LiveUpstreams,
  { discovered, health }: SavedTargets,
  nowMs: number,
): void {
  const bySource = new Map(discovered.map(({ source, endpoints }) => [source, endpoints]))
  // Restoring replaces an upstream with its next version.
  for (const { discovery } of Array.from(upstreams.all())) {
    const endpoints = discovery && bySource.get(hash('sha256', discovery.options.source))
    if (!endpoints) continue
    if (health === null) discovery.restoreIfNeeded(endpoints)
    else discovery.restore(endpoints)
  }
  for (const saved of health ?? []) {
    const live = upstreams.find(saved.key)
    if (live !== null) restoreHealth(live, saved, nowMs)
  }
}

function restoreHealth(live: LiveUpstream, saved: SavedHealth, nowMs: number): void {
  const { active, passive } = live.compiled.health
  const isSameProbe = saved.probe === probeKey(active)
  const states = new Map(live.targets.map(({ state, target }) => [target.origin, state]))
  for (const { origin, checks, ejectedForMs, ejections } of saved.targets) {
    const state = states.get(origin)
    if (state === undefined) continue
    // A first result in this process may have arrived, but it does not bring back a target that was down.
    if (isSameProbe && (state.checkedAtMs === null || !checks.isUp)) Object.assign(state, checks)
    if (passive !== null && ejectedForMs > 0)
      Object.assign(state, { ejectedUntilMs: nowMs + ejectedForMs, ejections })
  }
  if (saved.breakerOpenForMs !== null && saved.targets.some(({ origin }) => states.has(origin)))
    live.breaker?.restoreOpen(nowMs + saved.breakerOpenForMs)
  live.selector.changed()
}
