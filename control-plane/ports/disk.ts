import type { Ancestor } from '#shared/protocols/watch-format.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { StoredDefinition } from '../base/stored-definition.ts'
import type { ConfState, NodeId, SnapshotMeta } from '../raft/messages.ts'
import type { ClusterAccess, WriteResult } from './commands.ts'
import type { FleetEventState } from './fleet.ts'
import type { NodeAddress } from './members.ts'
import type { HistoryRecord } from './state.ts'
import type { KeptCount, UsageRecord, UsageSource } from './usage.ts'

/** Free space level: `plenty` allows everything, `low` allows no new writes, and `none` allows no writes at all. */
export type SpaceLevel = 'plenty' | 'low' | 'none'

/** The free space of a node's disk. */
export type FreeSpace = {
  readonly freeBytes: number
  /** The current level. Cheap enough to call before every write. */
  level(): SpaceLevel
  /** Called when the level changes. Returns a function that unregisters it. */
  onRoom(listener: (room: SpaceLevel) => void): () => void
}

/** The results of scrubbing since the process started. */
export type ScrubReport = {
  readonly bytes: number
  readonly passes: number
  /** How often damage was found. */
  readonly damages: number
  /** Whether there is damage now that was not repaired. */
  readonly isDamaged: boolean
}

/** The data to persist for one applied batch. It is written atomically, together with the applied index. */
export type AppliedBatch = {
  readonly appliedIndex: number
  readonly appliedTerm: number
  readonly confState: ConfState
  readonly records: readonly AppliedRecord[]
}

/** The data to persist for one applied entry. */
export type AppliedRecord =
  | {
      readonly type: 'revision'
      readonly history: HistoryRecord<StoredDefinition>
      readonly hash: string
    }
  | { readonly type: 'member'; readonly address: NodeAddress }
  /** `removed`: all removed members that are remembered, with this one last. */
  | {
      readonly type: 'member-removed'
      readonly id: NodeId
      readonly removed: readonly NodeId[]
    }
  | { readonly type: 'idempotency'; readonly index: number; readonly result: IdempotencyRecord }
  | { readonly type: 'idempotency-forgotten'; readonly index: number }
  | { readonly type: 'access'; readonly access: ClusterAccess }
  /** The log uses features of this level from now on. */
  | { readonly type: 'feature-level'; readonly level: number }
  | { readonly type: 'fleet'; readonly memory: FleetEventState | null }
  | UsageRecord

export type IdempotencyRecord = {
  readonly key: string
  readonly fingerprint: string
  readonly result: Extract<WriteResult, { ok: true }>
}

/** The packed Consumers of a state. Only `state-machine/consumers.ts` knows their format. */
export type RestoredConsumers = { readonly count: number }

/** The state that a node restores at startup. */
export type RestoredState = {
  readonly appliedIndex: number
  readonly appliedTerm: number
  readonly confState: ConfState
  readonly revision: number
  readonly hash: string
  readonly compactedRevision: number
  /** Revisions of operators are kept after this one. Absent: `compactedRevision`. */
  readonly forgottenRevision?: number | undefined
  /** Only self-service revisions follow this one. Absent: `revision`. */
  readonly operatorRevision?: number | undefined
  /** Highest feature level that the log has used. Absent: the lowest. */
  readonly featureLevel?: number | undefined
  readonly members: readonly NodeAddress[]
  /** Ids of removed members, the latest last. Absent: none. */
  readonly removed?: readonly NodeId[] | undefined
  /** Null until a leader has created it. */
  readonly access: ClusterAccess | null
  /** Absent: none. */
  readonly fleet?: FleetEventState | null
  /** Absent: none. */
  readonly ancestors?: readonly Ancestor[] | undefined
  readonly idempotency: readonly (IdempotencyRecord & { readonly index: number })[]
  /** Definitions of all kinds, except Consumers that are in `consumers`. */
  readonly definitions: readonly Definition[]
  /** May be used by one state only, because that state modifies them. Absent: none. */
  readonly consumers?: RestoredConsumers | undefined
  /** Absent: no usage. */
  readonly usageCounts?: readonly KeptCount[] | undefined
  readonly usageSources?: readonly UsageSource[] | undefined
}

/** A snapshot to send: metadata and checksummed chunks of the state at one applied index. */
export type OutgoingSnapshot = {
  readonly meta: SnapshotMeta
  chunks(): AsyncIterable<Uint8Array>
  close(): Promise<void>
}

/** A backup to send. Its bytes are produced as they are read. */
export type OutgoingBackup = {
  readonly clusterId: string
  readonly revision: number
  pieces(): AsyncIterable<Uint8Array>
  close(): Promise<void>
}

/** A node's automatic backups. Times are in milliseconds since 1970. */
export type BackupReport = {
  /** The folder or bucket, such as `/var/backups` or `s3://bucket/prefix`. */
  readonly to: string
  readonly everyMs: number
  /** The last successful backup. Null if there is none yet. */
  readonly last: { readonly name: string; readonly atMs: number; readonly revision: number } | null
  /** Null if the last attempt succeeded. `atMs`: the first failure since the last successful backup. */
  readonly failure: { readonly atMs: number; readonly reason: string } | null
}

/** A snapshot being received. It is staged next to the current state, then installed or discarded. */
export type IncomingSnapshot = {
  write(chunk: Uint8Array): Promise<void>
  /** Checks that all chunks have arrived undamaged. Throws STORAGE_CORRUPT. */
  finish(): Promise<void>
  discard(): Promise<void>
}
