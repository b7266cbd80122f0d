// Limits on V8's heap. Import them from limits.ts.

const MIB = 1024 * 1024

/**
 * A thread checks this often whether it is idle and can collect garbage. Idle means: busy for at most this percentage,
 * and the check was at most this late.
 */
export const SETTLE_LOOK_MS = 1_000
export const SETTLE_BUSY_PERCENT_MAX = 5
export const SETTLE_LATE_MS_MAX = 50
/** The thread collects again once its heap has grown by this much since the last time, and this long after it. */
export const SETTLE_GROWTH_BYTES = 8 * MIB
export const SETTLE_AGAIN_MS = 15_000
/** With more live objects than this, a collection would pause the thread for a tenth of a second. */
export const SETTLE_HEAP_BYTES_MAX = 64 * MIB
/** A node is idle, and collects garbage, after this time without load. */
export const NODE_REST_MS = 15_000
/** The store frees its buffers after this time without writes. The node waits twice as long before it collects. */
export const STORE_REST_MS = 5_000
/** How much a node may allocate between two collections of young objects. V8 uses twice this memory. */
export const NODE_YOUNG_BYTES = 16 * MIB
export const NODE_YOUNG_LOOK_MS = 1_000
/**
 * Memory for the young objects of a worker, in MiB. V8 grows to it only under load. With a quarter of it, hundreds of
 * requests in flight outlive two collections, and a request over HTTP/2 costs a sixth more (test/bench/proxy.ts).
 */
export const WORKER_YOUNG_MIB_MAX = 24
