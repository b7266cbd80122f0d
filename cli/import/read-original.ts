import { globSync, readFileSync, statSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { basename, dirname, relative, resolve, sep } from 'node:path'
import { findFiles, readText, UnreadableInput } from '../../shared/documents/read-files.ts'
import { INPUT_BYTES_MAX } from '../../shared/limits/limits.ts'
import { UsageError } from '../failures.ts'
import type { ImportInput } from './source.ts'
import { fetchBounded } from './with-documents.ts'

/** Reads the files that a path or URL stands for. `names` are those that count in a folder. Throws UsageError. */
export async function readOriginal(
  path: string,
  names: RegExp,
): Promise<Pick<ImportInput, 'files' | 'isFolder' | 'read' | 'find'>> {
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
    const files = []
    for (const file of await findFiles(path, names)) {
      const { text } = await readText(file)
      const name = isFolder ? relative(folder, file).split(sep).join('/') : basename(file)
      files.push({ name, text })
    }
    if (files.length === 0) throw new UsageError(`${path} holds no file to import`)
    return {
      files,
      isFolder,
      read: (name) => readBeside(folder, name),
      find: (pattern) => globSync(pattern, { cwd: folder }).toSorted(),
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
