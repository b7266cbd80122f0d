// Measures how soon limits are exact again after a replica is promoted, and the longest wait of a decision, with the default of
// --redis-answer. A real Valkey primary is killed, frozen or replaced as planned, in a cluster and behind three Sentinels, while 16
// clients ask for decisions. In the cluster, as many ask another shard. BENCH_ROUNDS (3) repeats each case, and the worst is printed.
// BENCH_ONLY selects cases, such as `cluster` or `sentinel frozen`.
import { setTimeout as delay } from 'node:timers/promises'
import type { RedisLimits } from '../redis-limits.ts'
import {
  keyOnShard,
  openCluster,
  openSentinels,
  promoted,
  type Deployment,
} from '../test/redis-deployments.ts'
import { limitsOf, settingsOf } from '../test/redis-server.ts'
import { longWindowMs } from '#test/gateway/support/long-window.ts'
import { programOf } from '#test/programs.ts'
import { printFigure } from '#test/bench/figures.ts'

const ANSWER_MS = 100
const TARGET_MS = 2_000
const CLIENTS = 16
const RULE = { algorithm: 'fixed-window', limit: 1e9, windowMs: longWindowMs(), burst: 1 } as const

type Fault = 'killed' | 'frozen' | 'planned'
type Round = Record<'exactAfterMs' | 'longestWaitMs' | 'doubled' | 'otherShardUndecided', number>

export async function run(): Promise<void> {
  if (programOf('valkey-server') === null) {
    console.error('valkey-server is not installed: run npm run test:install -- valkey-server')
    return
  }
  for (const [mode, open] of Object.entries({ cluster: openCluster, sentinel: openSentinels })) {
    for (const fault of ['killed', 'frozen', 'planned'] as const) {
      if (!`${mode} ${fault}`.includes(process.env['BENCH_ONLY'] ?? '')) continue
      const rounds: Round[] = []
      while (rounds.length < Number(process.env['BENCH_ROUNDS'] ?? 3)) {
        const deployment = await open({ program: 'valkey-server', hasReplica: true })
        try {
          rounds.push(await measure(deployment, fault))
        } finally {
          await deployment.close()
        }
      }
      const worst = (name: keyof Round): number => Math.max(...rounds.map((round) => round[name]))
      printFigure({
        bench: 'redis-failover',
        mode,
        fault,
        exactAfterMs: worst('exactAfterMs'),
        exactRatio: worst('exactAfterMs') / TARGET_MS,
        longestWaitMs: worst('longestWaitMs'),
        waitRatio: worst('longestWaitMs') / ANSWER_MS,
        doubled: worst('doubled'),
        otherShardUndecided: worst('otherShardUndecided'),
      })
    }
  }
}

async function measure(deployment: Deployment, fault: Fault): Promise<Round> {
  const { url, primaries, replica, sentinels } = deployment
  if (replica === null) throw new Error('there is no replica')
  const { limits } = await limitsOf(settingsOf(url, ANSWER_MS))
  const key = keyOnShard(0, 'k')
  const stopFailing = load(limits, key)
  const stopOther = sentinels.length === 0 ? load(limits, keyOnShard(1, 'k')) : null
  await delay(1_000)
  if (fault === 'killed') await primaries[0].kill()
  else if (fault === 'frozen') primaries[0].signal('SIGSTOP')
  else if (sentinels[0] === undefined) await replica.client.call('CLUSTER', 'FAILOVER')
  else await sentinels[0].client.call('SENTINEL', 'FAILOVER', 'limits')
  await promoted(replica)
  const promotedAtMs = performance.now()
  // An old primary may still give decisions. They are exact once the new one counts them.
  const countThere = async (): Promise<number> =>
    (await replica.client.getBuffer(key))?.readDoubleLE(8) ?? 0
  const before = await countThere()
  while ((await countThere()) === before && performance.now() < promotedAtMs + 30_000)
    await delay(5)
  const usedAtMs = performance.now()
  await delay(TARGET_MS)
  const [failing, other] = await Promise.all([stopFailing(), stopOther?.()])
  limits.close()
  return {
    exactAfterMs: Math.max(usedAtMs, failing.lastUndecidedAtMs) - promotedAtMs,
    longestWaitMs: Math.max(failing.longestMs, other?.longestMs ?? 0),
    // Each client may have had one call in flight that counted without a decision.
    doubled: Math.max(0, (await countThere()) - failing.decided - CLIENTS),
    otherShardUndecided: other?.undecided ?? 0,
  }
}

type Seen = Record<'decided' | 'undecided' | 'longestMs' | 'lastUndecidedAtMs', number>

/** Asks for decisions until the returned function is called. */
function load(limits: RedisLimits, key: string): () => Promise<Seen> {
  const seen = { decided: 0, undecided: 0, longestMs: 0, lastUndecidedAtMs: 0 }
  const stopped = new AbortController()
  const clients = Array.from({ length: CLIENTS }, async () => {
    while (!stopped.signal.aborted) {
      const beganMs = performance.now()
      const decision = await limits.decide([{ key, rule: RULE, cost: 1 }])
      seen.longestMs = Math.max(seen.longestMs, performance.now() - beganMs)
      seen[decision === null ? 'undecided' : 'decided'] += 1
      if (decision === null) seen.lastUndecidedAtMs = performance.now()
      await delay(5)
    }
  })
  return async () => {
    stopped.abort()
    await Promise.all(clients)
    return seen
  }
}
