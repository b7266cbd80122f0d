import { z } from 'zod'
import { RETRIES_MAX, TIMEOUT_MS_MAX } from '../../base/bounds.ts'
import { durationSchema, timeoutSchema } from '../../schemas/duration-schema.ts'

const RETRY_STATUSES_MAX = 32
const RETRIES_PER_SECOND_MAX = 100_000
const BREAKER_REQUESTS_MAX = 1_000_000
const BREAKER_WINDOW_MS_MIN = 100
const BREAKER_PROBES_MAX = 100

const backoffSchema = z.strictObject({
  base: timeoutSchema.describe(
    'The longest wait before the first retry, chosen at random. It doubles with each retry.',
  ),
  max: timeoutSchema
    .optional()
    .describe('The longest wait before any retry. Default ten times `base`.'),
})

const budgetSchema = z.strictObject({
  percent: z.int().min(0).max(1_000).describe('Retries per hundred requests.'),
  perSecond: z
    .int()
    .min(0)
    .max(RETRIES_PER_SECOND_MAX)
    .optional()
    .describe('Retries per second that are always allowed. Default 10.'),
})

export const retriesSchema = z.strictObject({
  attempts: z
    .int()
    .min(0)
    .max(RETRIES_MAX)
    .describe(
      'How often a failed request is retried, on another target if possible. If a target may have seen the request, it ' +
        'is retried only if its method is idempotent and no body was sent. With 0, not even after a reused connection was found closed. Default 1, or with backups the number of other targets.',
    ),
  statuses: z
    .array(z.int().min(400).max(599))
    .min(1)
    .max(RETRY_STATUSES_MAX)
    .optional()
    .describe('Also retry after these status codes, if the method is idempotent. Default none.'),
  perTryTimeout: timeoutSchema
    .optional()
    .describe(
      'Retry if an attempt has no response after this time. Not once a body was sent. Default: `timeouts.firstByte` ends an ' +
        'attempt, without a retry.',
    ),
  backoff: backoffSchema.optional().describe('Wait before retries. Omitted: retry immediately.'),
  budget: budgetSchema
    .optional()
    .describe(
      'Limits retries to a share of all requests. Omitted: no limit other than `attempts`.',
    ),
})

/** Decides when to stop sending requests to an upstream. */
export const breakerSchema = z.strictObject({
  failurePercent: z
    .int()
    .min(1)
    .max(100)
    .optional()
    .describe(
      'Open the breaker when this share of requests fails: no response, or 5xx or its equivalent, such as the gRPC status UNAVAILABLE. Default 50.',
    ),
  requestsMin: z
    .int()
    .min(1)
    .max(BREAKER_REQUESTS_MAX)
    .optional()
    .describe('The breaker stays closed with fewer requests than this in the window. Default 20.'),
  window: durationSchema(BREAKER_WINDOW_MS_MIN, TIMEOUT_MS_MAX)
    .optional()
    .describe('The length of the window. Default 10s.'),
  openTime: timeoutSchema
    .optional()
    .describe('How long the breaker stays open. Requests get 503 UPSTREAM_OPEN. Default 5s.'),
  openTimeMax: timeoutSchema
    .optional()
    .describe(
      'Each failed probe doubles `openTime`, up to this. Default 1m, or `openTime` if that is more.',
    ),
  probes: z
    .int()
    .min(1)
    .max(BREAKER_PROBES_MAX)
    .optional()
    .describe(
      'How many requests test the upstream after that. The breaker closes if all succeed. Default 1.',
    ),
})

export type RetriesSpec = z.infer<typeof retriesSchema>
export type BreakerSpec = z.infer<typeof breakerSchema>
