import { backoffMs, withJitter } from '#shared/base/backoff.ts'
import { isRaftwayError, type RaftwayError } from '#shared/base/errors.ts'
import { AWAY_MS_MAX } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Random } from '#shared/base/random.ts'
import type { NodeAddress } from '../ports.ts'
import type { MessageOf } from '../raft/messages.ts'
import type { Connection } from './connection.ts'
import type { Adopt } from './greeting.ts'

/** Bytes queued for one peer. Beyond this, messages are dropped; consensus resends those that matter. */
export const PEER_QUEUE_BYTES_MAX = 64 * 1024 * 1024
const PEER_RECONNECT_MS_MIN = 50
const PEER_RECONNECT_MS_MAX = 2_000
/** A connection that lasted this long counts as healthy: the next attempt follows immediately. */
const LASTED_MS = 250
/** With more queued bytes than this, a link counts as congested. */
const CONGESTED_BYTES = 256 * 1024

export type PeerLinkOptions = {
  /** Opens a connection for messages; see `dial`. */
  readonly dial: (adopt: Adopt, signal: AbortSignal) => Promise<void>
  readonly onHeard: () => void
  /** Called when frames that `send` accepted may be lost. */
  readonly onUnreachable: () => void
  readonly random: Random
  readonly logger: Logger
}

/**
 * Sends messages to one member. Keeps one connection and reopens it when it fails.
 *
 *   waiting ──► dialling ──► open
 *      ▲            │          │
 *      └────────────┴──────────┘
 *
 * Messages are queued while connecting. If connecting fails or the connection breaks, the queue is dropped. Raft resends what still
 * matters, and a resent message could overtake a newer one.
 */
export class PeerLink {
  readonly address: NodeAddress
  readonly #options: PeerLinkOptions
  readonly #end = new AbortController()
  #connection: Connection | null = null
  /** Frames queued while connecting. */
  #queue: Uint8Array[] = []
  #queueBytes = 0
  #isDialling = false
  #timer: NodeJS.Timeout | undefined
  #isGone = false
  /** Failed attempts since the last healthy connection. */
  #failures = 0
  #openedMs = 0
  /** When the last healthy connection broke, or the first attempt failed. */
  #lostMs = 0
  #isWarned = false
  #lastAppend: { readonly term: number; readonly after: number; readonly count: number } | null =
    null

  constructor(address: NodeAddress, options: PeerLinkOptions) {
    this.address = address
    this.#options = options
    this.#dial()
  }

  /** Whether the last attempt to connect found no process, for example because the peer has stopped. */
  get isGone(): boolean {
    return this.#isGone
  }

  /** Number of consecutive failed attempts. */
  get failures(): number {
    return this.#failures
  }

  /**
   * Whether the previous append had the same entries, and the link is still congested. A leader repeats a probe after each heartbeat,
   * and one entry may be 16 MiB. Call it for every append, and send those that are not repeats.
   */
  isRepeat({ term, prev, entries }: MessageOf<'app'>): boolean {
    const last = this.#lastAppend
    const count = entries.length
    this.#lastAppend = { term, after: prev.index, count }
    const isSame = last?.term === term && last.after === prev.index && last.count === count
    return isSame && (this.#connection?.queuedBytes ?? this.#queueBytes) > CONGESTED_BYTES
  }

  /** Sends a frame in order. Returns false if the frame was dropped. */
  send(frame: Uint8Array): boolean {
    const connection = this.#connection
    if (connection !== null) {
      if (connection.queuedBytes + frame.length > PEER_QUEUE_BYTES_MAX) return false
      connection.send(frame)
      return true
    }
    if (!this.#isDialling || this.#queueBytes + frame.length > PEER_QUEUE_BYTES_MAX) return false
    this.#queue.push(frame)
    this.#queueBytes += frame.length
    return true
  }

  /** The peer is known to be up: retries immediately instead of waiting. */
  wake(): void {
    if (this.#timer === undefined) return
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#dial()
  }

  /** Closes permanently. `onUnreachable` is not called any more. */
  close(reason: RaftwayError): void {
    this.#end.abort()
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#drop()
    this.#connection?.close(reason)
  }

  #dial(): void {
    this.#isDialling = true
    const adopt: Adopt = (connection) => this.#open(connection)
    // Both outcomes are handled here, so the promise never rejects.
    void this.#options.dial(adopt, this.#end.signal).catch((error: unknown) => {
      this.#isGone = isRaftwayError(error, 'PEER_UNREACHABLE')
      this.#onFailure(error)
    })
  }

  #open(connection: Connection): ReturnType<Adopt> {
    this.#isDialling = false
    this.#isGone = false
    this.#openedMs = performance.now()
    this.#connection = connection
    this.#options.onHeard()
    for (const frame of this.#queue) connection.send(frame)
    this.#drop()
    const { id, name, peer } = this.address
    this.#options.logger.info({ id, name, peer }, 'connected to a member')
    return {
      onFrame: () => {},
      onHeard: this.#options.onHeard,
      onClose: (reason) => {
        this.#connection = null
        const hasLasted = performance.now() - this.#openedMs > LASTED_MS
        if (hasLasted) this.#failures = 0
        this.#onFailure(reason)
        // Reconnects immediately: this shows whether the peer's process has ended, so that an election need not wait.
        if (hasLasted) this.wake()
      },
    }
  }

  #onFailure(error: unknown): void {
    this.#isDialling = false
    this.#drop()
    if (this.#end.signal.aborted) return
    this.#failures++
    this.#logFailure(error)
    this.#timer = setTimeout(() => this.wake(), this.#backOffMs())
    this.#options.onUnreachable()
  }

  /** Logs the first failure, unless the member is still starting. Warns only if the member stays unreachable. */
  #logFailure(error: unknown): void {
    const nowMs = performance.now()
    if (this.#failures === 1) {
      this.#lostMs = nowMs
      this.#isWarned = false
    }
    const { id, name, peer } = this.address
    const fields = { id, name, peer, err: error }
    const awayMs = Math.round(nowMs - this.#lostMs)
    if (awayMs >= AWAY_MS_MAX && !this.#isWarned) {
      this.#isWarned = true
      this.#options.logger.warn({ ...fields, awayMs }, 'a member is unreachable')
      return
    }
    const isChanged = this.#failures === 1 && !isRaftwayError(error, 'NOT_FORMED')
    this.#options.logger[isChanged ? 'info' : 'debug'](fields, 'no connection to a member')
  }

  #backOffMs(): number {
    const most = backoffMs(this.#failures - 1, PEER_RECONNECT_MS_MIN, PEER_RECONNECT_MS_MAX)
    return Math.floor(withJitter(most, this.#options.random.fraction()))
  }

  #drop(): void {
    this.#queue = []
    this.#queueBytes = 0
  }
}
