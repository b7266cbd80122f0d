import { headerReader } from 'raftway/http'
import { NO_HEADERS, type ReadonlyHeaders, type Reply, type ResponseHead } from 'raftway/plugin'
import {
  copyError,
  getPluginEffects,
  type FetchedHead,
  type FetchHandler,
  type PendingFetch,
} from 'raftway/routing'
import { mayServeOnError } from '../policy/reuse.ts'
import { validationHeaders } from '../policy/validation.ts'
import type { LookupRequest } from './lookup-request.ts'
import type { BodyKeeper, KeptBody } from './body-keeper.ts'
import { CatchUp } from './catch-up.ts'
import type { Coalescing } from './coalescing.ts'
import type { FirstFollower, Follower } from './follower.ts'
import { decideStorage, type StoreDecision } from './store-decision.ts'
import type { Body } from './stored-body.ts'
import { forOthers, type Reason, type StoredHead } from './stored-entry.ts'

/** Bytes buffered for the slowest client before the target is paused. */
const WAITING_BYTES_MAX = 262_144
/** How long requests wait for the first response of a URL, which may be that of a long poll. As `proxy_cache_lock_timeout` of nginx. */
const UNPROVEN_WAIT_MS = 5_000

/** The worker's functions that a flight uses. */
export type FlightOwner = {
  /** On the cache's clock. */
  nowMs(): number
  /** The body of a stored response. Null: it was evicted. */
  bodyOf(flight: Flight): Body | null
  /** Collects a body until it is stored. */
  keeperOf(flight: Flight, length: number | null, onDrain: () => void): BodyKeeper
  /** Lets later requests join while the body arrives. */
  share(flight: Flight, head: StoredHead): void
  /** Makes the response available to later requests. */
  store(flight: Flight, head: StoredHead, body: KeptBody): void
  /** Stops coalescing later requests for the URL. */
  refuse(flight: Flight, reason: Reason): void
  /** Prevents later requests from joining. */
  close(flight: Flight): void
}

/** A follower's position: the number of its next piece. `late`: it first reads the part that is no longer in memory. */
type FollowerPosition = { next: number; isBehind: boolean; late: CatchUp | null }

/**
 * One request to a target, whose response is stored and shared with all waiting requests. They receive its pieces as they arrive. If
 * the head shows that the response is private, the others immediately send their own requests.
 */
export class Flight implements FetchHandler {
  readonly lookup: LookupRequest
  /** The key of the response in the store. */
  readonly key: string
  readonly coalescing: Coalescing
  /** A stored response that may still be valid. */
  readonly stale: StoredHead | null
  /** The number of its entry. */
  readonly number: number
  /** The start time on the cache's clock, and the newest purge at that time. */
  readonly requestedAtMs: number
  readonly purge: number
  readonly #owner: FlightOwner
  readonly #followers = new Map<Follower, FollowerPosition>()
  /** The client whose request was sent. Null: it has disconnected, or there was none. */
  #first: FirstFollower | null = null
  #fetch: PendingFetch | null = null
  /** `own`: the response is for the first follower only. */
  #phase: 'asking' | 'shared' | 'own' | 'over' = 'asking'
  /** The response is stored even if no client is waiting. */
  #isWanted = false
  #shared: { readonly head: StoredHead; readonly length: number | null } | null = null
  /** Ends the wait for a response that is not proven to be shared. */
  #timer: NodeJS.Timeout | undefined
  #keeper: BodyKeeper | null = null
  readonly #pieces: Buffer[] = []
  /** The number of the first piece still in memory, and the bytes before it. */
  #from = 0
  #droppedBytes = 0
  /** Null: the body is not complete yet. */
  #trailers: ReadonlyHeaders | null = null

  constructor(
    lookup: LookupRequest,
    known: Pick<Flight, 'key' | 'coalescing' | 'stale' | 'number' | 'purge'>,
    owner: FlightOwner,
  ) {
    this.lookup = lookup
    this.key = known.key
    this.coalescing = known.coalescing
    this.stale = known.stale
    this.number = known.number
    this.purge = known.purge
    this.requestedAtMs = owner.nowMs()
    this.#owner = owner
  }

