import { lstatSync, realpathSync } from 'node:fs'
import { dirname, isAbsolute, join, parse, sep } from 'node:path'
import { allowedPath } from '../process/allowed-path.ts'
import { UnreadableInput } from './read-files.ts'

/**
 * Throws UnreadableInput if a path passes through a symbolic link in the working directory that leads out of it, or to nothing. The
 * working directory may be the checkout of a pull request, so a link there must not choose what a command reads or overwrites. Links
 * elsewhere are the user's own. The path need not exist. `allowFiles` is the value of `--allow-files`.
 */
export function refuseLinkOut(path: string, allowFiles = ''): void {
  const root = findRealPath('.')
  // Every link stays below the root of the file system.
  if (root === null || root === dirname(root)) return
  const folders = [root, ...allowFiles.split(',').flatMap((folder) => folder.trim() || [])]
  let real = isAbsolute(path) ? parse(path).root : root
  // One step at a time, as the system resolves it: `link/..` is the parent of the link's target.
  for (const step of path.split(sep)) {
    const next = join(real, step)
    const target = isLink(next) ? findRealPath(next) : next
    const isChecked = target !== next && next.startsWith(root + sep)
    if (isChecked && (target === null || allowedPath(target, folders) === null)) {
      throw new UnreadableInput(
        `${next} is a symbolic link that leads out of the working directory, or to nothing: specify its target instead, or, for an input, add --allow-files FOLDER`,
      )
    }
    real = target ?? next
  }
}

function isLink(path: string): boolean {
  try {
    return lstatSync(path).isSymbolicLink()
  } catch {
    return false
  }
}

function findRealPath(path: string): string | null {
  try {
    return realpathSync.native(path)
  } catch {
    return null
  }
}
