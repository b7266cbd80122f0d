import type { Logger } from '#shared/base/logger.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { AppliedBatch, Identity, NodeAddress } from '../../ports.ts'
import type { Entry } from '../../raft/messages.ts'
import type { NodeStore } from '../../storage/node-store.ts'
import { openStoreIn } from '../../storage/open-store.ts'
import type { RefoundPlan } from '../../storage/backup/refounding.ts'
import type { Clock } from '../../base/clock.ts'
import { Applier } from '../applier.ts'

/** The state of a node that lost its cluster, before the recovery. */
export type Survivor = {
  readonly identity: Identity
  readonly self: NodeAddress
  readonly members: readonly NodeAddress[]
  readonly term: number
  /** Applied index, known commit index, and last index of the log. */
  readonly appliedIndex: number
  readonly commitIndex: number
  readonly lastIndex: number
  /** After all entries of the log are applied. */
  readonly revision: number
  readonly hash: string
  readonly definitions: number
}

/**
 * Turns a node whose cluster has lost its majority into a new cluster with one member. The node must not be running.
 *
 * All entries of its log are kept, committed or not: lost members may have acknowledged them to a client. Writes that
 * were acknowledged but never reached this node are lost. The new cluster has a new id, so it refuses returning members
 * of the old one. Its first revision is higher than any that the old cluster can have used.
 *
 * `decide` gets the current state and returns the new cluster; null changes nothing. The change is one synchronous
 * batch, so a crash leaves either the old node or the new one. Throws NOT_FORMED, STORAGE_CORRUPT or
 * DATA_DIRECTORY_IN_USE.
 */
export async function refoundAlone(
  dataDir: string,
  shell: { readonly logger: Logger; readonly clock: Clock },
  decide: (survivor: Survivor) => Promise<RefoundPlan | null>,
): Promise<{
  readonly survivor: Survivor
  readonly refounding: RefoundPlan | null
  readonly aborted: readonly string[]
}> {
  const store = await openStoreIn(dataDir, shell.logger)
  try {
    const { identity } = store
    if (identity === null) {
      throw new RaftwayError('NOT_FORMED', `the node in ${dataDir} never belonged to a cluster`)
    }
    const { applier, batch, members } = await applyTail(store, shell)
    const { hardState } = store.log.initialState()
    const survivor: Survivor = {
      identity,
      self: members.find(({ id }) => id === identity.nodeId) ?? placeholderAddress(identity),
      members,
      term: hardState.term,
      appliedIndex: store.restored.appliedIndex,
      commitIndex: hardState.commit,
      lastIndex: store.log.lastIndex(),
      revision: applier.state.revision,
      hash: applier.state.hash,
      definitions: applier.state.count,
    }
    const refounding = await decide(survivor)
    const rollouts = [...applier.state.view('Rollout'), ...applier.state.view('StagedChange')]
    const aborted = refounding === null ? [] : await store.refound(batch, rollouts, refounding)
    return { survivor, refounding, aborted }
  } finally {
    await store.close()
  }
}

/** Applies all entries of the log in memory. Returns the state and the data for the disk. */
async function applyTail(
  store: NodeStore,
  shell: { readonly logger: Logger; readonly clock: Clock },
): Promise<{ applier: Applier; batch: AppliedBatch; members: readonly NodeAddress[] }> {
  const { restored, log } = store
  const hooks = {
    // The old membership does not matter any more: the new one is this node.
    applyConfChange: () => restored.confState,
    onWrite: () => {},
    onChange: () => {},
    onMembership: () => {},
    onUsage: () => {},
  }
  const applier = new Applier(restored, hooks, shell)
  const batch = await applier.apply(entriesAfter(log, restored.appliedIndex))
  return { applier, batch, members: [...applier.state.members.values()] }
}

function entriesAfter(log: NodeStore['log'], index: number): readonly Entry[] {
  if (log.lastIndex() <= index) return []
  const entries = log.entries(index + 1, log.lastIndex() + 1, Number.POSITIVE_INFINITY)
  if (typeof entries !== 'string') return entries
  throw new RaftwayError('STORAGE_CORRUPT', `log entries after ${index} are ${entries}`)
}

/** A learner that never applied its own admission has no address on disk. */
function placeholderAddress({ nodeId }: Identity): NodeAddress {
  return { id: nodeId, name: '', api: '', peer: '' }
}
