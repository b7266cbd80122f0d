import { statSync } from 'node:fs'
import { dirname } from 'node:path'
import { allowedPath } from '../process/allowed-path.ts'
import { UnreadableInput } from './read-files.ts'

/**
 * The files that an input may name, directly or by a symbolic link. The input may come from a pull request, and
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
