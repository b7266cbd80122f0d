/**
 * What the cache did with a request. `hit`: a stored response. `stale`: one that is no longer fresh. `validated`: one that the target
 * called good. `joined`: the response to an equal request. `miss`: the target's response, which is stored. `pass`: one that is not.
 */
export const CACHE_OUTCOMES = ['hit', 'stale', 'validated', 'joined', 'miss', 'pass'] as const

/** Why a response is not stored. */
export const NOT_STORED = [
  'method',
  'request-body',
  'request-no-store',
  'partial',
  'condition',
  'status',
  'no-store',
  'private',
  'vary',
  'set-cookie',
  'authorization',
  'cookie',
  'no-freshness',
  'not-understood',
  'too-large',
  'no-end',
  'no-disk',
  'event-stream',
  'type',
  'signed',
] as const

export type CacheOutcome = {
  readonly outcome: (typeof CACHE_OUTCOMES)[number]
  /** Only of `pass`. Null: nobody knows. */
  readonly reason: (typeof NOT_STORED)[number] | null
}
