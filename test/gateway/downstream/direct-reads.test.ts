/**
 * Goal: connections read into one shared buffer, and behave like ordinary sockets when no handler is set. The first test also fails if
 * a version of Node no longer supports this, which would only make the gateway slower.
 */
import { once } from 'node:events'
import { connect, createServer, Socket, type AddressInfo, type Server } from 'node:net'
import { connect as connectTls, createServer as createTlsServer } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { assert } from '#shared/base/assert.ts'
import { DirectReads } from '#gateway/downstream/direct-reads.ts'
import { TestAuthority } from '../support/test-authority.ts'
import { until } from '../../kit/until.ts'

const KINDS = ['plain', 'TLS'] as const
const pair = await (await TestAuthority.make('reads')).issue(['reads.test'])

type Pair = { readonly client: Socket; readonly socket: Socket }

async function connected(kind: (typeof KINDS)[number]): Promise<Pair> {
  const server: Server =
    kind === 'plain'
      ? createServer({ pauseOnConnect: true, allowHalfOpen: true })
      : createTlsServer({ cert: pair.certificate, key: pair.key, allowHalfOpen: true })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo // A TCP server has a TCP address.
  const to = { port, host: '127.0.0.1' }
  const client = kind === 'plain' ? connect(to) : connectTls({ ...to, rejectUnauthorized: false })
  const event = kind === 'plain' ? 'connection' : 'secureConnection'
  const [socket] = (await once(server, event)) as [Socket] // As documented for these events.
  onTestFinished(() => {
    client.destroy()
    socket.destroy()
    server.close()
  })
  return { client, socket }
}

async function accept(kind: (typeof KINDS)[number]): Promise<Pair & { reads: DirectReads }> {
  const { client, socket } = await connected(kind)
  const reads = DirectReads.of(socket)
  assert(reads !== null, 'Node has a way to it')
  socket.resume()
  return { client, socket, reads }
}

test.each(KINDS)('%s: reads go to the handler, and writes to the client', async (kind) => {
  const { client, socket, reads } = await accept(kind)
  const pieces: string[] = []
  reads.taker = {
    onBytes(bytes, size) {
      pieces.push(bytes.toString('latin1', 0, size))
      socket.write('answer')
    },
  }
  client.write('question')
  const [answer] = (await once(client, 'data')) as [Buffer] // Without an encoding, a socket emits buffers.
  expect([pieces, answer.toString()]).toEqual([['question'], 'answer'])
})

test.each(KINDS)('%s: a paused socket reads nothing until it is resumed', async (kind) => {
  const { client, socket, reads } = await accept(kind)
  let size = 0
  reads.taker = {
    onBytes(_bytes, read) {
      size += read
      socket.pause()
    },
  }
  client.write('a')
  await until('a read', () => (size > 0 ? true : null))
  client.write('bc')
  await new Promise((resolve) => client.write('d', resolve))
  expect(size).toBe(1)
  socket.resume()
  await until('the rest', () => (size === 4 ? true : null))
})

test.each(KINDS)('%s: without a handler the socket emits its data and its end', async (kind) => {
  const { client, socket, reads } = await accept(kind)
  const taken = new Promise<void>((resolve) => {
    reads.taker = {
      onBytes() {
        reads.taker = null
        socket.pause()
        socket.unshift(Buffer.from('held '))
        resolve()
      },
    }
  })
  client.write('first ')
  await taken
  const rest = Buffer.alloc(1_000_000, 'x')
  client.end(rest)
  const pieces: Buffer[] = []
  for await (const piece of socket) pieces.push(piece as Buffer) // As above.
  const all = Buffer.concat(pieces)
  expect([all.length, all.toString('latin1', 0, 6)]).toEqual([1_000_005, 'held x'])
})

test('a socket with buffered bytes keeps emitting them', async () => {
  const { client, socket } = await connected('plain')
  socket.unshift(Buffer.from('held '))
  expect(DirectReads.of(socket)).toBeNull()
  client.end('rest')
  expect((await socket.toArray()).join('')).toBe('held rest')
})

test('a socket without a handle is left unchanged', () => {
  const socket = new Socket()
  expect(DirectReads.of(socket)).toBeNull()
  expect(socket.destroyed).toBe(false)
})
