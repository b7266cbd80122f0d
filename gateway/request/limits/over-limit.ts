import type { CompiledLimit } from './compiled-limit.ts'
import type { Counters, Charge } from '../../callers/limits/counters.ts'
import { errorReply, type Reply } from '../../http/reply.ts'
import type { RequestContext } from '../context.ts'
import { withRetryAfter } from './retry-after.ts'

const OVER = errorReply('OVER_RATE_LIMIT')

/** The response when a limit refuses a request. */
export function overReply(waitMs: number, limit: CompiledLimit | undefined): Reply {
  // If a retry can never succeed, the client may try again after one window: the definition may have changed.
  const ms = waitMs === Infinity ? (limit?.rule.windowMs ?? 0) : waitMs
  return withRetryAfter(OVER, ms)
}

/** Releases the hold of a concurrency limit when the request ends. */
export function keepHold(context: RequestContext, counters: Counters, { hold }: Charge): void {
  if (hold >= 0) context.whenOver({ requestOver: () => counters.giveBack(hold) })
}
