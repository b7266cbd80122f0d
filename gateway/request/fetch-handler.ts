import type { Fields } from '#shared/http1/fields.ts'
import type { Reply } from '../http/reply.ts'

/** The head of a fetched response. */
export type FetchedHead = {
  readonly status: number
  /** The header fields, as received. They are reused after `onHead` returns. */
  readonly fields: Fields
  /** Content-Length. Null: none. */
  readonly length: number | null
  /** Header line that starts a sticky session, for the client whose request was copied. Empty: none. */
  readonly stickyLine: string
}

/** Receives the response of a `Fetch`. `onEnd`, `onReply` or `onBreak` is the last event. */
export type FetchHandler = {
  onInterim(status: number, lines: string): void
  onHead(head: FetchedHead): void
  /** A piece of the body. Return false to pause until `Fetching.resume`. The bytes are reused afterwards. */
  onData(bytes: Buffer, from: number, to: number): boolean
  /** No more data for now. */
  onPause(): void
  onEnd(trailers: string): void
  /** No target has responded. The gateway's own reply instead. */
  onReply(reply: Reply): void
  /** The response is incomplete. */
  onBreak(): void
}
