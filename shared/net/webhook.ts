import { backoffMs } from '../base/backoff.ts'
import { httpRequest } from './http-client.ts'
import type { TargetGuard } from './target-guard.ts'

const ALERT_TRIES_MAX = 4
const RESPONSE_MS_MAX = 5_000
const RETRY_MS_MIN = 1_000
const RETRY_MS_MAX = 60_000

/** A POST request with events, to a URL from a definition. */
export type WebhookCall = {
  readonly url: string
  /** Value of the Authorization header, or null. */
  readonly authorization: string | null
  /** Sent as JSON. */
  readonly body: object
}

/**
 * Posts events, and rejects with the last error unless the receiver accepts them. `call` is evaluated for each attempt, so a retry
 * uses the current URL and Secret. `pause` waits before a retry, or returns null to give up. There are at most ALERT_TRIES_MAX
 * attempts.
 */
export async function sendWebhook(
  guard: TargetGuard,
  call: () => WebhookCall,
  pause: (ms: number) => Promise<void> | null = () => null,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await post(guard, call())
    } catch (error) {
      const paused = attempt < ALERT_TRIES_MAX ? pause(webhookRetryMs(attempt)) : null
      if (paused === null) throw error
      await paused
    }
  }
}

/** The delay before a failed call is retried. */
export function webhookRetryMs(step: number): number {
  return backoffMs(step, RETRY_MS_MIN, RETRY_MS_MAX)
}

async function post(guard: TargetGuard, { url, authorization, body }: WebhookCall): Promise<void> {
  const { status } = await httpRequest({
    url,
    guard,
    pool: guard,
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      ...(authorization !== null && { authorization }),
    },
    body: JSON.stringify(body),
    timeoutMs: RESPONSE_MS_MAX,
  })
  if (status >= 300) throw new Error(`status ${status}`)
}
