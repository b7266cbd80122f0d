import { BoundedMap } from '#shared/base/bounded-map.ts'
import { assert } from '#shared/base/assert.ts'
import { AbuseBudget, SMALL_COST, type Abuse } from './abuse-budget.ts'
import { FrameReader, type Frame, type FrameSink } from './frame-reader.ts'
import { FrameWriter } from './frame-writer.ts'
import {
  ERROR,
  FLAG,
  STREAM_ID_MAX,
  WINDOW_BYTES_MAX,
  type RawFields,
  type Role,
} from './frames.ts'
import { HpackDecoder } from './hpack/decoder.ts'
import { parsePriority, readPriority, type Priority } from './priority.ts'
import { HTTP2_STREAM_WINDOW_BYTES, ConnectionWindow } from './receive-windows.ts'
import { SendScheduler } from './send-scheduler.ts'
import { applySetting, initialSettings, SETTING, SETTING_BYTES } from './settings.ts'
import { StreamTable } from './stream-table.ts'
import { Http2Stream, type StreamHandler, type StreamLink } from './stream.ts'
import type { UnreadBytes } from './unread-bytes.ts'
import { HTTP2_STREAMS_MAX } from '#shared/base/bounds.ts'

/** Cost of a stream that is refused, or reset before its response is complete. A ping or settings frame costs 1. */
export const HTTP2_RESET_COST = 5
/** Resetting a stream of this age is free: `streamsMax` limits the rate of such streams, as it does for completed ones. */
const RESET_FREE_AFTER_MS = 100
/** Resetting a stream of this age costs as much as a ping. */
const RESET_CHEAP_AFTER_MS = 10

/** The options of a connection. Many connections can share one object. */
export type EngineOptions = {
  readonly role: Role
  /** The largest field list, as RFC 9113 6.5.2 measures it. A larger one resets its stream. */
  readonly headBytesMax: number
  /** Servers only: concurrent streams. Default: HTTP2_STREAMS_MAX. */
  readonly streamsMax?: number
  readonly unread: UnreadBytes
  /** Milliseconds from any fixed moment. */
  readonly now: () => number
}

/** Events of a connection. Those of a stream go to its handler. */
export type EngineEvents = {
  /** Servers only: a new stream with its head, not validated. Set the stream's handler now. `isEnd`: no body follows. */
  onRequest?(stream: Http2Stream, fields: RawFields, isEnd: boolean): void
  /** `peer` has new values. */
  onSettings?(): void
  onPingAck?(): void
  /** The peer will close. Streams that it did not process are closed next, with REFUSED_STREAM. */
  onGoAway(code: number): void
  /** `streamCount` has decreased. Fires before the stream's `onClose`. */
  onStreamClosed(): void
  /** A bound has ended a stream or the connection. */
  onAbuse?(abuse: Abuse): void
  /** Servers only: the client has reset too many streams. The final GOAWAY is in the output: close after the last open stream. */
  onClosing?(): void
  /** A connection error (RFC 9113 5.4.1). GOAWAY is in the output: send it and close. All streams are closed next. */
  onError(code: number, reason: string): void
}

const PING_PAYLOAD = Buffer.alloc(8)
/** Real peers send fewer than ten. Each additional 32 settings cost as much as a frame. */
const SETTINGS_PER_FRAME = 32

/**
 * One HTTP/2 connection, as client or server (RFC 9113). Bytes go in through `receive`. Events and the frames of
 * `writer` come out. It has no socket and no timer.
 *
 * Owners use the methods up to `destroy`. The others serve the frame reader and the streams.
 */
