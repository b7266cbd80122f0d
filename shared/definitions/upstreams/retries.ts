import { z } from 'zod'
import { RETRIES_MAX, TIMEOUT_MS_MAX } from '../../limits.ts'
import { millisecondsSchema } from '../common.ts'

const RETRY_STATUSES_MAX = 32
const RETRIES_PER_SECOND_MAX = 100_000
const BREAKER_REQUESTS_MAX = 1_000_000
const BREAKER_WINDOW_MS_MIN = 100
const BREAKER_PROBES_MAX = 100

const backoffSchema = z.strictObject({
  baseMs: millisecondsSchema.describe(
    'The longest wait before the first retry, chosen at random. It doubles with each retry.',
  ),
  maxMs: millisecondsSchema
    .optional()
    .describe('The longest wait before any retry. Default ten times baseMs.'),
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
  perTryMs: millisecondsSchema
    .optional()
    .describe(
      'Retry if an attempt has no response after this time. Not once a body was sent. Default: firstByteMs ends an ' +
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
  windowMs: z
    .int()
    .min(BREAKER_WINDOW_MS_MIN)
    .max(TIMEOUT_MS_MAX)
    .optional()
    .describe('The length of the window. Default 10000.'),
  openMs: millisecondsSchema
    .optional()
    .describe('How long the breaker stays open. Requests get 503 UPSTREAM_OPEN. Default 5000.'),
  openMsMax: millisecondsSchema
    .optional()
    .describe(
      'Each failed probe doubles openMs, up to this. Default 60000, or openMs if that is more.',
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
