/** Shortest key for the HS algorithms (RFC 7518 3.2) and for session encryption. @limit Authentication */
export const SHARED_KEY_BYTES_MIN = 32
/** Default clock skew tolerance for the times in a token. */
export const SKEW_SECONDS_DEFAULT = 30
