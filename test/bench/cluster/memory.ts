import { setTimeout as pause } from 'node:timers/promises'
import { NODE_REST_MS } from '#cli/start/heap.ts'
import type { Fleet } from '../../processes/processes.ts'
import { percentile, printFigure } from '../figures.ts'
import { residentMb } from '../gateway/observed.ts'
import { RAFTWAY_PUTS, raftwayClient } from './raftway.ts'

const FEW = 100
const MANY = 10_000
/** These names are rewritten again and again, so that only the number of revisions grows. */
const NAMES = 100
/** Idle time before measuring memory, so that the nodes have collected their garbage. */
const QUIET_MS = 2 * NODE_REST_MS

/** Prints the memory of the nodes after 100 and after 10,000 revisions of the same 100 definitions. */
export async function measureMemory(fleet: Fleet): Promise<void> {
  const requests = RAFTWAY_PUTS.filter((_, at) => at % 1_000 < NAMES)
  const [first] = fleet.nodes
  const port = Number(new URL(first?.url ?? '').port)
  const pids = fleet.nodes.map(({ pid }) => pid)
  const residentAfter = async (from: number, to: number): Promise<readonly number[]> => {
    // Reopened, because nodes close connections that are idle for this long.
    const client = await raftwayClient(port, requests)
    for (let at = from; at < to; at++) await client.call(at)
    client.close()
    await pause(QUIET_MS)
    return pids.map(residentMb)
  }
  const few = await residentAfter(0, FEW)
  const many = await residentAfter(FEW, MANY)
  const ratios = many.map((mb, i) => mb / (few[i] ?? Number.NaN))
  printFigure({
    bench: 'cluster',
    figure: `resident memory after ${MANY} revisions against after ${FEW}, ${NAMES} definitions`,
    'after few MB': percentile(few, 0.5),
    'after many MB': percentile(many, 0.5),
    ratio: percentile(ratios, 0.5),
    'worst ratio': Math.max(...ratios),
  })
}
