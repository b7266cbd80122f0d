// Goal: every rule about the form of a frame holds (RFC 9113 3.4, 4 and 6). Method: tables of hand-written frames, each
// sent in one read and again byte by byte.
import { describe, expect, test } from 'vitest'
import { FLAG, FRAME, PREFACE } from '#gateway/http/http2/frames.ts'
import { SETTING } from '#gateway/http/http2/settings.ts'
import {
  data,
  frame,
  headers,
  Peer,
  REQUEST,
  settings,
  WHOLE,
  windowUpdate,
  words,
} from './peer.ts'

const { CONTINUATION, DATA, GOAWAY, PING, PRIORITY, PRIORITY_UPDATE, RST_STREAM, SETTINGS } = FRAME
const PROTOCOL = 'connection PROTOCOL_ERROR'
const SIZE = 'connection FRAME_SIZE_ERROR'
const zeros = (size: number): Buffer => Buffer.alloc(size)
const joined = (...parts: readonly Buffer[]): Buffer => Buffer.concat(parts)
const UNFINISHED = headers(3, 0)

/** Each case runs while stream 1 is open. */
const WRONG: readonly (readonly [rule: string, frames: readonly Buffer[], errors: string])[] = [
  ['4.2: DATA above the frame size', [data(1, 16_385)], SIZE],
  ['4.2: HEADERS above the frame size', [headers(3, WHOLE, zeros(16_385))], SIZE],
  [
    '4.3: a block that HPACK cannot decode',
    [headers(3, WHOLE, Buffer.of(0x80))],
    'connection COMPRESSION_ERROR',
  ],
  ['4.3: another frame inside a block', [UNFINISHED, frame(PING, 0, 0, zeros(8))], PROTOCOL],
  ['4.3: another block inside a block', [UNFINISHED, headers(5)], PROTOCOL],
  ['5.5: an unknown frame inside a block', [UNFINISHED, frame(0xfe, 0, 3)], PROTOCOL],
  ['6.1: DATA on stream 0', [data(0, 'a')], PROTOCOL],
  ['6.1: padding as long as the payload', [frame(DATA, FLAG.PADDED, 1, Buffer.of(2, 0))], PROTOCOL],
  ['6.1: PADDED without a length', [frame(DATA, FLAG.PADDED, 1)], SIZE],
  ['6.2: HEADERS on stream 0', [headers(0)], PROTOCOL],
  [
    '6.2: padding longer than the block',
    [headers(3, WHOLE | FLAG.PADDED, Buffer.of(2, 0x82))],
    PROTOCOL,
  ],
  ['6.2: priority fields cut off', [headers(3, WHOLE | FLAG.PRIORITY, zeros(4))], SIZE],
  [
    '5.3.2: HEADERS that depends on itself',
    [headers(3, WHOLE | FLAG.PRIORITY, joined(words(3), zeros(1), REQUEST))],
    'stream PROTOCOL_ERROR',
  ],
  [
    '5.3.2: PRIORITY that depends on itself',
    [frame(PRIORITY, 0, 1, joined(words(1), zeros(1)))],
    'stream PROTOCOL_ERROR',
  ],
  ['6.3: PRIORITY on stream 0', [frame(PRIORITY, 0, 0, zeros(5))], PROTOCOL],
  ['6.3: PRIORITY of 4 bytes', [frame(PRIORITY, 0, 1, zeros(4))], 'stream FRAME_SIZE_ERROR'],
  ['6.4: a stream error on an idle stream', [frame(PRIORITY, 0, 9, zeros(4))], SIZE],
  ['6.4: RST_STREAM on stream 0', [frame(RST_STREAM, 0, 0, zeros(4))], PROTOCOL],
  ['6.4: RST_STREAM of 3 bytes', [frame(RST_STREAM, 0, 1, zeros(3))], SIZE],
  ['6.5: an ACK with settings', [frame(SETTINGS, FLAG.ACK, 0, zeros(6))], SIZE],
  ['6.5: SETTINGS on a stream', [frame(SETTINGS, 0, 1)], PROTOCOL],
  ['6.5: SETTINGS of 5 bytes', [frame(SETTINGS, 0, 0, zeros(5))], SIZE],
  ['6.5.2: ENABLE_PUSH of 2', [settings([SETTING.ENABLE_PUSH, 2])], PROTOCOL],
  [
    '6.5.2: a first window of 2^31',
    [settings([SETTING.INITIAL_WINDOW_SIZE, 2 ** 31])],
    'connection FLOW_CONTROL_ERROR',
  ],
  ['6.5.2: a frame size below 2^14', [settings([SETTING.MAX_FRAME_SIZE, 16_383])], PROTOCOL],
  ['6.5.2: a frame size of 2^24', [settings([SETTING.MAX_FRAME_SIZE, 2 ** 24])], PROTOCOL],
  [
    '6.6 and 8.4: PUSH_PROMISE',
    [frame(FRAME.PUSH_PROMISE, FLAG.END_HEADERS, 1, words(2))],
    PROTOCOL,
  ],
  ['6.7: PING on a stream', [frame(PING, 0, 1, zeros(8))], PROTOCOL],
  ['6.7: PING of 7 bytes', [frame(PING, 0, 0, zeros(7))], SIZE],
  ['6.8: GOAWAY on a stream', [frame(GOAWAY, 0, 1, zeros(8))], PROTOCOL],
  ['6.8: GOAWAY of 7 bytes', [frame(GOAWAY, 0, 0, zeros(7))], SIZE],
  ['6.9: an increment of 0 for the connection', [windowUpdate(0, 0)], PROTOCOL],
  ['6.9: an increment of 0 for a stream', [windowUpdate(1, 0)], 'stream PROTOCOL_ERROR'],
  ['6.9: WINDOW_UPDATE of 3 bytes', [frame(FRAME.WINDOW_UPDATE, 0, 1, zeros(3))], SIZE],
  ['6.10: CONTINUATION after a whole block', [frame(CONTINUATION, FLAG.END_HEADERS, 1)], PROTOCOL],
  ['6.10: CONTINUATION on another stream', [UNFINISHED, frame(CONTINUATION, 0, 1)], PROTOCOL],
  ['6.10: CONTINUATION on stream 0', [UNFINISHED, frame(CONTINUATION, 0, 0)], PROTOCOL],
  ['RFC 8441 3: ENABLE_CONNECT_PROTOCOL of 2', [settings([8, 2])], PROTOCOL],
  ['RFC 8441 3: ENABLE_CONNECT_PROTOCOL taken back', [settings([8, 1], [8, 0])], PROTOCOL],
  ['RFC 9218 2.1: NO_RFC7540_PRIORITIES of 2', [settings([9, 2])], PROTOCOL],
  ['RFC 9218 7.1: PRIORITY_UPDATE on a stream', [frame(PRIORITY_UPDATE, 0, 1, words(1))], PROTOCOL],
  [
    'RFC 9218 7.1: PRIORITY_UPDATE for stream 0',
    [frame(PRIORITY_UPDATE, 0, 0, words(0))],
    PROTOCOL,
  ],
  ['RFC 9218 7.1: PRIORITY_UPDATE of 3 bytes', [frame(PRIORITY_UPDATE, 0, 0, zeros(3))], SIZE],
]

