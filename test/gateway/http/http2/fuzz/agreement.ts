import { expect, test } from 'vitest'
import { newTally } from './messages.ts'
import { runRound } from './round.ts'

/** Declares a test that compares our engine with node:http2 on this many random messages. */
export function testAgreement(messages: number): void {
  test('our engine and node:http2 agree on every message, or a stated rule allows the difference', async () => {
    const tally = newTally()
    for (let seed = 1; tally.messages < messages && tally.differences.length === 0; seed++) {
      await runRound(seed, tally)
    }
    expect(tally.differences).toEqual([])
    // The damage must be varied enough to meet the rules in which the two differ.
    expect(tally.stricter.size + tally.allowed.size).toBeGreaterThan(2)
  })
}
