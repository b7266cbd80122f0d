// Goal: node:http's parser understands every accepted message in the same way, and each stricter rule has a stated
// reason. Method: generated and damaged streams with a new seed each time. `npx node test/gateway/http/http1/fuzz/main.ts` runs the same for longer.
// @module-tag slow
import { expect, test } from 'vitest'
import { Random } from '#shared/base/random.ts'
import { newTally, step } from './compare.ts'

const STREAMS = 60_000

test('both parsers agree on every message, or ours is stricter for a stated reason', () => {
  const seed = Date.now() % 2 ** 32
  const random = new Random(seed)
  const tally = newTally()
  while (tally.streams < STREAMS && tally.differences.length === 0) {
    step(random.below(3) === 0 ? 'responses' : 'requests', random, tally)
  }
  expect({ seed, differences: tally.differences }).toEqual({ seed, differences: [] })
  // The streams must be varied enough to trigger most of the rules.
  expect(tally.stricter.size).toBeGreaterThan(15)
})
