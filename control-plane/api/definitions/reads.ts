import type { ApiContext } from '../context.ts'
import type { WatchStart } from '../watch/recent-changes.ts'

/** The dependencies of a read. */
export type ReadContext = Pick<ApiContext, 'plane' | 'leaderWaitMs' | 'bounds'>

/**
 * Waits until this node's state is at least as new as the call, unless the client accepts older data. Rejects with
 * NO_LEADER or TIMEOUT.
 */
export async function readPoint(api: ReadContext, isStale: boolean): Promise<void> {
  if (isStale) return
  const { plane, leaderWaitMs, bounds } = api
  // Without a leader, a read fails as quickly as a write.
  if (plane.leader() === null) await plane.node.waitForLeader(leaderWaitMs)
  await plane.node.readBarrier(bounds.catchUpMs)
}

/** How long a gateway's watch waits for the leader. Afterwards the gateway may try another node. */
const NEWEST_MS_MAX = 1_000

/**
 * Brings this node up to date before it answers a returning gateway. The gateway accepts no requests until it serves
 * the revision in the response. Does not wait if there is no leader.
 */
export async function catchUpForGateway({ plane }: Pick<ReadContext, 'plane'>): Promise<void> {
  if (plane.leader() === null) return
  // Watchers are notified if this node is not following the cluster.
  await plane.node.readBarrier(NEWEST_MS_MAX).catch(() => {})
}

/**
 * Where a watch starts: with the changes after `from`, or with a snapshot.
 *
 * This node may not know the revision `from`. Either it will apply it in a moment, or the cluster was restored from an
 * older backup. A linearizable read decides. Rejects with NO_LEADER or TIMEOUT.
 */
export async function watchStart(api: ReadContext, from: number | undefined): Promise<WatchStart> {
  if (from === undefined) return { type: 'snapshot' }
  const { state } = api.plane
  if (from > state.revision) await readPoint(api, false)
  return from > state.revision ? { type: 'reset' } : { type: 'after', revision: from }
}