const RIGHT: readonly (readonly [
  rule: string,
  frames: readonly Buffer[],
  events: readonly string[],
])[] = [
  ['4.1: unknown flags are ignored', [data(1, 'a', 0xf6)], ['1 data a']],
  ['4.1: the reserved bit is ignored', [data(2 ** 31 + 1, 'a')], ['1 data a']],
  [
    '4.2: a frame may have 2^14 bytes',
    [data(1, 'a'.repeat(16_384), FLAG.END_STREAM)],
    [`1 data ${'a'.repeat(16_384)}`, '1 end'],
  ],
  ['5.5: unknown frames are ignored', [frame(0xfe, 0xff, 7, zeros(9)), data(1, 'a')], ['1 data a']],
  [
    '6.1: padding is removed',
    [frame(DATA, FLAG.PADDED, 1, Buffer.from('\x02ab\0\0'))],
    ['1 data ab'],
  ],
  [
    '6.1: a frame may be all padding',
    [frame(DATA, FLAG.PADDED | FLAG.END_STREAM, 1, Buffer.of(1, 0))],
    ['1 end'],
  ],
  [
    '6.2: padding and priority fields are removed',
    [
      headers(
        3,
        WHOLE | FLAG.PADDED | FLAG.PRIORITY,
        joined(Buffer.of(3), zeros(5), REQUEST, zeros(3)),
      ),
    ],
    ['3 request 3 end'],
  ],
  [
    '6.3: PRIORITY leaves an idle stream idle',
    [frame(PRIORITY, 0, 9, zeros(5)), headers(3)],
    ['3 request 3'],
  ],
  ['6.5.2: unknown settings are ignored', [settings([0xff, 7])], []],
  [
    '6.10: a block may be cut anywhere',
    [
      headers(3, FLAG.END_STREAM, REQUEST.subarray(0, 3)),
      frame(CONTINUATION, 0, 3),
      frame(CONTINUATION, FLAG.END_HEADERS, 3, REQUEST.subarray(3)),
    ],
    ['3 request 3 end'],
  ],
  ['7: an unknown code resets a stream', [frame(RST_STREAM, 0, 1, words(99))], ['1 close 99 peer']],
  [
    '7: GOAWAY may have an unknown code and debug data',
    [frame(GOAWAY, 0, 0, words(0, 99, 1))],
    ['goaway 99'],
  ],
]

