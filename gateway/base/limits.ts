// Limits that several files in this part use.

/** Size of the trailer fields of a chunked body. @limit Clients */
export const TRAILER_BYTES_MAX = 8 * 1024
/** Shortest time between two clean-ups of series, when all are used up. */
export const SERIES_FORGET_MS = 1_000
/**
 * Requests of one worker that wait for a connection to a target, or for its discovery. Further requests get 503 UPSTREAM_BUSY.
 * @limit Upstreams
 */
export const CALLS_WAITING_PER_TARGET_MAX = 1_024
/** How long we keep reading from a refused connection. Otherwise a reset could destroy the last response. */
export const CLIENT_LINGER_MS = 1_000
/** Unread request body that we drain after an early response, so that the connection can be reused. */
export const CLIENT_DROPPED_BYTES_MAX = 256 * 1024
/**
 * Largest HTTP/2 head in HPACK's measure. A larger one resets its stream. It is above HEAD_BYTES_MAX, so that a slightly
 * oversized head still gets a 431.
 */
export const HTTP2_HEAD_BYTES_MAX = 64 * 1024
/** How long we wait for a target's `100 Continue` before we send one to the client ourselves. */
export const CONTINUE_MS = 100
/** Interim responses (1xx) that a target may send before the final one. @limit Upstreams */
export const INTERIM_RESPONSES_MAX = 32
/** How often a request is sent again because the reused connection was already closed. */
export const REPLAYS_MAX = 2
export const REPORT_RESPONSE_MS_MAX = 5_000

/** Time to complete a TLS handshake. @limit Clients */
export const TLS_HANDSHAKE_MS_MAX = 10_000
