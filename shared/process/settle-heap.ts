import { performance, PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/**
 * A thread checks this often whether it is idle and can collect garbage. Idle means: busy for at most this percentage,
 * and the check was at most this late.
 */
export const SETTLE_POLL_MS = 1_000
const SETTLE_BUSY_PERCENT_MAX = 5
const SETTLE_LATE_MS_MAX = 50
/** The thread collects again only after its heap has grown by this much, and this much time has passed. */
export const SETTLE_GROWTH_BYTES = 8 * 1024 * 1024
export const SETTLE_AGAIN_MS = 15_000
/** With more live objects than this, a collection would pause the thread for a tenth of a second. */
const SETTLE_HEAP_BYTES_MAX = 64 * 1024 * 1024

/** The size of a heap right after a collection. */
type HeapSample = {
  readonly atMs: number
  readonly usedBytes: number
  readonly residentBytes: number
}

/**
 * Frees the memory that this thread no longer needs, whenever it is idle: garbage from startup, load and config changes. V8 alone
 * would keep it for a minute, and some of it forever, because it collects only when there is new garbage.
 *
 * A collection blocks the thread for 15 to 60 ms. So it waits for a nearly idle second, on a machine that is not busy, and for enough
 * garbage. It skips heaps with many live objects.
 *
 * `againMs` is the minimum time between two collections (Infinity: collect once). Load right after a collection has to allocate
 * everything again. If load is intermittent, it waits for `restMs` without load (`firstRestMs` for the first collection).
 *
 * A heap that has grown may hold garbage or live objects. Only a collection can determine which, and it may take a second.
 * `onLongPause` is called before such a collection.
 *
 * With nothing to collect, no timer runs until V8 collects by itself, which shows that the thread works again.
 * Returns a function that stops all of this.
 */
export function settleHeap(
  againMs = SETTLE_AGAIN_MS,
  restMs = 0,
  { onLongPause = (): void => {}, firstRestMs = restMs } = {},
): () => void {
  let utilization = performance.eventLoopUtilization()
  let checkedMs = performance.now()
  let busyMs = checkedMs
  let settled: HeapSample | null = null
  const settle = async (): Promise<void> => {
    if (heapNow().usedBytes > SETTLE_HEAP_BYTES_MAX) onLongPause()
    const collected = collectGarbage()
    if (collected === null) return
    await collected
    settled = heapNow()
    if (againMs === Infinity) clearInterval(timer)
  }
  const check = (): void => {
    const busy = performance.eventLoopUtilization(utilization).utilization
    const lateMs = performance.now() - checkedMs - SETTLE_POLL_MS
    utilization = performance.eventLoopUtilization()
    checkedMs = performance.now()
    if (100 * busy > SETTLE_BUSY_PERCENT_MAX || lateMs > SETTLE_LATE_MS_MAX) busyMs = checkedMs
    if (busyMs === checkedMs) return
    if (!isWorthwhile(settled)) {
      clearInterval(timer)
      collections.observe({ type: 'gc' })
      return
    }
    if (checkedMs - busyMs < (settled === null ? firstRestMs : restMs)) return
    // The collection runs in this process and cannot fail.
    if (settled === null || checkedMs - settled.atMs >= againMs) void settle()
  }
  const collections = new PerformanceObserver(() => {
    collections.disconnect()
    utilization = performance.eventLoopUtilization()
    checkedMs = performance.now()
    busyMs = checkedMs
    timer = setInterval(check, SETTLE_POLL_MS).unref()
  })
  let timer = setInterval(check, SETTLE_POLL_MS).unref()
  return () => {
    clearInterval(timer)
    collections.disconnect()
  }
}

function isWorthwhile(settled: HeapSample | null): boolean {
  const { usedBytes, residentBytes } = heapNow()
  // Live objects take at most what is used now, and little more than what was left last time.
  const aliveBytes = Math.min(usedBytes, settled?.usedBytes ?? Infinity)
  if (aliveBytes > SETTLE_HEAP_BYTES_MAX) return false
  return settled === null || residentBytes - settled.residentBytes >= SETTLE_GROWTH_BYTES
}

function heapNow(): HeapSample {
  const { used_heap_size: usedBytes, total_physical_size: residentBytes } = getHeapStatistics()
  return { atMs: performance.now(), usedBytes, residentBytes }
}

/**
 * Runs a full collection. Node has no other way to request one. The flag is reset afterwards, because V8 caches
 * compiled code per set of flags.
 *
 * All threads share the flags. Returns null if another thread has just reset them. The collection runs a moment later,
 * when the temporary context is garbage too.
 */
export function collectGarbage(): Promise<unknown> | null {
  setFlagsFromString('--expose-gc')
  const gc: unknown = runInNewContext('globalThis.gc')
  setFlagsFromString('--no-expose-gc')
  if (typeof gc !== 'function') return null
  return Promise.resolve(gc({ type: 'major', flavor: 'last-resort', execution: 'async' }))
}
