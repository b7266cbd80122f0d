import { open, rename, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'

/** Only the owner may read and write it. */
const OWNER_ONLY = 0o600

/** Replaces a file atomically and durably: after a crash it has the old or the new text. Only the owner can read it. */
export async function replaceFile(path: string, text: string): Promise<void> {
  const temporary = `${path}.new`
  await writeFile(temporary, text, { mode: OWNER_ONLY, flush: true })
  await rename(temporary, path)
  await syncDirectory(dirname(path))
}

/** Makes the names in a directory durable. Call it after creating or renaming files. */
export async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r')
  try {
    await directory.sync()
  } finally {
    await directory.close()
  }
}

/** Whether this is a system error with this code, such as ENOENT. */
export function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code
}

/** Resolves with null if a file operation fails because the file does not exist. */
export function ifExists<T>(operation: Promise<T>): Promise<T | null> {
  return operation.catch((error: unknown) => {
    if (hasCode(error, 'ENOENT')) return null
    throw error
  })
}
