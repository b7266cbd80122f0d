// @module-tag slow
import { afterEach, beforeEach, expect, test } from 'vitest'
import { StoreClient } from '../../store/store-client.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { SILENT } from '#shared/base/logger.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { storeOptions } from './store-options.ts'

let dir: string
let store: StoreClient
let alarms: Alarms

beforeEach(() => {
  dir = temporaryFolder()
  alarms = new Alarms(SILENT, Date.now)
  store = new StoreClient(storeOptions(dir), { logger: SILENT, alarms })
})
afterEach(async () => {
  await store.close()
})

test('a batch that a crashed store may have written is not reported as rejected, and the store restarts automatically', async () => {
  await store.call('doubts')
  const pid = store.pid ?? 0
  process.kill(pid, 'SIGSTOP')
  const bytes = encodeRecords([accessRecord({})])
  const added = store.call('add', { id: 'a', gateway: 'gw1', bytes, isRepeat: false, doubt: null })
  const asked = store.call('doubts')
  process.kill(pid, 'SIGKILL')
  // Gateways treat OVERLOADED as a guarantee that nothing was stored.
  await Promise.all([
    expect(added).rejects.toMatchObject({ code: 'INTERNAL' }),
    expect(asked).rejects.toMatchObject({ code: 'OVERLOADED' }),
  ])
  expect(alarms.list).toMatchObject([
    { name: 'analytics', reason: expect.stringContaining('SIGKILL') },
  ])
  await expect.poll(() => alarms.list).toEqual([])
})
