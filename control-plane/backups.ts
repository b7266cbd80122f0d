import type { Logger } from '../shared/logger.ts'
import type { ControlPlane } from './ports.ts'
import { backupBucket } from './storage/backup/kept/backup-bucket.ts'
import { backupFolder } from './storage/backup/kept/backup-folder.ts'
import { BackupSchedule } from './storage/backup/kept/backup-schedule.ts'
import { isS3Address } from './storage/backup/s3-address.ts'
import type { DiskSpace } from './storage/disk-space.ts'
import { SYSTEM_CLOCK } from './system-clock.ts'

/** Starts scheduled backups. Returns null without `backupTo`. */
export function beginBackups({
  options,
  space,
  plane,
  logger,
}: {
  readonly options: {
    readonly dataDir: string
    readonly backupTo: string | null
    readonly backupEveryMs: number
    readonly backupKeep: number
  }
  readonly space: DiskSpace
  readonly plane: ControlPlane
  readonly logger: Logger
}): BackupSchedule | null {
  const { backupTo, backupEveryMs: everyMs, backupKeep: keep, dataDir } = options
  if (backupTo === null) return null
  const place = isS3Address(backupTo)
    ? backupBucket(backupTo)
    : backupFolder(backupTo, { dataDir, space })
  return new BackupSchedule({ plane, place, everyMs, keep, clock: SYSTEM_CLOCK, logger })
}
