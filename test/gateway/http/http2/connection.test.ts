// Goal: streams pass through the states of RFC 9113 5.1, in both roles, and connections end as 5.4 and 6.8 specify. Method:
// hand-written frames to an engine, without sockets.
import { describe, expect, test } from 'vitest'
import { ERROR, FLAG, FRAME, STREAM_ID_MAX } from '#gateway/http/http2/frames.ts'
import { HpackDecoder } from '#gateway/http/http2/hpack/decoder.ts'
import { SETTING } from '#gateway/http/http2/settings.ts'
import { HTTP2_STREAMS_MAX } from '#shared/base/bounds.ts'
import { literals } from '../../support/frames.ts'
import { data, frame, headers, Peer, reset, settings, WHOLE, windowUpdate, words } from './peer.ts'

const PROTOCOL = 'connection PROTOCOL_ERROR'
const TRAILERS = literals([['x-sum', '7']])
const status = (code: number): Buffer => literals([[':status', String(code)]])

const FRAMES = [
  data(1, 'a'),
  headers(1, WHOLE, TRAILERS),
  windowUpdate(1, 1),
  reset(1),
  frame(FRAME.PRIORITY, 0, 1, Buffer.alloc(5)),
]

describe('5.1: DATA, HEADERS, WINDOW_UPDATE, RST_STREAM and PRIORITY on a stream that is', () => {
  const STREAM = 'stream STREAM_CLOSED'
  const CONNECTION = 'connection STREAM_CLOSED'
  const NONE = 'none'
  const STATES: readonly (readonly [string, (peer: Peer) => unknown, readonly string[]])[] = [
    ['idle', () => {}, [PROTOCOL, NONE, PROTOCOL, PROTOCOL, NONE]],
    ['open', (peer) => peer.send(headers(1)), [NONE, NONE, NONE, NONE, NONE]],
    [
      'half-closed (local)',
      (peer) => peer.send(headers(1)).respond(1, 1),
      [NONE, NONE, NONE, NONE, NONE],
    ],
    [
      'half-closed (remote)',
      (peer) => peer.send(headers(1, WHOLE)),
      [STREAM, STREAM, NONE, NONE, NONE],
    ],
    [
      'closed by both',
      (peer) => peer.send(headers(1, WHOLE)).respond(1, 1),
      [STREAM, CONNECTION, NONE, NONE, NONE],
    ],
    [
      'reset by the peer',
      (peer) => peer.send(headers(1), reset(1)),
      [STREAM, CONNECTION, NONE, NONE, NONE],
    ],
    [
      'reset by us',
      (peer) => peer.send(headers(1)).stream(1).reset(ERROR.CANCEL),
      [NONE, NONE, NONE, NONE, NONE],
    ],
    [
      'closed by a higher id (5.1.1)',
      (peer) => peer.send(headers(3)),
      [STREAM, PROTOCOL, NONE, NONE, NONE],
    ],
  ]

  test.each(STATES)('%s', (_state, prepare, expected) => {
    const found = FRAMES.map((sent) => {
      const peer = new Peer()
      prepare(peer)
      peer.collect().frames.length = 0
      return peer.send(sent).errors
    })
    expect(found).toEqual(expected)
  })
})

