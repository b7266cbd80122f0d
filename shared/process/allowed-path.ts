import { realpathSync } from 'node:fs'
import { isAbsolute, relative, resolve, sep } from 'node:path'

/**
 * Resolves a path from untrusted input, including `..` and symbolic links. Returns null unless it is below one of the folders and
 * outside `.git`, where pipelines keep their tokens. A missing file is checked by its name, so that the result does not reveal which
 * files exist elsewhere.
 */
export function allowedPath(path: string, folders: readonly string[]): string | null {
  const real = resolveRealPath(path)
  const isAllowed = folders.some((folder) => {
    const root = real === null ? resolve(folder) : resolveRealPath(folder)
    if (root === null) return false
    const rest = relative(root, real ?? resolve(path))
    const steps = rest.split(sep)
    return steps[0] !== '..' && !isAbsolute(rest) && !steps.includes('.git')
  })
  return isAllowed ? (real ?? resolve(path)) : null
}

/** `..` is resolved first, as in the fallback for missing files. Otherwise `missing/../link` would skip the check. */
function resolveRealPath(path: string): string | null {
  try {
    return realpathSync.native(resolve(path))
  } catch {
    return null
  }
}
