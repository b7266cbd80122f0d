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

/** Failures are a problem from this number on, and from this share of the requests. */
export const HIGH_ERROR_RATE = { requestsMin: 5, shareMin: 0.05 } as const

/** Whether failures are a problem. The console and the commands then show them in red. */
export function isHighErrorRate(failed: number, requests: number): boolean {
  return failed >= HIGH_ERROR_RATE.requestsMin && failed / requests >= HIGH_ERROR_RATE.shareMin
}

/**
 * The results besides failures that a change must not cause more often, unless its rollout expects them. 400 stands for every refusal
 * that is not listed. 499: the client disconnected first. Names are gRPC statuses of targets. Add new ones at the end.
 */
export const COMPARED_STATUSES = [
  ...([400, 401, 403, 404, 429, 499, 301, 302, 303, 307, 308] as const),
  ...(['INVALID_ARGUMENT', 'NOT_FOUND', 'ALREADY_EXISTS', 'PERMISSION_DENIED'] as const),
  ...(['RESOURCE_EXHAUSTED', 'FAILED_PRECONDITION', 'ABORTED', 'OUT_OF_RANGE'] as const),
  ...(['UNIMPLEMENTED', 'UNAUTHENTICATED'] as const),
] as const

/** Parses a list such as `401,NOT_FOUND`. Returns null if an item is not in COMPARED_STATUSES. */
export function parseStatuses(text: string): (typeof COMPARED_STATUSES)[number][] | null {
  const names = new Set(text.split(',').map((each) => each.trim().toUpperCase()))
  const statuses = COMPARED_STATUSES.filter((each) => names.has(String(each)))
  return statuses.length === names.size ? statuses : null
}
