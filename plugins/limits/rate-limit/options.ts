import { z } from 'zod'
import { enforceOption, rateLimitsSchema } from 'raftway/schemas'

/** Limits the rate of requests. A request counts only if no limit refuses it. */
export const schema = z.strictObject({
  limits: rateLimitsSchema
    .refine(
      (limits) => limits.every(({ only }) => only === undefined),
      'has `only`, which is for limits of Consumers and Plans',
    )
    .optional()
    .describe('The allowed request rates. All limits must allow a request.'),
  headers: z
    .enum(['ratelimit', 'x-ratelimit', 'both', 'none'])
    .optional()
    .describe(
      'Headers that report the remaining limit. ratelimit (default): RateLimit and RateLimit-Policy. x-ratelimit: ' +
        'X-RateLimit-Limit, -Remaining and -Reset.',
    ),
  ...enforceOption,
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  limits: [{ name: 'per-minute', limit: 600, window: '1m' }],
}

export type RateLimitOptions = z.infer<typeof schema>

/** The console's form for the most common options. */
export const form = {
  initial: { limits: [{ name: 'requests', limit: 600, window: '1m' }] },
  fields: [
    { name: 'limits', type: 'limits' },
    { name: 'enforce', type: 'enforce' },
  ],
} as const
