import type { MessagePort } from 'node:worker_threads'
import { HttpHeaders, type ReadonlyHeaders, type Reply } from 'raftway/plugin'
import type { Follower, Outcome } from './follower.ts'
import type { Body } from './stored-body.ts'
import type { StoredHead } from './stored-entry.ts'
import type { Source } from './waiter.ts'

/** Maximum bytes in flight to another worker. */
const UNDER_WAY_BYTES_MAX = 262_144

/** Headers cross threads in their serialized form. */
type SentHead = Omit<StoredHead, 'headers'> & { readonly headers: string }

/** Messages from the fetching worker to a waiting one. */
type ToWaiting =
  | { readonly type: 'head'; readonly head: SentHead; readonly length: number | null }
  | { readonly type: 'data'; readonly bytes: Uint8Array }
  | { readonly type: 'pause' }
  | { readonly type: 'break' | 'alone' }
  | { readonly type: 'end'; readonly trailers: string }
  | {
      readonly type: 'stored'
      readonly head: SentHead
      readonly body: Body
      readonly outcome: Outcome
    }
  | {
      readonly type: 'reply'
      readonly reply: Omit<Reply, 'body' | 'headers'>
      readonly headers: string
      readonly bytes: Uint8Array
    }

/** Messages to the fetching worker: the client has consumed this many bytes, or has disconnected. */
type ToFetching = { readonly taken: number } | { readonly isServed: boolean }

/** The fetching worker's proxy for a client of another worker. */
export class RemoteFollower implements Follower {
  readonly #port: MessagePort
  #underWay = 0

  constructor(port: MessagePort) {
    this.#port = port
  }

  /** Attaches the fetch, which may already have delivered events. */
  follow(source: Source): void {
    let isOver = false
    const leave = (isServed: boolean): void => {
      if (!isOver) source.leave(this, isServed)
      isOver = true
      this.#port.close()
    }
    this.#port.on('message', (message: ToFetching) => {
      if ('isServed' in message) {
        leave(message.isServed)
        return
      }
      const wasBehind = this.#isBehind
      this.#underWay -= message.taken
      if (wasBehind && !this.#isBehind) source.resume(this)
    })
    this.#port.on('close', () => leave(false))
  }

  get #isBehind(): boolean {
    return this.#underWay >= UNDER_WAY_BYTES_MAX
  }

  onHead(head: StoredHead, length: number | null): void {
    this.#post({ type: 'head', head: sentHead(head), length })
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    this.#underWay += to - from
    this.#post({ type: 'data', bytes: bytes.subarray(from, to) })
    return !this.#isBehind
  }

  onPause(): void {
    this.#post({ type: 'pause' })
  }

  onEnd(trailers: ReadonlyHeaders): void {
    this.#post({ type: 'end', trailers: trailers.serialize() })
  }

  onStored(head: StoredHead, body: Body, outcome: Outcome): void {
    this.#post({ type: 'stored', head: sentHead(head), body, outcome })
  }

  onReply({ body, headers, ...reply }: Reply): void {
    this.#post({ type: 'reply', reply, headers: headers.serialize(), bytes: body })
  }

  onBreak(): void {
    this.#post({ type: 'break' })
  }

  onAlone(): void {
    this.#post({ type: 'alone' })
  }

  #post(message: ToWaiting): void {
    this.#port.postMessage(message, [])
  }
}

/** The waiting worker's proxy for a fetch in another worker. */
export class RemoteSource implements Source {
  readonly #port: MessagePort
  readonly #follower: Follower
  /** Bytes sent to the client since it fell behind. */
  #untaken = 0
  #isBehind = false
  #isOver = false

  /** `onGone`: the other worker has exited or stopped fetching, before any event was delivered. */
  constructor(port: MessagePort, follower: Follower, onGone: () => void) {
    this.#port = port
    this.#follower = follower
    let isHeard = false
    port.on('message', (message: ToWaiting) => {
      isHeard = true
      if (!this.#isOver) this.#handleMessage(message)
    })
    port.on('close', () => {
      if (this.#isOver) return
      this.#isOver = true
      if (isHeard) follower.onBreak()
      else onGone()
    })
  }

  leave(_follower: Follower, isServed: boolean): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#port.postMessage({ isServed } satisfies ToFetching, [])
  }

  resume(): void {
    this.#isBehind = false
    this.#port.postMessage({ taken: this.#untaken } satisfies ToFetching, [])
    this.#untaken = 0
  }

  #handleMessage(message: ToWaiting): void {
    const follower = this.#follower
    switch (message.type) {
      case 'head':
        follower.onHead(receivedHead(message.head), message.length)
        return
      case 'data':
        this.#handleBytes(asBuffer(message.bytes))
        return
      case 'pause':
        follower.onPause()
        return
      default:
        this.#isOver = true
        this.#port.close()
        this.#finish(message)
    }
  }

  #finish(message: Exclude<ToWaiting, { type: 'head' | 'data' | 'pause' }>): void {
    const follower = this.#follower
    switch (message.type) {
      case 'end':
        follower.onEnd(HttpHeaders.deserialize(message.trailers))
        return
      case 'stored':
        follower.onStored(receivedHead(message.head), receivedBody(message.body), message.outcome)
        return
      case 'reply':
        follower.onReply({
          ...message.reply,
          headers: HttpHeaders.deserialize(message.headers),
          body: asBuffer(message.bytes),
        })
        return
      case 'alone':
        follower.onAlone()
        return
      case 'break':
        follower.onBreak()
    }
  }

  #handleBytes(bytes: Buffer): void {
    this.#untaken += bytes.length
    if (!this.#follower.onData(bytes, 0, bytes.length)) this.#isBehind = true
    if (!this.#isBehind) this.resume()
  }
}

function sentHead(head: StoredHead): SentHead {
  return { ...head, headers: head.headers.serialize() }
}

function receivedHead(head: SentHead): StoredHead {
  return { ...head, headers: HttpHeaders.deserialize(head.headers) }
}

function receivedBody(body: Body): Body {
  return 'file' in body ? body : { ...body, bytes: asBuffer(body.bytes) }
}

/** A Buffer arrives as a plain Uint8Array. */
function asBuffer({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength)
}
