// @module-tag isolated
// @module-tag slow
import { expect, onTestFinished, test, vi } from 'vitest'
import { DEADLINE_STEP_MS, Deadlines } from '#gateway/base/deadlines.ts'
import { until } from '../../kit/until.ts'

const now = (): number => performance.now()

function ownerOf(passed: number[]): { onDeadline(): void } {
  return { onDeadline: () => void passed.push(now()) }
}

test('a deadline fires once, never early and at most one step late', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const deadlines = new Deadlines(now)
  const passed: number[] = []
  deadlines.create(ownerOf(passed)).set(70)
  vi.advanceTimersByTime(69)
  expect(passed).toHaveLength(0)
  vi.advanceTimersByTime(1 + DEADLINE_STEP_MS)
  expect(passed).toHaveLength(1)
  vi.advanceTimersByTime(60_000)
  expect(passed).toHaveLength(1)
  deadlines.close()
})

test('a deadline that is set again restarts; a cleared or removed one never fires', async () => {
  const deadlines = new Deadlines(now)
  const passed: number[] = []
  const later = deadlines.create(ownerOf(passed))
  const cleared = deadlines.create({ onDeadline: () => expect.unreachable() })
  const removed = deadlines.create({ onDeadline: () => expect.unreachable() })
  const startedAt = now()
  later.set(30)
  later.set(200)
  cleared.set(30)
  cleared.clear()
  removed.set(30)
  removed.remove()
  await until('the deadline', () => passed.length === 1)
  expect(passed[0]! - startedAt).toBeGreaterThanOrEqual(200)
  // When moved earlier again, it fires on time.
  later.set(60_000)
  later.set(30)
  await until('the deadline', () => passed.length === 2)
  deadlines.close()
})

test('an owner can postpone another deadline that is due in the same turn', async () => {
  const deadlines = new Deadlines(now)
  const order: string[] = []
  // Either may fire first. The other one must then not fire.
  const one = deadlines.create({
    onDeadline: () => {
      order.push('one')
      other.clear()
    },
  })
  const other = deadlines.create({
    onDeadline: () => {
      order.push('other')
      one.clear()
    },
  })
  const last = deadlines.create({ onDeadline: () => void order.push('last') })
  one.set(20)
  other.set(20)
  last.set(200)
  await until('the last', () => order.includes('last'))
  expect(order).toHaveLength(2)
  deadlines.close()
})

test('a deadline beyond the maximum timer delay fires on time', () => {
  vi.useFakeTimers()
  const deadlines = new Deadlines(now)
  const passed: number[] = []
  deadlines.create(ownerOf(passed)).set(2 ** 32)
  vi.advanceTimersByTime(2 ** 32 - 1)
  expect(passed).toEqual([])
  vi.advanceTimersByTime(DEADLINE_STEP_MS)
  expect(passed).toHaveLength(1)
  vi.useRealTimers()
})
