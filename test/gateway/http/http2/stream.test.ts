// Goal: whatever readers, writers and the network do, bodies arrive whole, nothing hangs, and all memory is released. Method: a client
// engine and a server engine, random steps, then both run until they are idle.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Http2Engine } from '#gateway/http/http2/connection.ts'
import { ERROR, type Role } from '#gateway/http/http2/frames.ts'
import type { Http2Stream, StreamHandler } from '#gateway/http/http2/stream.ts'
import { UnreadBytes } from '#gateway/http/http2/unread-bytes.ts'

const PERIOD = 251
const SIZE_MAX = 200_000
/** Every body is a prefix of this pattern, repeated. */
const PATTERN = Buffer.from(Array.from({ length: SIZE_MAX + PERIOD }, (_, i) => i % PERIOD))
const BOUND_BYTES = 2 ** 26

/** One end of a stream. */
class Side implements StreamHandler {
  stream: Http2Stream | null = null
  written = 0
  read = 0
  isIntact = true
  hasEnd = false
  isClosed = false
  flows = false

  write(size: number): void {
    if (this.stream?.isWritable !== true) return
    const from = this.written % PERIOD
    this.written += size
    this.stream.write(PATTERN, from, from + size)
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    const at = this.read % PERIOD
    this.isIntact &&= !this.hasEnd && bytes.compare(PATTERN, at, at + to - from, from, to) === 0
    this.read += to - from
    return this.flows
  }

  onEnd(): void {
    this.hasEnd = true
  }

  onClose(): void {
    this.isClosed = true
  }

  onPause(): void {}

  onDrain(): void {}
}

class Pair {
  readonly unread = new UnreadBytes(BOUND_BYTES)
  readonly errors: string[] = []
  /** For each stream, the client's side and then the server's. */
  readonly sides = Array.from({ length: 6 }, () => new Side())
  readonly engines = [this.#engine('client'), this.#engine('server')] as const
  readonly #wires = [Buffer.alloc(0), Buffer.alloc(0)]

  constructor() {
    for (const engine of this.engines) engine.start()
    for (const side of this.sides.filter((_, i) => i % 2 === 0)) {
      side.stream = this.engines[0].openStream(side)
      side.stream.sendHeaders([':method', 'POST'], false)
    }
  }

  /** Moves up to `size` bytes from one engine to the other. Returns whether there were any. */
  carry(from: 0 | 1, size: number): boolean {
    const sender = this.engines[from]
    const wire = Buffer.concat([this.#wires[from] ?? Buffer.alloc(0), sender.writer.flush()])
    sender.onWritten()
    this.#wires[from] = wire.subarray(size)
    this.engines[from === 0 ? 1 : 0].receive(wire, Math.min(size, wire.length))
    return wire.length > 0 || sender.writer.size > 0
  }

  settle(): void {
    for (let isBusy = true; isBusy;) {
      isBusy = [this.carry(0, Infinity), this.carry(1, Infinity)].includes(true)
    }
  }

  #engine(role: Role): Http2Engine {
    const events = {
      onRequest: (stream: Http2Stream) => {
        const side = this.sides[stream.id] ?? new Side()
        side.stream = stream
        stream.handler = side
        stream.sendHeaders([':status', '200'], false)
      },
      onGoAway: () => {},
      onStreamClosed: () => {},
      onError: (_code: number, reason: string) => void this.errors.push(reason),
    }
    const options = { role, headBytesMax: 4_096, unread: this.unread, now: () => 0 }
    return new Http2Engine(options, events, { onOutput: () => {} })
  }
}

const ACTIONS = [
  'write',
  'write',
  'write',
  'carry',
  'carry',
  'carry',
  'sip',
  'flow',
  'end',
  'reset',
] as const
const step = fc.tuple(fc.constantFrom(...ACTIONS), fc.nat(5), fc.nat(SIZE_MAX))

test('bodies arrive whole, and nothing is left behind', () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
      const pair = new Pair()
      const wasReset = new Set<number>()
      for (const [action, i, size] of steps) {
        const side = pair.sides[i] ?? new Side()
        if (action === 'write') side.write(size)
        else if (action === 'carry') pair.carry(i % 2 === 0 ? 0 : 1, size)
        else if (action === 'end') side.stream?.end()
        else if (action === 'reset' && size % 4 === 0) {
          side.stream?.reset(ERROR.CANCEL)
          wasReset.add(i >> 1)
        } else {
          side.flows = action === 'flow'
          side.stream?.resume()
        }
      }
      pair.settle()
      for (const side of pair.sides) {
        side.flows = true
        side.stream?.resume()
        side.stream?.end()
      }
      pair.settle()
      for (const [i, side] of pair.sides.entries()) {
        expect([side.isIntact, side.isClosed, side.hasEnd || wasReset.has(i >> 1)]).toEqual([
          true,
          true,
          true,
        ])
        expect(!side.hasEnd || side.read === pair.sides[i ^ 1]?.written).toBe(true)
      }
      expect([pair.errors, pair.unread.held, pair.unread.growthLeft]).toEqual([
        [],
        0,
        BOUND_BYTES / 2,
      ])
      const left = pair.engines.map(
        ({ streamCount, scheduler }) => streamCount + scheduler.unsentBytes,
      )
      expect(left).toEqual([0, 0])
    }),
    { numRuns: 60 },
  )
})
