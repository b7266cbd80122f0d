import type { Reply } from '../../../gateway/plugin.ts'
import type { Body } from './stored-body.ts'
import type { Reason, StoredHead } from './stored-entry.ts'

/** How a stored response came to a client. */
export type Outcome = 'hit' | 'stale' | 'validated'

/** Waits for a response that is asked for once: a client of this worker, or another worker. */
export type Follower = {
  /** The head of a response that is for all who may have it. `length` is that of its body; null: nobody knows. */
  onHead(head: StoredHead, length: number | null): void
  /** False: wait for `Flight.resume`. The bytes are reused afterwards. */
  onData(bytes: Buffer, from: number, to: number): boolean
  /** No more data for now. */
  onPause(): void
  onEnd(trailers: string): void
  /** A whole response from the store. */
  onStored(head: StoredHead, body: Body, outcome: Outcome): void
  /** The gateway responds itself. */
  onReply(reply: Reply): void
  /** The response broke off. */
  onBreak(): void
  /** The response is for another client only: ask the target alone. */
  onAlone(): void
}

/** The client whose request is sent. */
export type FirstFollower = Omit<Follower, 'onHead'> & {
  /** Nobody knows yet whether the response is for others, too. */
  onInterim(status: number, lines: string): void
  /** `ownLines` are for this client, in place of those of the head. Left out for one that only joined. */
  onHead(head: StoredHead, length: number | null, ownLines?: string): void
  /** The response is for this client only. */
  onOwnHead(head: OwnHead, length: number | null): void
}

/** The head of a response that is not stored. */
export type OwnHead = {
  readonly status: number
  readonly lines: string
  readonly reason: Reason
}
