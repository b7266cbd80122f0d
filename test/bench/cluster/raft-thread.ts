// Goal: measure the minimum cost that running Raft in a worker thread would add to a single write. A leader would send the write to
// that thread and be notified of its commit. A follower would get the committed entry and report it as applied. That is one round trip
// between threads on each node. Method: two real clusters take turns, and the nodes of one make this round trip to a thread that does
// nothing else.
import { join } from 'node:path'
import { Fleet } from '../../processes/processes.ts'
import { percentile, printFigure } from '../figures.ts'
import { residentMb } from '../gateway/observed.ts'
import type { Pace } from './compare.ts'
import { runLoad, type LoadResult } from './load.ts'
import { RAFTWAY_PUTS, raftwayClient } from './raftway.ts'

const CHILD = join(import.meta.dirname, 'raft-thread-child.ts')

/** Prints latency, processor time and memory without the round trip (`off`) and with it (`on`). */
export async function measureRaftThread({ rounds, roundMs, warmMs }: Pace): Promise<void> {
  const sides = await Promise.all(
    ['off', 'on'].map(async (thread) => ({
      thread,
      fleet: new Fleet(),
      results: [] as LoadResult[],
      idleMb: 0,
    })),
  )
  const { env } = process
  try {
    for (const side of sides) {
      process.env = { ...env, NODE_OPTIONS: `--import ${CHILD}`, BENCH_THREAD: side.thread }
      await side.fleet.form(3)
      side.idleMb = median(side.fleet.nodes.map(({ pid }) => residentMb(pid)))
    }
    for (const { fleet } of sides) await write(fleet, warmMs)
    for (let round = 0; round < rounds; round++) {
      for (const { fleet, results } of sides) results.push(await write(fleet, roundMs))
    }
    for (const { thread, results, idleMb } of sides) {
      printFigure({
        bench: 'cluster',
        figure: 'raft thread',
        thread,
        'writes/s': median(results.map(({ ratePerSecond }) => ratePerSecond)),
        'p50 ms': median(results.flatMap(({ latenciesMs }) => latenciesMs)),
        'CPU ms': median(results.map(({ cpuMs }) => cpuMs)),
        'MB after the start': idleMb,
      })
    }
  } finally {
    process.env = env
    await Promise.all(sides.map(({ fleet }) => fleet.close()))
  }
}

async function write(fleet: Fleet, ms: number): Promise<LoadResult> {
  const { url } = await fleet.leader()
  const client = await raftwayClient(Number(new URL(url).port), RAFTWAY_PUTS)
  try {
    const pids = fleet.nodes.map(({ pid }) => pid)
    return await runLoad([client], ms, pids)
  } finally {
    client.close()
  }
}

function median(values: readonly number[]): number {
  return percentile(values, 0.5)
}