describe('a server', () => {
  test('4.3: decodes the block of a stream that it ignores', () => {
    const peer = new Peer().send(headers(1))
    peer.stream(1).reset(ERROR.CANCEL)
    peer.send(
      headers(1, WHOLE, literals([['x-a', 'b']], true)),
      headers(3, WHOLE, Buffer.of(0x80 | 62)),
    )
    expect([peer.errors, peer.events.at(-1)]).toEqual(['stream CANCEL', '3 request 1 end'])
  })

  test('4.3 and 6.10: sends a large head in CONTINUATION frames', () => {
    const peer = new Peer().send(headers(1, WHOLE))
    const fields = [':status', '200', 'x-large', '~'.repeat(120_000)]
    peer.collect().frames.length = 0
    peer.stream(1).sendHeaders(fields, true)
    const { frames } = peer.collect()
    expect(frames.map(({ type, flags }) => `${type}/${flags}`).join(' ')).toBe(
      `1/1 ${'9/0 '.repeat(6)}9/4`,
    )
    const block = Buffer.concat(frames.map(({ payload }) => payload))
    expect(new HpackDecoder(2 ** 20).decode(block, 0, block.length)).toEqual(fields)
  })

  test('4.3.1: starts the next block with the table size that the client has set', () => {
    const peer = new Peer().send(settings([SETTING.HEADER_TABLE_SIZE, 0]), headers(1, WHOLE))
    expect(peer.respond(1, 0).ofType(FRAME.HEADERS)[0]?.payload[0]).toBe(0x20)
  })

  test('5.1.1: refuses an even stream id', () => {
    expect(new Peer().send(headers(2)).errors).toBe(PROTOCOL)
  })

  test('5.1.2: refuses a stream beyond its limit, and accepts one again when another has closed', () => {
    const open = Array.from({ length: HTTP2_STREAMS_MAX + 1 }, (_, i) => headers(2 * i + 1))
    const peer = new Peer().send(...open, reset(1), headers(1_001))
    expect([peer.errors, peer.events.at(-1)]).toEqual(['stream REFUSED_STREAM', '1001 request 3'])
  })

  test('5.4.1: names its last stream in GOAWAY, closes all streams, and reads no further', () => {
    const peer = new Peer().send(headers(1), headers(3), data(0, 'a'), headers(5))
    expect(peer.frames.at(-1)?.payload.subarray(0, 8)).toEqual(words(3, ERROR.PROTOCOL_ERROR))
    expect(peer.events.slice(2)).toEqual(['1 close CANCEL lost', '3 close CANCEL lost'])
  })

  test('5.4.2: sends nothing on a stream after RST_STREAM, and other streams continue', () => {
    const peer = new Peer().send(headers(1), headers(3), reset(1)).respond(1, 5).respond(3, 5)
    expect([peer.errors, peer.sentOn(1), peer.sentOn(3)]).toEqual(['none', 0, 5])
  })

  test('6.5.3: acknowledges each SETTINGS frame, but no ACK', () => {
    const peer = new Peer().send(settings(), frame(FRAME.SETTINGS, FLAG.ACK, 0))
    expect(peer.ofType(FRAME.SETTINGS).map(({ flags }) => flags)).toEqual([0, 1, 1])
  })

  test('6.7: returns the payload of a PING, but not of an ACK', () => {
    const peer = new Peer().send(
      frame(FRAME.PING, 0, 0, words(1, 2)),
      frame(FRAME.PING, 1, 0, words(3, 4)),
    )
    expect(peer.ofType(FRAME.PING)).toEqual([
      { type: 6, flags: 1, stream: 0, payload: words(1, 2) },
    ])
  })

  test('6.8: serves streams until its final GOAWAY, ignores later ones, and never raises the last id', () => {
    const peer = new Peer()
    peer.engine.announceEnd()
    peer.send(headers(1, WHOLE)).engine.close()
    peer.send(headers(3), data(3, 'a')).respond(1, 2).engine.announceEnd()
    expect(peer.events).toEqual(['1 request 3 end', '1 close NO_ERROR complete'])
    const lastIds = peer
      .send(data(0, 'a'))
      .ofType(FRAME.GOAWAY)
      .map(({ payload }) => payload.readUInt32BE(0))
    expect(lastIds).toEqual([STREAM_ID_MAX, 1, 1])
  })

  test('8.1: holds a body and its trailers until they are read', () => {
    const peer = new Peer()
    peer.reads = false
    peer.send(headers(1), data(1, 'ab'), headers(1, WHOLE, TRAILERS)).respond(1, 0)
    expect(peer.events).toEqual(['1 request 3'])
    peer.stream(1).resume()
    expect(peer.events.slice(1)).toEqual([
      '1 data ab',
      '1 end x-sum 7',
      '1 close NO_ERROR complete',
    ])
  })

  test('8.1: sends trailers after queued data', () => {
    const peer = new Peer().send(settings([SETTING.INITIAL_WINDOW_SIZE, 0]), headers(1, WHOLE))
    peer.stream(1).write(Buffer.from('abc'), 0, 3)
    peer.stream(1).end(['x-sum', '7'])
    peer.collect().frames.length = 0
    expect(peer.send(windowUpdate(1, 3)).frames).toMatchObject([
      { type: FRAME.DATA, flags: 0 },
      { type: FRAME.HEADERS, flags: WHOLE },
    ])
  })

  test.each([
    ['8.1: trailers that do not end the stream', [headers(1, FLAG.END_HEADERS, TRAILERS)]],
    ['8.1: a pseudo-field in trailers', [data(1, 3), headers(1, WHOLE)]],
    ['8.1.1: more bytes than Content-Length', [data(1, 2), data(1, 2)]],
    ['8.1.1: fewer bytes than Content-Length', [data(1, 2, FLAG.END_STREAM)]],
    [
      '8.1.1: trailers before all bytes of Content-Length',
      [data(1, 2), headers(1, WHOLE, TRAILERS)],
    ],
  ])('%s make a request malformed', (_rule, frames) => {
    const peer = new Peer().send(headers(1))
    peer.stream(1).expectLength(3)
    expect(peer.send(...frames).errors).toBe('stream PROTOCOL_ERROR')
    expect(peer.events.filter((event) => event.startsWith('1 end'))).toEqual([])
  })

  test.each([
    ['8.1: asks the client to stop sending', FLAG.END_HEADERS, ERROR.NO_ERROR, 'stream NO_ERROR'],
    ['8.1: does not reset a complete request', WHOLE, ERROR.NO_ERROR, 'none'],
    ['8.1.1: resets a malformed request', WHOLE, ERROR.PROTOCOL_ERROR, 'stream PROTOCOL_ERROR'],
  ])('%s after a refusal', (_rule, flags, code, errors) => {
    const peer = new Peer().send(headers(1, flags))
    peer.stream(1).refuse(code)
    expect([peer.respond(1, 5).errors, peer.sentOn(1), peer.engine.streamCount]).toEqual([
      errors,
      5,
      0,
    ])
  })
})

