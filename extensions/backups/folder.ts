import { mkdir, readdir, rm, stat } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import type { FreeSpace } from '#control-plane/ports.ts'
import { assertRoom } from '#control-plane/storage/disk-space.ts'
import { BackupCheck } from '#control-plane/storage/backup/backup-contents.ts'
import { saveBackup } from '#control-plane/storage/backup/save-backup.ts'
import type { BackupDestination } from './destination.ts'

/**
 * Backups in a folder. Creates it if necessary, readable by its owner only. A folder on the disk of the node's data never uses the
 * space that the node reserves there.
 */
export function backupFolder(
  path: string,
  node: { readonly dataDir: string; readonly space: FreeSpace },
): BackupDestination {
  const folder = resolve(path)
  return {
    name: folder,
    isOfCluster: false,
    async names() {
      await mkdir(folder, { recursive: true, mode: 0o700 })
      return readdir(folder)
    },
    async save(name, pieces) {
      const [own, data] = await Promise.all([stat(folder), stat(node.dataDir)])
      const bounded = own.dev === data.dev ? whileRoom(pieces, node.space) : pieces
      return saveBackup(join(folder, name), bounded, new BackupCheck())
    },
    remove: (name) => rm(join(folder, name), { force: true }),
  }
}

/** Throws STORAGE_FULL as soon as the disk has less than its reserve. */
async function* whileRoom(
  pieces: AsyncIterable<Uint8Array>,
  space: FreeSpace,
): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) {
    assertRoom(space)
    yield piece
  }
}
