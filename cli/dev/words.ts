import { existsSync, readFileSync } from 'node:fs'
import { delimiter, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Terminal } from '#shared/registry/command.ts'

/** Returns how a user in the current folder calls this command: with npx if that works, otherwise by name or path. */
export function commandPrefix({ cwd, env }: Pick<Terminal, 'cwd' | 'env'>): string {
  if (isCheckout(cwd) || existsSync(join(cwd, 'node_modules', '.bin', 'raftway'))) {
    return 'npx raftway'
  }
  const folders = (env['PATH'] ?? '').split(delimiter)
  if (folders.some((folder) => folder !== '' && existsSync(join(folder, 'raftway'))))
    return 'raftway'
  return shellWords([process.execPath, launcher()])
}

/** Joins words for a POSIX shell, quoted where necessary. */
export function shellWords(words: readonly string[]): string {
  return words
    .map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`))
    .join(' ')
}

/** Formats a path for a user in `cwd`: relative if it is below, otherwise absolute. */
export function pathFrom(cwd: string, path: string): string {
  const near = relative(cwd, path)
  if (near === '') return '.'
  return near.startsWith('..') ? path : near
}

function isCheckout(folder: string): boolean {
  try {
    const manifest: unknown = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
    return (manifest as { name?: unknown }).name === 'raftway'
  } catch {
    return false
  }
}

/** Returns the path of bin/raftway.js. */
function launcher(): string {
  return fileURLToPath(new URL('bin/raftway.js', packageRoot()))
}

/** Returns the folder of this package with a trailing slash. The bundle in `dist/raftway` is as deep as this file. */
export function packageRoot(): URL {
  return new URL('../../', import.meta.url)
}
