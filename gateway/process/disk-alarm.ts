import { statfs } from 'node:fs/promises'
import type { Alarms } from '#shared/base/alarms.ts'

/** The alarm is raised below this value, and cleared at twice this value. */
const FREE_BYTES_MIN = 1024 * 1024

/** Raises the alarm `disk` while the file system of a gateway's data directory is full. Never rejects. */
export async function checkDisk(dataDir: string, alarms: Alarms): Promise<void> {
  // A gateway that serves definitions from files may have no data directory.
  const found = await statfs(dataDir).catch(() => null)
  const freeBytes = found === null ? Infinity : found.bavail * found.bsize
  if (freeBytes >= 2 * FREE_BYTES_MIN) alarms.clear('disk')
  else if (freeBytes < FREE_BYTES_MIN) {
    const reason = `${dataDir} has ${freeBytes} bytes free: the config, cached responses and records cannot be saved`
    alarms.raise('disk', reason)
  }
}
