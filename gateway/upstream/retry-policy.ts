import { backoffMs } from '#shared/base/backoff.ts'
import type { ErrorCode } from '#shared/base/errors.ts'
import type { Random } from '#shared/base/random.ts'
import type { CompiledRetry } from '#shared/routing/types.ts'

/** An attempt that failed before the client got any part of a response. */
export type FailedAttempt = {
  /** The request may reach a target twice: its method is idempotent, or its content allows it. */
  readonly isRepeatable: boolean
  readonly code: ErrorCode
  /** The connection was open and the head was sent, so the target may have acted on the request. */
  readonly isSent: boolean
  /** The gateway has started to stream the request body, so it cannot send the request again. */
  readonly isBodyStarted: boolean
  /** The timeout of one attempt expired, not that of the whole request. */
  readonly isTryTimeout: boolean
  /** Retries that the upstream still allows. */
  readonly attemptsLeft: number
}

/** Idempotent methods, RFC 9110 9.2.2. */
const IDEMPOTENT = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE', 'QUERY'])

export function isIdempotent(method: string): boolean {
  return IDEMPOTENT.has(method)
}

/**
 * Whether to retry a failed attempt on another target. If the request never reached a target, always. If a target may
 * have seen it, only requests that may reach one twice. After a timeout we retry only if the attempt had its own timeout:
 * otherwise no time is left.
 */
export function mayRetry(attempt: FailedAttempt): boolean {
  if (attempt.attemptsLeft <= 0 || attempt.isBodyStarted) return false
  if (!attempt.isSent) return attempt.code !== 'BAD_REQUEST'
  const isWorthIt = attempt.code === 'UPSTREAM_UNREACHABLE' || attempt.isTryTimeout
  return isWorthIt && attempt.isRepeatable
}

/** Whether the status of a response allows a retry on another target. */
export function mayRetryStatus(
  retry: CompiledRetry,
  status: number,
  attempt: Pick<FailedAttempt, 'isRepeatable' | 'isBodyStarted' | 'attemptsLeft'>,
): boolean {
  return (
    retry.statuses.includes(status) &&
    attempt.attemptsLeft > 0 &&
    !attempt.isBodyStarted &&
    attempt.isRepeatable
  )
}

/**
 * The delay before retry `retryNumber`, which starts at 1. A random time up to a bound that doubles with every retry.
 * Without the randomness, requests that failed together would be retried together. Source: "full jitter", Brooker 2015.
 */
export function retryDelayMs(retry: CompiledRetry, retryNumber: number, random: Random): number {
  if (retry.backoffMs === 0) return 0
  const bound = backoffMs(retryNumber - 1, retry.backoffMs, retry.backoffMsMax)
  return Math.round(random.fraction() * bound)
}
