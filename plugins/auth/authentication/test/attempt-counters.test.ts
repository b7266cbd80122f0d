// Goal: guessing is limited even when the address table is full. Method: a table of one page, in this thread.
import { expect, test } from 'vitest'
import { Attempts } from '../attempts.ts'
import { COUNTERS_PER_PAGE, makeCounterMemory } from '#gateway/callers/limits/counter-memory.ts'
import { Counters } from '#gateway/callers/limits/counters.ts'

test('an attacker who fills the table blocks only their own network, and hardly any other client', () => {
  let full = 0
  let nowMs = 1_000_000_000
  const attempts = new Attempts(
    { limit: 3, windowMs: 3_600_000 },
    {
      counters: new Counters(makeCounterMemory(COUNTERS_PER_PAGE, 1, [1, 2]), 0),
      // A lookup reserves its slot for one millisecond.
      steadyMs: () => (nowMs += 2),
      onFull: () => (full += 1),
    },
  )
  const networks = Array.from({ length: 200 }, (_, i) => `2001:db8:1:${i.toString(16)}::1`)
  for (const address of networks) attempts.failures.count(address)
  expect(full).toBe(200 - COUNTERS_PER_PAGE / 2)
  // One failure for each address that got a counter, and far too many for the others.
  expect(networks.slice(0, 32).filter((each) => attempts.failures.waitMs(each) > 0)).toEqual([])
  expect(networks.slice(32).filter((each) => attempts.failures.waitMs(each) === 0)).toEqual([])
  const others = Array.from({ length: 100 }, (_, i) => `198.51.100.${i}`)
  expect(others.filter((each) => attempts.failures.waitMs(each) > 0).length).toBeLessThan(3)
  const guesses = Array.from({ length: 5 }, () => attempts.failures.count('203.0.113.9') > 0)
  expect(guesses).toEqual([false, false, false, true, true])
  expect(attempts.failures.waitMs('203.0.113.9')).toBeGreaterThan(0)
})
