import type { Reply } from '../http/reply.ts'
import type { ReadonlyHeaders } from '../http/headers.ts'

/** The head of a fetched response. */
export type FetchedHead = {
  readonly status: number
  /** As the target sent them. */
  readonly receivedHeaders: ReadonlyHeaders
  /** As a proxy forwards them: with Date and Via, and without hop-by-hop headers and Content-Length. */
  readonly headers: ReadonlyHeaders
  /** Content-Length. Null: none. */
  readonly length: number | null
  /** The body ends when the connection closes, which also happens when the target crashes. */
  readonly endsWithConnection: boolean
  /** Only for the client whose request was copied: they start a sticky session, or name the protocols that a 426 requires. */
  readonly clientHeaders: ReadonlyHeaders
}

/** Receives the response of a `Fetch`. `onEnd`, `onReply` or `onBreak` is the last event. */
export type FetchHandler = {
  onInterim(head: Pick<FetchedHead, 'status' | 'headers'>): void
  onHead(head: FetchedHead): void
  /** A piece of the body. Return false to pause until `Fetching.resume`. The bytes are reused afterwards. */
  onData(bytes: Buffer, from: number, to: number): boolean
  /** No more data for now. */
  onPause(): void
  onEnd(trailers: ReadonlyHeaders): void
  /** No target has responded. The gateway's own reply instead. */
  onReply(reply: Reply): void
  /** The response is incomplete. */
  onBreak(): void
}
