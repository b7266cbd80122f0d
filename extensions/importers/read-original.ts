import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { basename, dirname, relative, resolve, sep } from 'node:path'
import {
  INPUT_BYTES_MAX,
  findFiles,
  readText,
  UnreadableInput,
} from '../../shared/documents/read-files.ts'
import { describeError } from '../../shared/errors.ts'
import { AllowedFiles } from '../../cli/documents/allowed-files.ts'
import { UsageError } from '../../shared/command/failures.ts'
import type { ImportInput } from './source.ts'
import { fetchBounded } from './with-documents.ts'

/**
 * Reads the files at a path or URL. `names` selects the files in a folder. `onDenied` receives the reason why a referenced file is not
 * read. Throws UsageError.
 */
export async function readOriginal(
  path: string,
  names: RegExp,
  {
    allowFiles,
    onDenied,
  }: {
    readonly allowFiles: string | undefined
    readonly onDenied: (reason: string) => void
  },
): Promise<Pick<ImportInput, 'files' | 'isFolder' | 'read' | 'find' | 'hasFolder'>> {
  if (/^https?:\/\//.test(path)) {
    const text = await fetchBounded(path).catch((error: unknown) => {
      throw new UsageError(`cannot read ${path}: ${String(error)}`)
    })
    return { files: [{ name: path, text }], read: () => undefined }
  }
  try {
    const isFolder = await stat(path).then(
      (found) => found.isDirectory(),
      () => false,
    )
    const folder = isFolder ? path : dirname(path)
    const allowed = new AllowedFiles([path], allowFiles)
    const isAllowed = (name: string): boolean => {
      const file = resolve(folder, name)
      try {
        allowed.check(file)
        return true
      } catch (error) {
        // Importers try several places for one file.
        if (existsSync(file)) onDenied(describeError(error))
        return false
      }
    }
    const files = []
    for (const file of await findFiles(path, names)) {
      if (isFolder) allowed.check(file)
      const { text } = await readText(file)
      const name = isFolder ? relative(folder, file).split(sep).join('/') : basename(file)
      files.push({ name, text })
    }
    if (files.length === 0) throw new UsageError(`${path} contains no file to import`)
    return {
      files,
      isFolder,
      read: (name) => (isAllowed(name) ? readBeside(folder, name) : undefined),
      find: (pattern) => globSync(pattern, { cwd: folder }).toSorted(),
      // The folder of the same name on this machine may belong to another installation.
      hasFolder: (name) => existsSync(resolve(folder, name)) && isAllowed(name),
    }
  } catch (error) {
    throw error instanceof UnreadableInput ? new UsageError(error.message) : error
  }
}

function readBeside(folder: string, name: string): string | undefined {
  const path = resolve(folder, name)
  try {
    const found = statSync(path)
    return found.isFile() && found.size <= INPUT_BYTES_MAX ? readFileSync(path, 'utf8') : undefined
  } catch {
    return undefined
  }
}
