import type { Random } from '#shared/base/random.ts'
import type { LogStorage } from './log/log-storage.ts'
import type { NodeId } from './messages.ts'

/** Receives the core's log messages. With a null logger, the messages are not even built. */
export type RaftLogger = {
  debug(text: string): void
  info(text: string): void
  warning(text: string): void
  error(text: string): void
}

/**
 * Options of one replica, fixed for its lifetime. Times are in ticks, sizes in bytes. Source: etcd-io/raft `Config`. 0
 * means "unbounded" where a field says so.
 */
export type RaftOptions = {
  readonly id: NodeId
  /**
   * Ticks without a leader before a follower campaigns. The actual timeout is random in [n, 2n - 1]. Must exceed
   * `heartbeatTicks`.
   */
  readonly electionTicks: number
  readonly heartbeatTicks: number
  readonly storage: LogStorage
  /** Highest index that the state machine has already applied. Entries up to it are not delivered again. */
  readonly applied: number
  /** Whether `storage-append` and `storage-apply` messages replace `advance()`. */
  readonly asyncStorageWrites: boolean
  /** Maximum bytes of entries in one append message; 0 sends one entry at a time. */
  readonly messageBytesMax: number
  /** Maximum bytes of committed entries handed out but not yet applied; 0 uses `messageBytesMax`. */
  readonly committedBytesMax: number
  /** Maximum payload bytes beyond the commit index before a leader drops proposals; 0 = unbounded. */
  readonly uncommittedBytesMax: number
  /** Maximum append messages in flight to one follower; at least 1. */
  readonly inflightMessagesMax: number
  /** Maximum payload bytes in flight to one follower; 0 = unbounded, otherwise at least `messageBytesMax`. */
  readonly inflightBytesMax: number
  /** A leader steps down if it hears from no quorum within an election timeout (Raft thesis 6.2). */
  readonly checkQuorum: boolean
  /** Check that an election can be won before incrementing the term (Raft thesis 9.6). */
  readonly preVote: boolean
  /** `lease` relies on clocks and requires `checkQuorum`; `quorum` does not (Raft thesis 6.4). */
  readonly readOnly: 'quorum' | 'lease'
  readonly random: Random
  readonly disableProposalForwarding: boolean
  /** Accept membership changes that the core would refuse. For tests of the consequences. */
  readonly disableConfChangeValidation: boolean
  /** A leader that applies its own removal becomes a follower (Raft thesis 4.2.2). */
  readonly stepDownOnRemoval: boolean
  readonly log: RaftLogger | null
}

/** Describes the first contradiction in `options`, or returns null. */
export function optionsIssue(options: RaftOptions): string | null {
  if (!Number.isSafeInteger(options.id) || options.id <= 0) {
    return 'id must be a positive safe integer'
  }
  if (options.heartbeatTicks <= 0) return 'heartbeatTicks must be greater than 0'
  if (options.electionTicks <= options.heartbeatTicks) {
    return 'electionTicks must be greater than heartbeatTicks'
  }
  if (options.inflightMessagesMax <= 0) return 'inflightMessagesMax must be greater than 0'
  if (options.inflightBytesMax !== 0 && options.inflightBytesMax < options.messageBytesMax) {
    return 'inflightBytesMax must be at least messageBytesMax'
  }
  if (options.readOnly === 'lease' && !options.checkQuorum) {
    return 'checkQuorum must be enabled when reads are answered from the lease'
  }
  return null
}

/** 0 stands for "no bound" in several options. */
export function resolveBound(limit: number): number {
  return limit === 0 ? Number.MAX_SAFE_INTEGER : limit
}
