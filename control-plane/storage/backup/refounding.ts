import { assert } from '#shared/base/assert.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import type { Ancestor } from '#shared/protocols/watch-format.ts'
import { StoredDefinition } from '../../base/stored-definition.ts'
import type { Identity, NodeAddress, StoredChange } from '../../ports.ts'
import { endingOperations } from '../../admission/rollouts.ts'
import type { ConfState, NodeId } from '../../raft/messages.ts'
import type { Write } from '../disk.ts'
import { memberSuffix } from '../keys.ts'
import {
  definitionWrites,
  deleteState,
  forgetFleet,
  putAncestors,
  putMark,
  putRemoved,
  putState,
  recordWrites,
  type AppliedMark,
  type ChangedDefinitions,
} from '../state-records.ts'

/** Ancestors that a cluster remembers. A gateway that still serves an older one needs a confirmation. */
const ANCESTORS_MAX = 8

/** How an existing state becomes the start of a new cluster. */
export type RefoundPlan = {
  /** Identity in the new cluster. */
  readonly identity: Identity
  /** The old cluster, and the revision of the state. */
  readonly ancestor: Ancestor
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
 * The mark of the new cluster's state, and the writes for it. Its history starts with one revision, which records the origin and aborts
 * the running rollouts. Earlier history is dropped, because the revisions in between never existed in this cluster. Also returns the ids
 * of these rollouts.
 */
export function refoundingWrites(
  base: {
    readonly generation: number
    readonly mark: AppliedMark
    /** Members on disk. All of them are removed, except founders. */
    readonly members: Iterable<NodeId>
    /** Ids of members that were removed before. */
    readonly removed: readonly NodeId[]
    readonly ancestors: readonly Ancestor[]
    /** At least all Rollouts and StagedChanges. */
    readonly definitions: readonly Definition[]
  },
  refounding: RefoundPlan,
): {
  readonly mark: AppliedMark
  readonly writes: readonly Write[]
  readonly aborted: readonly string[]
} {
  const { founders, ancestor, revision, atMs, author, message } = refounding
  const { generation } = base
  const changes = abortRollouts(base.definitions, refounding)
  const sum = ConfigHash.fromHex(base.mark.hash)
  for (const { before, after } of changes) {
    if (before !== null) sum.remove(before.text)
    if (after !== null) sum.add(after.text)
  }
  const hash = sum.toHex()
  const mark: AppliedMark = {
    ...base.mark,
    confState: votersOnly(founders),
    revision,
    hash,
    compactedRevision: revision - 1,
    forgottenRevision: undefined,
  }
  const founding = new Set(founders.map(({ id }) => id))
  const gone = [...base.members].filter((id) => !founding.has(id))
  const history = { revision, atMs, author, message, changes }
  const changed: ChangedDefinitions = new Map()
  const writes = [
    putMark(generation, mark),
    ...recordWrites(generation, { type: 'revision', history, hash }, changed),
    ...definitionWrites(generation, changed),
    putAncestors(generation, [...base.ancestors, ancestor].slice(-ANCESTORS_MAX)),
    ...gone.map((id) => deleteState(generation, memberSuffix(id))),
    putRemoved(generation, [...base.removed, ...gone]),
    // Its events belong to the old cluster.
    forgetFleet(generation),
    ...founders.map((founder) => putState(generation, memberSuffix(founder.id), founder)),
  ]
  const aborted = changes.flatMap(({ kind, name }) => (kind === 'Rollout' ? name : []))
  return { mark, writes, aborted }
}

/** The old cluster may have halted or aborted a rollout later, so none may continue. The result is the same on every founder. */
function abortRollouts(
  definitions: readonly Definition[],
  { revision, atMs, message }: RefoundPlan,
): readonly StoredChange[] {
  const byKind = Map.groupBy(definitions, ({ kind }) => kind)
  const listOf = (kind: Kind) => byKind.get(kind) ?? []
  const byKey = new Map(
    [...listOf('Rollout'), ...listOf('StagedChange')].map((each) => [
      `${each.kind}/${each.name}`,
      each,
    ]),
  )
  const get = (kind: Kind, name: string) => byKey.get(`${kind}/${name}`)
  const ending = {
    type: 'end-rollout',
    state: 'aborted',
    reason: `the cluster was ${message}`,
  } as const
  return listOf('Rollout')
    .flatMap((each) => (each.kind === 'Rollout' && each.spec.state === 'running' ? each.name : []))
    .sort()
    .flatMap((id) => endingOperations({ ...ending, id }, { get, listOf }, atMs))
    .map((operation) => {
      const { kind, name } = operation.op === 'put' ? operation.definition : operation
      const before = get(kind, name)
      assert(before !== undefined, 'an abort changes only existing definitions')
      const numbers = { revision, createdRevision: before.createdRevision }
      const after =
        operation.op === 'put' ? StoredDefinition.written(operation.definition, numbers) : null
      return { op: operation.op, kind, name, before: StoredDefinition.of(before), after }
    })
}
