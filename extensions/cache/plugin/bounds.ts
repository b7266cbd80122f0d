// Bounds that several files of this plugin use.

/** Size of a response body that is cached in memory. Larger bodies are cached on disk. @limit Other plugins */
export const CACHED_IN_MEMORY_BYTES_MAX = 64 * 1024
