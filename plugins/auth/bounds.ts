// Bounds that several files of this plugin use.

export const CLIENT_ID_CHARS_MAX = 512
/** Delay after a document could not be fetched: the first one, and the longest. */
export const REMOTE_RETRY_MS_MIN = 1_000
export const SIGNED_COMPONENTS_MAX = 64
