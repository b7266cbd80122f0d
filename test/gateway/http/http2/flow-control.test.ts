// Goal: both directions obey their windows (RFC 9113 5.2 and 6.9), windows follow the pace of a stream, and unread bytes
// have one bound. Method: an engine without sockets, a sender that counts round trips, and a clock that the test sets.
// @module-tag slow
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { ByteQueue } from '#gateway/http/http2/byte-queue.ts'
import { ERROR, FLAG, FRAME, WINDOW_BYTES_MAX } from '#gateway/http/http2/frames.ts'
import { SETTING } from '#gateway/http/http2/settings.ts'
import { UnreadBytes } from '#gateway/http/http2/unread-bytes.ts'
import {
  HTTP2_STREAM_WINDOW_BYTES,
  HTTP2_STREAM_WINDOW_BYTES_MAX,
} from '#gateway/http/http2/receive-windows.ts'
import { data, frame, headers, Peer, reset, settings, WHOLE, windowUpdate } from './peer.ts'

const MIB = 1024 * 1024
const FIRST = HTTP2_STREAM_WINDOW_BYTES
const firstWindow = (size: number): Buffer => settings([SETTING.INITIAL_WINDOW_SIZE, size])

describe('sending', () => {
  test('4.2 and 6.9.1: DATA fits a frame and the window of the connection', () => {
    const peer = new Peer().send(firstWindow(MIB), headers(1, WHOLE)).respond(1, 70_000)
    const sizes = (): number[] => peer.ofType(FRAME.DATA).map(({ payload }) => payload.length)
    expect(sizes()).toEqual([16_384, 16_384, 16_384, 16_383])
    expect(peer.send(windowUpdate(0, MIB)).sentOn(1)).toBe(70_000)
    expect(peer.frames.at(-1)?.flags).toBe(FLAG.END_STREAM)
  })

  test('5.2.1: a stream without window holds up neither other streams nor heads', () => {
    const peer = new Peer().send(
      firstWindow(0),
      headers(1, WHOLE),
      headers(3, WHOLE),
      windowUpdate(3, 9),
    )
    peer.respond(1, 9).respond(3, 9)
    expect([peer.sentOn(1), peer.sentOn(3), peer.ofType(FRAME.HEADERS).length]).toEqual([0, 9, 2])
  })

  test('6.9.1: END_STREAM needs no window', () => {
    const peer = new Peer().send(firstWindow(0), headers(1, WHOLE)).respond(1, 0)
    expect(peer.events.at(-1)).toBe('1 close NO_ERROR complete')
  })

  test('6.9.2: a new initial window changes open streams, even to below 0', () => {
    const peer = new Peer().send(firstWindow(30), headers(1, WHOLE)).respond(1, 100)
    expect(peer.send(firstWindow(10), windowUpdate(1, 20)).sentOn(1)).toBe(30)
    expect(peer.send(firstWindow(50)).sentOn(1)).toBe(70)
  })

  test('6.5.3: the last value of a setting counts', () => {
    const twice = settings([SETTING.INITIAL_WINDOW_SIZE, 100], [SETTING.INITIAL_WINDOW_SIZE, 1])
    expect(new Peer().send(twice, headers(1, WHOLE)).respond(1, 9).sentOn(1)).toBe(1)
  })

  test.each([
    ['6.9.1: the window of a stream', [windowUpdate(1, WINDOW_BYTES_MAX)], 'stream'],
    ['6.9.1: the window of the connection', [windowUpdate(0, WINDOW_BYTES_MAX)], 'connection'],
    ['6.9.2: a changed window', [windowUpdate(1, 1), firstWindow(WINDOW_BYTES_MAX)], 'connection'],
  ])('%s may not exceed 2^31-1', (_rule, frames, scope) => {
    expect(new Peer().send(headers(1), ...frames).errors).toBe(`${scope} FLOW_CONTROL_ERROR`)
  })

  test('a writer is paused while too much data is queued, and is notified when it may resume', () => {
    const peer = new Peer().send(firstWindow(0), windowUpdate(0, MIB), headers(1, WHOLE))
    const results = [1, 2].map(() => peer.stream(1).write(Buffer.alloc(40_000), 0, 40_000))
    expect([results, peer.events.at(-1)]).toEqual([[true, false], '1 request 3 end'])
    expect(peer.send(windowUpdate(1, MIB)).events.at(-1)).toBe('1 drain')
  })
})

