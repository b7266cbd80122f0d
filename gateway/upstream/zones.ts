import { expectedLatencyMs } from './latency.ts'
import type { TargetState } from './target-state.ts'

/** A target may get this much more than an even share to keep requests in its zone. Kubernetes allows as much in topology-aware routing. */
const OVERLOAD_MAX = 1.2
/** With `balance: latency`, a request leaves its zone if the local target takes twice as long as a remote one, and this much more. */
const REMOTE_PENALTY_MS = 20

type ZonedTarget = { readonly zone: string | null; readonly weight: number }

/**
 * Returns the share of a gateway's requests that its own zone can take, from 0 to 1. It assumes that each zone with a target, healthy or
 * not, sends equally many requests. Targets without a zone count as one more zone.
 *
 * For example, zones with 1, 4 and 4 targets each send a third. The first has a ninth of the capacity, so it keeps a third of its
 * requests, or 40 % with OVERLOAD_MAX. The others keep all of theirs.
 */
export function localShare(
  zone: string,
  healthy: readonly ZonedTarget[],
  all: readonly ZonedTarget[],
): number {
  const local = sumWeights(healthy.filter((target) => target.zone === zone))
  const zones = new Set(all.map((target) => target.zone)).size
  return local === 0 ? 0 : Math.min(1, (local / sumWeights(healthy)) * zones * OVERLOAD_MAX)
}

/** Whether a local target is so slow that a request is better off in another zone. */
export function isRemoteFaster(local: TargetState, remote: TargetState, nowMs: number): boolean {
  return expectedLatencyMs(local, nowMs) > 2 * expectedLatencyMs(remote, nowMs) + REMOTE_PENALTY_MS
}

function sumWeights(targets: readonly ZonedTarget[]): number {
  return targets.reduce((sum, { weight }) => sum + weight, 0)
}
