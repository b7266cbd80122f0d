import { expect, test } from 'vitest'
import { countsReportSchema } from '#shared/protocols/count-protocol.ts'
import { COUNTS_MAX, type SharedCount, CountSum } from '#shared/protocols/count-sum.ts'
import { asMadeUp } from '#shared/callers/client-chosen-keys.ts'

function counted(a: number, count = 1): SharedCount {
  return [a, 0, 0, 10, 1_000, 10, count]
}

test('counts of one key add up, and are returned once', () => {
  const sum = new CountSum()
  const first = counted(1, 2)
  sum.add(first)
  sum.add(counted(1, 3))
  sum.add(counted(2))
  expect(sum.drain()).toEqual([counted(1, 5), counted(2)])
  expect(first).toEqual(counted(1, 2))
  expect(sum.drain()).toEqual([])
})

test('the number of keys is bounded, but counts of known keys still add up', () => {
  const sum = new CountSum()
  for (let a = 0; a < COUNTS_MAX; a++) expect(sum.add(counted(a))).toBe(true)
  expect(sum.add(counted(COUNTS_MAX))).toBe(false)
  expect(sum.add(counted(0))).toBe(true)
  expect(sum.size).toBe(COUNTS_MAX)
  expect(sum.drain()[0]).toEqual(counted(0, 2))
})

test('keys that clients choose freely leave capacity for others', () => {
  const sum = new CountSum()
  const added = Array.from({ length: COUNTS_MAX }, (_, i) => sum.add(counted(asMadeUp(i << 16, 0))))
  expect(added.filter(Boolean)).toHaveLength(COUNTS_MAX / 2)
  expect(sum.add(counted(1))).toBe(true)
  sum.drain()
  expect(sum.add(counted(asMadeUp(COUNTS_MAX << 16, 0)))).toBe(true)
})

test.each([
  [{ counts: [[2 ** 31, 0, 0, 1, 1, 1, 1]] }],
  [{ counts: [[0, 0, 3, 1, 1, 1, 1]] }],
  [{ counts: [[0, 0, 0, 1, 1, 1, 0]] }],
  [{ counts: [[0, 0, 0, 1, 1, 1]] }],
  [{}],
])('the report %j is refused', (report) => {
  expect(countsReportSchema.safeParse(report).success).toBe(false)
})
