import { Random } from '#shared/base/random.ts'
import { converse } from './conversation.ts'
import { compareDamaged } from './damage.ts'
import type { Tally } from './messages.ts'

const DAMAGED_PER_ROUND = 25

/** Runs both methods in both roles: about 600 messages. A round is determined by its seed, which is reported with each difference. */
export async function runRound(seed: number, tally: Tally): Promise<void> {
  const random = new Random(seed)
  const known = tally.differences.length
  for (const role of ['client', 'server'] as const) {
    await converse(role, random, tally)
    for (let count = 0; count < DAMAGED_PER_ROUND; count++)
      await compareDamaged(role, random, tally)
  }
  tally.differences.push(...tally.differences.splice(known).map((text) => `seed ${seed}, ${text}`))
}
