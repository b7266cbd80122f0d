// Goal: a snapshot arrives complete or not at all, at the speed of the slower side, and is never in memory as a whole.
// @module-tag slow
import { createHash } from 'node:crypto'
import { afterEach, expect, test } from 'vitest'
import { RaftwayError } from '#shared/base/errors.ts'
import { SNAPSHOT_CHUNK_BYTES } from '#control-plane/storage/history/retention.ts'
import { SNAPSHOT_QUEUE_BYTES_MAX } from '#control-plane/transport/snapshot-receiver.ts'
import type { MessageOf } from '#control-plane/raft/messages.ts'
import type { OutgoingSnapshot } from '#control-plane/ports.ts'
import { until } from '../../kit/until.ts'
import { TestNodes, type TestNode } from './nodes.ts'

const nodes = new TestNodes()
afterEach(() => nodes.closeAll())

const CHUNKS = 256

const meta = {
  term: 3,
  index: 500,
  confState: {
    voters: [1, 2],
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  },
}

const snap: MessageOf<'snap'> = { type: 'snap', from: 1, to: 2, term: 3, snapshot: meta }

/** Counts the chunks that were read, and records whether the generator was closed. */
class Source implements OutgoingSnapshot {
  readonly meta = meta
  readonly hash = createHash('sha256')
  taken = 0
  isEnded = false
  readonly #chunks: number

