const LOG_ENTRIES_RETAINED = 5_000
/** Newest log entries kept in memory, for followers that keep up and for applying. */
const LOG_ENTRIES_IN_MEMORY = 256
const LOG_BYTES_RETAINED = 64 * 1024 * 1024
/** Size of one log file. A larger entry gets a file of its own size. */
const LOG_SEGMENT_BYTES = 4 * 1024 * 1024
/** How much of the log is kept for a connected member that is still catching up. */
const LOG_ENTRIES_FOR_MEMBERS_MAX = 100_000
const LOG_BYTES_FOR_MEMBERS_MAX = 128 * 1024 * 1024
/** Revisions that the history keeps, unless it exceeds HISTORY_BYTES_MAX. Self-service revisions, such as sign-ups, never displace the others. @limit Cluster and admin API */
export const HISTORY_REVISIONS_MIN = 10_000
/** Time that the history keeps a revision, unless the history exceeds HISTORY_BYTES_MAX. @limit Cluster and admin API */
export const HISTORY_HOURS_MIN = 24
/** Size of the history on disk, above which the oldest revisions are deleted. @limit Cluster and admin API */
const HISTORY_BYTES_MAX = 128 * 1024 * 1024
/** Size of the history in a backup. A restore does not need it. @limit Cluster and admin API */
export const BACKUP_HISTORY_BYTES_MAX = 4 * 1024 * 1024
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
   * History is deleted only if both limits are exceeded. If it exceeds `historyBytes`, neither matters.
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
}

/** The part of a store that reports the size of its history. */
export type HistorySizes = {
  /** Approximate size of the history on disk. */
  historyBytes(): Promise<number>
  /** What must be deleted so that the rest, uncompressed, fits into `bytesMax`. */
  surplus(bytesMax: number): Promise<HistoryCut>
}

/** Self-service revisions up to `upTo` are deleted, and all revisions up to `forgetUpTo`. 0: none. */
export type HistoryCut = { readonly upTo: number; readonly forgetUpTo: number }

/** Deletes nothing. */
export const NO_CUT: HistoryCut = { upTo: 0, forgetUpTo: 0 }

/** Revisions checked per call. The next call continues. */
const PAGE = 20_000

/** The current revision and time, and the limits. */
export type RetentionPoint = {
  readonly revision: number
  readonly nowMs: number
  readonly keep: Pick<Retention, 'historyRevisions' | 'historyMs'>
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

/** What must be deleted because the history takes too much space, whatever its age. Reads nothing while it is small enough. */
export async function findSurplus(sizes: HistorySizes, bytesMax: number): Promise<HistoryCut> {
  return (await sizes.historyBytes()) > bytesMax ? sizes.surplus(FILLED_SHARE * bytesMax) : NO_CUT
}

/**
 * The highest revision that may be deleted from a store because of its age. Checks one page of revisions per call, and reads nothing if
 * there is nothing to delete.
 */
export async function compactionPoint(ages: HistoryAges, at: RetentionPoint): Promise<number> {
  const upTo = at.revision - at.keep.historyRevisions
  if (upTo <= at.compactedRevision) return 0
  return compactedUpTo(await ages.oldestRevisions({ upTo, limit: PAGE }), at)
}
