// npx node test/gateway/http/http2/fuzz/main.ts [--messages N] [--seed N]: compares our HTTP/2 engine with node:http2, as client and as server.
// Prints where either was stricter and why. Exits 1 if the two disagree.
import { parseArgs } from 'node:util'
import { newTally } from './messages.ts'
import { runRound } from './round.ts'

const { values } = parseArgs({
  options: { messages: { type: 'string' }, seed: { type: 'string' } },
})
const messages = Number(values.messages ?? 1_000_000)
let seed = Number(values.seed ?? Date.now() % 2 ** 31)
const tally = newTally()

console.log(`seed ${seed}`)
while (tally.messages < messages && tally.differences.length < 20) await runRound(seed++, tally)
console.log(`${tally.messages} messages, ${tally.damaged} of them damaged`)
for (const [reason, count] of tally.stricter) console.log(`stricter ${count} times: ${reason}`)
for (const [rule, count] of tally.allowed) console.log(`allowed ${count} times: ${rule}`)
for (const difference of tally.differences) console.log(`DIFFERENT ${difference}`)
if (tally.differences.length > 0) process.exitCode = 1
