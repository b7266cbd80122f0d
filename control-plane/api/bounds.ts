import {
  API_BODY_BYTES_MAX,
  API_DRAIN_MS,
  API_STRANGERS_MAX,
  BOOKMARK_MS,
  READ_BARRIER_MS_MAX,
  RECENT_CHANGES_BYTES_MAX,
  REPLAY_REVISIONS,
  REPLAY_TEXT_BYTES_MAX,
  WATCHER_QUEUE_BYTES_MAX,
  WATCHER_STALL_MS_MAX,
  WATCHERS_MAX,
} from '../../shared/limits/limits.ts'

/** Limits of the API. Tests may use lower ones; the defaults are in `shared/limits/limits.ts`. */
export type ApiBounds = {
  readonly bodyBytesMax: number
  /** Connections without an admitted call. */
  readonly strangersMax: number
  readonly bookmarkMs: number
  readonly watchersMax: number
  readonly watcherQueueBytesMax: number
  readonly watcherStallMs: number
  readonly recentChangesBytesMax: number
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
  strangersMax: API_STRANGERS_MAX,
  bookmarkMs: BOOKMARK_MS,
  watchersMax: WATCHERS_MAX,
  watcherQueueBytesMax: WATCHER_QUEUE_BYTES_MAX,
  watcherStallMs: WATCHER_STALL_MS_MAX,
  recentChangesBytesMax: RECENT_CHANGES_BYTES_MAX,
  replayRevisions: REPLAY_REVISIONS,
  replayTextBytesMax: REPLAY_TEXT_BYTES_MAX,
  catchUpMs: READ_BARRIER_MS_MAX,
  drainMs: API_DRAIN_MS,
}
