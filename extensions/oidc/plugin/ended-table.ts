import { Counters, type CounterMemory, type CounterRule } from 'raftway/counters'
import type { EndedSession } from './ended-sessions.ts'

/** Sessions that were ended by a logout, shared by all threads of a gateway. */
export type EndedMemory = {
  readonly counters: CounterMemory
  /** Increments with each ended session. */
  readonly version: Int32Array
}

/**
 * Records which sessions were ended by a logout, for all threads. Each one is a counter, like a nonce: a bucket of one
 * token that refills when the session would have expired.
 */
export class EndedTable {
  readonly #memory: EndedMemory
  readonly #thread: number
  readonly #notify: (ended: readonly EndedSession[]) => void
  #isFollowed = false
  /** Null until the first session, because most gateways have none. */
  #made: Counters | null = null

  /** `tell` sends sessions that ended here to other gateways. With an empty list, it only subscribes to theirs. */
  constructor(
    memory: EndedMemory,
    thread: number,
    tell: (ended: readonly EndedSession[]) => void = () => {},
  ) {
    this.#memory = memory
    this.#thread = thread
    this.#notify = tell
  }

  /** Call this when the gateway uses sessions: it needs to know about logouts at other gateways. */
  follow(): void {
    if (this.#isFollowed) return
    this.#isFollowed = true
    this.#notify([])
  }

  /** Changes whenever a session is ended. Cached sessions must then be checked again. */
  get version(): number {
    return Atomics.load(this.#memory.version, 0)
  }

  has(session: Pick<EndedSession, 'a' | 'b'>): boolean {
    const counters = this.#counters
    counters.clear()
    counters.charge(ONCE, 1, session, true)
    return counters.mayCount(0)
  }

  /** Ends a session. Does nothing if it has already expired. */
  end(session: EndedSession, nowMs: number): void {
    const windowMs = session.untilMs - nowMs
    if (windowMs <= 0) return
    const counters = this.#counters
    counters.clear()
    counters.charge({ ...ONCE, windowMs }, 1, session, true)
    counters.decide(nowMs)
    Atomics.add(this.#memory.version, 0, 1)
    this.#notify([session])
  }

  get #counters(): Counters {
    this.#made ??= new Counters(this.#memory.counters, this.#thread)
    return this.#made
  }
}

const ONCE: CounterRule = { algorithm: 'token-bucket', limit: 1, windowMs: 1, burst: 1 }
