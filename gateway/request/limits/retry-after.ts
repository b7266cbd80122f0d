import { withHeaders, type Reply } from '../../http/reply.ts'
import { fromLines, type ReadonlyHeaders } from '../../http/headers.ts'

/** Longest Retry-After that callers get. */
const RETRY_AFTER_SECONDS_MAX = 31 * 86_400
/** Longer than a program should sleep before it reports an error to its user. */
const PATIENCE_SECONDS = 60

/** Adds Retry-After to a response, in whole seconds. */
export function withRetryAfter(reply: Reply, ms: number): Reply {
  const seconds = Math.min(RETRY_AFTER_SECONDS_MAX, Math.max(1, Math.ceil(ms / 1_000)))
  return withHeaders(reply, retryAfterHeaders(seconds))
}

/**
 * Returns the headers of a 429. Some client libraries silently sleep as long as Retry-After says, even for days.
 * Those libraries respect X-Should-Retry.
 */
export function retryAfterHeaders(seconds: number): ReadonlyHeaders {
  const line = `Retry-After: ${seconds}\r\n`
  return fromLines(seconds > PATIENCE_SECONDS ? `${line}X-Should-Retry: false\r\n` : line)
}
