import { chmod, lstat, mkdir, readdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { describeError } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'

/** Permissions of group and others. */
const OTHERS = 0o077

/**
 * Creates the directory of a node or gateway, accessible only to its own user, because it holds secrets.
 *
 * If others can enter an existing directory, all modes in it are corrected. The directory itself comes last, so that an
 * interrupted correction is repeated. If that fails, a warning is logged. The umask of the process protects files
 * written later.
 */
export async function makeOwnDirectory(path: string, logger: Logger): Promise<void> {
  await makeDirectory(path, 0o700)
  if (!(await isOpen(path))) return
  try {
    await closeAll(path)
    if (!(await isOpen(path))) {
      logger.warn(
        { path },
        'other users could access this directory: it and its files are now private',
      )
      return
    }
    complain(path, 'its file system does not support permissions', logger)
  } catch (error) {
    complain(path, describeError(error), logger)
  }
}

/**
 * Creates a directory and its missing parents. Does nothing if it exists. Throws the system's error.
 *
 * Node's recursive `mkdir` does not terminate on every file system (Node 26.10). This function tries each directory once.
 */
export async function makeDirectory(path: string, mode?: number): Promise<void> {
  if (await isDirectory(path)) return
  const parent = dirname(path)
  if (parent !== path) await makeDirectory(parent, mode)
  try {
    await mkdir(path, { mode })
  } catch (error) {
    // Another process may have created it in between.
    if (!(await isDirectory(path))) throw error
  }
}

async function isDirectory(path: string): Promise<boolean> {
  return (await stat(path).catch(() => null))?.isDirectory() ?? false
}

function complain(path: string, reason: string, logger: Logger): void {
  const cure =
    'use a data directory that belongs to the user of this process, such as one inside it'
  logger.warn(
    { path, reason, cure },
    'OTHER USERS can access this directory, which contains secrets',
  )
}

async function isOpen(path: string): Promise<boolean> {
  return ((await lstat(path)).mode & OTHERS) !== 0
}

/** Skips symbolic links, because their targets are elsewhere. */
async function closeAll(directory: string): Promise<void> {
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name)
    if (entry.isDirectory()) await closeAll(path)
    else if (entry.isFile() && (await isOpen(path))) await chmod(path, 0o600)
  }
  if (await isOpen(directory)) await chmod(directory, 0o700)
}