  constructor(chunks = CHUNKS) {
    this.#chunks = chunks
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    try {
      for (let i = 0; i < this.#chunks; i++) {
        this.taken++
        const chunk = Buffer.alloc(SNAPSHOT_CHUNK_BYTES, i)
        this.hash.update(chunk)
        yield chunk
      }
    } finally {
      this.isEnded = true
    }
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}

async function pair(peer?: (b: TestNode) => Promise<string>): Promise<[TestNode, TestNode]> {
  const a = await nodes.open(1)
  const b = await nodes.open(2)
  if (peer !== undefined) b.identity = { ...b.identity, peer: await peer(b) }
  a.transport.setPeers([b.identity])
  await until('connected', () => a.transport.lastHeardMs(2) !== null)
  return [a, b]
}

test('64 MiB reach a slow receiver completely, with little data in flight at any time', async () => {
  const [a, b] = await pair()
  const source = new Source()
  const hash = createHash('sha256')
  let read = 0
  let mostUnderWay = 0
  let isStaged = false
  b.handler.takeSnapshot = async (message, chunks) => {
    expect(message).toEqual(snap)
    for await (const chunk of chunks) {
      hash.update(chunk)
      read++
      // Slower than the sender, which could read far ahead between two chunks.
      for (let i = 0; i < 3; i++) await new Promise((resolve) => setImmediate(resolve))
      mostUnderWay = Math.max(mostUnderWay, source.taken - read)
    }
    isStaged = true
  }
  await a.transport.sendSnapshot(snap, source)
  // The acknowledgement comes from the handler itself.
  expect(isStaged).toBe(true)
  expect(read).toBe(CHUNKS)
  expect(hash.digest('hex')).toBe(source.hash.digest('hex'))
  // The queue of the receiver, both kernel buffers, and the buffers of the streams.
  const kernelBytes = 12 * 1024 * 1024
  expect(mostUnderWay * SNAPSHOT_CHUNK_BYTES).toBeLessThan(SNAPSHOT_QUEUE_BYTES_MAX + kernelBytes)
})

test('a receiver that does not read pauses the sender', async () => {
  const [a, b] = await pair()
  const source = new Source()
  let resume = (): void => {}
  b.handler.takeSnapshot = async (_message, chunks) => {
    await new Promise<void>((resolve) => {
      resume = resolve
    })
    for await (const chunk of chunks) expect(chunk).toHaveLength(SNAPSHOT_CHUNK_BYTES)
  }
  const sending = a.transport.sendSnapshot(snap, source)
  let before = -1
  await until('the sender stands still', () => {
    const isStill = source.taken === before && source.taken > 0
    before = source.taken
    return isStill
  })
  expect(source.taken).toBeLessThan(CHUNKS / 2)
  // Other messages are not delayed.
  a.transport.sendNote(2, { type: 'beside', body: null })
  await until('the note arrived', () => b.handler.notes.length === 1)
  resume()
  await sending
  expect(source.taken).toBe(CHUNKS)
})

test('a connection that breaks in the middle fails the snapshot on both sides', async () => {
  let cut = (): void => {}
  const [a, b] = await pair(async ({ address }) => {
    const relay = await nodes.relay(address.peer)
    cut = () => relay.cut()
    return relay.address
  })
  const source = new Source()
  let failure: unknown = null
  b.handler.takeSnapshot = async (_message, chunks) => {
    let read = 0
    try {
      for await (const chunk of chunks) {
        read += chunk.length
        if (read > 20 * SNAPSHOT_CHUNK_BYTES) cut()
      }
    } catch (error) {
      failure = error
      throw error
    }
  }
  await expect(a.transport.sendSnapshot(snap, source)).rejects.toMatchObject({
    code: 'PEER_UNREACHABLE',
  })
  await until('the receiver knows', () => failure !== null)
  expect(failure).toMatchObject({ code: 'PEER_UNREACHABLE' })
  expect(source.isEnded).toBe(true)
  expect(source.taken).toBeLessThan(CHUNKS)
})

test('a chunk that is damaged in transit fails the snapshot on both sides', async () => {
  let spoil = (): void => {}
  const [a, b] = await pair(async ({ address }) => {
    const relay = await nodes.relay(address.peer)
    spoil = () => {
      relay.spoil = (chunk) => {
        const copy = Buffer.from(chunk)
        const middle = copy.length >> 1
        copy[middle] = (copy[middle] ?? 0) ^ 1
        return copy
      }
    }
    return relay.address
  })
  let failure: unknown = null
  b.handler.takeSnapshot = async (_message, chunks) => {
    try {
      for await (const _chunk of chunks) spoil()
    } catch (error) {
      failure = error
      throw error
    }
  }
  await expect(a.transport.sendSnapshot(snap, new Source())).rejects.toMatchObject({
    code: 'PEER_UNREACHABLE',
  })
  await until('the receiver knows', () => failure !== null)
  expect(failure).toMatchObject({ code: 'FRAME_CORRUPT' })
})

test('the sender gets the error of the receiver, and closes its source', async () => {
  const [a, b] = await pair()
  const source = new Source()
  b.handler.takeSnapshot = async (_message, chunks) => {
    for await (const _chunk of chunks) throw new RaftwayError('STORAGE_CORRUPT', 'the disk is full')
  }
  await expect(a.transport.sendSnapshot(snap, source)).rejects.toMatchObject({
    code: 'STORAGE_CORRUPT',
    message: 'the disk is full',
  })
  expect(source.isEnded).toBe(true)
})

test('a receiver that stops reading early has not received the snapshot', async () => {
  const [a, b] = await pair()
  b.handler.takeSnapshot = async (_message, chunks) => {
    for await (const _chunk of chunks) return
  }
  await expect(a.transport.sendSnapshot(snap, new Source(3))).rejects.toMatchObject({
    code: 'INTERNAL',
    message: 'the snapshot was not read to its end',
  })
})

test('a source that fails in the middle fails the receiver too', async () => {
  const [a, b] = await pair()
  const begun = Promise.withResolvers<void>()
  let failure: unknown = null
  b.handler.takeSnapshot = async (_message, chunks) => {
    try {
      for await (const chunk of chunks) {
        expect(chunk).toHaveLength(SNAPSHOT_CHUNK_BYTES)
        begun.resolve()
      }
    } catch (error) {
      failure = error
      throw error
    }
  }
  const source: OutgoingSnapshot = {
    meta,
    async *chunks() {
      yield Buffer.alloc(SNAPSHOT_CHUNK_BYTES)
      await begun.promise
      throw new RaftwayError('STORAGE_CORRUPT', 'a block is damaged')
    },
    close: () => Promise.resolve(),
  }
  await expect(a.transport.sendSnapshot(snap, source)).rejects.toMatchObject({
    code: 'STORAGE_CORRUPT',
  })
  await until('the receiver knows', () => failure !== null)
})

test('a snapshot to an unknown or offline node fails immediately', async () => {
  const [a, b] = await pair()
  await expect(a.transport.sendSnapshot({ ...snap, to: 9 }, new Source())).rejects.toMatchObject({
    code: 'PEER_UNREACHABLE',
  })
  await b.transport.close()
  await expect(a.transport.sendSnapshot(snap, new Source())).rejects.toMatchObject({
    code: 'PEER_UNREACHABLE',
  })
})

test('closing either side ends the snapshot', async () => {
  for (const closing of [0, 1]) {
    const both = await pair()
    const [a, b] = both
    let failure: unknown = null
    b.handler.takeSnapshot = async (_message, chunks) => {
      try {
        for await (const _chunk of chunks) void both[closing]?.transport.close()
      } catch (error) {
        failure = error
        throw error
      }
    }
    await expect(a.transport.sendSnapshot(snap, new Source())).rejects.toBeInstanceOf(RaftwayError)
    await until('the receiver knows', () => failure !== null)
    await nodes.closeAll()
  }
})
