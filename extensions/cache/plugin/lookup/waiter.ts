import { headerReader } from 'raftway/http'
import {
  HttpHeaders,
  NO_HEADERS,
  recordError,
  type ReadonlyHeaders,
  type Reply,
  type ResponseHead,
} from 'raftway/plugin'
import {
  upstreamErrorReply,
  type CutOff,
  type ResponseHandler,
  type ResponseWriter,
} from 'raftway/routing'
import { applyConditions } from '../policy/conditions.ts'
import { ageSeconds, isFor } from '../policy/reuse.ts'
import { type LookupRequest, RESULTS } from './lookup-request.ts'
import type { FirstFollower, Follower, Outcome, OwnHead } from './follower.ts'
import { sendStored } from './send-stored.ts'
import type { Body } from './stored-body.ts'
import type { StoredHead } from './stored-entry.ts'

/** The fetch that a client waits for, in this worker or another one. */
export type Source = {
  /** `isServed`: the client has what it needs. */
  leave(follower: Follower, isServed: boolean): void
  /** The client has caught up. */
  resume(follower: Follower): void
}

type WaiterDependencies = {
  /** On the cache's clock. */
  readonly nowMs: () => number
  /** The response does not match this request: repeat the lookup. */
  readonly again: (lookup: LookupRequest) => void
  /** Forwards this request separately. */
  readonly alone: (lookup: LookupRequest) => void
}

const BROKEN_OFF = upstreamErrorReply({ code: 'UPSTREAM_BAD_RESPONSE' })
const JOINED = new HttpHeaders({ 'Cache-Status': 'raftway; fwd=miss; collapsed' })
const MISS = new HttpHeaders({ 'Cache-Status': 'raftway; fwd=miss; stored' })
const PASS = new HttpHeaders({ 'Cache-Status': 'raftway; fwd=miss' })

/** A client that waits for a response that may be shared. */
export class Waiter implements ResponseHandler, FirstFollower {
  readonly #lookup: LookupRequest
  readonly #dependencies: WaiterDependencies
  #source: Source | null = null
  #response: ResponseWriter | null = null
  #isOver = false

  constructor(lookup: LookupRequest, dependencies: WaiterDependencies) {
    const { context, forwarder } = lookup
    this.#lookup = lookup
    this.#dependencies = dependencies
    forwarder.hold(context, this)
  }

  /** Call this before any event is delivered. */
  waitFor(source: Source): void {
    this.#source = source
  }

  onInterim(head: ResponseHead): void {
    const { context, forwarder } = this.#lookup
    forwarder.inform(context, head)
  }

  onHead(head: StoredHead, length: number | null, ownHeaders?: ReadonlyHeaders): void {
    const { context, request, route } = this.#lookup
    const { rules, status, headers } = head
    if (!isFor(rules, request, route.options)) {
      this.#source?.leave(this, false)
      this.again()
      return
    }
    const get = headerReader(headers)
    // The client's conditions were not forwarded. While the body is still arriving, a range request gets the full response.
    const response = applyConditions(request, { rules, status, get, bodyBytes: Infinity })
    if (response.type === 'not-modified') {
      this.#leave(true)
      const none = { bytes: Buffer.alloc(0), from: 0, to: 0 }
      const how = {
        outcome: 'hit',
        nowMs: this.#dependencies.nowMs(),
        release: () => {},
        onGone: () => {},
      } as const
      sendStored(this.#lookup, head, none, how)
      return
    }
    const age = ageSeconds(rules, this.#dependencies.nowMs())
    const ageHeader = { Age: age === 0 ? null : String(age) }
    const isFirst = ownHeaders !== undefined
    RESULTS.set(context, { cache: isFirst ? 'miss' : 'joined', notStored: null })
    this.#begin(status, (ownHeaders ?? headers).concat(ageHeader, isFirst ? MISS : JOINED), length)
  }

  onOwnHead({ status, headers, reason }: OwnHead, length: number | null): void {
    RESULTS.set(this.#lookup.context, { cache: 'pass', notStored: reason })
    this.#begin(status, headers.concat(PASS), length)
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    this.#lookup.context.response.bytes += to - from
    return this.#response?.write(bytes, from, to) ?? true
  }

  onPause(): void {
    this.#response?.flush()
  }

  onEnd(trailers: ReadonlyHeaders): void {
    if (this.#isOver) return
    this.#end()
    this.#lookup.forwarder.ended(this.#lookup.context, this.#response)
    this.#response?.end(trailersFor(this.#lookup, trailers))
  }

  onStored(head: StoredHead, body: Body, outcome: Outcome): void {
    const { request, route } = this.#lookup
    // The target validated the response only for the client whose request was sent.
    if (!isFor(head.rules, request, route.options)) {
      this.again()
      return
    }
    this.#end()
    const onGone = (): void => this.#dependencies.alone(this.#lookup)
    const how = { outcome, nowMs: this.#dependencies.nowMs(), release: () => {}, onGone }
    sendStored(this.#lookup, head, body, how)
  }

  onReply(reply: Reply): void {
    this.#end()
    this.#lookup.forwarder.reply(this.#lookup.context, reply)
  }

  onBreak(reply = BROKEN_OFF): void {
    if (this.#response?.withdraw?.() === true) return this.onReply(reply)
    this.#end()
    if (this.#lookup.context.code === null) recordError(this.#lookup.context, reply)
    this.#lookup.forwarder.ended(this.#lookup.context)
    const { exchange } = this.#lookup.context
    ;(this.#response ?? exchange).abort()
  }

  onAlone(): void {
    this.#end()
    this.#dependencies.alone(this.#lookup)
  }

  /** The awaited response is unavailable, or does not match this request. */
  again(): void {
    this.#end()
    this.#dependencies.again(this.#lookup)
  }

  onRefused(reply: Reply, isStarted: boolean): void {
    if (this.#isOver) return
    this.#source?.leave(this, false)
    if (isStarted) this.onBreak(reply)
    else this.onReply(reply)
  }

  onBodyData(): boolean {
    return true
  }

  onBodyEnd(): void {
    // Requests with a body never reach this class.
  }

  onBodyPause(): void {
    // Likewise unreachable.
  }

  onDrain(): void {
    if (!this.#isOver) this.#source?.resume(this)
  }

  onAbort(): void {
    if (this.#isOver) return
    this.#leave(false)
    this.#lookup.context.response.status = 0
    this.#lookup.forwarder.ended(this.#lookup.context)
  }

  onCutOff(code: CutOff): void {
    if (this.#isOver) return
    this.#leave(false)
    this.#lookup.context.code = code
    if (this.#response === null) this.onReply(upstreamErrorReply({ code }))
    else this.onBreak(upstreamErrorReply({ code }))
  }

  #begin(status: number, headers: ReadonlyHeaders, length: number | null): void {
    const { context, forwarder } = this.#lookup
    const head = { status, headers, length, hasAddresses: true }
    this.#response = forwarder.start(context, this, head)
  }

  #leave(isServed: boolean): void {
    this.#end()
    this.#source?.leave(this, isServed)
  }

  #end(): void {
    this.#isOver = true
    this.#lookup.forwarder.release(this)
  }
}

/** HTTP/1.1 clients receive trailers only if they request them (RFC 9110 6.5.1). */
function trailersFor({ context }: LookupRequest, trailers: ReadonlyHeaders): ReadonlyHeaders {
  const { exchange } = context
  const takes = exchange.protocol === 'HTTP/2' || /\btrailers\b/i.test(exchange.header('te') ?? '')
  return takes ? trailers : NO_HEADERS
}
