import type { ReadonlyHeaders, Reply, ResponseHead } from 'raftway/plugin'
import type { Body } from './stored-body.ts'
import type { Reason, StoredHead } from './stored-entry.ts'

/** How a stored response was served. */
export type Outcome = 'hit' | 'stale' | 'validated'

/** Waits for the response to a coalesced request: a client of this worker, or another worker. */
export type Follower = {
  /** The head of a shareable response. `length` is the body length, or null if unknown. */
  onHead(head: StoredHead, length: number | null): void
  /** False: wait for `Flight.resume`. The bytes are reused afterwards. */
  onData(bytes: Buffer, from: number, to: number): boolean
  /** No more data for now. */
  onPause(): void
  onEnd(trailers: ReadonlyHeaders): void
  /** A whole response from the store. */
  onStored(head: StoredHead, body: Body, outcome: Outcome): void
  /** The gateway generates the response. */
  onReply(reply: Reply): void
  /** The response was aborted. */
  onBreak(): void
  /** The response is private to another client: send a separate request to the target. */
  onAlone(): void
}

/** The client whose request is sent. */
export type FirstFollower = Omit<Follower, 'onHead'> & {
  /** It is not yet known whether the response can be shared. */
  onInterim(head: ResponseHead): void
  /** `ownHeaders` replace those of the head for this client. Omitted for a follower that only joined. */
  onHead(head: StoredHead, length: number | null, ownHeaders?: ReadonlyHeaders): void
  /** The response is for this client only. */
  onOwnHead(head: OwnHead, length: number | null): void
}

/** The head of a response that is not stored. */
export type OwnHead = {
  readonly status: number
  readonly headers: ReadonlyHeaders
  readonly reason: Reason
}
