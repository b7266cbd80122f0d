import { expect, test } from 'vitest'
import { ALARM_CHARS_MAX, Alarms, ALARMS_MAX } from '#shared/base/alarms.ts'
import { SILENT } from '#shared/base/logger.ts'
import { alarmsSchema } from '#shared/protocols/watch-protocol.ts'

test('a lasting fault is logged when it begins and when it ends, and shows its latest reason', () => {
  const logged: string[] = []
  const log = (_: object, message: string): void => void logged.push(message)
  let nowMs = 0
  const alarms = new Alarms({ ...SILENT, warn: log, info: log }, () => (nowMs += 1_000))
  alarms.onChange(() => logged.push(`${alarms.list.length} alarms`))
  alarms.clear('disk')
  alarms.raise('disk', 'first')
  alarms.raise('disk', 'second')
  expect(alarms.list).toEqual([
    { name: 'disk', reason: 'second', since: '1970-01-01T00:00:01.000Z' },
  ])
  alarms.clear('disk')
  alarms.clear('disk')
  expect(logged).toEqual(['alarm raised', '1 alarms', 'alarm cleared', '0 alarms'])
})

test('any number of long alarms fits into a report', () => {
  const alarms = new Alarms(SILENT, () => 0)
  const long = 'x'.repeat(2 * ALARM_CHARS_MAX)
  for (let n = 0; n < 2 * ALARMS_MAX; n++) alarms.raise(`${n}${long}`, long)
  expect(alarmsSchema.parse(alarms.list)).toHaveLength(ALARMS_MAX)
})
