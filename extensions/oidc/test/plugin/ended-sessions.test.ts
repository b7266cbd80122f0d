// @module-tag slow
import { expect, test } from 'vitest'
import { COUNTS_MAX, CountSum } from '#shared/protocols/count-sum.ts'
import { countsReportSchema } from '#shared/protocols/count-protocol.ts'
import { ENDED_SESSIONS_MAX, EndedSessions, endedSessionIn } from '../../plugin/ended-sessions.ts'

const NOW = 1_000

/** The sessions that a listener receives, and the position to continue from. */
function toldFrom(
  ended: EndedSessions,
  position: number,
  nowMs = NOW,
): { readonly next: number; readonly heard: readonly number[] } {
  const sum = new CountSum()
  const next = ended.exportCounts(position, sum, nowMs)
  const counts = sum.drain()
  expect(countsReportSchema.safeParse({ counts }).success).toBe(true)
  return { next, heard: counts.map((counted) => endedSessionIn(counted, nowMs)?.a ?? -1) }
}

test('each session is reported once from a given position on', () => {
  const ended = new EndedSessions()
  const add = (a: number, untilMs = 5_000): boolean => ended.add({ a, b: 7, untilMs })
  expect([add(1), add(2), add(1)]).toEqual([true, true, false])
  const first = toldFrom(ended, 0)
  expect(first.heard).toEqual([1, 2])
  add(3)
  expect(toldFrom(ended, first.next).heard).toEqual([3])
  expect(toldFrom(ended, 0, 5_000).heard).toEqual([])
})

test('a report has the remaining time and not the end, because clocks differ', () => {
  const ended = new EndedSessions()
  ended.add({ a: 1, b: 2, untilMs: NOW + 60_000 })
  const sum = new CountSum()
  ended.exportCounts(0, sum, NOW + 10_000)
  const [counted] = sum.drain()
  expect(counted && endedSessionIn(counted, 5)).toEqual({ a: 1, b: 2, untilMs: 50_005 })
  expect(endedSessionIn([1, 2, 0, 10, 1_000, 10, 3], 5)).toBeNull()
})

test('sessions that do not fit go into the next report, and their number is bounded', () => {
  const ended = new EndedSessions()
  for (let a = 0; a < ENDED_SESSIONS_MAX; a++) ended.add({ a, b: 0, untilMs: 5_000 })
  const first = toldFrom(ended, 0)
  expect(first.heard).toHaveLength(COUNTS_MAX)
  expect(toldFrom(ended, first.next).heard[0]).toBe(COUNTS_MAX)
  ended.add({ a: -1, b: 0, untilMs: 5_000 })
  expect(ended.left(NOW)).toHaveLength((ENDED_SESSIONS_MAX * 3) / 4 + 1)
  // A listener that fell behind continues with the oldest session left.
  expect(toldFrom(ended, first.next).heard[0]).toBe(ENDED_SESSIONS_MAX / 4)
})
