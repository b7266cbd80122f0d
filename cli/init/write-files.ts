import { lstatSync } from 'node:fs'
import { mkdir, open, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { CommandFailure } from '../command/failures.ts'
import { describeFileError } from '#shared/base/errors.ts'
import { checkPaths } from '../command/local-paths.ts'

/**
 * Creates files and their folders: all of them, or none. `files` maps paths below `directory` to their contents. Throws CommandFailure
 * if a file exists already, or cannot be written.
 */
export async function writeNewFiles(
  directory: string,
  files: Readonly<Record<string, string>>,
): Promise<void> {
  const texts = new Map(
    Object.entries(files).map(([path, text]) => [resolve(directory, path), text]),
  )
  checkPaths([...texts.keys()].map(dirname))
  const created: string[] = []
  try {
    const existing = [...texts.keys()].filter((path) => lstatSync(path, { throwIfNoEntry: false }))
    if (existing.length > 0) {
      const message = `nothing was written, because these files exist: ${existing.join(', ')}. Move them, or choose another directory`
      throw new CommandFailure(EXIT.conflict, message)
    }
    for (const [path, text] of texts) {
      const folder = await mkdir(dirname(path), { recursive: true })
      if (folder !== undefined) created.push(folder)
      // Fails if another process has created the file since the check.
      await using file = await open(path, 'wx')
      created.push(path)
      await file.writeFile(text)
    }
  } catch (error) {
    if (error instanceof CommandFailure) throw error
    for (const path of created.toReversed()) await rm(path, { recursive: true, force: true })
    const message = `cannot write to ${directory}: ${describeFileError(error)}; nothing was changed`
    throw new CommandFailure(EXIT.error, message, error)
  }
}