export class Http2Engine implements FrameSink, StreamLink {
  readonly role: Role
  readonly peer = initialSettings()
  readonly writer: FrameWriter
  readonly scheduler: SendScheduler
  readonly window: ConnectionWindow
  readonly now: () => number
  /** HEADERS and DATA frames received so far. */
  messageFrames = 0
  /** The code of the GOAWAY that stops new streams after too many resets. */
  closingCode: number = ERROR.ENHANCE_YOUR_CALM
  readonly #headBytesMax: number
  readonly #streamsMax: number
  readonly #events: EngineEvents
  readonly #reader: FrameReader
  readonly #decoder: HpackDecoder
  readonly #budget: AbuseBudget
  /** The streams that are open or half-closed. Only clients open streams, because there is no push. */
  readonly #streams = new StreamTable()
  /** Streams with a higher id are idle (RFC 9113 5.1.1). */
  #lastId = 0
  /** The last id that the client skipped. */
  #skippedId = 0
  /** The highest id that we have reset. Frames on closed streams up to it may have been in flight. */
  #lastResetId = 0
  /** From our GOAWAY. Infinity: none was sent. */
  #lastAcceptedId = Infinity
  #hasPeerLeft = false
  #isDead = false
  #isReading = false
  /** Servers only: when the last read began. */
  #readAtMs = 0
  /** The budget was used up once, by resets. */
  #isOnNotice = false
  readonly #afterRead: Http2Stream[] = []
  /** Priorities that came before their streams (RFC 9218 7). */
  #earlyPriorities: BoundedMap<number, Priority> | null = null
  /** The progress at the peer's last PING. */
  #pingedAt = 0
  #receivedBytes = 0

  /** `output.onOutput` is called after each frame that `writer` gets. */
  constructor(options: EngineOptions, events: EngineEvents, output: { onOutput(): void }) {
    this.role = options.role
    this.now = options.now
    this.#headBytesMax = options.headBytesMax
    this.#streamsMax = options.streamsMax ?? HTTP2_STREAMS_MAX
    this.#events = events
    this.writer = new FrameWriter(output)
    this.scheduler = new SendScheduler(this.writer)
    this.window = new ConnectionWindow(options.unread, options.role)
    this.#reader = new FrameReader(this, options.role, 2 * options.headBytesMax)
    this.#decoder = new HpackDecoder(options.headBytesMax)
    this.#budget = new AbuseBudget(options.now())
  }

  get streamCount(): number {
    return this.#streams.size
  }

  /** Returns the streams that are open or half-closed. */
  streams(): readonly Http2Stream[] {
    return this.#streams.list()
  }

  /** Whether a client can ever open another stream (RFC 9113 5.1.1 and 6.8). `peer.streamsMax` may still prevent it temporarily. */
  get mayOpen(): boolean {
    const isLeaving = this.#hasPeerLeft || this.#lastAcceptedId !== Infinity
    return !this.#isDead && !isLeaving && this.#lastId < STREAM_ID_MAX
  }

