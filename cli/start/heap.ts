import { setFlagsFromString } from 'node:v8'
import { SETTLE_AGAIN_MS, settleHeap } from '#shared/process/settle-heap.ts'

/**
 * A node collects garbage after this time without load. After a shorter one, clients that pause for a few seconds would resume
 * at two thirds of the rate.
 */
export const NODE_REST_MS = 15_000

/** Configures garbage collection for a node. Call it after the start. `onLongPause` is called before a long collection. */
export function configureHeap(onLongPause: () => void): void {
  // On two cores, one collector thread gives an eighth more writes (test/bench/cluster.ts, 256 clients).
  setFlagsFromString('--no-parallel-scavenge')
  settleHeap(SETTLE_AGAIN_MS, NODE_REST_MS, { onLongPause })
}
