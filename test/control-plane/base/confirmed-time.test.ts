import { expect, test } from 'vitest'
import { ConfirmedTime } from '#control-plane/base/confirmed-time.ts'
import { ManualClock } from '../manual-clock.ts'

test('after startup or a forward jump, a clock is trusted only once it has been stable for a while', () => {
  const clock = new ManualClock()
  const time = new ConfirmedTime(clock, 20)
  const seen = [500, 500, 0, 0, 0, 900, 900, 0, 900, 900, 900].map((aheadMs) => {
    clock.pass(10)
    clock.aheadMs = aheadMs
    const readMs = time.read()
    return readMs === null ? null : readMs - (clock.now() - aheadMs)
  })
  expect(seen).toEqual([null, null, 0, 0, 0, 0, 0, 0, 0, 0, 900])
})
