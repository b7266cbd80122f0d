/** Goal: large writes over TLS reuse their memory, and no write changes another one. */
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { Writable } from 'node:stream'
import { connect, createServer, type TLSSocket } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { acquireWriteBuffer, writeAndReuse } from '#gateway/http/write-batcher.ts'
import { TestAuthority } from '../support/test-authority.ts'

const PIECE_BYTES = 70_000

async function openPair(): Promise<{ readonly near: TLSSocket; readonly far: TLSSocket }> {
  const { certificate, key } = await (await TestAuthority.make('writes')).issue(['a.test'])
  const server = createServer({ cert: certificate, key }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo // A TCP server has a TCP address.
  const far = connect({ port, host: '127.0.0.1', rejectUnauthorized: false })
  const [near] = (await once(server, 'secureConnection')) as [TLSSocket]
  onTestFinished(() => {
    near.destroy()
    far.destroy()
    server.close()
  })
  return { near, far }
}

test('pieces over TLS arrive as they were written, from a few buffers', async () => {
  const { near, far } = await openPair()
  // Earlier writes of another size have used up the memory for spare buffers.
  const sink = new Writable({ write: (_chunk, _encoding, done) => done() })
  const earlier = Array.from({ length: 2_000 }, () => acquireWriteBuffer(8_192))
  for (const buffer of earlier) writeAndReuse(sink, buffer, 1)
  await once(sink.end(), 'finish')
  const received = far.toArray()
  const used = new Set<Buffer>()
  const sent: Buffer[] = []
  for (let round = 0; round < 50; round++) {
    for (let i = 0; i < 3; i++) {
      const buffer = acquireWriteBuffer(PIECE_BYTES).fill(sent.length)
      sent.push(Buffer.alloc(PIECE_BYTES, sent.length))
      used.add(buffer)
      writeAndReuse(near, buffer, PIECE_BYTES)
    }
    await new Promise((resolve) => near.write('', resolve))
  }
  near.end()
  expect(Buffer.concat(await received).equals(Buffer.concat(sent))).toBe(true)
  expect(used.size).toBe(3)
})
