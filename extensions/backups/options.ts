import { isS3Address, parseS3Address } from '#control-plane/storage/backup/s3-address.ts'
import { mustBe, type OptionTable } from '#shared/process/options.ts'

const BACKUP_DESTINATION =
  'a folder or s3://BUCKET/PREFIX, with ?path-style=true if the server needs it. ' +
  'The name of a bucket has 3 to 63 lower-case letters, digits, "-" and "."'

/** The options that scheduled backups add to `raftway server start`. */
export const BACKUP_OPTIONS = {
  to: {
    flag: 'backup-to',
    type: 'text',
    parse: mustBe(BACKUP_DESTINATION, (to) => !isS3Address(to) || parseS3Address(to) !== null),
    description:
      'create scheduled backups: each node into this folder, or the leader to s3://BUCKET/PREFIX',
  },
  everyMs: {
    flag: 'backup-every',
    needs: 'backup-to',
    type: 'duration',
    default: '1h',
    min: '1s',
    max: '7d',
    description: 'time between two backups',
  },
  keep: {
    flag: 'backup-keep',
    needs: 'backup-to',
    type: 'integer',
    default: 48,
    min: 1,
    max: 10_000,
    description: 'how many backups to keep',
  },
} as const satisfies OptionTable

declare module '#control-plane/options.ts' {
  interface NodeOptionTables {
    backups: typeof BACKUP_OPTIONS
  }
}
