import { API_BODY_BYTES_MAX } from '#shared/base/bounds.ts'
import type { GatewayBounds } from '../fleet/gateway-gate.ts'

export const FORWARD_MS_MAX = 30_000
/** How long we discard what a refused client still sends, so that it can read the error. */
export const API_LINGER_MS_MAX = 2_000
export const API_HEADERS_MS_MAX = 10_000
/** Body size of any other admin call. @limit Cluster and admin API */
export const API_CALL_BODY_BYTES_MAX = 3 * 1024 * 1024
/** Open connections without an authenticated request. Beyond this, the oldest one is closed. */
const API_UNAUTHENTICATED_MAX = 1_024
/** How long a stopping node asks its callers to connect elsewhere before it stops accepting connections. */
const API_DRAIN_MS = 50
const READ_BARRIER_MS_MAX = 5_000
export const BOOKMARK_MS = 10_000
/** Data queued for one watcher before it is disconnected. @limit Cluster and admin API */
const WATCHER_QUEUE_BYTES_MAX = 16 * 1024 * 1024
/** Open watches on one node. @limit Cluster and admin API */
const WATCHERS_MAX = 10_000
/** Encoded changes in memory, so that a short reconnect needs no disk. */
const RECENT_CHANGES_BYTES_MAX = 512 * 1024
/** Encoded changes of all gateway groups in memory. A gateway that missed older ones gets a snapshot. @limit Cluster and admin API */
const GROUP_CHANGES_BYTES_MAX = 16 * 1024 * 1024
/** How long a snapshot transfer may stall before the watcher is disconnected. */
const WATCHER_STALL_MS_MAX = 30_000
/** Cached text of changes while several watchers catch up. */
const REPLAY_TEXT_BYTES_MAX = 16 * 1024 * 1024
/** Revisions read from disk in one step during a replay: a few milliseconds of work. */
const REPLAY_REVISIONS = 64
/** What one gateway may send to a node per second, for each type of message. Beyond this it is delayed. @limit Cluster and admin API */
const GATEWAY_BYTES_PER_SECOND_MAX = 8 * 1024 * 1024
/** What all gateways of one token may send to a node per second, for each type of message. @limit Cluster and admin API */
const TOKEN_BYTES_PER_SECOND_MAX = 32 * 1024 * 1024
/** Counts of quota usage that one gateway may report per second. Beyond this, it accumulates them. @limit Cluster and admin API */
const GATEWAY_WRITES_PER_SECOND_MAX = 25_000
/** Counts of quota usage that all gateways of one token may report to a node per second. @limit Cluster and admin API */
const TOKEN_WRITES_PER_SECOND_MAX = 100_000

/** Limits of the API. Tests may use lower ones. */
export type ApiBounds = GatewayBounds & {
  readonly bodyBytesMax: number
  /** How long a client may take to send the head of a request. */
  readonly headersMsMax: number
  /** Connections without an admitted call. */
  readonly strangersMax: number
  readonly bookmarkMs: number
  readonly watcherQueueBytesMax: number
  readonly watcherStallMs: number
  readonly recentChangesBytesMax: number
  readonly groupChangesBytesMax: number
  /** Revisions read from disk in one step for a watcher that catches up. */
  readonly replayRevisions: number
  /** Size of the encoded lines that are kept for such watchers. */
  readonly replayTextBytesMax: number
  /** How long a read or a response waits until this node has caught up. */
  readonly catchUpMs: number
  /** How long a stopping node keeps serving, so that clients can move to another one. */
  readonly drainMs: number
}

export const DEFAULT_BOUNDS: ApiBounds = {
  bodyBytesMax: API_BODY_BYTES_MAX,
  headersMsMax: API_HEADERS_MS_MAX,
  strangersMax: API_UNAUTHENTICATED_MAX,
  bookmarkMs: BOOKMARK_MS,
  watchersMax: WATCHERS_MAX,
  watcherQueueBytesMax: WATCHER_QUEUE_BYTES_MAX,
  watcherStallMs: WATCHER_STALL_MS_MAX,
  recentChangesBytesMax: RECENT_CHANGES_BYTES_MAX,
  groupChangesBytesMax: GROUP_CHANGES_BYTES_MAX,
  replayRevisions: REPLAY_REVISIONS,
  replayTextBytesMax: REPLAY_TEXT_BYTES_MAX,
  catchUpMs: READ_BARRIER_MS_MAX,
  drainMs: API_DRAIN_MS,
  gatewayBytesPerSecond: {
    gateway: GATEWAY_BYTES_PER_SECOND_MAX,
    token: TOKEN_BYTES_PER_SECOND_MAX,
  },
  gatewayWritesPerSecond: {
    gateway: GATEWAY_WRITES_PER_SECOND_MAX,
    token: TOKEN_WRITES_PER_SECOND_MAX,
  },
}
