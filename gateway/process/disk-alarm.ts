import { statfs } from 'node:fs/promises'
import type { Alarms } from '../../shared/alarms.ts'

const CHECK_MS = 1_000
/** The alarm is raised below this value, and cleared at twice this value. */
const FREE_BYTES_MIN = 1024 * 1024

/** Raises the alarm `disk` while the file system of a gateway's data directory is full. Returns a function that stops it. */
export function watchDisk(dataDir: string, alarms: Alarms): () => void {
  const check = async (): Promise<void> => {
    // A gateway that serves definitions from files may have no data directory.
    const found = await statfs(dataDir).catch(() => null)
    const freeBytes = found === null ? Infinity : found.bavail * found.bsize
    if (freeBytes >= 2 * FREE_BYTES_MIN) alarms.clear('disk')
    else if (freeBytes < FREE_BYTES_MIN) {
      const reason = `${dataDir} has ${freeBytes} bytes free: the config, cached responses and records cannot be saved`
      alarms.raise('disk', reason)
    }
    timer.refresh()
  }
  // `check` never rejects.
  const timer = setTimeout(() => void check(), CHECK_MS).unref()
  return () => clearTimeout(timer)
}
