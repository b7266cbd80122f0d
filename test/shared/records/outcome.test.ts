import { expect, test } from 'vitest'
import { isHighErrorRate } from '#shared/records/outcome.ts'

test.for([
  [0, 0, false],
  [4, 4, false],
  [5, 101, false],
  [5, 100, true],
] as const)('%i failures in %i requests are a problem: %s', ([failed, requests, isHigh]) => {
  expect(isHighErrorRate(failed, requests)).toBe(isHigh)
})
