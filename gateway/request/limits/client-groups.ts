import type { RequestContext } from '../context.ts'
import { networkText, type CompiledLimit } from './compiled-limit.ts'
import type { Counters } from '../../callers/limits/counters.ts'
import { KeyHash } from '../../callers/limits/key-hash.ts'

/** Few groups per limit, so that nobody can fill a table with them. A power of two. */
const CLIENT_GROUPS = 1_024
/** A /48: one customer may own that much of IPv6. */
const NETWORK_BYTES = 6

const hash = new KeyHash()

/**
 * Hashes the key of a client's group, by its network. Used when clients generate more keys than the table can hold. The clients of a
 * group then share one counter. The limit still applies to the attacker, and most other clients are in another group.
 */
export function hashGroup(
  key: KeyHash,
  [a, b]: CompiledLimit['beginning'],
  clientAddress: string,
): void {
  key.start(a, b)
  key.text(networkText(clientAddress, NETWORK_BYTES))
  const group = key.a & (CLIENT_GROUPS - 1)
  key.start(a, b)
  // Differs from every other key of the limit.
  key.number(-2)
  key.number(group)
}

/**
 * Call this after PAGE_FULL. Moves the charges without a free counter to their group's counter. `limits` has the limit of
 * each charge. Returns how many were moved.
 */
export function countByGroups(
  counters: Counters,
  limits: readonly CompiledLimit[],
  { exchange }: RequestContext,
): number {
  let moved = 0
  for (let at = 0; at < counters.charged; at++) {
    const limit = limits[at]
    if (limit === undefined || !counters.hasNoRoom(at)) continue
    hashGroup(hash, limit.beginning, exchange.clientAddress)
    counters.rename(at, hash)
    moved += 1
  }
  return moved
}
