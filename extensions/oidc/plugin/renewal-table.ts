import { FairShares } from 'raftway/util'
import { SESSION_OVERLAP_MS } from './bounds.ts'
import type { RenewalCall, RenewalState } from './renewal-protocol.ts'

export const RENEWALS_CHARS_MAX = 64_000_000

type Entry = {
  readonly owner: string
  /** Whose share of the memory it uses. */
  readonly account: string
  /** Null until the owner has finished. */
  readonly result: string | null
  /** An owner that has not finished by this time may have died after it used the refresh token. */
  readonly deadlineMs: number
  readonly untilMs: number
}

/** The size of an entry without its result. */
const ENTRY_CHARS = 256

/**
 * Grants each renewal of a session to one worker, and keeps the result for the others. It exists only in the memory of the
 * leader, or of a gateway without nodes. Times are from a monotonic clock.
 */
export class RenewalTable {
  readonly #entries = new Map<string, Entry>()
  readonly #chars = new FairShares(RENEWALS_CHARS_MAX)

  /** Returns the state of a renewal for a caller. Null if it is unclaimed. */
  find({ key, owner }: RenewalCall, nowMs: number): RenewalState | null {
    const entry = this.#entries.get(key)
    if (entry === undefined || entry.untilMs <= nowMs) return null
    if (entry.result !== null) return { type: 'done', result: entry.result }
    if (entry.deadlineMs <= nowMs) return { type: 'unknown' }
    return { type: entry.owner === owner ? 'granted' : 'pending' }
  }

  /** Records a claim or a result, and returns the state of the renewal. `account` identifies the gateways that share a budget. */
  apply(call: RenewalCall, nowMs: number, account = ''): RenewalState {
    const known = this.find(call, nowMs)
    if (known !== null && (call.type === 'claim' || known.type === 'done')) return known
    for (const [key, { untilMs }] of this.#entries) {
      if (untilMs > nowMs) break
      this.#delete(key)
    }
    const { key, owner } = call
    const result = call.type === 'finish' ? call.result : null
    const chars = ENTRY_CHARS + (result?.length ?? 0)
    // Evicting an entry would allow a second use of its refresh token.
    if (!this.#chars.hasRoom(account, chars)) return { type: 'unknown' }
    const deadlineMs = nowMs + call.forMs
    const untilMs = result === null ? deadlineMs + SESSION_OVERLAP_MS : deadlineMs
    this.#delete(key)
    this.#entries.set(key, { owner, account, result, deadlineMs, untilMs })
    this.#chars.add(account, chars)
    return result === null ? { type: 'granted' } : { type: 'done', result }
  }

  #delete(key: string): void {
    const entry = this.#entries.get(key)
    if (entry !== undefined)
      this.#chars.add(entry.account, -ENTRY_CHARS - (entry.result?.length ?? 0))
    this.#entries.delete(key)
  }
}
