import type { Clock } from '../base/clock.ts'
import type { Message, NodeId } from '../raft/messages.ts'

/** How long a new commit index is delayed so that it can be sent with entries. */
export const COMMIT_NOTICE_HELD_MS = 2
/** For this long after a forwarded write, the commit index is not delayed. */
export const COMMIT_NOTICE_HURRY_MS = 200

/**
 * Delays commit notifications, because the next entries usually carry the same commit index. A leader sends every new commit index to
 * its members immediately, in a message without entries. If one client writes sequentially, this delay saves half of all messages and
 * their responses, and the client gets its response sooner. While a caller waits at a member, the notifications are sent immediately.
 *
 * Losing them is safe: Raft tolerates lost messages, and heartbeats carry the commit index too.
 */
export class CommitNotifier {
  readonly #clock: Pick<Clock, 'monotonic' | 'after'>
  readonly #send: (message: Message) => void
  /** The latest message per member. */
  readonly #held = new Map<NodeId, Message>()
  #endTimer: (() => void) | null = null
  #expediteUntilMs = -Infinity

  /** `send` is called with delayed messages. */
  constructor(clock: Pick<Clock, 'monotonic' | 'after'>, send: (message: Message) => void) {
    this.#clock = clock
    this.#send = send
  }

  /**
   * Returns whether the message is delayed. A delayed message to the same member is sent first, or dropped if the new
   * one replaces it.
   */
  holds(message: Message): boolean {
    const held = this.#held.get(message.to)
    this.#held.delete(message.to)
    if (message.type !== 'app') {
      if (held !== undefined) this.#send(held)
      return false
    }
    if (message.entries.length > 0 || this.#clock.monotonic() < this.#expediteUntilMs) return false
    this.#held.set(message.to, message)
    this.#endTimer ??= this.#clock.after(COMMIT_NOTICE_HELD_MS, () => this.#flush())
    return true
  }

  /** A caller waits for a commit at a member: stops delaying for a while. */
  expediteCommits(): void {
    this.#expediteUntilMs = this.#clock.monotonic() + COMMIT_NOTICE_HURRY_MS
    if (this.#held.size > 0) this.#flush()
  }

  close(): void {
    this.#endTimer?.()
    this.#held.clear()
  }

  #flush(): void {
    this.#endTimer?.()
    this.#endTimer = null
    const held = [...this.#held.values()]
    this.#held.clear()
    for (const message of held) this.#send(message)
  }
}
