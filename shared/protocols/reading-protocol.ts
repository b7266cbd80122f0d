import { z } from 'zod'
import type { RateLimitSpec } from '../definitions/consumers/rate-limit.ts'
import { COUNTERS_READ_MAX, GATEWAYS_MAX, WORKERS_MAX } from '../limits.ts'

const READING_ID_CHARS_MAX = 36

/** The fields of a limit that decide how it counts. */
export type CountedLimit = Pick<
  RateLimitSpec,
  'name' | 'limit' | 'count' | 'window' | 'algorithm' | 'burst' | 'by' | 'scope'
>

/** Identifies a counter of a rate limit without a request. */
export type CounterName = {
  readonly limit: CountedLimit
  readonly bucket: string
  /** The values that the limit counts by: one string for each part of `by`. */
  readonly key: readonly string[]
}

/** A counter, and the groups whose gateways may have it. No other gateway learns of it. */
export type GroupCounter = CounterName & { readonly groups: readonly string[] }

/** A watch line that asks the gateway for counter readings. */
export type ReadingRequest = {
  readonly type: 'read-counters'
  /** The response repeats this id. */
  readonly ask: string
  readonly counters: readonly CounterName[]
}

const readingSchema = z.strictObject({
  /** How much is left, in parts of the unit: see `toParts`. */
  left: z.int().min(0),
  /** Milliseconds until the window ends or the bucket is full. */
  resetMs: z.number().min(0),
})

/**
 * The readings of one counter. A limit of scope worker has one for each worker, in order. An empty list means unknown.
 */
const readingsSchema = z.array(readingSchema).max(WORKERS_MAX)

/** The response of a gateway: `POST /v1/gateways/{name}/readings`. */
export const readingsResponseSchema = z.strictObject({
  ask: z.string().max(READING_ID_CHARS_MAX),
  /** In the order of the request. */
  readings: z.array(readingsSchema).max(COUNTERS_READ_MAX),
})

export type Readings = z.infer<typeof readingsSchema>

/** The readings of a node's gateways, in the order of the request. */
export const gatewayReadingsSchema = z
  .array(
    z.strictObject({
      gateway: z.string(),
      readings: z.array(readingsSchema).max(COUNTERS_READ_MAX),
    }),
  )
  .max(GATEWAYS_MAX)

export type GatewayReadings = z.infer<typeof gatewayReadingsSchema>[number]
