import { expect, onTestFinished, test } from 'vitest'
import type { Disk } from '#control-plane/storage/disk.ts'
import { keySuffix } from '#control-plane/storage/keys.ts'
import { LevelDisk } from '#control-plane/storage/level-disk.ts'
import { loadState } from '#control-plane/storage/state-records.ts'
import { StateStore } from '#control-plane/storage/state-store.ts'
import { ReplicatedState } from '#control-plane/state-machine/state.ts'
import { ManualClock } from '../manual-clock.ts'
import { api, del, put, write } from '../state-machine/samples.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { CONF_STATE } from './sample-entries.ts'

test('transactions reach the disk even if the event loop is busy, and do not pile up', async () => {
  const disk = await LevelDisk.open(temporaryFolder())
  onTestFinished(() => disk.close())
  const clock = new ManualClock()
  const store = await StateStore.open(disk, clock)
  const state = new ReplicatedState()
  const definitions = Array.from({ length: 100 }, (_, at) => put(api(`api-${at}`)))
  for (let appliedIndex = 1; appliedIndex <= 20; appliedIndex++) {
    const { records } = state.apply(write(definitions), appliedIndex)
    void store.apply({ appliedIndex, appliedTerm: 1, confState: CONF_STATE, records }, () => {})
  }
  await store.settled()
  expect(store.mark.revision).toBe(20)
})

test('a definition that changes again before it is written is written once, in its last version', async () => {
  const level = await LevelDisk.open(temporaryFolder())
  onTestFinished(() => level.close())
  const written: string[] = []
  const disk: Disk = {
    path: level.path,
    failed: level.failed,
    write: (job) => {
      const batch = () => {
        const writes = job.batch()
        for (const { type, key } of writes) {
          const suffix = keySuffix(key).toString()
          if (suffix.startsWith('d')) written.push(`${type} ${suffix.slice(1)}`)
        }
        return writes
      }
      return level.write({ ...job, batch })
    },
    settled: () => level.settled(),
    get: (key, snapshot) => level.get(key, snapshot),
    snapshot: () => level.snapshot(),
    pages: (range, options) => level.pages(range, options),
    firstKey: (range) => level.firstKey(range),
    clear: (range) => level.clear(range),
    approximateBytes: (range) => level.approximateBytes(range),
    compact: (range) => level.compact(range),
    close: () => level.close(),
  }
  const store = await StateStore.open(disk, new ManualClock())
  const state = new ReplicatedState()
  const apply = (appliedIndex: number, ...operations: Parameters<typeof write>[0]) => {
    const { records } = state.apply(write(operations), appliedIndex)
    void store.apply({ appliedIndex, appliedTerm: 1, confState: CONF_STATE, records }, () => {})
  }
  // A change of membership is written at once.
  apply(1, put(api('gone')))
  await store.settled()
  written.length = 0
  apply(2, put(api('a')), put(api('b')), put(api('gone', null, { n: '2' })))
  apply(3, put(api('a', null, { n: '3' })), del('Api', 'gone'))
  apply(4, put(api('a', null, { n: '4' })))
  await store.settled()
  expect(written.toSorted()).toEqual(['del Api/gone', 'put Api/a', 'put Api/b'])
  expect((await loadState(disk, store.generation)).definitions).toEqual(state.list())
})
