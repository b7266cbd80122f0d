/** How a request ended. `refused` is the caller's fault, and `failed` that of the gateway or the target. */
export const OUTCOMES = ['ok', 'refused', 'failed', 'cancelled'] as const

export type Outcome = (typeof OUTCOMES)[number]

/** The status of a request whose client disconnected before the response was complete. */
export const CLIENT_GONE = 499

/** Classifies an HTTP status. Any client gets 501 or 505 by sending an unknown method or version, so these are refusals. */
export function classifyOutcome(status: number): Outcome {
  if (status < 400) return 'ok'
  if (status === CLIENT_GONE) return 'cancelled'
  return status < 500 || status === 501 || status === 505 ? 'refused' : 'failed'
}

/** Whether failures are a problem, which the console and the commands show in red: at least 5 of them, and at least 5 % of the requests. */
export function isHighErrorRate(failed: number, requests: number): boolean {
  return failed >= 5 && 100 * failed >= 5 * requests
}
