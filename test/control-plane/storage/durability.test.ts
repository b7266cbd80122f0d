// Goal: data is synced before an acknowledgement depends on it, in one batch. Method: a real disk that records every
// write.
// @module-tag isolated
import { constants } from 'node:fs'
import { mkdir, readdir, readFile, readlink } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { Disk, WriteJob } from '#control-plane/storage/disk.ts'
import { LevelDisk } from '#control-plane/storage/level-disk.ts'
import { NodeStore } from '#control-plane/storage/node-store.ts'
import { DEFAULT_RETENTION } from '#control-plane/storage/history/retention.ts'
import { SegmentDirectory, type SegmentFile } from '#control-plane/storage/log/segment-files.ts'
import { SYSTEM_CLOCK } from '#control-plane/base/system-clock.ts'
import { SILENT } from '#shared/base/logger.ts'
import { needs } from '../../skips/needs.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import {
  Applying,
  bootstrapped,
  CONF_STATE,
  crashCopy,
  entriesBetween,
  MEMBERS,
} from './samples.ts'
import { put, upstream, write } from '../state-machine/samples.ts'

/** A batch of the database, or a write or sync of a log file. */
type Noted = { readonly sync: boolean; readonly writes: number } | 'log write' | 'log sync'

/** Log files that record their writes and syncs. */
class NotedLog extends SegmentDirectory {
  readonly #noted: Noted[]

  constructor(path: string, noted: Noted[]) {
    super(path)
    this.#noted = noted
  }

  override async open(number: number): Promise<SegmentFile> {
    return this.#noting(await super.open(number))
  }

  override async make(number: number, bytes: number): Promise<SegmentFile> {
    return this.#noting(await super.make(number, bytes))
  }

  #noting(file: SegmentFile): SegmentFile {
    return {
      number: file.number,
      read: () => file.read(),
      readNow: (at, bytes) => file.readNow(at, bytes),
      write: async (piece, at) => {
        await file.write(piece, at)
        this.#noted.push('log write')
      },
      sync: async () => {
        await file.sync()
        this.#noted.push('log sync')
      },
      close: () => file.close(),
    }
  }
}

async function openNoted(
  dir?: string,
): Promise<{ readonly store: NodeStore; readonly noted: Noted[] }> {
  const path = join(dir ?? temporaryFolder(), 'db')
  await mkdir(path, { recursive: true })
  const disk: Disk = await LevelDisk.open(path)
  const noted: Noted[] = []
  const write = disk.write.bind(disk)
  disk.write = (job: WriteJob) =>
    write({
      ...job,
      batch: () => {
        const batch = job.batch()
        noted.push({ sync: job.sync, writes: batch.length })
        return batch
      },
      done: () => job.done?.(),
    })
  const store = await NodeStore.open(disk, {
    files: new NotedLog(join(path, 'raft-log'), noted),
    logger: SILENT,
    clock: SYSTEM_CLOCK,
    retention: DEFAULT_RETENTION,
    makeNodeId: () => 7,
  })
  onTestFinished(() => store.close())
  return { store, noted }
}

/** The open flags of all files in a directory that this process has open. */
async function flagsOfFilesIn(path: string): Promise<readonly number[]> {
  const flags: number[] = []
  for (const fd of await readdir('/proc/self/fd')) {
    const target = await readlink(`/proc/self/fd/${fd}`).catch(() => '')
    if (!target.startsWith(`${path}/`)) continue
    const info = await readFile(`/proc/self/fdinfo/${fd}`, 'utf8')
    flags.push(Number.parseInt(/^flags:\s*(\d+)/m.exec(info)?.[1] ?? '', 8))
  }
  return flags
}

async function founded(): Promise<{ readonly store: NodeStore; readonly noted: Noted[] }> {
  const opened = await openNoted()
  await opened.store.bootstrap({
    identity: { clusterId: 'c', nodeId: 7 },
    confState: CONF_STATE,
    members: MEMBERS,
  })
  return opened
}

test('the start of the log, the node id and the founding record are written synchronously', async () => {
  const { noted } = await founded()
  const batches = noted.filter((each) => typeof each !== 'string')
  expect(batches.length).toBeGreaterThanOrEqual(3)
  expect(batches.filter(({ sync }) => !sync)).toEqual([])
})

test('entries and hard state are one write to the log, and nothing else is written', async () => {
  const { store, noted } = await founded()
  noted.length = 0
  await store.persist({ entries: entriesBetween(2, 9), hardState: { term: 3, vote: 1, commit: 1 } })
  await store.persist({ entries: [], hardState: { term: 4, vote: 2, commit: 1 } })
  expect(noted).toEqual(['log write', 'log write'])
})

test('a write to the log resolves only after it is durable', needs('linux'), async () => {
  const path = temporaryFolder()
  const files = new SegmentDirectory(path)
  const open = [await files.make(1, 4_096), await files.open(1)]
  onTestFinished(async () => {
    for (const file of open) await file.close()
  })
  const flags = await flagsOfFilesIn(path)
  expect(flags.map((each) => each & constants.O_DSYNC)).toEqual(open.map(() => constants.O_DSYNC))
})

test('after a crash, the remaining data is synced before it is used: the database first, then the log', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  await store.persist({ entries: entriesBetween(2, 9), hardState: null })
  const { noted, store: reopened } = await openNoted(await crashCopy(dir))
  expect(noted).toEqual([{ sync: true, writes: 1 }, 'log sync'])
  expect(reopened.log.lastIndex()).toBe(9)
})

test('the log is compacted only after the state that replaces it is durable', async () => {
  const { store, noted } = await founded()
  await store.persist({ entries: entriesBetween(2, 9), hardState: null })
  await store.apply({ appliedIndex: 9, appliedTerm: 1, confState: CONF_STATE, records: [] })
  noted.length = 0
  await store.compactLog(5)
  expect(noted).toEqual([{ sync: true, writes: 1 }])
  expect(store.log.firstIndex()).toBe(6)
})

test('a snapshot becomes the state in one synchronous batch, together with the new start of the log', async () => {
  const from = await founded()
  const applying = new Applying(from.store)
  await applying.apply(write([put(upstream('a'))]), write([put(upstream('b'))]))
  const outgoing = await from.store.openSnapshot()
  const { store, noted } = await openNoted()
  const incoming = await store.receiveSnapshot(outgoing.meta)
  for await (const chunk of outgoing.chunks()) await incoming.write(chunk)
  await incoming.finish()
  await outgoing.close()
  noted.length = 0
  await store.installSnapshot(incoming, { term: 1, vote: 0, commit: outgoing.meta.index })
  expect(noted).toEqual([{ sync: true, writes: 2 }])
  expect(store.restored.revision).toBe(2)
})
