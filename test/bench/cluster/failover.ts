import { setTimeout as pause } from 'node:timers/promises'
import type { Fleet, Process } from '../../processes/processes.ts'
import { percentile, printFigure } from '../figures.ts'
import { RawHttp } from './raw-http.ts'
import { nextRequest, RAFTWAY_PUTS } from './raftway.ts'

const KILLS = Number(process.env['BENCH_KILLS'] ?? 50)
/** Pause after all three nodes are ready again, so that the restarted one has its log. */
const QUIET_MS = 300
const RETRY_MS = 2

/** Prints the time from killing the leader to the first acknowledgement of a write sent afterwards. */
export async function measureFailover(fleet: Fleet): Promise<void> {
  const gapsMs: number[] = []
  for (let kill = 0; kill < KILLS; kill++) {
    const leader = await fleet.leader()
    const survivors = fleet.nodes.filter((node) => node !== leader)
    await Promise.all(survivors.map((node) => writeOnce(node)))
    // The clock starts with the signal. The system decides when the process ends.
    const killedMs = performance.now()
    const ended = leader.kill('SIGKILL')
    const acknowledgedMs = await Promise.race(survivors.map((node) => untilWritten(node)))
    gapsMs.push(acknowledgedMs - killedMs)
    await ended
    leader.start()
    await Promise.all(fleet.nodes.map((node) => node.ready()))
    await pause(QUIET_MS)
  }
  printFigure({
    bench: 'cluster',
    figure: `failover: leader killed → next acknowledged write, ${KILLS} kills`,
    'p50 ms': percentile(gapsMs, 0.5),
    'p90 ms': percentile(gapsMs, 0.9),
    'p99 ms': percentile(gapsMs, 0.99),
    'worst ms': Math.max(...gapsMs),
  })
}

/** Writes to one node until it acknowledges. Returns when it did. */
async function untilWritten(node: Process): Promise<number> {
  for (;;) {
    if (await writeOnce(node)) return performance.now()
    await pause(RETRY_MS)
  }
}

async function writeOnce(node: Process): Promise<boolean> {
  const connection = await RawHttp.open(Number(new URL(node.url).port))
  try {
    const { status } = await connection.call(nextRequest(RAFTWAY_PUTS))
    return status < 300
  } finally {
    connection.close()
  }
}
