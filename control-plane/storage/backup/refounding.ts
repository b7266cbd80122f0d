import type { Identity, NodeAddress } from '../../ports.ts'
import type { ConfState, NodeId } from '../../raft/messages.ts'
import type { Write } from '../disk.ts'
import type { HistoryHead } from '../history/history-values.ts'
import { historySuffix, memberSuffix } from '../keys.ts'
import {
  deleteState,
  forgetFleet,
  putMark,
  putRemoved,
  putState,
  type AppliedMark,
} from '../state-records.ts'

/** How an existing state becomes the start of a new cluster. */
export type Refounding = {
  /** Identity in the new cluster. */
  readonly identity: Identity
  /** The first voters, including this node. */
  readonly founders: readonly NodeAddress[]
  /** First revision of the new cluster. Higher than any that the old cluster can have used. */
  readonly revision: number
  /** Milliseconds since 1970. */
  readonly atMs: number
  /** Author and message for the history. */
  readonly author: string
  readonly message: string
}

/** A membership with only voters. */
export function votersOnly(founders: readonly NodeAddress[]): ConfState {
  const voters = founders.map(({ id }) => id)
  return { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false }
}

/**
 * The mark of the new cluster's state, and the writes for it. Its history starts with one revision without changes, which records the
 * origin. Earlier history is dropped, because the revisions in between never existed in this cluster.
 */
export function refoundingWrites(
  base: {
    readonly generation: number
    readonly mark: AppliedMark
    /** Members on disk. All of them are removed, except founders. */
    readonly members: Iterable<NodeId>
    /** Ids of members that were removed before. */
    readonly removed: readonly NodeId[]
  },
  { founders, revision, atMs, author, message }: Refounding,
): { readonly mark: AppliedMark; readonly writes: readonly Write[] } {
  const { generation } = base
  const mark: AppliedMark = {
    ...base.mark,
    confState: votersOnly(founders),
    revision,
    compactedRevision: revision - 1,
    forgottenRevision: undefined,
  }
  const founding = new Set(founders.map(({ id }) => id))
  const gone = [...base.members].filter((id) => !founding.has(id))
  const head: HistoryHead = { revision, atMs, author, message, count: 0 }
  const writes = [
    putMark(generation, mark),
    putState(generation, historySuffix(revision, 0), head),
    ...gone.map((id) => deleteState(generation, memberSuffix(id))),
    putRemoved(generation, [...base.removed, ...gone]),
    // Its events belong to the old cluster.
    forgetFleet(generation),
    ...founders.map((founder) => putState(generation, memberSuffix(founder.id), founder)),
  ]
  return { mark, writes }
}
