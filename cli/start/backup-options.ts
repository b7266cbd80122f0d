import type { ServerOptions } from '../../control-plane/options.ts'
import { BACKUPS_KEPT_DEFAULT } from '../../shared/limits.ts'
import type { ArgumentsOf, OptionSpecs } from '../command.ts'
import { UsageError } from '../failures.ts'
import { readDuration } from './option-values.ts'

/** Options for the backups that nodes make by themselves. */
export const BACKUP_OPTIONS = {
  'backup-to': {
    type: 'string',
    describe:
      'make backups regularly: each node into this folder, or the leader to s3://BUCKET/PREFIX',
  },
  'backup-every': { type: 'string', describe: 'time between two backups; default 1h' },
  'backup-keep': {
    type: 'number',
    describe: `how many backups to keep; default ${BACKUPS_KEPT_DEFAULT}`,
  },
} as const satisfies OptionSpecs

/** Reads the options. Throws UsageError for those that have no effect. */
export function readBackupOptions(
  args: ArgumentsOf<typeof BACKUP_OPTIONS>,
): Pick<ServerOptions, 'backupTo' | 'backupEveryMs' | 'backupKeep'> {
  const { 'backup-to': backupTo, 'backup-every': every, 'backup-keep': backupKeep } = args
  if (backupTo === undefined && (every !== undefined || backupKeep !== undefined)) {
    throw new UsageError('--backup-every and --backup-keep need --backup-to, which says where')
  }
  return {
    backupTo: backupTo ?? null,
    backupEveryMs: every === undefined ? undefined : readDuration('--backup-every', every),
    backupKeep,
  }
}
