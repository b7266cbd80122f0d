// Measures the cost of a rate-limit decision. Also checks that several threads together admit exactly N requests per second at ten
// times the load. BENCH_SECONDS (60) sets the duration, and BENCH_LIMIT (1,000) sets N. BENCH_PARTS selects `decision`, `held` and
// `redis`. The last one starts Debian's redis-server and measures decisions there.
import { Worker } from 'node:worker_threads'
import { makeCounterMemory, type CounterMemory } from '#gateway/callers/limits/counter-memory.ts'
import { Counters } from '#gateway/callers/limits/counters.ts'
import { KeyHash } from '#shared/callers/key-hash.ts'
import type { StoreDecision } from '#gateway/callers/limits/limit-store.ts'
import type { Rule } from '#gateway/callers/limits/rules.ts'
import { limitsOf, RedisServer } from '../gateway/support/redis-server.ts'
import { programOf } from '../programs.ts'
import { percentile, printFigure } from './figures.ts'

const THREADS = 2
const OFFER = 10
const ROUNDS = 15
const CALLS = 100_000
const CALLERS = 1_000
const STORED_CALLS = 32_000
const SEED = [1, 2] as const

export async function run(): Promise<void> {
  const parts = (process.env['BENCH_PARTS'] ?? 'decision,held,redis').split(',')
  if (parts.includes('decision')) decisions()
  if (parts.includes('held')) await heldLimits()
  if (parts.includes('redis')) await stored()
}

function decisions(): void {
  for (const algorithm of ['sliding-window', 'token-bucket'] as const) {
    for (const limits of [1, 2, 4]) {
      printFigure({
        bench: 'limits decision',
        algorithm,
        limits,
        ns: decisionNs(algorithm, limits),
      })
    }
  }
}

async function heldLimits(): Promise<void> {
  const seconds = Number(process.env['BENCH_SECONDS'] ?? 60)
  const limit = Number(process.env['BENCH_LIMIT'] ?? 1_000)
  for (const algorithm of ['sliding-window', 'fixed-window', 'token-bucket'] as const) {
    await held({ algorithm, limit, windowMs: 1_000, burst: limit / 10 }, seconds)
  }
}

/** Decisions in a local Redis, one at a time and 64 at a time, with the processor time of each in this process. */
async function stored(): Promise<void> {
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

/** Processor time of one decision with this many limits, including key hashes, for 1,000 callers in turn. */
function decisionNs(algorithm: Rule['algorithm'], limits: number): number {
  const counters = new Counters(makeCounterMemory(65_536, 1, SEED), 0)
  const hash = new KeyHash()
  const names = Array.from({ length: CALLERS }, (_, at) => `consumer-${at}`)
  const rules = Array.from({ length: limits }, (_, at): Rule => ({
    algorithm,
    limit: 1e9,
    windowMs: 1_000 * (at + 1),
    burst: 1e9,
  }))
  const costs = Array.from({ length: ROUNDS + 1 }, () => {
    const before = process.cpuUsage()
    for (let call = 0; call < CALLS; call++) {
      counters.clear()
      for (let at = 0; at < limits; at++) {
        hash.start(at, 7)
        hash.text(names[call % CALLERS] ?? '')
        counters.charge(rules[at] ?? RULE, 1, hash, true)
      }
      counters.decide(1_000_000 + call / 100)
    }
    const { user, system } = process.cpuUsage(before)
    return ((user + system) * 1_000) / CALLS
  })
  return percentile(costs.slice(1), 0.5)
}

const RULE: Rule = { algorithm: 'sliding-window', limit: 1e9, windowMs: 1_000, burst: 1 }

/** Threads offer ten times the limit at an even rate, for some seconds. */
async function held(rule: Rule, seconds: number): Promise<void> {
  const memory = makeCounterMemory(1_024, THREADS, SEED)
  // Starts with a window in the near future, so that all threads are ready.
  const fromMs = (Math.floor(Date.now() / rule.windowMs) + 2) * rule.windowMs
  const threads = Array.from({ length: THREADS }, (_, worker) =>
    offered(memory, { worker, rule, fromMs, seconds, perSecond: (rule.limit * OFFER) / THREADS }),
  )
  const counts = await Promise.all(threads)
  const offeredCount = counts.reduce((sum, each) => sum + each.offered, 0)
  const admitted = counts.reduce((sum, each) => sum + each.admitted, 0)
  const charged = rule.limit * seconds
  const { algorithm, limit } = rule
  const offerRatio = offeredCount / charged
  const figure = { algorithm, limit, seconds, offerRatio, admitted, ratio: admitted / charged }
  printFigure({ bench: 'limits held', threads: THREADS, ...figure })
}

async function offered(
  memory: CounterMemory,
  offer: object,
): Promise<{ readonly offered: number; readonly admitted: number }> {
  const file = new URL('./limits/offer-child.ts', import.meta.url)
  const thread = new Worker(file, { workerData: { memory, ...offer } })
  const { promise, resolve, reject } = Promise.withResolvers<{
    offered: number
    admitted: number
  }>()
  thread.on('message', resolve)
  thread.on('error', reject)
  const counts = await promise
  await thread.terminate()
  return counts
}
