// Goal: each way to waste our time ends the connection after bounded work, and is reported by name (RFC 9113 10.5). Ordinary peers
// stay far from the bounds. Method: floods of frames to an engine whose clock is frozen.
// @module-tag slow
import { expect, test } from 'vitest'
import type { Abuse } from '#gateway/http/http2/abuse-budget.ts'
import { FLAG, FRAME } from '#gateway/http/http2/frames.ts'
import { SETTING } from '#gateway/http/http2/settings.ts'
import { literals } from '../../support/frames.ts'
import { data, frame, headers, Peer, reset, settings, WHOLE, windowUpdate, words } from './peer.ts'

const PING = frame(FRAME.PING, 0, 0, Buffer.alloc(8))
const continued = (i: number, size: number): Buffer[] =>
  i === 0 ? [headers(3, 0)] : [frame(FRAME.CONTINUATION, 0, 3, Buffer.alloc(size))]

/** Each flood runs while stream 1 is open, and a response waits for its window. */
const FLOODS: readonly (readonly [
  string,
  Abuse,
  stepsMax: number,
  (i: number) => readonly Buffer[],
])[] = [
  ['streams that are reset', 'resets', 201, (i) => [headers(2 * i + 3), reset(2 * i + 3)]],
  [
    'streams that we must reset',
    'resets',
    201,
    (i) => [headers(2 * i + 3), windowUpdate(2 * i + 3, 0)],
  ],
  ['streams beyond the limit', 'resets', 330, (i) => [headers(2 * i + 3)]],
  ['pings', 'pings', 1_001, () => [PING]],
  ['ping ACKs', 'pings', 10_001, () => [frame(FRAME.PING, FLAG.ACK, 0, Buffer.alloc(8))]],
  ['settings', 'settings', 1_001, () => [settings()]],
  [
    'long lists of settings',
    'settings',
    13,
    () => [frame(FRAME.SETTINGS, 0, 0, Buffer.alloc(16_380))],
  ],
  ['empty DATA', 'empty-frames', 1_001, () => [data(1, 0)]],
  ['GOAWAY', 'empty-frames', 1_001, () => [frame(FRAME.GOAWAY, 0, 0, words(0, 0))]],
  ['PRIORITY', 'empty-frames', 10_001, () => [frame(FRAME.PRIORITY, 0, 1, Buffer.alloc(5))]],
  [
    'PRIORITY_UPDATE',
    'empty-frames',
    10_001,
    (i) => [frame(FRAME.PRIORITY_UPDATE, 0, 0, words(2 * i + 1))],
  ],
  ['unknown frames', 'empty-frames', 10_001, () => [frame(0xfe, 0, 0)]],
  ['empty CONTINUATION', 'continuations', 1_001, (i) => continued(i, 0)],
  ['full CONTINUATION', 'continuations', 9, (i) => continued(i, 16_384)],
  ['windows of one byte', 'tiny-windows', 10_001, () => [windowUpdate(1, 1)]],
]

test.each(FLOODS)('a flood of %s ends the connection as %s', (_what, abuse, stepsMax, next) => {
  const peer = new Peer()
    .send(settings([SETTING.INITIAL_WINDOW_SIZE, 0]), headers(1))
    .respond(1, 60_000)
  for (let i = 0; i < stepsMax; i++) peer.send(...next(i))
  expect(peer.abuses).toEqual([abuse])
  expect(peer.errors).toMatch(/connection ENHANCE_YOUR_CALM$/)
})

test('10.5.1: a head that expands too far resets only its stream', () => {
  const block = Buffer.concat([
    literals([['x-a', 'b'.repeat(3_000)]], true),
    Buffer.alloc(30, 0x80 | 62),
  ])
  const peer = new Peer().send(headers(1, WHOLE, block), headers(3, WHOLE, Buffer.of(0x80 | 62)))
  expect([peer.errors, peer.abuses]).toEqual(['stream ENHANCE_YOUR_CALM', ['large-heads']])
  expect(peer.events).toEqual(['3 request 1 end'])
})

test('a client may ping as often as it gets data, as gRPC does', () => {
  const peer = new Peer().send(headers(1))
  for (let i = 0; i < 3_000; i++) {
    peer.stream(1).write(Buffer.alloc(5), 0, 5)
    peer.send(PING)
  }
  expect(peer.errors).toBe('none')
})

test('a client may cancel as many streams as it completes', () => {
  const peer = new Peer()
  for (let id = 1; id < 4_000; id += 4) {
    peer.send(headers(id, WHOLE), headers(id + 2), reset(id + 2)).respond(id, 0)
  }
  expect(peer.errors).toBe('none')
})

test('a client may cancel any number of streams that have waited', () => {
  const peer = new Peer()
  for (let first = 1; first < 4_000; first += 240) {
    const ids = Array.from({ length: 120 }, (_, i) => first + 2 * i)
    peer.send(...ids.map((id) => headers(id, WHOLE)))
    peer.nowMs += 100
    peer.send(...ids.map((id) => reset(id)))
  }
  expect([peer.errors, peer.abuses]).toEqual(['none', []])
})

test('after too many resets, open streams finish and new ones are ignored, until the flood ends the connection', () => {
  const peer = new Peer().send(headers(1), headers(3))
  const flood = (from: number, to: number): void => {
    for (let id = from; id < to; id += 2) peer.send(headers(id), reset(id))
  }
  flood(5, 600)
  expect(peer.events.filter((event) => event.includes('request'))).toHaveLength(2 + 200)
  expect(peer.respond(1, 5).sentOn(1)).toBe(5)
  flood(601, 3_000)
  expect([peer.engine.streamCount, peer.abuses]).toEqual([0, ['resets']])
})
