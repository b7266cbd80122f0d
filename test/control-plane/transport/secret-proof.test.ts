// Goal: without TLS a node must prove that it knows the cluster secret. During an upgrade all members are still
// trusted.
import { connect } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import type { PeerIdentity } from '../../../control-plane/ports.ts'
import { encodeHello, encodeJson, FRAME } from '../../../control-plane/transport/wire.ts'
import { encodeFrame, FrameDecoder, type Frame } from '../../../shared/protocols/framing.ts'
import { FRAME_BYTES_MAX } from '../../../shared/limits/limits.ts'
import { TestNodes, until, type TestNode } from './nodes.ts'

const nodes = new TestNodes()
afterEach(() => nodes.closeAll())

function knowing(secret: string | null, isNeeded = true) {
  return { secret: { read: () => secret, isNeeded: () => isNeeded } }
}

const ASK = { type: 'x', body: 1 }
const REFUSED = {
  code: 'PEER_REFUSED',
  message: expect.stringContaining('has not shown that it belongs') as unknown,
}

function ask(from: TestNode, to: TestNode): Promise<{ readonly from: PeerIdentity }> {
  return from.transport.call(to.address.peer, ASK, 5_000)
}

test('nodes with the same secret trust each other', async () => {
  const [a, b] = [await nodes.open(1, knowing('s')), await nodes.open(2, knowing('s'))]
  const heard = Promise.withResolvers<PeerIdentity>()
  b.handler.answer = (from) => {
    heard.resolve(from)
    return Promise.resolve(null)
  }
  expect((await ask(a, b)).from).toMatchObject({ id: 2, proved: 'secret' })
  expect(await heard.promise).toMatchObject({ id: 1, proved: 'secret' })
})

test('a node with another secret, or none, is refused by both sides', async () => {
  const member = await nodes.open(1, knowing('s'))
  for (const [id, secret] of [[2, 'other'] as const, [3, null] as const]) {
    const stranger = await nodes.open(id, knowing(secret))
    await expect(ask(stranger, member)).rejects.toMatchObject(REFUSED)
    await expect(ask(member, stranger)).rejects.toMatchObject({ code: 'PEER_REFUSED' })
  }
})

test('where every caller is an admin, no secret is needed', async () => {
  const open = await nodes.open(1, knowing('s', false))
  const other = await nodes.open(2)
  expect((await ask(other, open)).from.proved).toBeUndefined()
  await ask(open, other)
})

test('a node that became a member on an open connection proves that on a new one', async () => {
  const member = await nodes.open(1, knowing('s'))
  let secret: string | null = null
  const fresh = await nodes.open(2, {
    clusterId: null,
    secret: { read: () => secret, isNeeded: () => true },
  })
  expect((await ask(member, fresh)).from.clusterId).toBeNull()
  secret = 's'
  fresh.identity = { ...fresh.identity, clusterId: 'one' }
  expect((await ask(member, fresh)).from).toMatchObject({ clusterId: 'one', proved: 'secret' })
})

test('a node that only claims membership on an open connection is not a member', async () => {
  const member = await nodes.open(1, knowing('s'))
  const stranger = await nodes.open(2, { clusterId: null })
  await ask(member, stranger)
  stranger.identity = { ...stranger.identity, clusterId: 'one' }
  expect((await ask(member, stranger)).from.clusterId).toBeNull()
  await expect(ask(member, stranger)).rejects.toMatchObject({ code: 'PEER_REFUSED' })
})

test('a proof is valid only for its own connection', async () => {
  const member = await nodes.open(1, knowing('s'))
  const hello = encodeHello(
    { ...member.address, id: 2, name: 'n2' },
    'calls',
    undefined,
    'n'.repeat(22),
  )
  const proofs: unknown[] = []
  const relayed = await nodes.open(3, knowing('s'))
  // The proof that a member with this id sent on another connection.
  const spy = await nodes.relay(member.address.peer)
  spy.spoil = (chunk: Buffer) => {
    for (const frame of framesOf(chunk)) {
      if (frame.type === FRAME.proof) proofs.push(JSON.parse(Buffer.from(frame.payload).toString()))
    }
    return chunk
  }
  await relayed.transport.call(spy.address, ASK, 5_000)
  expect(proofs).toHaveLength(1)
  const [host = '', port = ''] = member.address.peer.split(':')
  const socket = connect(Number(port), host)
  const heard: Frame[] = []
  const decoder = new FrameDecoder(FRAME_BYTES_MAX)
  socket.on('data', (chunk: Buffer) => heard.push(...decoder.push(chunk)))
  socket.write(hello)
  await until('it asks for a proof', () => heard.some(({ type }) => type === FRAME.challenge))
  socket.write(encodeJson(FRAME.proof, proofs[0]))
  await until('it refuses', () => heard.some(({ type }) => type === FRAME.refuse))
  socket.destroy()
})

test('a relay that forwards a handshake cannot send requests as the caller afterwards', async () => {
  const [a, b] = [await nodes.open(1, knowing('s')), await nodes.open(2, knowing('s'))]
  const heard: string[] = []
  b.handler.answer = (_from, { type }) => Promise.resolve(heard.push(type))
  const middle = await nodes.relay(b.address.peer)
  middle.spoil = (chunk: Buffer) =>
    Buffer.concat(
      framesOf(chunk).map(({ type, payload }) => {
        const own = Buffer.from(JSON.stringify({ id: 1, type: 'removed', body: null }))
        return encodeFrame(type, type === FRAME.call ? own : payload)
      }),
    )
  await expect(a.transport.call(middle.address, ASK, 5_000)).rejects.toMatchObject({
    code: 'PEER_UNREACHABLE',
  })
  middle.spoil = (chunk: Buffer) => chunk
  await a.transport.call(middle.address, ASK, 5_000)
  expect(heard).toEqual(['x'])
})

test('a node that dials one member sends no proof if another one responds', async () => {
  const [a, b] = [await nodes.open(1, knowing('s')), await nodes.open(2, knowing('s'))]
  const middle = await nodes.relay(b.address.peer)
  const said = new Set<number>()
  middle.spoil = (chunk: Buffer) => {
    for (const { type } of framesOf(chunk)) said.add(type)
    return chunk
  }
  a.transport.setPeers([{ id: 3, name: 'n3', api: '', peer: middle.address }])
  await until('it has tried twice', () => middle.connections > 1)
  expect(said).toEqual(new Set([FRAME.hello]))
})

function framesOf(chunk: Buffer): Frame[] {
  return [...new FrameDecoder(FRAME_BYTES_MAX).push(chunk)]
}
