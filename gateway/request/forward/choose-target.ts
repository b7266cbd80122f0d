import { keyOf } from '../../../shared/routing/match/request-key.ts'
import type { Exchange } from '../../http/exchange.ts'
import type { LiveTarget, LiveUpstream } from '../../upstream/live-upstreams.ts'
import { stuckTarget } from './sticky.ts'

/**
 * Chooses the target of an attempt. The first attempt goes to the target of the client's sticky session, if there is one.
 * Otherwise load balancing decides. Returns null if no target is available.
 */
export function chooseTarget(
  live: LiveUpstream,
  exchange: Exchange,
  tried: readonly LiveTarget[],
  nowMs: number,
): LiveTarget | null {
  const { sticky, hashOn } = live.compiled
  if (sticky !== null && tried.length === 0) {
    const stuck = stuckTarget(sticky, live, { exchange, nowMs })
    if (stuck !== null) return stuck
  }
  const key = hashOn === null ? undefined : keyOf(hashOn, exchange)
  return live.selector.choose(key ?? exchange.clientAddress, tried, nowMs)
}