  /** Sends our preface (RFC 9113 3.4). Call it first. */
  start(): void {
    const settings: (readonly [number, number])[] = [
      [SETTING.INITIAL_WINDOW_SIZE, HTTP2_STREAM_WINDOW_BYTES],
      [SETTING.MAX_HEADER_LIST_SIZE, this.#headBytesMax],
    ]
    if (this.role === 'client') {
      this.writer.preface()
      settings.push([SETTING.ENABLE_PUSH, 0])
    } else {
      settings.push(
        [SETTING.MAX_CONCURRENT_STREAMS, this.#streamsMax],
        [SETTING.ENABLE_CONNECT_PROTOCOL, 1],
        [SETTING.NO_RFC7540_PRIORITIES, 1],
      )
    }
    this.writer.settings(0, settings)
    this.refill()
  }

  /** Processes `bytes[0, end)` from the peer. The caller may reuse them afterwards. */
  receive(bytes: Buffer, end: number): void {
    this.#isReading = true
    if (this.role === 'server') this.#readAtMs = this.now()
    this.#reader.read(bytes, end)
    this.#isReading = false
    for (const stream of this.#afterRead) stream.onReadEnd()
    this.#afterRead.length = 0
    this.refill()
    this.scheduler.run()
  }

  /** The bytes of the last `writer.spend()` have been sent. Queued data may follow. */
  onWritten(): void {
    this.writer.release()
    this.scheduler.run()
  }

  /** Clients only: opens the next stream. Requires `mayOpen`. Call its `sendHeaders` immediately: ids must be sent in order. */
  openStream(handler: StreamHandler): Http2Stream {
    assert(this.role === 'client' && this.mayOpen, 'the connection can open a stream')
    this.#lastId += this.#lastId === 0 ? 1 : 2
    const stream = new Http2Stream(this, this.#lastId, this.peer.windowBytes)
    stream.handler = handler
    this.#streams.add(stream)
    return stream
  }

  /** Sends PING (RFC 9113 6.7). */
  ping(): void {
    if (!this.#isDead) this.writer.ping(0, PING_PAYLOAD, 0)
  }

  /** Servers only: tells the client to open no more streams. Those in flight are still served (RFC 9113 6.8). */
  announceEnd(): void {
    if (this.#lastAcceptedId === Infinity) this.#sendGoAway(STREAM_ID_MAX, ERROR.NO_ERROR, '')
  }

  /** Sends the final GOAWAY (RFC 9113 6.8). Open streams continue. New ones are ignored. */
  close(): void {
    if (this.#lastAcceptedId >= STREAM_ID_MAX)
      this.#sendGoAway(this.#lastPeerId, ERROR.NO_ERROR, '')
  }

  /** The transport is gone (RFC 9113 5.4.3). Closes all streams. */
  destroy(): void {
    this.#isDead = true
    this.#reader.stop()
    for (const stream of this.#streams.list()) stream.onAborted(ERROR.CANCEL, 'lost')
  }

  /** DATA, RFC 9113 6.1. It counts against the connection's window even if its stream is closed (6.9). */
  onData(frame: Frame): void {
    this.window.open -= frame.length
    if (this.window.open < 0) return this.fail(ERROR.FLOW_CONTROL_ERROR, 'DATA exceeds the window')
    this.#receivedBytes += frame.length
    this.messageFrames += 1
    const { streamId } = frame
    const stream = this.#streams.get(streamId)
    const isEmpty = frame.from === frame.to && (frame.flags & FLAG.END_STREAM) === 0
    if (stream !== undefined) stream.onData(frame)
    else if (!this.#isIgnored(streamId)) this.failStream(streamId, ERROR.STREAM_CLOSED)
    if (isEmpty) this.charge('empty-frames', 1)
  }

  /** HEADERS, RFC 9113 6.2. Every block is decoded, because it may change the table (4.3). */
  onHeaders({ streamId, flags, bytes, from, to }: Frame, dependsOnItself: boolean): void {
    const fields = this.#decoder.decode(bytes, from, to)
    this.messageFrames += 1
    const isList = Array.isArray(fields)
    if (!isList && fields.type === 'broken')
      return this.fail(ERROR.COMPRESSION_ERROR, fields.reason)
    const stream = this.#streams.get(streamId)
    if (stream === undefined && !this.#admit(streamId)) return
    const isEnd = (flags & FLAG.END_STREAM) !== 0
    if (!isList) {
      // RFC 9113 10.5.1.
      this.#events.onAbuse?.('large-heads')
      this.failStream(streamId, ERROR.ENHANCE_YOUR_CALM)
    } else if (dependsOnItself) this.failStream(streamId, ERROR.PROTOCOL_ERROR)
    else if (stream === undefined) this.#accept(streamId, fields, isEnd)
    else {
      stream.secrets = this.#decoder.neverIndexed
      stream.onHeaders(fields, isEnd)
    }
  }

  /** RST_STREAM, RFC 9113 6.4. It is never answered with another (5.4.2). */
  onReset(streamId: number, code: number): void {
    const stream = this.#streams.get(streamId)
    if (stream !== undefined) stream.onAborted(code, 'peer')
    else if (this.#isIdle(streamId)) this.#failIdle()
    else if (this.role === 'server') this.charge('empty-frames', SMALL_COST)
  }

  /** SETTINGS, RFC 9113 6.5.3. Our own settings only widen the defaults, so their ACK changes nothing. */
  onSettings({ flags, bytes, from, to }: Frame): void {
    this.charge('settings', 1 + Math.floor((to - from) / SETTING_BYTES / SETTINGS_PER_FRAME))
    if ((flags & FLAG.ACK) !== 0 || this.#isDead) return
    const windowBefore = this.peer.windowBytes
    for (let at = from; at < to; at += SETTING_BYTES) {
      const id = bytes.readUInt16BE(at)
      const value = bytes.readUInt32BE(at + 2)
      const code = applySetting(this.peer, id, value, this.role)
      if (code !== ERROR.NO_ERROR) return this.fail(code, `setting ${id} has an invalid value`)
      if (id === SETTING.HEADER_TABLE_SIZE) this.writer.encoder.limitTable(value)
    }
    // RFC 9113 6.9.2.
    for (const stream of this.#streams.list()) {
      if (!stream.onWindow(this.peer.windowBytes - windowBefore)) return this.#failWindow()
    }
    this.writer.settings(FLAG.ACK, [])
    this.#events.onSettings?.()
  }

  /** PING, RFC 9113 6.7. gRPC measures bandwidth with pings while data flows, so a ping after data is free. */
  onPing({ flags, bytes, from }: Frame): void {
    if ((flags & FLAG.ACK) !== 0) {
      this.#events.onPingAck?.()
      return this.charge('pings', SMALL_COST)
    }
    const progress = this.scheduler.sentBytes + this.#receivedBytes
    if (progress === this.#pingedAt) this.charge('pings', 1)
    this.#pingedAt = progress
    if (!this.#isDead) this.writer.ping(FLAG.ACK, bytes, from)
  }

  /** GOAWAY, RFC 9113 6.8. Streams above `lastStreamId` were not processed, and may be retried (8.7). */
  onGoAway(lastStreamId: number, code: number): void {
    this.#hasPeerLeft = true
    this.#events.onGoAway(code)
    for (const stream of this.role === 'client' ? this.#streams.list() : []) {
      if (stream.id > lastStreamId) stream.onAborted(ERROR.REFUSED_STREAM, 'peer')
    }
    this.charge('empty-frames', 1)
  }

  /** WINDOW_UPDATE, RFC 9113 6.9.1. It may arrive after its stream has closed (5.1). */
  onWindowUpdate(streamId: number, increment: number): void {
    const stream = this.#streams.get(streamId)
    if (streamId === 0) {
      this.scheduler.window += increment
      if (this.scheduler.window > WINDOW_BYTES_MAX) this.#failWindow()
    } else if (this.#isIdle(streamId)) this.#failIdle()
    else if (stream?.onWindow(increment) === false) stream.reset(ERROR.FLOW_CONTROL_ERROR)
  }

  /** PRIORITY_UPDATE, RFC 9218 7.1. */
  onPriorityUpdate(streamId: number, value: string): void {
    if (this.role === 'client' || streamId % 2 === 0) {
      return this.fail(ERROR.PROTOCOL_ERROR, 'PRIORITY_UPDATE names no request')
    }
    const stream = this.#streams.get(streamId)
    if (stream !== undefined) stream.priority = readPriority(value)
    else if (this.#isIdle(streamId)) {
      this.#earlyPriorities ??= new BoundedMap(HTTP2_STREAMS_MAX)
      this.#earlyPriorities.set(streamId, readPriority(value))
    }
    this.charge('empty-frames', SMALL_COST * (1 + value.length / 32))
  }

  /** A stream error, RFC 9113 5.4.2. An idle stream cannot be reset (6.4), so there the connection ends. */
  failStream(streamId: number, code: number): void {
    const stream = this.#streams.get(streamId)
    if (stream !== undefined) return stream.reset(code)
    if (this.#isIdle(streamId)) {
      return code === ERROR.STREAM_CLOSED ? this.#failIdle() : this.fail(code, 'a frame is invalid')
    }
    // RFC 9113 6.8: streams after our GOAWAY are ignored.
    if (this.role === 'client' || streamId <= this.#lastAcceptedId) this.sendReset(streamId, code)
    this.charge('resets', HTTP2_RESET_COST)
  }

  /** A connection error, RFC 9113 5.4.1. */
  fail(code: number, reason: string): void {
    if (this.#isDead) return
    this.#sendGoAway(Math.min(this.#lastPeerId, this.#lastAcceptedId), code, reason)
    this.#isDead = true
    this.#events.onError(code, reason)
    this.destroy()
  }

  /**
   * Charges useless work to the budget, and ends the connection when that is used up (RFC 9113 10.5). After too many resets, open
   * streams may still finish, because they can belong to other callers. A second budget covers the frames that are in flight.
   */
  charge(abuse: Abuse, cost: number): void {
    if (this.#isDead || this.#budget.spend(cost, this.now())) return
    const reason = `too many ${abuse}`
    if (this.#isOnNotice) return this.fail(ERROR.ENHANCE_YOUR_CALM, reason)
    this.#events.onAbuse?.(abuse)
    const mayFinish = abuse === 'resets' && this.role === 'server' && this.#streams.size > 0
    if (!mayFinish) return this.fail(ERROR.ENHANCE_YOUR_CALM, reason)
    this.#isOnNotice = true
    this.#budget.refill(Infinity)
    this.#sendGoAway(Math.min(this.#lastId, this.#lastAcceptedId), this.closingCode, reason)
    this.#events.onClosing?.()
  }

  refill(): void {
    const increment = this.#isDead ? 0 : this.window.refill()
    if (increment > 0) this.writer.windowUpdate(0, increment)
  }

  afterRead(stream: Http2Stream): void {
    if (this.#isReading) this.#afterRead.push(stream)
    else stream.onReadEnd()
  }

  sendReset(streamId: number, code: number): void {
    this.#lastResetId = Math.max(this.#lastResetId, streamId)
    if (!this.#isDead) this.writer.reset(streamId, code)
  }

  onEvicted(): void {
    this.#events.onAbuse?.('unread-bytes')
  }

  onStreamClosed(stream: Http2Stream, isUseful: boolean): void {
    this.#streams.remove(stream)
    if (isUseful) this.#budget.refill(HTTP2_RESET_COST)
    else if (this.role === 'server') this.charge('resets', this.#resetCost(stream))
    this.#events.onStreamClosed()
  }

  #resetCost({ openedAtMs }: Http2Stream): number {
    const ageMs = (this.#isReading ? this.#readAtMs : this.now()) - openedAtMs
    if (ageMs >= RESET_FREE_AFTER_MS) return 0
    return ageMs >= RESET_CHEAP_AFTER_MS ? 1 : HTTP2_RESET_COST
  }

  /** Validates HEADERS on a stream that is not open (RFC 9113 5.1 and 5.1.1). Returns whether it starts a request. */
  #admit(streamId: number): boolean {
    const isIdle = this.#isIdle(streamId)
    if (isIdle && this.role === 'server' && streamId % 2 === 1) {
      if (streamId > this.#lastId + 2) this.#skippedId = streamId - 2
      this.#lastId = streamId
      if (streamId <= this.#lastAcceptedId) return true
    }
    if (this.#isIgnored(streamId)) {
      if (this.role === 'server') this.charge('empty-frames', 1)
    } else if (isIdle || streamId <= this.#skippedId) {
      this.fail(ERROR.PROTOCOL_ERROR, 'HEADERS has an invalid stream id')
    } else this.fail(ERROR.STREAM_CLOSED, 'HEADERS is on a closed stream')
    return false
  }

  #accept(streamId: number, fields: RawFields, isEnd: boolean): void {
    // RFC 9113 5.1.2.
    if (this.#streams.size >= this.#streamsMax)
      return this.failStream(streamId, ERROR.REFUSED_STREAM)
    const stream = new Http2Stream(this, streamId, this.peer.windowBytes)
    stream.priority = this.#earlyPriorities?.get(streamId) ?? parsePriority(fields)
    this.#earlyPriorities?.delete(streamId)
    stream.openedAtMs = this.#readAtMs
    stream.secrets = this.#decoder.neverIndexed
    this.#streams.add(stream)
    stream.onRequest(isEnd)
    this.#events.onRequest?.(stream, fields, isEnd)
  }

  get #lastPeerId(): number {
    return this.role === 'server' ? this.#lastId : 0
  }

  #isIdle(streamId: number): boolean {
    return streamId > this.#lastId || streamId % 2 === 0
  }

  /** Whether the peer may have sent a frame on this closed stream before it got our RST_STREAM or GOAWAY (5.1, 6.8). */
  #isIgnored(streamId: number): boolean {
    if (this.#isIdle(streamId)) return false
    const isTooLate = this.role === 'server' && streamId > this.#lastAcceptedId
    return streamId <= this.#lastResetId || isTooLate
  }

  #sendGoAway(lastId: number, code: number, reason: string): void {
    if (this.#isDead) return
    this.#lastAcceptedId = lastId
    this.writer.goAway(lastId, code, reason)
  }

  #failIdle(): void {
    this.fail(ERROR.PROTOCOL_ERROR, 'a frame is on an idle stream')
  }

  #failWindow(): void {
    this.fail(ERROR.FLOW_CONTROL_ERROR, 'a window is too large')
  }
}
