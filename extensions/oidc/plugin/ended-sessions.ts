import { LIMIT_WINDOW_MS_MAX, type SharedCount, type CountSum } from 'raftway/counters'

/** Logged-out sessions that are remembered until they expire. The gateways of one token may use 80 % of this. @limit Authentication */
export const ENDED_SESSIONS_MAX = 100_000

/** A session that its user has logged out of, identified by 64 bits of a hash in two halves. */
export type EndedSession = {
  readonly a: number
  readonly b: number
  /** When the session would have expired, in milliseconds on the clock of the process that keeps it. */
  readonly untilMs: number
  /** Only on nodes: whose share of the list it uses. */
  readonly account?: string
}

/**
 * Encodes an ended session as the count of a shared limit that admits nothing. Real limits never have this form, because a limit of 0
 * has nothing to count. This way it needs no protocol of its own.
 */
function encodeCount({ a, b, untilMs, account }: EndedSession, nowMs: number): SharedCount {
  const leftMs = Math.max(1, Math.min(LIMIT_WINDOW_MS_MAX, Math.ceil(untilMs - nowMs)))
  return account === undefined ? [a, b, 0, 0, leftMs, 0, 1] : [a, b, 0, 0, leftMs, 0, 1, account]
}

/** Returns the ended session that a count carries, or null if the count belongs to a limit. */
export function endedSessionIn(counted: SharedCount, nowMs: number): EndedSession | null {
  const [a, b, , limit, leftMs] = counted
  return limit === 0 ? { a, b, untilMs: nowMs + leftMs } : null
}

/** Ended sessions, in the order in which this process received them. Beyond ENDED_SESSIONS_MAX the oldest are evicted. */
export class EndedSessions {
  #all: { readonly session: EndedSession; readonly position: number }[] = []
  #end = 0
  readonly #known = new Set<string>()

  /** The position after the newest session. */
  get end(): number {
    return this.#end
  }

  has(session: EndedSession): boolean {
    return this.#known.has(sessionKey(session))
  }

  /** Returns whether the session is new. */
  add(session: EndedSession): boolean {
    if (this.has(session)) return false
    if (this.#all.length >= ENDED_SESSIONS_MAX) this.#forget((_, at) => at < ENDED_SESSIONS_MAX / 4)
    this.#known.add(sessionKey(session))
    this.#all.push({ session, position: this.#end++ })
    return true
  }

  /** Returns the sessions that have not expired yet. */
  left(nowMs: number): readonly EndedSession[] {
    return this.#all.map(({ session }) => session).filter(({ untilMs }) => untilMs > nowMs)
  }

  /** Removes the sessions that have expired, and returns them. */
  expire(nowMs: number): readonly EndedSession[] {
    return this.#forget(({ untilMs }) => untilMs <= nowMs)
  }

  /** Adds the sessions from `position` on to a report, as many as fit. Returns the position to continue from. 0 means all. */
  exportCounts(position: number, sum: Pick<CountSum, 'add'>, nowMs: number): number {
    const first = this.#all.findLastIndex((each) => each.position < position) + 1
    for (const { session, position: own } of this.#all.slice(first))
      if (session.untilMs > nowMs && !sum.add(encodeCount(session, nowMs))) return own
    return this.#end
  }

  #forget(isGone: (session: EndedSession, at: number) => boolean): readonly EndedSession[] {
    const { gone = [], kept = [] } = Object.groupBy(this.#all, ({ session }, at) =>
      isGone(session, at) ? 'gone' : 'kept',
    )
    this.#all = kept
    for (const { session } of gone) this.#known.delete(sessionKey(session))
    return gone.map(({ session }) => session)
  }
}

function sessionKey({ a, b }: EndedSession): string {
  return `${a} ${b}`
}
