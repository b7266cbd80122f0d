import { z } from 'zod'
import { enforceOption, durationSchema } from 'raftway/schemas'

/** Highest value of a `concurrency-limit`. @limit Consumers and rate limits */
const CONCURRENT_MAX = 100_000
const CONCURRENT_WAITING_MAX = 10_000
const CONCURRENT_WAIT_MS_MAX = 60_000

/** Limits concurrent requests, and how many may wait for a free slot. */
export const schema = z.strictObject({
  limit: z
    .int()
    .min(1)
    .max(CONCURRENT_MAX)
    .describe('Concurrent requests, across all worker threads of a gateway.'),
  by: z
    .enum(['upstream', 'route', 'api'])
    .optional()
    .describe(
      'Which requests are counted together: those to the same upstream (default), route or API.',
    ),
  queue: z
    .int()
    .min(0)
    .max(CONCURRENT_WAITING_MAX)
    .optional()
    .describe('Requests that may wait in each worker thread, first in, first out. Default 0.'),
  wait: durationSchema(1, CONCURRENT_WAIT_MS_MAX)
    .optional()
    .describe('Maximum time that a request waits. Default 1s.'),
  ...enforceOption,
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { limit: 100, queue: 20 }

export type ConcurrencyLimitOptions = z.infer<typeof schema>
