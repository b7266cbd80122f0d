// Which files the program is built from, and whether they have changed.
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

/** The folders of the program. The lockfile covers the libraries. */
export const PROGRAM_SOURCES = [
  'bin',
  'cli',
  'control-plane',
  'extensions',
  'gateway',
  'plugins',
  'sdk',
  'shared',
  'package-lock.json',
]

/** Whether a path from the root of the checkout is a test, a benchmark, or one of their helpers or folders. */
export function isTestFile(path: string): boolean {
  return /(^|[\\/])(test|bench)([\\/]|$)|\.test\.ts$/.test(path)
}

/** Hashes these files and folders of the checkout at `root`. Tests, pages, generated files and the hidden files of editors do not count. */
export function hashSources(root: string, paths: readonly string[]): string {
  const hash = createHash('sha256')
  const add = (path: string): void => {
    if (isTestFile(path) || /\/\.|\/(generated|node_modules)$|\.md$/.test(path)) return
    const file = join(root, path)
    const stats = statSync(file, { throwIfNoEntry: false })
    if (stats?.isFile()) hash.update(`${path}\0`).update(readFileSync(file))
    if (stats?.isDirectory()) for (const name of readdirSync(file).sort()) add(`${path}/${name}`)
  }
  paths.forEach(add)
  return hash.digest('hex').slice(0, 16)
}
