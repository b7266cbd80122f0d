import { existsSync } from 'node:fs'
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { CommandFailure } from '../command/failures.ts'
import { makeDirectory } from '#shared/process/own-directory.ts'
import { asObject } from '#shared/text/json.ts'
import { isGatewayRunning } from '../start/reload-socket.ts'
import { checkFolder } from '../command/local-paths.ts'

/** The stored plan. It also marks a folder as created by `raftway dev`. */
export const PLAN_FILE = 'raftway-dev.json'
/** An empty database. Node has no file locks, but LevelDB does, and the system releases them when a process dies. */
const LOCK = 'dev.lock'

/** Creates the data directory of `raftway dev`, and locks it until the result is disposed of. Throws a failure if it is in use (exit 4). */
export async function lockDataDirectory(dataDir: string): Promise<AsyncDisposable> {
  await checkFolder(dataDir)
  await makeDirectory(dataDir)
  const lock = await tryLock(join(dataDir, LOCK))
  if (lock === null) throw inUse(`another "raftway dev" is running in ${dataDir}`)
  return lock
}

async function listData(dataDir: string): Promise<string[]> {
  const names = await readdir(dataDir).catch((): string[] => [])
  return names.filter((name) => name !== LOCK)
}

/** Throws a failure unless the folder is empty, or was created by `raftway dev` (exit 1). */
export async function checkOwnership(dataDir: string): Promise<void> {
  const names = await listData(dataDir)
  // `raftway sidecar` may have run first.
  if (names.every((name) => name.startsWith('sidecar-')) || names.includes(PLAN_FILE)) return
  const reason = `${dataDir} was not created by "raftway dev": it has no ${PLAN_FILE}; delete it yourself`
  throw new CommandFailure(EXIT.error, reason)
}

/** Deletes the data of earlier runs from a locked folder. Throws a failure, and deletes nothing, if a node or gateway uses it (exit 4). */
export async function deleteData(dataDir: string): Promise<void> {
  const names = (await listData(dataDir)).filter((name) => name !== PLAN_FILE)
  // A node or gateway that was started by hand outlives `raftway dev`.
  for (const folder of names.map((name) => join(dataDir, name))) {
    if (await isGatewayRunning(folder)) throw inUse(`a gateway is running in ${folder}`)
    if (!existsSync(join(folder, 'db'))) continue
    // A damaged database is a reason to reset, not an obstacle.
    const database = await tryLock(join(folder, 'db')).catch(() => undefined)
    if (database === null) throw inUse(`a node is running in ${folder}`)
    await database?.close()
  }
  // The plan goes last, so that an interrupted reset can be repeated.
  for (const name of [...names, PLAN_FILE])
    await rm(join(dataDir, name), { recursive: true, force: true })
}

/** Opens a database. Returns null if another process has it open. */
async function tryLock(path: string): Promise<Level | null> {
  const database = new Level(path)
  try {
    await database.open()
    return database
  } catch (error) {
    if (error instanceof Error && asObject(error.cause)['code'] === 'LEVEL_LOCKED') return null
    throw error
  }
}

function inUse(reason: string): CommandFailure {
  const remedy = 'stop it first, or start a separate cluster with --data-dir DIR --ports auto'
  return new CommandFailure(EXIT.conflict, `${reason}; ${remedy}`)
}