describe('a client', () => {
  function client(): Peer {
    const peer = new Peer({ role: 'client' })
    peer.request(true)
    return peer
  }

  test('5.1.1: opens streams with increasing odd ids', () => {
    const peer = client()
    expect([peer.request(true).id, peer.request(true).id]).toEqual([3, 5])
  })

  test('8.1: gets interim responses, a final one, a body and trailers', () => {
    const heads = [103, 200].map((code) => headers(1, FLAG.END_HEADERS, status(code)))
    expect(client().send(...heads, data(1, 'a'), headers(1, WHOLE, TRAILERS)).events).toEqual([
      '1 head :status 103',
      '1 head :status 200',
      '1 data a',
      '1 end x-sum 7',
      '1 close NO_ERROR complete',
    ])
  })

  test.each([
    ['5.1: HEADERS on a stream that it has not opened', headers(3, WHOLE, status(200)), PROTOCOL],
    ['5.1.1: a stream of the server', headers(2, WHOLE, status(200)), PROTOCOL],
    ['6.5.2: ENABLE_PUSH of 1', settings([SETTING.ENABLE_PUSH, 1]), PROTOCOL],
    ['8.1: DATA before the response head', data(1, 'a'), 'stream PROTOCOL_ERROR'],
    [
      '8.1: an interim response that ends the stream',
      headers(1, WHOLE, status(100)),
      'stream PROTOCOL_ERROR',
    ],
    ['RFC 9218 7.1: PRIORITY_UPDATE', frame(FRAME.PRIORITY_UPDATE, 0, 0, words(1)), PROTOCOL],
  ])('%s is an error', (_rule, sent, errors) => {
    expect(client().send(sent).errors).toBe(errors)
  })

  test('6.8 and 8.7: learns which streams were not processed, and opens no more', () => {
    const peer = client()
    peer.request(true)
    peer.send(frame(FRAME.GOAWAY, 0, 0, words(1, 0)), headers(1, WHOLE, status(204)))
    expect(peer.events).toEqual([
      'goaway NO_ERROR',
      '3 close REFUSED_STREAM peer',
      '1 head :status 204 end',
      '1 close NO_ERROR complete',
    ])
    expect(peer.engine.mayOpen).toBe(false)
  })

  test.each([
    [
      '8.1: keeps a complete response',
      FLAG.END_STREAM,
      ['1 data a', '1 end', '1 close NO_ERROR peer'],
    ],
    ['8.1: never takes half a response for a whole one', 0, ['1 close NO_ERROR peer']],
  ])('%s after RST_STREAM with NO_ERROR', (_rule, flags, events) => {
    const peer = new Peer({ role: 'client' })
    peer.reads = false
    const stream = peer.request(false)
    peer.send(headers(1, FLAG.END_HEADERS, status(200)), data(1, 'a', flags), reset(1, 0))
    stream.resume()
    expect(peer.events.slice(1)).toEqual(events)
  })
})