/** A sender that obeys the windows of an engine. */
class Sender {
  readonly peer: Peer
  readonly #sent = new Map<number, number>()

  constructor(unread?: UnreadBytes) {
    this.peer = new Peer(unread === undefined ? {} : { unread })
  }

  open(id: number, reader: 'reads' | 'stands still'): this {
    this.peer.reads = reader === 'reads'
    this.peer.send(headers(id))
    return this
  }

  windowOf(id: number): number {
    return (id === 0 ? 65_535 : FIRST) + this.peer.grantedOn(id) - (this.#sent.get(id) ?? 0)
  }

  /** Sends what the windows allow now, up to `bytesMax`. Returns that size. */
  flight(id: number, bytesMax = Infinity): number {
    const size = Math.min(bytesMax, this.windowOf(id), this.windowOf(0))
    for (let left = size; left > 0; left -= 16_384) this.peer.send(data(id, Math.min(left, 16_384)))
    for (const key of [0, id]) this.#sent.set(key, (this.#sent.get(key) ?? 0) + size)
    return size
  }
}

describe('receiving', () => {
  test('6.9.1: DATA beyond the window of a stream is a stream error', () => {
    const sender = new Sender().open(1, 'stands still')
    expect(sender.flight(1)).toBe(FIRST)
    expect(sender.peer.send(data(1, 1)).errors).toBe('stream FLOW_CONTROL_ERROR')
  })

  test('6.9.1: DATA beyond the window of the connection is a connection error', () => {
    const peer = new Peer().send(headers(1))
    peer.stream(1).reset(ERROR.CANCEL)
    peer.send(...Array.from({ length: 65 }, () => data(1, 16_384)))
    expect(peer.errors).toBe('stream CANCEL, connection FLOW_CONTROL_ERROR')
  })

  test('6.9: DATA on a stream that we have reset is credited back to the connection', () => {
    const sender = new Sender().open(1, 'stands still')
    sender.peer.stream(1).reset(ERROR.CANCEL)
    const before = sender.peer.grantedOn(0)
    for (let i = 0; i < 64; i++) sender.peer.send(data(1, 16_384))
    expect(sender.peer.grantedOn(0) - before).toBe(MIB)
  })

  test('6.1: padding counts against the window, and is credited back', () => {
    const peer = new Peer().send(headers(1))
    const padded = frame(FRAME.DATA, FLAG.PADDED, 1, Buffer.alloc(256, 255).fill(254, 0, 1))
    peer.stream(1).expectLength(1_000)
    for (let i = 0; i < 1_000; i++) peer.send(padded)
    expect([peer.errors, peer.grantedOn(1) > 256_000 - FIRST]).toEqual(['none', true])
  })

  test('20 MiB for a fast reader take three round trips', () => {
    const sender = new Sender().open(1, 'reads')
    let left = 20 * MIB
    for (let trip = 0; trip < 3; trip++, sender.peer.nowMs += 50) left -= sender.flight(1, left)
    expect([left, sender.peer.errors]).toEqual([0, 'none'])
    expect(sender.windowOf(1)).toBeLessThanOrEqual(HTTP2_STREAM_WINDOW_BYTES_MAX)
  })

  test('what a client may send before it has our settings earns the largest window', () => {
    const sender = new Sender().open(1, 'reads')
    sender.flight(1, 65_535)
    expect(sender.windowOf(1)).toBeGreaterThan(HTTP2_STREAM_WINDOW_BYTES_MAX - FIRST)
  })

  test('the end of a body gets its window as early as the largest window allows', () => {
    const sender = new Sender().open(1, 'reads')
    sender.peer.stream(1).expectLength(18 * MIB)
    const sent = sender.flight(1) + sender.flight(1, 2 * MIB)
    expect(sender.windowOf(1)).toBeGreaterThanOrEqual(18 * MIB - sent)
  })

  test('a slow stream gets no large window, and neither does a short body', () => {
    const sender = new Sender().open(1, 'reads').open(3, 'reads')
    for (let i = 0; i < 300; i++, sender.peer.nowMs += 1_000) sender.flight(1, 1_000)
    expect(sender.windowOf(1)).toBeLessThan(2 * FIRST)
    sender.peer.stream(3).expectLength(2 * FIRST)
    sender.flight(3)
    expect(sender.windowOf(3)).toBeLessThan(3 * FIRST)
  })

  test('a hundred stalled streams do not block a fast one', () => {
    const sender = new Sender()
    for (let id = 1; id < 200; id += 2)
      expect(sender.open(id, 'stands still').flight(id)).toBe(FIRST)
    sender.open(201, 'reads').flight(201)
    expect(sender.flight(201, 4 * MIB)).toBe(4 * MIB)
  })

  test('the windows of all connections together grow by half of the limit, and shrink again', () => {
    const unread = new UnreadBytes(8 * MIB)
    const senders = [1, 2, 3, 4].map(() => new Sender(unread).open(1, 'reads'))
    for (const sender of senders) sender.flight(1)
    const growth = senders.reduce((sum, sender) => sum + sender.windowOf(1) - FIRST, 0)
    expect([growth > 3 * MIB, growth <= 4 * MIB]).toEqual([true, true])
    for (const sender of senders) sender.peer.send(reset(1))
    expect(unread.growthLeft).toBe(4 * MIB)
  })

  test('near the limit a connection must wait, and resumes when its bytes are read', () => {
    const unread = new UnreadBytes(8 * MIB)
    const sender = new Sender(unread)
    for (let id = 1; id < 200; id += 2) sender.open(id, 'stands still').flight(id)
    expect([sender.windowOf(0), sender.peer.errors, unread.held > 6 * MIB]).toEqual([
      0,
      'none',
      true,
    ])
    for (let id = 1; id < 200; id += 2) sender.peer.stream(id).resume()
    expect([sender.windowOf(0) > 0, unread.held]).toEqual([true, 0])
  })

  test('beyond the limit, the stream that has been stalled longest is reset', () => {
    const unread = new UnreadBytes(2 * FIRST)
    const senders = [1, 2, 3].map(() => new Sender(unread).open(1, 'stands still'))
    for (const sender of senders) sender.flight(1)
    expect(senders.map(({ peer }) => peer.errors)).toEqual([
      'stream ENHANCE_YOUR_CALM',
      'none',
      'none',
    ])
    expect([senders[0]?.peer.abuses, unread.held]).toEqual([['unread-bytes'], 2 * FIRST])
    for (const { peer } of senders) peer.engine.destroy()
    expect(unread.held).toBe(0)
  })
})

test('a queue returns the bytes that it was given, however they are split', () => {
  const step = fc.tuple(fc.uint8Array({ maxLength: 40 }), fc.nat(60))
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const queue = new ByteQueue()
      const taken: number[] = []
      const take = (size: number): void => {
        const piece = queue.first.subarray(queue.from, Math.min(queue.to, queue.from + size))
        taken.push(...piece)
        queue.drop(piece.length)
      }
      for (const [bytes, size] of steps) {
        queue.push(Buffer.from([0, ...bytes]), 1, bytes.length + 1)
        take(size)
      }
      while (queue.size > 0) take(Infinity)
      expect(taken).toEqual(steps.flatMap(([bytes]) => Array.from(bytes)))
    }),
  )
})
