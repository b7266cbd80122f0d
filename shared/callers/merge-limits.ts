import type { RateLimitSpec } from '../schemas/rate-limit.ts'
import { DEFAULT_TEAM } from '../definitions/ownership.ts'

/** The bucket of limits that only Consumers and Plans have. No API can have this name. */
export const EVERYWHERE = '*'

/** A limit as it applies on a route. */
export type MergedLimit = {
  readonly limit: RateLimitSpec
  /** The bucket, unless the limit specifies one. */
  readonly bucket: string
  /** The caller's limit of the same name, if it replaces this one for some requests only. Null if there is none. */
  readonly takenBy: RateLimitSpec | null
}

/** The limits of a caller, by name. */
export type GivenLimits = {
  readonly limits: ReadonlyMap<string, RateLimitSpec>
  /** If true, the route's own limits do not apply. */
  readonly replacesLimits: boolean
}

/**
 * Merges the limits of a route with the caller's. A caller's limit replaces the route's of the same name, and counts in its bucket. A
 * limit that only the caller has, or that is for some requests only, counts across all APIs.
 */
export function mergeLimits(
  route: readonly RateLimitSpec[],
  { limits: given, replacesLimits }: GivenLimits,
  routeBucket: string,
): readonly MergedLimit[] {
  const own = replacesLimits ? [] : route
  const names = new Set(own.map(({ name }) => name))
  const replaced = own.flatMap((limit): MergedLimit[] => {
    const taking = given.get(limit.name) ?? null
    const bucket = limit.bucket ?? routeBucket
    if (taking === null) return [{ limit, bucket, takenBy: null }]
    if (taking.only === undefined) return [{ limit: taking, bucket, takenBy: null }]
    // A separate bucket from the one in which the route's limit still counts.
    return [
      { limit: taking, bucket: EVERYWHERE, takenBy: null },
      { limit, bucket, takenBy: taking },
    ]
  })
  const further = [...given.values()].filter(({ name }) => !names.has(name))
  return [...replaced, ...further.map((limit) => ({ limit, bucket: EVERYWHERE, takenBy: null }))]
}

/** The name under which nodes know a named bucket. Each team has its own. */
export function bucketOfTeam(bucket: string, team: string): string {
  return team === DEFAULT_TEAM ? bucket : `${team}/${bucket}`
}
