// Goal: a disk that fills up while applied batches are collected fails no write and no process. Method: a real
// database, with a manual clock and free space that the test sets.
import { expect, onTestFinished, test } from 'vitest'
import { LevelDisk } from '#control-plane/storage/level-disk.ts'
import { StateStore } from '#control-plane/storage/state-store.ts'
import { ManualClock } from '../manual-clock.ts'
import { TestDiskSpace } from '../rooms.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { CONF_STATE } from './sample-entries.ts'

/** Longer than the time for collecting batches, and longer than the pause after a full disk. */
const LONG_MS = 1_000

async function open() {
  const disk = await LevelDisk.open(temporaryFolder())
  onTestFinished(() => disk.close())
  const [clock, room] = [new ManualClock(), new TestDiskSpace()]
  const store = await StateStore.open(disk, clock, room)
  const applied = { appliedTerm: 1, confState: CONF_STATE, records: [] }
  await store.apply({ ...applied, appliedIndex: 1 }, () => {})
  /** Waits until all started writes are on disk or wait for the clock. */
  const turns = async () => {
    for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate)
    await disk.settled()
  }
  return { clock, room, store, applied, turns }
}

test('collected batches are written once there is space', async () => {
  const { clock, room, store, applied, turns } = await open()
  const written = store.apply({ ...applied, appliedIndex: 2 }, () => {})
  room.become('none')
  clock.pass(LONG_MS)
  await turns()
  expect(store.mark.appliedIndex).toBe(1)
  room.become('plenty')
  clock.pass(LONG_MS)
  await written
  expect(store.mark.appliedIndex).toBe(2)
})

test('a store that closes without space leaves the batches to the log', async () => {
  const { clock, room, store, applied, turns } = await open()
  const failure = store
    .apply({ ...applied, appliedIndex: 2 }, () => {})
    .then(
      () => null,
      (error: unknown) => error,
    )
  room.become('none')
  clock.pass(LONG_MS)
  await turns()
  const closed = store.close()
  clock.pass(LONG_MS)
  await closed
  expect(await failure).toMatchObject({ code: 'STORAGE_FULL' })
  expect(store.mark.appliedIndex).toBe(1)
})
