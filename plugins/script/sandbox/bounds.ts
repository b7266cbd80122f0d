// Limits for user scripts in one gateway worker.

/** Heap memory of one call. */
export const SCRIPT_MEMORY_BYTES_MAX = 16 * 1_024 * 1_024
/** CPU time of one call. A wall-clock limit would abort well-behaved scripts on a busy machine. */
export const SCRIPT_CPU_MS_MAX = 100
/** Extra CPU time that the calls of a new thread share. V8 compiles the engine as it runs: a first call with 100 KB takes 86 ms, later ones 13. */
export const WARM_UP_MS = 100
export const OUT_OF_TIME = `it took more than ${SCRIPT_CPU_MS_MAX} ms of CPU time`
/** A script that uses more is temporarily moved to the thread for slow scripts, so that it does not delay others. */
export const SLOW_SCRIPT_CPU_MS = 20
export const SLOW_SCRIPT_MS = 60_000
/** Size of a body that a script fetches. */
export const SCRIPT_BODY_BYTES_MAX = 1_024 * 1_024
export const SCRIPT_FETCHES_MAX = 10
export const SCRIPT_FETCH_MS_MAX = 10_000
/** Calls of one script in flight. */
export const SCRIPT_CALLS_MAX = 200
/** Expected time of the calls that are dispatched to a thread at a time. The rest wait for their turn. */
export const SCRIPTS_BATCH_MS = 6
/** Compiled scripts that a thread keeps. The others are compiled again when they are called. */
export const SCRIPT_IMAGES_MAX = 64
/** Memory for calls that wait for responses: per script, and per thread. */
export const SCRIPT_WAITING_BYTES_MAX = 64 * 1_024 * 1_024
export const SCRIPTS_WAITING_BYTES_MAX = 256 * 1_024 * 1_024
/** Headers, path, query and `state` that a call returns, as JSON. */
export const SCRIPT_OUTPUT_CHARS_MAX = 128 * 1_024
/** Log lines per call, log lines per script per second, and the length of a line. */
export const SCRIPT_LOG_LINES_MAX = 10
export const SCRIPT_LOG_CHARS_MAX = 2_000
