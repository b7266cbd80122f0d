/** When an API has a problem. Some rejections are normal for a protected API, so they count only if there is little else. */
export const PROBLEM_RULES = [
  {
    code: 'API_FAILING',
    severity: 'error',
    verb: 'fails',
    outcome: 'failed',
    requestsMin: 5,
    shareMin: 0.05,
  },
  {
    code: 'API_REJECTING',
    severity: 'warning',
    verb: 'rejects',
    outcome: 'refused',
    requestsMin: 20,
    shareMin: 0.9,
  },
] as const

/** The requests that the rules look at, in milliseconds before now. */
export const PROBLEM_WINDOW_MS = 300_000