describe.each([
  ['in one read', Infinity],
  ['byte by byte', 1],
  ['in reads of 13 bytes', 13],
])('%s', (_how, step) => {
  function play(frames: readonly Buffer[]): Peer {
    const peer = new Peer().send(headers(1))
    peer.events.length = 0
    const bytes = Buffer.concat(frames)
    for (let at = 0; at < bytes.length; at += step) peer.send(bytes.subarray(at, at + step))
    return peer
  }

  test.each(WRONG)('%s is an error', (_rule, frames, errors) => {
    expect(play(frames).errors).toBe(errors)
  })

  test.each(RIGHT)('%s', (_rule, frames, events) => {
    const peer = play(frames)
    expect([peer.errors, peer.events]).toEqual(['none', events])
  })
})

test.each([
  ['a wrong preface', 'server', Buffer.from('GET / HTTP/1.1\r\n')],
  ['a preface without SETTINGS', 'server', joined(PREFACE, headers(1))],
  ['a preface with an ACK', 'server', joined(PREFACE, frame(SETTINGS, FLAG.ACK, 0))],
  ['a server that does not start with SETTINGS', 'client', frame(PING, 0, 0, zeros(8))],
] as const)('3.4: %s is an error', (_what, role, preface) => {
  expect(new Peer({ role, preface }).errors).toBe(PROTOCOL)
})

test('6.1: the first part of a DATA frame is passed on before the rest has arrived', () => {
  const peer = new Peer().send(headers(1), data(1, 'abc', FLAG.END_STREAM).subarray(0, 11))
  expect(peer.events).toEqual(['1 request 3', '1 data ab'])
})

test('3.4: the preface may come in pieces, and our first frame is SETTINGS', () => {
  const peer = new Peer({ preface: PREFACE.subarray(0, 5) })
  peer.send(PREFACE.subarray(5), settings(), headers(1, WHOLE))
  expect(peer.events).toEqual(['1 request 3 end'])
  expect(peer.frames[0]).toMatchObject({ type: SETTINGS, flags: 0 })
})
