import { open, rename, rm } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { syncDirectory } from '#shared/process/files.ts'
import type { BackupCheck, BackupContents } from './backup-contents.ts'

/**
 * Writes a stream to a file and verifies it while writing. It writes a temporary file, syncs it and renames it, so `path` never holds
 * half a backup. Throws errors of the check and of the system, after deleting the temporary file.
 */
export async function saveBackup(
  path: string,
  pieces: AsyncIterable<Uint8Array>,
  check: BackupCheck,
): Promise<BackupContents> {
  const target = resolve(path)
  const temporary = partialPath(target)
  const file = await open(temporary, 'wx', 0o600)
  try {
    let contents: BackupContents
    try {
      for await (const piece of pieces) {
        check.push(piece)
        await file.writeFile(piece)
      }
      contents = check.finish()
      await file.sync()
    } finally {
      await file.close()
    }
    await rename(temporary, target)
    await syncDirectory(dirname(target))
    return contents
  } catch (error) {
    await rm(temporary, { force: true })
    throw error
  }
}

function partialPath(target: string): string {
  return join(dirname(target), `.${basename(target)}.${process.pid}.partial`)
}

/** The backup that an unfinished file would have become, or null for any other file. */
export function unfinishedBackup(name: string): string | null {
  return /^\.(.+)\.\d+\.partial$/.exec(name)?.[1] ?? null
}
