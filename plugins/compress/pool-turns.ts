import type { RequestContext } from 'raftway/plugin'
import { getSchedulingKey, FairQueue } from 'raftway/util'

/** Input that is in the thread pool at a time: a few milliseconds of work. Files and name lookups use the same pool. */
const IN_POOL_BYTES_MAX = 128 * 1_024
/** What a block counts as, besides its size. */
const BLOCK_OVERHEAD_BYTES = 1_024

/** Starts work in the pool. It must call `release` when the work has ended or paused, and may call it again. */
type Start = (release: () => void) => void

/** Lets the blocks of streamed bodies enter the thread pool in turns by team, API and caller, weighted by their size. */
export class PoolTurns {
  readonly #queue = new FairQueue<{ readonly bytes: number; readonly start: Start }>()
  #inPoolBytes = 0
  #isStarting = false

  /** A body may have one block waiting. `start` must not throw. */
  add(context: RequestContext, blockBytes: number, start: Start): void {
    const bytes = blockBytes + BLOCK_OVERHEAD_BYTES
    this.#queue.add(getSchedulingKey(context), { bytes, start })
    this.#startNext()
  }

  #startNext(): void {
    if (this.#isStarting) return
    this.#isStarting = true
    while (this.#inPoolBytes < IN_POOL_BYTES_MAX) {
      const next = this.#queue.dequeue()
      if (next === null) break
      let { bytes } = next.item
      next.charge(bytes)
      this.#inPoolBytes += bytes
      next.item.start(() => {
        this.#inPoolBytes -= bytes
        bytes = 0
        this.#startNext()
      })
    }
    this.#isStarting = false
  }
}