  /** Sends the request to the target. Without a first follower, the response is only stored. */
  start(first: FirstFollower | null): void {
    const { context, forwarder } = this.lookup
    this.#first = first
    if (first === null) this.#isWanted = true
    else this.#followers.set(first, { next: 0, isBehind: false, late: null })
    const stored = { get: headerReader(this.stale?.headers ?? NO_HEADERS) }
    this.#fetch = forwarder.fetch(context, validationHeaders(context.request.headers, stored), this)
  }

  /** Adds a follower. It may receive the whole response before this returns. */
  join(follower: Follower): void {
    if (this.#phase === 'own' || this.#phase === 'over') {
      follower.onAlone()
      return
    }
    if (this.#from > 0) {
      this.#joinLate(follower)
      return
    }
    const following = { next: 0, isBehind: false, late: null }
    this.#followers.set(follower, following)
    if (this.#shared === null) {
      const leftMs = this.requestedAtMs + UNPROVEN_WAIT_MS - this.#owner.nowMs()
      if (!this.coalescing.isProven)
        this.#timer ??= setTimeout(() => this.#releaseOthers(), Math.max(0, leftMs)).unref()
      return
    }
    follower.onHead(forOthers(this.#shared.head), this.#shared.length)
    this.#feed(follower, following)
    follower.onPause()
  }

  #releaseOthers(): void {
    this.#timer = undefined
    for (const follower of this.#followers.keys()) {
      if (follower === this.#first) continue
      this.leave(follower, false)
      follower.onAlone()
    }
  }

  /** The start of the body is now only on disk. */
  #joinLate(follower: Follower): void {
    const shared = this.#shared
    const file = this.#keeper?.file ?? null
    if (shared === null || file === null) {
      follower.onAlone()
      return
    }
    const following: FollowerPosition = { next: 0, isBehind: true, late: null }
    this.#followers.set(follower, following)
    following.late = new CatchUp({
      path: file.path,
      follower,
      limit: () => this.#droppedBytes,
      onOpen: () => follower.onHead(forOthers(shared.head), shared.length),
      onDone: () => {
        following.late = null
        following.next = this.#from
        this.resume(follower)
      },
      onFail: (isOpen) => {
        this.leave(follower, false)
        if (isOpen) follower.onBreak()
        else follower.onAlone()
      },
    })
  }

  /** Removes a follower. `isServed`: it received what it needs, so the response is worth storing. */
  leave(follower: Follower, isServed: boolean): void {
    this.#followers.get(follower)?.late?.stop()
    if (!this.#followers.delete(follower)) return
    if (follower === this.#first) this.#first = null
    if (isServed) this.#isWanted = true
    if (this.#phase === 'over') return
    const isOver = this.#followers.size === 0 && (this.#phase === 'own' || !this.#isWanted)
    if (isOver) this.cancel()
    else this.#resume()
  }

  /** A follower has drained its buffer. */
  resume(follower: Follower): void {
    const following = this.#followers.get(follower)
    if (following === undefined) return
    if (following.late !== null) {
      following.late.resume()
      return
    }
    following.isBehind = false
    if (this.#phase !== 'own') {
      this.#feed(follower, following)
      follower.onPause()
    }
    this.#resume()
  }

  /** The origin of the target that has responded. */
  get target(): string | null {
    return this.#fetch?.context.attempt.target ?? null
  }

  onInterim(head: ResponseHead): void {
    this.#first?.onInterim(head)
  }

  onHead(fetched: FetchedHead): void {
    clearTimeout(this.#timer)
    this.#noteTarget()
    const verdict = decideStorage(this, fetched, this.#owner.nowMs())
    switch (verdict.type) {
      case 'store':
        this.#share(verdict, fetched.length)
        return
      case 'own':
        this.#owner.refuse(this, verdict.reason)
        this.#keepForFirst(verdict, fetched.length)
        return
      case 'validated':
      case 'stale':
        this.#serveFromStore(verdict)
        return
      case 'unclear': {
        const followers = this.#end()
        this.#fetch?.cancel()
        for (const follower of followers) follower.onAlone()
      }
    }
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    if (this.#phase === 'own') return this.#first?.onData(bytes, from, to) ?? true
    if (this.#phase !== 'shared') return true
    const piece = Buffer.from(bytes.subarray(from, to))
    this.#pieces.push(piece)
    this.#keep(piece)
    for (const [follower, following] of this.#followers) this.#feed(follower, following)
    return this.#mayContinue()
  }

  onPause(): void {
    for (const [follower, { isBehind }] of this.#followers) if (!isBehind) follower.onPause()
  }

  onEnd(trailers: ReadonlyHeaders): void {
    const keeper = this.#keeper
    const shared = this.#shared
    if (keeper === null || shared === null) {
      this.#complete(trailers)
      return
    }
    this.#isWanted = true
    // Store before the last client sees the end: its next request must find the response.
    keeper.finish((body) => {
      if (body !== null) this.#owner.store(this, shared.head, body)
      if (this.#phase !== 'over') this.#complete(trailers)
    })
  }

  onReply(reply: Reply): void {
    this.#noteTarget()
    const { stale } = this
    if (
      stale !== null &&
      reply.status >= 500 &&
      mayServeOnError(stale.rules, this.lookup.route.options, this.#owner.nowMs())
    ) {
      this.#serveFromStore({ type: 'stale', head: stale })
      return
    }
    const first = this.#first
    // If each caller has a credential of its own, those of the others may work.
    const isOwn =
      !this.coalescing.isProven ||
      getPluginEffects(this.lookup.context).some(({ callerOf }) => callerOf !== undefined)
    for (const follower of this.#end()) {
      if (isOwn && follower !== first) follower.onAlone()
      else follower.onReply(reply)
    }
  }

  onBreak(): void {
    this.#noteTarget()
    for (const follower of this.#end()) follower.onBreak()
  }

  #complete(trailers: ReadonlyHeaders): void {
    const isOwn = this.#phase === 'own'
    this.#phase = 'over'
    this.#trailers = trailers
    this.#owner.close(this)
    if (isOwn) this.#first?.onEnd(trailers)
    else for (const [follower, following] of this.#followers) this.#feed(follower, following)
  }

  #keep(piece: Buffer): void {
    const keeper = this.#keeper
    if (keeper === null) return
    const before = keeper.state
    keeper.add(piece)
    if (before === 'lost' || keeper.state !== 'lost') return
    this.#owner.refuse(this, keeper.isTooLarge ? 'too-large' : 'no-disk')
    this.#owner.close(this)
  }

  /** The response can be shared. */
  #share(
    { head, ownHeaders }: Extract<StoreDecision, { type: 'store' }>,
    length: number | null,
  ): void {
    this.#phase = 'shared'
    this.#shared = { head, length }
    this.#owner.share(this, head)
    this.#keeper = this.#owner.keeperOf(this, length, () => this.#resume())
    for (const follower of this.#followers.keys()) {
      if (follower === this.#first) this.#first.onHead(head, length, ownHeaders)
      else follower.onHead(forOthers(head), length)
    }
  }

  /** The response is private to the first follower. All others now continue concurrently. */
  #keepForFirst(verdict: Extract<StoreDecision, { type: 'own' }>, length: number | null): void {
    const first = this.#first
    const others = [...this.#followers.keys()].filter((follower) => follower !== first)
    this.#phase = 'own'
    this.#owner.close(this)
    for (const follower of others) this.#followers.delete(follower)
    if (first === null) this.cancel()
    else first.onOwnHead(verdict, length)
    for (const follower of others) follower.onAlone()
  }

  /** Serves the stored response. The target's response only determines its state. */
  #serveFromStore(verdict: Extract<StoreDecision, { type: 'validated' | 'stale' }>): void {
    const { type, head } = verdict
    const refusal = type === 'validated' ? verdict.refusal : null
    const ownHeaders = type === 'validated' ? verdict.ownHeaders : NO_HEADERS
    const body = this.#owner.bodyOf(this)
    if (refusal !== null) this.#owner.refuse(this, refusal)
    else if (body !== null && type === 'validated') this.#owner.store(this, head, toKeptBody(body))
    const first = this.#first
    const followers = this.#end()
    this.#fetch?.cancel()
    for (const follower of followers) {
      const isFirst = follower === first
      if (body === null || (refusal !== null && !isFirst)) follower.onAlone()
      else if (!isFirst) follower.onStored(forOthers(head), body, type)
      else {
        const own = { ...head, headers: head.headers.concat(ownHeaders), hasAddresses: true }
        follower.onStored(own, body, type)
      }
    }
  }

  /** Sends a follower the pieces that it lacks. */
  #feed(follower: Follower, following: FollowerPosition): void {
    while (!following.isBehind && following.next < this.#from + this.#pieces.length) {
      const piece = this.#pieces[following.next - this.#from]
      following.next += 1
      if (piece !== undefined) following.isBehind = !follower.onData(piece, 0, piece.length)
    }
    if (following.isBehind || this.#trailers === null) return
    this.#followers.delete(follower)
    follower.onEnd(follower === this.#first ? this.#trailers : NO_HEADERS)
  }

  #resume(): void {
    if (this.#phase === 'own' || this.#mayContinue()) this.#fetch?.resume()
  }

  /** Whether the target may send more. A response that is not stored is buffered only for slow clients. */
  #mayContinue(): boolean {
    const keeper = this.#keeper
    if (keeper?.isFull === true) return false
    if (keeper === null || keeper.state === 'memory') return true
    const written = keeper.file?.written ?? null
    const next = this.#nextPiece(written !== null)
    this.#dropPieces(next, written)
    // Bytes that only wait for the disk do not count: the keeper applies its own limit.
    const waiting = this.#pieces.slice(Math.max(0, next - this.#from))
    return waiting.reduce((sum, piece) => sum + piece.length, 0) < WAITING_BYTES_MAX
  }

  /** The first piece that some follower lacks. Late followers read from the file, if there is one. */
  #nextPiece(hasFile: boolean): number {
    let next = Infinity
    for (const { late, next: own } of this.#followers.values()) {
      if (late === null) next = Math.min(next, own)
      else if (!hasFile) next = this.#from
    }
    return next
  }

  /** Drops the pieces before `next` that are on disk. `written`: bytes on disk, or null if none need to be written. */
  #dropPieces(next: number, written: number | null): void {
    for (let [piece] = this.#pieces; piece !== undefined; [piece] = this.#pieces) {
      const end = this.#droppedBytes + piece.length
      if (this.#from >= next || (written !== null && end > written)) return
      this.#pieces.shift()
      this.#from += 1
      this.#droppedBytes = end
    }
  }

  /** Access records contain the target and its response time. */
  #noteTarget(): void {
    const from = this.#fetch?.context
    if (this.#first === null || from === undefined) return
    const { context } = this.lookup
    Object.assign(context.attempt, from.attempt)
    copyError(context, from)
  }

  /** Aborts the request to the target. Nothing is stored. */
  cancel(): void {
    this.#end()
    this.#fetch?.cancel()
  }

  /** Returns the followers that were still waiting. */
  #end(): readonly Follower[] {
    const followers = [...this.#followers.keys()]
    clearTimeout(this.#timer)
    this.#phase = 'over'
    this.#keeper?.discard()
    this.#followers.clear()
    this.#owner.close(this)
    return followers
  }
}

/** Converts a stored body, so that it can be stored again with a new head. */
function toKeptBody(body: Body): KeptBody {
  return 'file' in body ? body.file : [body.bytes.subarray(body.from, body.to)]
}
