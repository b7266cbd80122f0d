import { Random } from '#shared/base/random.ts'
import type { LogStorage } from '../raft/log/log-storage.ts'
import type { RaftOptions } from '../raft/raw-node.ts'
import type { Applier } from './applier.ts'
import type { NodeOptions } from './node-options.ts'

/** Size of uncommitted writes. Further writes are rejected with OVERLOADED. @limit Cluster and admin API */
export const UNCOMMITTED_BYTES_MAX = 64 * 1024 * 1024
/** Entries in one append message. Heartbeats must still get through on a slow link. */
const APPEND_BYTES_MAX = 1024 * 1024
const COMMITTED_BYTES_MAX = 16 * 1024 * 1024
const INFLIGHT_MESSAGES_MAX = 256
const INFLIGHT_BYTES_MAX = 64 * 1024 * 1024

/** Builds the core's options. Converts times to ticks, and reads the log with the membership of the applied state. */
export function coreOptions(options: NodeOptions, applier: Applier): RaftOptions {
  const { store, tickMs, heartbeatMs, electionMs, logger } = options
  return {
    id: options.self.id,
    electionTicks: Math.max(2, Math.round(electionMs / tickMs)),
    heartbeatTicks: Math.max(1, Math.round(heartbeatMs / tickMs)),
    storage: createLogStorage(store.log, applier),
    applied: applier.index,
    asyncStorageWrites: true,
    messageBytesMax: APPEND_BYTES_MAX,
    committedBytesMax: COMMITTED_BYTES_MAX,
    uncommittedBytesMax: UNCOMMITTED_BYTES_MAX,
    inflightMessagesMax: INFLIGHT_MESSAGES_MAX,
    inflightBytesMax: INFLIGHT_BYTES_MAX,
    checkQuorum: true,
    preVote: true,
    readOnly: 'quorum',
    random: new Random(options.seed),
    // Writes are checked against the leader's state before they are proposed. Forwarding in the core would skip that.
    disableProposalForwarding: true,
    disableConfChangeValidation: false,
    stepDownOnRemoval: true,
    log: {
      debug: (text) => logger.debug({}, text),
      info: (text) => logger.debug({}, text),
      // For example, the leader steps down while most members restart. The transport logs which members are missing.
      warning: (text) => logger.info({}, text),
      error: (text) => logger.error({}, text),
    },
  }
}

/** The durable log. Its snapshots reflect the applied index and the membership at that index. */
function createLogStorage(log: LogStorage, applier: Applier): LogStorage {
  return {
    initialState() {
      const { hardState } = log.initialState()
      // Applied entries were committed, even if the disk holds an older commit index.
      const commit = Math.max(hardState.commit, applier.index)
      return { hardState: { ...hardState, commit }, confState: applier.confState }
    },
    firstIndex: () => log.firstIndex(),
    lastIndex: () => log.lastIndex(),
    term: (index) => log.term(index),
    entries: (low, high, bytesMax) => log.entries(low, high, bytesMax),
    snapshot() {
      if (applier.index === 0) return null
      return { term: applier.term, index: applier.index, confState: applier.confState }
    },
  }
}
