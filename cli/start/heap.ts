import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'
import { SETTLE_AGAIN_MS, settleHeap } from '../../shared/process/settle-heap.ts'

/** A node is idle, and collects garbage, after this time without load. */
export const NODE_REST_MS = 15_000
/** How much a node may allocate between two collections of young objects. V8 uses twice this memory. */
const NODE_YOUNG_BYTES = 16 * 1024 * 1024
const NODE_YOUNG_LOOK_MS = 1_000

/**
 * Configures garbage collection for a process that runs for months. Each setting was measured by
 * `test/bench/cluster.ts` with 256 writing clients.
 *
 * The space for young objects has a fixed size under load, because V8 lets it grow without end. One thread collects it:
 * on two cores, parallel collection of so little space cost an eighth of the write rate.
 *
 * The old heap may grow freely. Collecting it earlier cost a third of the write rate, and saved 4 MB of 177. Garbage is
 * freed only after a longer pause. Clients that pause for a few seconds would otherwise resume at two thirds of the
 * rate.
 *
 * Call this after the start, so that the start is not slowed down. `onLongPause` is called before a collection
 * that may take long.
 */
export function boundHeap(onLongPause: () => void): void {
  setFlagsFromString('--no-parallel-scavenge')
  let factor = 0
  const bound = (): void => {
    const next = Math.max(1, Math.floor(NODE_YOUNG_BYTES / youngBytes()))
    if (next !== factor) setFlagsFromString(`--semi-space-growth-factor=${next}`)
    factor = next
  }
  bound()
  // V8 shrinks the space of an idle process to 1 MiB, where a write takes almost twice the processor time. So it may
  // always grow back in one step.
  setInterval(bound, NODE_YOUNG_LOOK_MS).unref()
  settleHeap(SETTLE_AGAIN_MS, NODE_REST_MS, onLongPause)
}

/** Returns how much can be allocated between two collections. */
function youngBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space')
  return young === undefined ? NODE_YOUNG_BYTES : young.space_used_size + young.space_available_size
}
