import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { hasCode } from '#shared/process/files.ts'

/** Makes a file durable if it exists. */
export type SyncFile = (path: string) => Promise<void>

/**
 * Syncs the write-ahead logs of a LevelDB. Must run before each synchronous write. LevelDB syncs only the log file that
 * a synchronous write goes to. That write may start a new log file, when the old one is full or during a compaction.
 * Then the end of the old file is left to the operating system. After a power failure, the synchronous write could
 * exist without earlier asynchronous ones, and the state would have a gap. A deleted log was written to tables, which
 * LevelDB syncs before it deletes the log.
 */
export async function syncWriteAheadLogs(directory: string, syncFile: SyncFile): Promise<void> {
  for (const name of await readdir(directory)) {
    if (/^[0-9]+\.log$/.test(name)) await syncFile(join(directory, name))
  }
}

/** Syncs the data and size of a file. Does nothing if the file does not exist. */
export async function syncIfThere(path: string): Promise<void> {
  try {
    const file = await open(path, 'r+')
    try {
      await file.datasync()
    } finally {
      await file.close()
    }
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return
    throw error
  }
}
