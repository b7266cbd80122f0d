import type { Counted, CountSum } from '../protocols/count-sum.ts'
import { LIMIT_WINDOW_MS_MAX } from '../limits.ts'

/** Logged-out sessions that are remembered. The oldest are evicted first. @limit Authentication */
export const ENDED_SESSIONS_MAX = 100_000

/** A session that its user has logged out of, identified by 64 bits of a hash in two halves. */
export type EndedSession = {
  readonly a: number
  readonly b: number
  /** When the session would have expired, in milliseconds on the clock of the process that keeps it. */
  readonly untilMs: number
}

/**
 * Encodes an ended session as the count of a shared limit that admits nothing. Real limits never have this form, because a limit of 0
 * has nothing to count. This way it needs no protocol of its own.
 */
function countedOf({ a, b, untilMs }: EndedSession, nowMs: number): Counted {
  const leftMs = Math.max(1, Math.min(LIMIT_WINDOW_MS_MAX, Math.ceil(untilMs - nowMs)))
  return [a, b, 0, 0, leftMs, 0, 1]
}

/** Returns the ended session that a count carries, or null if the count belongs to a limit. */
export function endedSessionIn(counted: Counted, nowMs: number): EndedSession | null {
  const [a, b, , limit, leftMs] = counted
  return limit === 0 ? { a, b, untilMs: nowMs + leftMs } : null
}

/** Ended sessions, in the order in which this process received them. Beyond ENDED_SESSIONS_MAX the oldest are evicted. */
export class EndedSessions {
  #all: EndedSession[] = []
  /** Number of sessions evicted so far, which is the position of the first remaining one. */
  #position = 0
  readonly #known = new Set<string>()

  /** The position after the newest session. */
  get end(): number {
    return this.#position + this.#all.length
  }

  /** Returns whether the session is new. */
  add(session: EndedSession): boolean {
    const key = keyOf(session)
    if (this.#known.has(key)) return false
    if (this.#all.length >= ENDED_SESSIONS_MAX) this.#forget(ENDED_SESSIONS_MAX / 4)
    this.#known.add(key)
    this.#all.push(session)
    return true
  }

  /** Returns the sessions that have not expired yet. */
  left(nowMs: number): readonly EndedSession[] {
    return this.#all.filter(({ untilMs }) => untilMs > nowMs)
  }

  /** Adds the sessions from `position` on to a report, as many as fit. Returns the position to continue from. 0 means all. */
  tell(position: number, sum: CountSum, nowMs: number): number {
    let at = Math.max(0, position - this.#position)
    for (; at < this.#all.length; at++) {
      const session = this.#all[at]
      if (session === undefined || session.untilMs <= nowMs) continue
      if (!sum.add(countedOf(session, nowMs))) break
    }
    return this.#position + at
  }

  #forget(count: number): void {
    for (const session of this.#all.splice(0, count)) this.#known.delete(keyOf(session))
    this.#position += count
  }
}

function keyOf({ a, b }: EndedSession): string {
  return `${a} ${b}`
}
