import type { Issue } from '../../../shared/errors.ts'
import { RECORDS_DISK_MIB_DEFAULT } from '../../../shared/limits.ts'

const RECORDS_DISK_MIB_MAX = 1_048_576
const MIB = 1_048_576

/** Returns the disk space for records that are not delivered. Problems are added to `issues`. */
export function readRecordsDisk(diskMib: number | undefined, issues: Issue[]): number {
  const mib = diskMib ?? RECORDS_DISK_MIB_DEFAULT
  if (!Number.isInteger(mib) || mib < 0 || mib > RECORDS_DISK_MIB_MAX) {
    const message = `must be 0 to ${RECORDS_DISK_MIB_MAX} (RECORDS_DISK_MIB_MAX): ${mib}`
    issues.push({ path: 'recordsDiskMib', message })
  }
  return mib * MIB
}
