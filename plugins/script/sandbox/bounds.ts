// Bounds of users' scripts in one worker of a gateway.

/** What the objects of one call may take. */
export const SCRIPT_MEMORY_BYTES_MAX = 16 * 1_024 * 1_024
/** Processor time of one call. Time on the wall would end scripts on a busy machine that have done nothing wrong. */
export const SCRIPT_CPU_MS_MAX = 100
export const OUT_OF_TIME = `it took more than ${SCRIPT_CPU_MS_MAX} ms of processor time`
/** A script that takes more moves to the thread of slow scripts for a while, so that others need not wait for it. */
export const SLOW_SCRIPT_CPU_MS = 20
export const SLOW_SCRIPT_MS = 60_000
/** Bodies that a script fetches. */
export const SCRIPT_BODY_BYTES_MAX = 1_024 * 1_024
export const SCRIPT_FETCHES_MAX = 10
export const SCRIPT_FETCH_MS_MAX = 10_000
/** Calls of one script that have begun and are not over. */
export const SCRIPT_CALLS_MAX = 200
/** Calls of one script that its thread has at a time. The others wait, so that other scripts have their turn. */
export const SCRIPTS_AT_ONCE = 8
/** Compiled scripts that a thread keeps. The others are compiled again when they are called. */
export const SCRIPT_IMAGES_MAX = 64
/** What calls that wait for responses may have in memory: those of one script, and all of a thread. */
export const SCRIPT_WAITING_BYTES_MAX = 64 * 1_024 * 1_024
export const SCRIPTS_WAITING_BYTES_MAX = 256 * 1_024 * 1_024
/** Headers, path, query and `state` that a call returns, as JSON. */
export const SCRIPT_OUTPUT_CHARS_MAX = 128 * 1_024
/** Lines that one call may log, and one script in a second, and their length. */
export const SCRIPT_LOG_LINES_MAX = 10
export const SCRIPT_LOG_CHARS_MAX = 2_000
