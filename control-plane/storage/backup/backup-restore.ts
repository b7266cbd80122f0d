import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { createReadStream } from 'node:fs'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { ifExists, syncDirectory } from '#shared/process/files.ts'
import { makeOwnDirectory } from '#shared/process/own-directory.ts'
import type { NodeStore } from '../node-store.ts'
import { openStoreIn } from '../open-store.ts'
import { BackupCheck, type BackupContents } from './backup-contents.ts'
import { BackupDecoder } from './backup-format.ts'
import { votersOnly, type RefoundPlan } from './refounding.ts'
import { isS3Address, readS3Address } from './s3-address.ts'
import { openS3 } from './s3-client.ts'

/** Directory for an unfinished restore. */
const PARTIAL = 'restore.partial'

/**
 * Reads and verifies a whole backup. Rejects with BACKUP_DAMAGED and the position, or with the system's error if the
 * file cannot be read.
 */
export async function inspectBackup(file: string): Promise<BackupContents> {
  const check = new BackupCheck()
  for await (const piece of readBackup(file)) check.push(piece)
  return check.finish()
}

/**
 * Creates a new data directory from a backup, as the start of a new cluster. Reads the backup twice, so that a damaged
 * one is rejected before anything is created. The directory is moved into place only when it is complete and durable.
 * Rejects with BACKUP_DAMAGED, DATA_DIRECTORY_NOT_EMPTY, or INVALID_REQUEST if the revision would decrease.
 */
export async function restoreBackup(options: {
  readonly file: string
  readonly dataDir: string
  /** Returns the new cluster for the contents of the backup. */
  readonly refound: (contents: BackupContents) => RefoundPlan
  readonly logger: Logger
}): Promise<{
  readonly contents: BackupContents
  readonly refounding: RefoundPlan
  readonly aborted: readonly string[]
}> {
  const { file, logger } = options
  const dataDir = resolve(options.dataDir)
  await assertEmpty(dataDir)
  const contents = await inspectBackup(file)
  const refounding = options.refound(contents)
  assertForward(contents.header.revision, refounding.revision)
  await makeOwnDirectory(dataDir, logger)
  const partial = join(dataDir, PARTIAL)
  await mkdir(partial)
  const store = await openStoreIn(partial, logger)
  let aborted: readonly string[]
  try {
    aborted = await fill(store, file, refounding)
  } finally {
    await store.close()
  }
  await rename(join(partial, 'db'), join(dataDir, 'db'))
  for (const folder of [dataDir, dirname(dataDir)]) await syncDirectory(folder)
  await rm(partial, { recursive: true })
  return { contents, refounding, aborted }
}

/**
 * Loads the backup into the store. Checksums of the file and of the state
 * detect missing data. Returns the ids of the aborted rollouts.
 */
async function fill(
  store: NodeStore,
  file: string,
  refounding: RefoundPlan,
): Promise<readonly string[]> {
  const backup = new BackupDecoder()
  let incoming: Awaited<ReturnType<NodeStore['receiveState']>> | null = null
  for await (const piece of readBackup(file)) {
    const chunks = backup.push(piece)
    if (backup.header === null) continue
    const { index, term } = backup.header
    incoming ??= await store.receiveState({ index, term, confState: votersOnly([]) })
    for (const chunk of chunks) await incoming.write(chunk)
  }
  backup.finish()
  if (incoming === null) throw new RaftwayError('BACKUP_DAMAGED', 'the backup is empty')
  await incoming.finish()
  return store.foundFrom(incoming, refounding)
}

/** Revisions must increase: clients of the old cluster must not mistake new revisions for ones that they have seen. */
export function assertForward(from: number, to: number): void {
  if (to > from && Number.isSafeInteger(to)) return
  const detail = `the new cluster must begin above revision ${from}, not at ${to}`
  throw new RaftwayError('INVALID_REQUEST', detail)
}

/** Removes the remains of an interrupted restore. */
async function assertEmpty(dataDir: string): Promise<void> {
  const names: readonly string[] = (await ifExists(readdir(dataDir))) ?? []
  if (names.includes(PARTIAL)) await rm(join(dataDir, PARTIAL), { recursive: true })
  const others = names.filter((name) => name !== PARTIAL)
  if (others.length === 0) return
  const detail = `${dataDir} contains ${others.slice(0, 3).join(', ')}: a restore needs an empty directory`
  throw new RaftwayError('DATA_DIRECTORY_NOT_EMPTY', detail)
}

const READ_BYTES = 256 * 1024

/** Reads the bytes of a backup: a file, or an object such as `s3://bucket/raftway-….backup`. */
async function* readBackup(from: string): AsyncGenerator<Uint8Array> {
  if (!isS3Address(from)) {
    // A stream without an encoding yields buffers.
    yield* createReadStream(from, { highWaterMark: READ_BYTES }) as AsyncIterable<Buffer>
    return
  }
  const address = readS3Address(from)
  const { s3, client } = await openS3(address)
  const object = { Bucket: address.bucket, Key: address.key }
  const { Body } = await client.send(new s3.GetObjectCommand(object))
  if (Body === undefined) throw new RaftwayError('BACKUP_DAMAGED', `${from} is empty`)
  yield* Body as unknown as AsyncIterable<Uint8Array> // In Node.js, it is a stream of buffers.
}
