import { z } from 'zod'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { formatDuration } from '#shared/text/duration.ts'

const LIMIT_BY = ['ip', 'apiKey', 'api_key'] as const

/** A limit, as the admin API and the configuration file write it. */
export const limitSchema = z
  .looseObject({
    duration: z.int().min(1).describe('Milliseconds.'),
    limit_by: z.enum(LIMIT_BY),
    limit: z.int().min(0).nullish(),
    limit_to: z.int().min(0).nullish(),
    distributed: z.boolean().nullish(),
    response_headers: z.boolean().nullish(),
  })
  .refine(({ limit, limit_to: limitTo }) => (limit ?? limitTo ?? null) !== null, {
    path: ['limit'],
    message: 'is required',
  })

export type UmbrellaLimit = z.infer<typeof limitSchema>

/** By default, API Umbrella shares a limit between its routers if the window is at least this long. */
const DISTRIBUTED_FROM_MS = 10_000

/** Converts a limit. Limits with the same name share a counter, like those with the same window and `limit_by` in API Umbrella. */
function convertLimit({ duration, ...limit }: UmbrellaLimit): RateLimitSpec {
  const isByAddress = limit.limit_by === 'ip'
  return {
    name: `${isByAddress ? 'ip' : 'key'}-${duration / 1_000}s`,
    limit: limit.limit ?? limit.limit_to ?? 0,
    window: formatDuration(duration),
    ...(isByAddress ? { by: 'ip' as const } : {}),
    ...((limit.distributed ?? duration > DISTRIBUTED_FROM_MS) ? { scope: 'cluster' as const } : {}),
    ...(limit.response_headers === true ? { shown: true } : {}),
  }
}

/** Converts a list. If two limits count the same thing, the lower one is kept. */
export function convertLimits(limits: readonly UmbrellaLimit[]): readonly RateLimitSpec[] {
  const byName = new Map<string, RateLimitSpec>()
  for (const limit of limits.map(convertLimit)) {
    const other = byName.get(limit.name)
    if (other === undefined || (limit.limit ?? 0) < (other.limit ?? 0)) {
      byName.set(limit.name, limit)
    }
  }
  return [...byName.values()]
}
