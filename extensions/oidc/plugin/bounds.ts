/** How long a request with the previous session cookie still counts as the refreshed session. */
export const SESSION_OVERLAP_MS = 60_000
/** How long other workers wait for the one that renews a session. */
export const RENEWAL_MS_MAX = 120_000
/** The encrypted result of one renewal, and all results of the last minute. Beyond that, users log in again. */
export const RENEWAL_RESULT_CHARS_MAX = 16_384
