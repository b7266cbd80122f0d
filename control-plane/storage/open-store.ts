import { randomBytes } from 'node:crypto'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { Logger } from '#shared/base/logger.ts'
import type { FreeSpace } from '../ports.ts'
import { LevelDisk } from './level-disk.ts'
import { NodeStore, type StoreOptions } from './node-store.ts'
import { DEFAULT_RETENTION, type Retention } from './history/retention.ts'
import { SegmentDirectory } from './log/segment-files.ts'

/** Unlike the system clock, these timers keep the process alive until everything applied is written. */
const CLOCK: StoreOptions['clock'] = {
  defer: (action) => void setImmediate(action),
  after(ms, action) {
    const timer = setTimeout(action, ms)
    return () => clearTimeout(timer)
  },
}

/** Inside the database's directory, so that both are moved together. LevelDB uses other file names. */
const LOG_DIRECTORY = 'raft-log'

/**
 * Opens the store of a data directory: a database and a log in `<data-dir>/db`. Creates them if necessary. Rejects with
 * DATA_DIRECTORY_IN_USE, and with the errors of `NodeStore.open`.
 */
export async function openStoreIn(
  dataDir: string,
  logger: Logger,
  space?: Pick<FreeSpace, 'level'>,
  retention?: Partial<Retention>,
): Promise<NodeStore> {
  const path = join(dataDir, 'db')
  await mkdir(path, { recursive: true })
  return NodeStore.open(await LevelDisk.open(path), {
    files: new SegmentDirectory(join(path, LOG_DIRECTORY)),
    space,
    logger,
    clock: CLOCK,
    retention: { ...DEFAULT_RETENTION, ...retention },
    // 48 random bits, so that two nodes of a cluster never get the same id.
    makeNodeId: () => Math.max(1, randomBytes(6).readUIntBE(0, 6)),
  })
}
