import { expect, test } from 'vitest'
import { WorkerAlarms } from '#gateway/process/worker-alarms.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { SILENT } from '#shared/base/logger.ts'

test('an alarm stays until every worker that raised it has cleared it, or has ended', () => {
  const alarms = new Alarms(SILENT, () => 0)
  const workers = new WorkerAlarms(alarms)
  const raised = () => alarms.list.map(({ name, reason }) => `${name}: ${reason}`)
  workers.raise(0, 'store', 'slow')
  workers.raise(1, 'store', 'gone')
  workers.raise(1, 'other', 'broken')
  workers.clear(0, 'store')
  workers.clear(0, 'other')
  expect(raised()).toEqual(['store: gone', 'other: broken'])
  workers.clearAll(1)
  expect(raised()).toEqual([])
})
