import type { DefinitionInput, Kind } from '#shared/definitions/kinds.ts'
import type { UnreadInput } from '../base/stored-definition.ts'
import type { FleetCommand } from './fleet.ts'
import type { NodeAddress } from './members.ts'
import type { UsageCommand } from './usage.ts'

/** `ifRevision`: the expected revision of the definition. 0: it must not exist. Null: any. */
export type Operation =
  | { readonly op: 'put'; readonly definition: DefinitionInput; readonly ifRevision: number | null }
  | {
      readonly op: 'delete'
      readonly kind: Kind
      readonly name: string
      readonly ifRevision: number | null
    }

/** Who made a write, and from where, as verified by the node that received it. `author` is the display name. */
export type Origin = {
  /** `local`, `token:ci` or `certificate:n1`. */
  readonly caller: string
  readonly role: string
  /** The client's address. */
  readonly address: string
}

/** An operation of a command. Definitions from the log have not been parsed yet. */
export type LoggedOperation =
  | Operation
  | {
      readonly op: 'put'
      readonly definition: UnreadInput
      readonly ifRevision: number | null
    }

/** A requested operation. `ifChanged`: skip the put if it would change nothing. */
export type RequestedOperation = Operation & { readonly ifChanged?: true }

export type WriteCommand = {
  readonly type: 'write'
  /** Idempotency key. A command with a key that was already applied changes nothing and returns the first result. */
  readonly key: string
  /** Digest of the client's request. It detects a key that is reused for a different write. */
  readonly fingerprint: string
  /** The leader's clock when it accepted the write, in milliseconds since 1970. */
  readonly atMs: number
  readonly author: string
  /** Omitted if the write has no caller, such as one that a node makes itself. */
  readonly origin?: Origin
  readonly message: string | null
  /** The write withdraws earlier changes, or its author has confirmed its risks. */
  readonly mark?: 'undo' | 'confirmed'
  readonly operations: readonly LoggedOperation[]
  /** The expected config revision, or null. */
  readonly ifConfigRevision: number | null
  /** The feature level that a member needs to apply the command (`shared/base/features.ts`). Set when it is encoded. */
  readonly level?: number
}

/** Updates a member's addresses after they have changed. */
type MemberCommand = { readonly type: 'member'; readonly address: NodeAddress }

/**
 * The first admin's token, and a secret from which all nodes derive the same keys for hashing. It is in every backup, so it must never
 * be used for authentication. The first leader creates it. Later commands do not change it.
 */
export type ClusterAccess = {
  /** SHA-256 of the bootstrap token's secret, in hex. */
  readonly bootstrapHash: string
  /** 256 bits as base64url. */
  readonly clusterSecret: string
  /** When the leader created it, by its clock, in milliseconds since 1970. */
  readonly atMs: number
}

/** An internal command. It creates no revision and no definition. */
type AccessCommand = { readonly type: 'access'; readonly access: ClusterAccess }

export type Command = WriteCommand | MemberCommand | AccessCommand | UsageCommand | FleetCommand

export type WriteResult =
  | {
      readonly ok: true
      readonly revision: number
      /** One per definition, in the order of the operations. */
      readonly results: readonly OperationResult[]
      /** The same key was applied before. This is the first result. */
      readonly isRepeat: boolean
    }
  | {
      readonly ok: false
      readonly code: 'REVISION_CONFLICT' | 'DEFINITION_NOT_FOUND' | 'IDEMPOTENCY_KEY_REUSED'
      readonly detail: string
      /** Index of the failed operation, or null for the whole command. */
      readonly at: number | null
      /** The current revision: of the definition, or of the config if `at` is null. */
      readonly currentRevision: number
    }

export type OperationResult = {
  readonly op: 'put' | 'delete'
  readonly kind: Kind
  readonly name: string
  readonly revision: number
  /** For a put: whether the definition is new. */
  readonly created: boolean
}
