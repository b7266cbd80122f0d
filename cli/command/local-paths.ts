import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { refuseLinkOut } from '#shared/documents/linked-paths.ts'
import { asUsageError } from './failures.ts'

/** Checks the paths that a command is about to read or write: see `refuseLinkOut`. Throws UsageError. */
export function checkPaths(paths: readonly string[], allowFiles?: string): void {
  try {
    for (const path of paths) refuseLinkOut(path, allowFiles)
  } catch (error) {
    asUsageError(error)
  }
}

/** Like `checkPaths`, for a data directory and all links in it. A repository may contain one, with links in place of its files. */
export async function checkFolder(path: string): Promise<void> {
  checkPaths([path])
  const entries = await readdir(path, { recursive: true, withFileTypes: true }).catch(() => [])
  const links = entries.filter((entry) => entry.isSymbolicLink())
  checkPaths(links.map(({ parentPath, name }) => join(parentPath, name)))
}
