// Measures rate-limit decisions in Debian's redis-server.
import type { StoreDecision } from '#gateway/callers/limits/limit-store.ts'
import type { CounterRule } from '#gateway/callers/limits/rules.ts'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { programOf } from '#test/programs.ts'
import { limitsOf, RedisServer } from '../test/redis-server.ts'

const STORED_CALLS = 32_000
const RULE: CounterRule = { algorithm: 'sliding-window', limit: 1e9, windowMs: 1_000, burst: 1 }

/** Decisions in a local Redis, one at a time and 64 at a time, with the processor time of each in this process. */
export async function run(): Promise<void> {
  if (programOf('redis-server') === null) {
    console.error('redis-server is not installed')
    return
  }
  const server = await RedisServer.open()
  const { limits } = await limitsOf(server.settings)
  try {
    for (const atOnce of [1, 64]) {
      for (const charged of [1, 4]) {
        const charges = Array.from({ length: charged }, (_, at) => ({
          key: `k${at}`,
          rule: RULE,
          cost: 1,
        }))
        const beforeUs = await serverUsOf(server)
        const figure = await storedFigure(() => limits.decide(charges), atOnce)
        // The warm-up makes as many calls.
        const serverUs = ((await serverUsOf(server)) - beforeUs) / (2 * STORED_CALLS)
        const ofServer = { serverUs, perServerCoreSecond: 1e6 / serverUs }
        printFigure({ bench: 'limits redis', atOnce, limits: charged, ...figure, ...ofServer })
      }
    }
  } finally {
    limits.close()
    await server.close()
  }
}

/** Processor time that the server has used. It runs scripts on one core, so this bounds its decisions per second. */
async function serverUsOf({ client }: RedisServer): Promise<number> {
  const times = (await client.info('cpu')).matchAll(/^used_cpu_(?:sys|user):([\d.]+)/gm)
  return times.reduce((sum, [, seconds]) => sum + Number(seconds) * 1e6, 0)
}

async function storedFigure(
  decide: () => Promise<StoreDecision | null>,
  atOnce: number,
): Promise<Record<'p50Us' | 'p99Us' | 'perSecond' | 'processorUs' | 'undecided', number>> {
  const tookUs: number[] = []
  let undecided = 0
  const client = async (decisionsLeft: number): Promise<void> => {
    for (let left = decisionsLeft; left > 0; left--) {
      const beganMs = performance.now()
      if ((await decide()) === null) undecided += 1
      tookUs.push((performance.now() - beganMs) * 1_000)
    }
  }
  const clients = (): Promise<unknown> =>
    Promise.all(Array.from({ length: atOnce }, () => client(STORED_CALLS / atOnce)))
  await clients()
  tookUs.length = 0
  const [before, beganMs] = [process.cpuUsage(), performance.now()]
  await clients()
  const { user, system } = process.cpuUsage(before)
  return {
    p50Us: percentile(tookUs, 0.5),
    p99Us: percentile(tookUs, 0.99),
    perSecond: (STORED_CALLS / (performance.now() - beganMs)) * 1_000,
    processorUs: (user + system) / STORED_CALLS,
    undecided,
  }
}
