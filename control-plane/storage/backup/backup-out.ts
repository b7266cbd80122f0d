import { VERSION } from '#shared/base/version.ts'
import type { OutgoingBackup } from '../../ports.ts'
import { encodeBackup } from './backup-format.ts'
import type { OpenedSnapshot } from '../snapshots/snapshot-out.ts'

/** The origin and time of a backup. */
export type BackupOrigin = {
  readonly clusterId: string
  readonly node: string
  /** Milliseconds since 1970. */
  readonly nowMs: number
}

/** Creates a backup from a snapshot, and closes the snapshot. */
export async function asBackup(
  snapshot: OpenedSnapshot,
  { clusterId, node, nowMs }: BackupOrigin,
): Promise<OutgoingBackup> {
  try {
    const { revision, hash, appliedIndex, appliedTerm, compactedRevision } = snapshot.mark
    const header = {
      clusterId,
      node,
      revision,
      hash,
      index: appliedIndex,
      term: appliedTerm,
      compactedRevision,
      createdAt: new Date(nowMs).toISOString(),
      version: VERSION,
      definitions: await snapshot.definitionsByKind(),
    }
    return {
      clusterId,
      revision,
      pieces: () => encodeBackup(header, snapshot.chunks()),
      close: () => snapshot.close(),
    }
  } catch (error) {
    await snapshot.close()
    throw error
  }
}
