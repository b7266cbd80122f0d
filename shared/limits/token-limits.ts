// Limits on bearer tokens of authorization servers. Import them from limits.ts.

const KIB = 1024
const MIB = 1024 * KIB

/** Longest token. Longer ones are refused without a lookup. */
export const BEARER_CHARS_MAX = 16 * KIB
/** Valid tokens that a plugin caches, and their characters in total. The oldest are dropped first. */
export const KNOWN_TOKENS_MAX = 10_000
export const KNOWN_TOKENS_CHARS_MAX = 16 * MIB
/** How long a valid token without expiry is cached. */
export const KNOWN_TOKEN_MS_MAX = 300_000
export const TOKEN_ISSUERS_MAX = 64
export const TOKEN_SKEW_SECONDS_MAX = 3_600
/** Keys, or URLs of keys, in the options of one plugin. */
export const TOKEN_KEYS_MAX = 32
/** Keys that we try for a token that does not name its key. */
export const TOKEN_KEYS_TRIED_MAX = 16
/** Keys accepted from one URL. */
export const REMOTE_KEYS_MAX = 256
export const KEY_ID_CHARS_MAX = 512
/** Shortest key for HS algorithms (RFC 7518 3.2), and for sealing sessions. */
export const SHARED_KEY_BYTES_MIN = 32
/** Shortest time between two fetches of an issuer's keys when a token names an unknown one. */
export const KEY_ROTATION_MS = 10_000
export const CLAIM_PATH_CHARS_MAX = 256
export const CLAIM_VALUES_MAX = 256
export const SCOPES_MAX = 256
export const REVOKED_TOKENS_MAX = 10_000
export const CLIENT_ID_CHARS_MAX = 512
/** Concurrent introspection calls of one plugin. Further callers get 503. */
export const INTROSPECTIONS_UNDER_WAY_MAX = 256
/** Inactive tokens that one plugin caches. */
export const INACTIVE_TOKENS_MAX = 10_000
export const SESSION_SECONDS_MAX = 2_592_000
/** How long a user may take to log in. */
export const LOGIN_SECONDS_MAX = 600
/** Characters in one session cookie, and cookies per session. Browsers keep 4 KiB of each. */
export const SESSION_COOKIE_CHARS_MAX = 3_600
export const SESSION_COOKIES_MAX = 4
/** Longest path and query to which a user returns after login. After a longer one, the user returns without the query. */
export const RETURN_PATH_CHARS_MAX = 8_192
/** How long before the provider's tokens expire a session is refreshed. */
export const SESSION_REFRESH_MS_BEFORE = 30_000
/** Recently opened or refreshed sessions that a plugin caches. The oldest are dropped first. */
export const KNOWN_SESSIONS_MAX = 10_000
/** How long a request with the previous session cookie still counts as the refreshed session. */
export const SESSION_OVERLAP_MS = 60_000
/** How long other workers wait for the one that renews a session. */
export const RENEWAL_MS_MAX = 120_000
/** How long a new leader grants no renewal that the previous leader may have granted. */
export const RENEWAL_HANDOVER_MS = 10_000
/** The encrypted result of one renewal, and all results of the last minute. Beyond that, users log in again. */
export const RENEWAL_RESULT_CHARS_MAX = 16_384
export const RENEWALS_CHARS_MAX = 64_000_000
/** Revoked sessions that are remembered. The oldest are dropped first. */
export const ENDED_SESSIONS_MAX = 100_000
/** How often a gateway asks for sessions revoked elsewhere, and how often all of them are sent again. */
export const ENDED_SESSIONS_MS = 1_000
export const ENDED_SESSIONS_AGAIN_MS = 60_000
export const PROVIDER_CACHE_MS = 3_600_000
export const PROVIDER_STALE_MS = 86_400_000
/** Longest timeout for calls to authorization servers. */
export const REMOTE_TIMEOUT_MS_MAX = 30_000
export const REMOTE_CACHE_SECONDS_MAX = 604_800
export const REMOTE_RESPONSE_BYTES_MAX = 512 * KIB
/** Connections to one authorization server, and documents of such servers that one worker caches. */
export const REMOTE_CONNECTIONS_MAX = 16
export const REMOTE_DOCUMENTS_MAX = 1_000
/** Delay after a document could not be fetched: the first one, and the longest. */
export const REMOTE_RETRY_MS_MIN = 1_000
export const REMOTE_RETRY_MS_MAX = 30_000
