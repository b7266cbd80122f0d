// Goal: compare the cluster with etcd on the same machine, in the same run. Method: three real nodes and three members of etcd, all
// durable on the same disk. The same small HTTP/1.1 client calls them in turn, with the same definitions under 1,000 names. etcd is
// also called over gRPC, its native protocol. Both sides write the log to disk before they respond. They share the cores of the
// machine, so each rate comes with the processor time per call. Other figures: the time from killing the leader to the next
// acknowledged write, the cost of one change for 1,000 watchers, memory after 100 and after 10,000 revisions, writes of 20,000 APIs,
// and the cost of a thread for Raft. Each side warms up for BENCH_WARM_MS. BENCH_ROUNDS, BENCH_ROUND_MS and BENCH_ONLY (prefix of a
// figure) make the run shorter.
import { Fleet } from '../processes/processes.ts'
import { compare } from './cluster/compare.ts'
import { Etcd, etcdVersion } from './cluster/etcd.ts'
import { measureFailover } from './cluster/failover.ts'
import { measureFanOut } from './cluster/fan-out.ts'
import { measureLargeWrites } from './cluster/large-writes.ts'
import { measureMemory } from './cluster/memory.ts'
import { measureRaftThread } from './cluster/raft-thread.ts'
import { printFigure } from './figures.ts'

/** Prefixes of the figures that are compared with etcd. */
const COMPARED = ['durable writes', 'definitions', 'linearizable reads']

/** Prints every figure of the cluster. */
export async function run(): Promise<void> {
  const { env } = process
  const pace = {
    rounds: Number(env['BENCH_ROUNDS'] ?? 5),
    roundMs: Number(env['BENCH_ROUND_MS'] ?? 3_000),
    warmMs: Number(env['BENCH_WARM_MS'] ?? 5_000),
    only: env['BENCH_ONLY'] ?? '',
  }
  const { only } = pace
  if (COMPARED.some((name) => name.startsWith(only) || only.startsWith(name))) {
    await withFleet((fleet) => withEtcd(fleet.dir, (etcd) => compare(fleet, etcd, pace)))
  }
  if ('resident memory'.startsWith(only)) await withFleet(measureMemory)
  if ('fan-out'.startsWith(only)) await withFleet(measureFanOut)
  if ('failover'.startsWith(only)) await withFleet(measureFailover)
  if ('large writes'.startsWith(only)) await withFleet(measureLargeWrites)
  if ('raft thread'.startsWith(only)) await measureRaftThread(pace)
}

async function withFleet(work: (fleet: Fleet) => Promise<void>): Promise<void> {
  const fleet = new Fleet()
  try {
    await fleet.form(3)
    await work(fleet)
  } finally {
    await fleet.close()
  }
}

async function withEtcd(dir: string, work: (etcd: Etcd | null) => Promise<void>): Promise<void> {
  const version = etcdVersion()
  if (version === null) {
    printFigure({ bench: 'cluster', missing: 'etcd (npm run test:install -- etcd)' })
    return work(null)
  }
  printFigure({ bench: 'cluster', etcd: version })
  const etcd = await Etcd.start(dir)
  try {
    await work(etcd)
  } finally {
    await etcd.close()
  }
}
