// @module-tag browser
import { expect, test } from 'vitest'
import { listSteps } from '../../console/view.ts'

function stepsBetween(from: string, to: string, everySeconds: number) {
  const totals = { from: `2026-01-01T${from}Z`, to: `2026-01-01T${to}Z`, rows: [], missing: [] }
  return listSteps(totals, everySeconds, Date.parse(totals.to)).map(
    ({ time, seconds }) => `${new Date(time * 1_000).toISOString().slice(11, 16)} ${seconds}`,
  )
}

test('a chart omits the unfinished minute, and one whose records are still arriving', () => {
  expect(stepsBetween('10:00:30', '10:03:30', 60)).toEqual(['10:01 60', '10:02 60'])
  expect(stepsBetween('10:00:00', '10:03:01', 60)).toEqual(['10:00 60', '10:01 60'])
})

test('a long unfinished step has the seconds that it covers, so its rate does not drop', () => {
  expect(stepsBetween('10:00:00', '11:10:02', 3_600)).toEqual(['10:00 3600', '11:00 600'])
})
