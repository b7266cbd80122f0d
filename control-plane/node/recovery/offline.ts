import { createHash, randomBytes } from 'node:crypto'
import { RaftwayError } from '#shared/base/errors.ts'
import { REVISION_BUMP } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import { loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { refoundAlone, type Survivor } from './recover.ts'
import type { NodeAddress, NodeId } from '../../ports.ts'
import type { BackupContents } from '../../storage/backup/backup-contents.ts'
import { assertForward, restoreBackup } from '../../storage/backup/backup-restore.ts'
import type { RefoundPlan } from '../../storage/backup/refounding.ts'
import { SYSTEM_CLOCK } from '../../base/system-clock.ts'

// Operations on data directories and backups while no node uses them.

export { BackupCheck, type BackupContents } from '../../storage/backup/backup-contents.ts'
export { inspectBackup } from '../../storage/backup/backup-restore.ts'
export { saveBackup } from '../../storage/backup/save-backup.ts'
export type { Survivor } from './recover.ts'

/** A member of a new cluster. */
export type Founder = { readonly name: string; readonly peer: string; readonly api: string }

/** The result of a restore or a recovery. */
export type RefoundResult = {
  readonly clusterId: string
  readonly nodeId: NodeId
  /** First revision of the new cluster. */
  readonly revision: number
  /** Ids of the rollouts that were running. */
  readonly abortedRollouts: readonly string[]
}

/** 128 random bits, so that cluster ids never collide. */
export function newClusterId(): string {
  return randomBytes(16).toString('hex')
}

/**
 * Creates the data directory of one founder of a new cluster from a backup. All founders must use the same file,
 * founders, cluster id and revision, so that their data is identical. Throws BACKUP_DAMAGED, DATA_DIRECTORY_NOT_EMPTY
 * or INVALID_REQUEST.
 */
export async function restore(options: {
  readonly file: string
  readonly dataDir: string
  /** The founder that this directory is for. */
  readonly name: string
  readonly founders: readonly Founder[]
  readonly clusterId: string
  /** First revision of the new cluster; null for REVISION_BUMP above the backup. */
  readonly revision: number | null
  readonly logger: Logger
}): Promise<{ readonly contents: BackupContents; readonly refounded: RefoundResult }> {
  const { file, dataDir, name, clusterId, revision, logger } = options
  const founders = options.founders
    .map((founder): NodeAddress => ({ id: founderId(clusterId, founder.name), ...founder }))
    .toSorted((a, b) => a.id - b.id)
  const self = founders.find((founder) => founder.name === name)
  if (self === undefined) throw new RaftwayError('INVALID_REQUEST', `${name} is not a founder`)
  const { contents, refounding, aborted } = await restoreBackup({
    file,
    dataDir,
    logger,
    refound: ({ header }): RefoundPlan => ({
      identity: { clusterId, nodeId: self.id },
      ancestor: { clusterId: header.clusterId, revision: header.revision },
      founders,
      revision: revision ?? header.revision + REVISION_BUMP,
      // The same on every founder.
      atMs: Date.parse(header.createdAt),
      author: 'raftway backup restore',
      message: `restored from revision ${header.revision} of cluster ${header.clusterId}`,
    }),
  })
  return { contents, refounded: refoundedBy(refounding, aborted) }
}

/**
 * Turns the node in a data directory, whose cluster has lost its majority, into a new cluster with one member.
 * `confirm` gets the current state; if it returns false, nothing changes. Throws NOT_FORMED, STORAGE_CORRUPT,
 * DATA_DIRECTORY_IN_USE or INVALID_REQUEST.
 */
export async function forceNewCluster(options: {
  readonly dataDir: string
  /** First revision of the new cluster; null for REVISION_BUMP above the log. */
  readonly revision: number | null
  readonly nowMs: number
  readonly logger: Logger
  readonly confirm: (survivor: Survivor) => Promise<boolean>
}): Promise<{ readonly survivor: Survivor; readonly refounded: RefoundResult | null }> {
  await loadSchemas()
  const { dataDir, logger, confirm, nowMs } = options
  const decide = async (survivor: Survivor): Promise<RefoundPlan | null> => {
    const revision = options.revision ?? survivor.revision + REVISION_BUMP
    assertForward(survivor.revision, revision)
    if (!(await confirm(survivor))) return null
    const { identity, self } = survivor
    return {
      identity: { clusterId: newClusterId(), nodeId: identity.nodeId },
      ancestor: { clusterId: identity.clusterId, revision: survivor.revision },
      founders: [self],
      revision,
      atMs: nowMs,
      author: 'raftway server recover',
      message: `recovered from revision ${survivor.revision} of cluster ${identity.clusterId}`,
    }
  }
  const { survivor, refounding, aborted } = await refoundAlone(
    dataDir,
    { logger, clock: SYSTEM_CLOCK },
    decide,
  )
  return { survivor, refounded: refounding === null ? null : refoundedBy(refounding, aborted) }
}

function refoundedBy(
  { identity, revision }: RefoundPlan,
  abortedRollouts: readonly string[],
): RefoundResult {
  return { ...identity, revision, abortedRollouts }
}

/** A 48-bit id, the same on every founder. */
function founderId(clusterId: string, name: string): NodeId {
  const digest = createHash('sha256').update(`${clusterId}/${name}`).digest()
  return Math.max(1, digest.readUIntBE(0, 6))
}
