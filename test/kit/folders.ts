import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const folders: string[] = []

process.once('exit', removeTemporaryFolders)

/**
 * Creates an empty folder that only this user can open, and returns its path. It is deleted after the last hook of the test file.
 * Outside of tests, it is deleted when the process exits.
 */
export function temporaryFolder(parent = tmpdir()): string {
  const folder = mkdtempSync(join(parent, 'raftway-'))
  folders.push(folder)
  return folder
}

/** Deletes every folder that `temporaryFolder` has created in this process. `test/setup.ts` calls it. */
export function removeTemporaryFolders(): void {
  for (const folder of folders.splice(0))
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 })
}
