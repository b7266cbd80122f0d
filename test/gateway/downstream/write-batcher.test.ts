/** Goal: batched writes arrive complete and in order, and a blocked socket is reported. */
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { setImmediate as turn } from 'node:timers/promises'
import { afterEach, expect, test } from 'vitest'
import { assert } from '#shared/base/assert.ts'
import {
  GATHERED_CHARS_MAX,
  GATHERED_WRITES_MAX,
  SMALL_PIECE_BYTES_MAX,
  WriteBatcher,
} from '#gateway/http/write-batcher.ts'

const closing: (() => void)[] = []

afterEach(() => {
  for (const close of closing.splice(0)) close()
})

type Pair = { readonly near: Socket; readonly far: Socket }

async function openPair(): Promise<Pair> {
  const [pair] = await openPairs(1)
  assert(pair !== undefined, 'as many pairs as were asked for')
  return pair
}

async function openPairs(count: number): Promise<Pair[]> {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
  closing.push(() => server.close())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo // A TCP server has a TCP address.
  const pairs: Pair[] = []
  for (let i = 0; i < count; i++) {
    const accepted = once(server, 'connection') as Promise<[Socket]>
    const near = connect(port, '127.0.0.1')
    const [far] = await accepted
    pairs.push({ near, far })
    closing.push(() => {
      near.destroy()
      far.destroy()
    })
  }
  return pairs
}

async function textOf({ far }: Pair): Promise<string> {
  const pieces: Buffer[] = []
  for await (const piece of far) pieces.push(piece as Buffer) // Without an encoding, a socket emits buffers.
  return Buffer.concat(pieces).toString('latin1')
}

const never = (): void => expect.fail('nothing was too much')

test('flushed output is written at the end of the turn, in order', async () => {
  const pair = await openPair()
  const output = new WriteBatcher(pair.near, never)
  const large = Buffer.alloc(SMALL_PIECE_BYTES_MAX + 1, 'L')
  output.add('a')
  output.flush()
  expect(pair.near.bytesWritten).toBe(0)
  output.add('b')
  output.flush()
  await turn()
  expect(pair.near.bytesWritten).toBe(2)
  output.add('c')
  output.flush()
  output.piece(large, 0, large.length, true)
  output.piece(Buffer.from('d'), 0, 1, false)
  output.flush()
  await turn()
  pair.near.end()
  const chunk = `${large.length.toString(16)}\r\n${large.toString('latin1')}\r\n`
  expect(await textOf(pair)).toBe(`abc${chunk}d`)
})

test('with enough waiting sockets, all are written at once', async () => {
  const pairs = await openPairs(GATHERED_WRITES_MAX + 1)
  for (const [i, { near }] of pairs.entries()) {
    const output = new WriteBatcher(near, never)
    output.add(`number ${i}`)
    output.flush()
  }
  const written = () => pairs.filter(({ near }) => near.bytesWritten > 0).length
  expect(written()).toBe(GATHERED_WRITES_MAX)
  await turn()
  expect(written()).toBe(GATHERED_WRITES_MAX + 1)
  for (const { near } of pairs) near.end()
  const texts = await Promise.all(pairs.map(textOf))
  expect(texts).toEqual(pairs.map((_, i) => `number ${i}`))
})

test('large output does not wait for the end of the turn', async () => {
  const pair = await openPair()
  const output = new WriteBatcher(pair.near, never)
  output.add('x'.repeat(GATHERED_CHARS_MAX + 1))
  output.flush()
  expect(pair.near.bytesWritten).toBe(GATHERED_CHARS_MAX + 1)
})

test('a peer that does not read is reported at the end of the turn, and a drain follows', async () => {
  const pair = await openPair()
  const full = { times: 0 }
  const output = new WriteBatcher(pair.near, () => (full.times += 1))
  for (let turns = 0; full.times === 0 && turns < 100_000; turns++) {
    output.add('x'.repeat(GATHERED_CHARS_MAX))
    output.flush()
    await turn()
  }
  expect(full.times).toBe(1)
  expect(output.flush()).toBe(false)
  const drained = once(pair.near, 'drain')
  pair.far.resume()
  await drained
  expect(output.flush()).toBe(true)
})

test('a quiet thread sends whole messages immediately, and batches them again when several come in a turn', async () => {
  const pairs = await openPairs(2)
  const outputs = pairs.map(({ near }) => ({ near, output: new WriteBatcher(near, never) }))
  /** Returns how many messages of 64 turns were sent immediately. */
  const sentAtOnce = async (sockets: number): Promise<number> => {
    let count = 0
    for (let at = 0; at < 64; at++) {
      for (const { near, output } of outputs.slice(0, sockets)) {
        const before = near.bytesWritten
        output.add('m')
        output.finish()
        count += near.bytesWritten - before
      }
      await turn()
    }
    return count
  }
  expect(await sentAtOnce(1)).toBeGreaterThan(48)
  await sentAtOnce(2)
  expect(await sentAtOnce(2)).toBe(0)
  expect(pairs.map(({ near }) => near.bytesWritten)).toEqual([192, 128])
})
