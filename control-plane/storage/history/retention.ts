const LOG_ENTRIES_RETAINED = 5_000
/** Newest log entries kept in memory, for followers that keep up and for applying. */
const LOG_ENTRIES_IN_MEMORY = 256
const LOG_BYTES_RETAINED = 64 * 1024 * 1024
/** Size of one log file. A larger entry gets a file of its own size. */
const LOG_SEGMENT_BYTES = 4 * 1024 * 1024
/** How much of the log is kept for a connected member that is still catching up. */
const LOG_ENTRIES_FOR_MEMBERS_MAX = 100_000
const LOG_BYTES_FOR_MEMBERS_MAX = 128 * 1024 * 1024
/** Revisions that the history always keeps. Self-service revisions, such as sign-ups, never displace the others. @limit Cluster and admin API */
export const HISTORY_REVISIONS_MIN = 10_000
/** Time that the history keeps a revision, unless the history exceeds HISTORY_BYTES_MAX. @limit Cluster and admin API */
export const HISTORY_HOURS_MIN = 24
/** Size of the history on disk, above which only HISTORY_REVISIONS_MIN revisions are kept. @limit Cluster and admin API */
const HISTORY_BYTES_MAX = 128 * 1024 * 1024
export const SNAPSHOT_CHUNK_BYTES = 256 * 1024

/** How much log and history a node keeps. Tests may use lower limits. */
export type Retention = {
  readonly logEntries: number
  readonly logBytes: number
  /** Higher limits while a member still needs older entries. */
  readonly logEntriesForMembers: number
  readonly logBytesForMembers: number
  /** Number of entries in memory. Older ones are read from their files. */
  readonly logEntriesInMemory: number
  /** Size of the log files. The node allocates and frees disk space in this unit. */
  readonly logSegmentBytes: number
  /** How often the log is checked for compaction. */
  readonly logCheckMs: number
  /**
   * History is deleted only if both limits are exceeded. If it exceeds `historyBytes`, only `historyRevisions` matters.
   */
  readonly historyRevisions: number
  readonly historyMs: number
  readonly historyBytes: number
  readonly historyCheckMs: number
  /** How long the clock must have shown an age before history or usage counts are deleted because of it. */
  readonly confirmMs: number
  /** Size of the chunks in which a snapshot is sent. */
  readonly snapshotChunkBytes: number
}

export const DEFAULT_RETENTION: Retention = {
  logEntries: LOG_ENTRIES_RETAINED,
  logBytes: LOG_BYTES_RETAINED,
  logEntriesForMembers: LOG_ENTRIES_FOR_MEMBERS_MAX,
  logBytesForMembers: LOG_BYTES_FOR_MEMBERS_MAX,
  logEntriesInMemory: LOG_ENTRIES_IN_MEMORY,
  logSegmentBytes: LOG_SEGMENT_BYTES,
  logCheckMs: 1_000,
  historyRevisions: HISTORY_REVISIONS_MIN,
  historyMs: HISTORY_HOURS_MIN * 3_600_000,
  historyBytes: HISTORY_BYTES_MAX,
  historyCheckMs: 60_000,
  confirmMs: 3_600_000,
  snapshotChunkBytes: SNAPSHOT_CHUNK_BYTES,
}

/** A revision and its time in milliseconds since 1970. */
export type RevisionAge = { readonly revision: number; readonly atMs: number }

/** The part of a store that reports the age of its history. */
export type HistoryAges = {
  /** The oldest available revisions, ascending, at most `limit`, up to `upTo`. */
  oldestRevisions(range: {
    readonly upTo: number
    readonly limit: number
  }): Promise<readonly RevisionAge[]>
  /** Approximate size of the history on disk. */
  historyBytes(): Promise<number>
}

/** Revisions checked per call. The next call continues. */
const PAGE = 20_000

/** The current revision and time, and the limits. */
export type RetentionPoint = {
  readonly revision: number
  readonly nowMs: number
  readonly keep: Pick<Retention, 'historyRevisions' | 'historyMs' | 'historyBytes'>
  /** History up to and including this revision is already deleted. */
  readonly compactedRevision: number
}

/**
 * The highest revision that may be deleted while keeping at least the revisions and hours in `keep`; 0 if none. `oldest` are the
 * oldest available revisions, ascending. The clocks of leaders differ, so the search stops at the first revision that is too recent.
 */
export function compactedUpTo(
  oldest: readonly RevisionAge[],
  { revision, nowMs, keep }: Omit<RetentionPoint, 'compactedRevision'>,
): number {
  let upTo = 0
  for (const old of oldest) {
    if (old.revision > revision - keep.historyRevisions || old.atMs > nowMs - keep.historyMs) break
    upTo = old.revision
  }
  return upTo
}

/** If the history is too large, it is reduced to this share of its limit. */
const FILLED_SHARE = 0.8

/**
 * The highest revision that must be deleted because the history takes too much space, whatever its age; 0 if none.
 * Assumes that all revisions have the same size.
 */
export function surplusUpTo(
  bytes: number,
  { revision, compactedRevision, keep }: Omit<RetentionPoint, 'nowMs'>,
): number {
  if (bytes <= keep.historyBytes) return 0
  const kept = revision - compactedRevision
  const stays = Math.floor((kept * FILLED_SHARE * keep.historyBytes) / bytes)
  return revision - Math.max(keep.historyRevisions, stays)
}

/**
 * The highest revision that may be deleted from a store. Checks one page of revisions per call, and reads nothing if
 * there is nothing to delete.
 */
export async function compactionPoint(ages: HistoryAges, at: RetentionPoint): Promise<number> {
  const upTo = at.revision - at.keep.historyRevisions
  if (upTo <= at.compactedRevision) return 0
  const old = compactedUpTo(await ages.oldestRevisions({ upTo, limit: PAGE }), at)
  return Math.max(old, surplusUpTo(await ages.historyBytes(), at))
}
