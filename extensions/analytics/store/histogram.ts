/**
 * Each bucket is this many times as wide as the one below it. So the estimate of a duration is off by 4 % at most.
 */
const GROWTH = 1.083
const LOG_GROWTH = Math.log(GROWTH)
/** Shorter durations count as this long, in milliseconds. */
const SHORTEST_MS = 0.001

/** Returns the number of the bucket that a duration belongs to. Histograms with these buckets can be merged. */
export function durationToBucket(durationMs: number): number {
  return Math.ceil(Math.log(Math.max(durationMs, SHORTEST_MS)) / LOG_GROWTH)
}

/** `durationToBucket` a column, as SQL for both stores. Null for null. ClickHouse only approximates `ln`. */
export function bucketSql(column: string): string {
  const bucket = `ceil(log2(greatest(${column}, ${SHORTEST_MS})) / ${Math.log2(GROWTH)})::INTEGER`
  return `CASE WHEN ${column} IS NOT NULL THEN ${bucket} END`
}

/** Requests by bucket. */
export type Histogram = Map<number, number>

/**
 * Adds up histograms that nodes have written as `BUCKET:REQUESTS,…`. Thousands of them reach a node in one message, and
 * texts take the least time to read.
 */
export function readHistogram(texts: readonly string[]): Histogram {
  const histogram: Histogram = new Map()
  for (const entry of texts.flatMap((text) => text.split(','))) {
    const [bucket = '', requests = ''] = entry.split(':')
    const known = histogram.get(Number(bucket)) ?? 0
    histogram.set(Number(bucket), known + Number(requests))
  }
  return histogram
}

/** Returns the durations, in milliseconds, that the given shares of all requests do not exceed. `shares` ascend. */
export function percentiles(histogram: Histogram, shares: readonly number[]): readonly number[] {
  const buckets = [...histogram].toSorted(([a], [b]) => a - b)
  const total = buckets.reduce((sum, [, count]) => sum + count, 0)
  return shares.map((share) => {
    const rank = Math.max(1, Math.ceil(share * total))
    let seen = 0
    for (const [bucket, count] of buckets) {
      seen += count
      if (seen >= rank) return bucketToDuration(bucket)
    }
    return 0
  })
}

/** The value whose relative distance to both ends of the bucket is the same. */
function bucketToDuration(bucket: number): number {
  const ms = (2 * GROWTH ** bucket) / (GROWTH + 1)
  return Number(ms.toPrecision(4))
}
