import { HIGH_ERROR_RATE } from '#shared/records/outcome.ts'

/** When an API has a problem. Some rejections are normal for a protected API, so they count only if there is little else. */
export const PROBLEM_RULES = [
  {
    code: 'API_FAILING',
    severity: 'error',
    verb: 'fails',
    outcome: 'failed',
    ...HIGH_ERROR_RATE,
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
