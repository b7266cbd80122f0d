import type { MarkerStore } from '#control-plane/fleet/count-exchange.ts'
import { ENDED_SESSIONS_MAX, endedSessionIn, EndedSessions } from './plugin/ended-sessions.ts'
import { FairShares } from '#shared/base/fair-shares.ts'
import type { SharedCount, CountSum } from '#shared/protocols/count-sum.ts'

/** The sessions that users have logged out of, as a node keeps them until they expire. Times are from a monotonic clock. */
export class Logouts implements MarkerStore {
  readonly #ended = new EndedSessions()
  /** Nothing is evicted to make room, so invented logouts cannot displace real ones, here or on gateways. */
  readonly #shares = new FairShares(ENDED_SESSIONS_MAX)

  get end(): number {
    return this.#ended.end
  }

  add(marker: SharedCount, nowMs: number): boolean {
    const session = endedSessionIn(marker, nowMs)
    if (session === null || this.#ended.has(session)) return true
    const account = marker[7] ?? ''
    if (!this.#shares.hasRoom(account, 1)) return false
    this.#shares.add(account, 1)
    this.#ended.add({ ...session, account })
    return true
  }

  read(position: number, sum: Pick<CountSum, 'add'>, nowMs: number): number {
    return this.#ended.exportCounts(position, sum, nowMs)
  }

  /** Forgets the sessions that have expired. */
  expire(nowMs: number): void {
    for (const { account = '' } of this.#ended.expire(nowMs)) this.#shares.add(account, -1)
  }
}
