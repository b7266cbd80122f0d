// Goal: our engine and node:http2 understand each other, and agree on damaged messages. Method: random messages in both
// roles, without sockets or clocks. `npm run fuzz:http2` runs the same for longer, with new seeds.
import { expect, test } from 'vitest'
import { newTally } from './messages.ts'
import { runRound } from './round.ts'

/** About a minute in CI, and a few seconds in `npm run check`. */
const MESSAGES = process.env['CI'] === 'true' ? 300_000 : 20_000

test('our engine and node:http2 agree on every message, or a stated rule allows the difference', async () => {
  const tally = newTally()
  for (let seed = 1; tally.messages < MESSAGES && tally.differences.length === 0; seed++) {
    await runRound(seed, tally)
  }
  expect(tally.differences).toEqual([])
  // The damage must be varied enough to meet the rules in which the two differ.
  expect(tally.stricter.size + tally.allowed.size).toBeGreaterThan(2)
}, 600_000)
