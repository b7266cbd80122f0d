import { statSync } from 'node:fs'
import { dirname } from 'node:path'
import { UnreadableInput } from '#shared/documents/read-files.ts'
import { allowedPath } from '#shared/process/allowed-path.ts'
import type { OptionSpecs } from '#shared/command/command.ts'

/** For commands whose input can name files. */
export const ALLOW_FILES_OPTION = {
  'allow-files': {
    type: 'string',
    describe: 'folders whose files the input may reference, in addition to its own folder: DIR,…',
  },
} as const satisfies OptionSpecs

/**
 * The files that a command's input may name, directly or by a symbolic link. The input may come from a pull request, and
 * must not read the credentials of whoever runs the command.
 */
export class AllowedFiles {
  readonly #folders: readonly string[]

  /** A file in `paths` allows its folder, and `-` the working directory. `more` is the value of `--allow-files`. */
  constructor(paths: readonly string[], more = '') {
    const listed = more.split(',').map((folder) => folder.trim())
    this.#folders = [...paths.map(folderOf), ...listed.filter((folder) => folder !== '')]
  }

  /** Throws UnreadableInput for a file outside the folders. */
  check(path: string): void {
    if (allowedPath(path, this.#folders) !== null) return
    throw new UnreadableInput(
      `${path} is not inside ${this.#folders.join(' or ')}: move it there, or add --allow-files FOLDER`,
    )
  }
}

function folderOf(path: string): string {
  try {
    return statSync(path).isDirectory() ? path : dirname(path)
  } catch {
    return dirname(path)
  }
}
