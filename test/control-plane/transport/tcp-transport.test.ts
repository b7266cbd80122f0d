// Goal: peer links keep the guarantees in ports.ts on real sockets, whatever happens to bytes and peers.
import { once } from 'node:events'
import { connect } from 'node:net'
import { afterEach, describe, expect, test } from 'vitest'
import { RaftwayError } from '#shared/base/errors.ts'
import { encodeFrame } from '#control-plane/base/framing.ts'
import { PEER_HELLO_BYTES_MAX } from '#control-plane/transport/connection.ts'
import { PEER_QUEUE_BYTES_MAX } from '#control-plane/transport/peer-link.ts'
import type { Message, NodeAddress } from '#control-plane/ports.ts'
import { makeEntry } from '#control-plane/raft/entry.ts'
import { tcpLinks } from '#control-plane/transport/links.ts'
import { encodeMessage } from '#control-plane/transport/message-codec.ts'
import { encodeHello, FRAME } from '#control-plane/transport/wire.ts'
import { until } from '../../kit/until.ts'
import { TestNodes, type TestNode } from './nodes.ts'

const nodes = new TestNodes()
afterEach(() => nodes.closeAll())

function append(from: TestNode, to: TestNode, index: number, bytes = 128): Message {
  const entry = makeEntry({ term: 1, index }, 'normal', Buffer.alloc(bytes, index))
  const prev = { term: 1, index: index - 1 }
  return { type: 'app', from: from.id, to: to.id, term: 1, prev, entries: [entry], commit: 0 }
}

function beat(from: TestNode, to: TestNode, commit: number): Message {
  return { type: 'heartbeat', from: from.id, to: to.id, term: 1, commit, context: '' }
}

function at(node: TestNode, peer: string): NodeAddress {
  return { id: node.id, name: node.address.name, api: node.address.api, peer }
}

/** Two members, connected in both directions. */
async function pair(): Promise<[TestNode, TestNode]> {
  const a = await nodes.open(1)
  const b = await nodes.open(2)
  a.transport.setPeers([a.address, b.address])
  b.transport.setPeers([a.address, b.address])
  await until(
    'connected',
    () => a.transport.lastHeardMs(2) !== null && b.transport.lastHeardMs(1) !== null,
  )
  return [a, b]
}

function commits(node: TestNode): number[] {
  return node.handler.messages.map((message) =>
    message.type === 'heartbeat' ? message.commit : -1,
  )
}

describe('messages', () => {
  test('arrive in order, each once, under load in both directions', async () => {
    const [a, b] = await pair()
    const count = 20_000
    for (let i = 1; i <= count; i++) {
      expect(a.transport.send(append(a, b, i))).toBe(true)
      expect(b.transport.send(beat(b, a, i))).toBe(true)
      // The event loop turns between some of them.
      if (i % 997 === 0) await new Promise((resolve) => setImmediate(resolve))
    }
    await until(
      'all arrived',
      () => b.handler.messages.length >= count && a.handler.messages.length >= count,
    )
    const indexes = b.handler.messages.map((message) =>
      message.type === 'app' ? message.entries[0]?.index : null,
    )
    expect(indexes).toEqual(Array.from({ length: count }, (_, i) => i + 1))
    expect(commits(a)).toEqual(Array.from({ length: count }, (_, i) => i + 1))
    expect(b.handler.messages[776]).toMatchObject({ entries: [{ data: Buffer.alloc(128, 777) }] })
  })

  test('sent before the link is open wait for it', async () => {
    const a = await nodes.open(1)
    const b = await nodes.open(2)
    a.transport.setPeers([b.address])
    expect(a.transport.send(beat(a, b, 1))).toBe(true)
    expect(a.transport.sendNote(2, { type: 'greeting', body: { text: 'hello' } })).toBe(true)
    await until('arrived', () => b.handler.notes.length === 1)
    expect(commits(b)).toEqual([1])
    expect(b.handler.notes).toEqual([
      { from: 1, note: { type: 'greeting', body: { text: 'hello' } } },
    ])
  })

  test('to unknown nodes are dropped', async () => {
    const [a, b] = await pair()
    expect(a.transport.send({ ...beat(a, b, 1), to: 77 })).toBe(false)
    expect(a.transport.sendNote(77, { type: 'x', body: null })).toBe(false)
    expect(a.transport.lastHeardMs(77)).toBeNull()
  })

  test('for an earlier node with the same id are not delivered', async () => {
    const [a, b] = await pair()
    b.identity = { ...b.identity, id: 9 }
    a.transport.send(beat(a, b, 1))
    b.identity = { ...b.identity, id: 9 }
    a.transport.sendNote(2, { type: 'after', body: null })
    await until('the note behind it arrived', () => b.handler.notes.length === 1)
    expect(b.handler.messages).toEqual([])
  })

  test('above the limit of the queue are refused, and the rest arrives', async () => {
    const a = await nodes.open(1)
    const b = await nodes.open(2)
    const relay = await nodes.relay(b.address.peer)
    b.identity = { ...b.identity, peer: relay.address }
    a.transport.setPeers([at(b, relay.address)])
    await until('connected', () => a.transport.lastHeardMs(2) !== null)
    // Within one turn of the event loop nothing is read, so everything queues up.
    const size = 1024 * 1024
    let taken = 0
    while (taken < 1_000 && a.transport.send(append(a, b, taken + 1, size))) taken++
    expect(taken * size).toBeLessThanOrEqual(PEER_QUEUE_BYTES_MAX)
    expect(taken * size).toBeGreaterThan(PEER_QUEUE_BYTES_MAX - 2 * size)
    await until('the queue arrived', () => b.handler.messages.length === taken)
    expect(a.transport.send(append(a, b, 1))).toBe(true)
  })

  test('that repeat a large append are dropped while it is queued, and sent afterwards', async () => {
    const [a, b] = await pair()
    const large = append(a, b, 1, 1024 * 1024)
    for (let i = 0; i < 5; i++) expect(a.transport.send(large)).toBe(true)
    a.transport.send(beat(a, b, 1))
    await until('the heartbeat arrived', () => commits(b).includes(1))
    // The sender may be notified of the written bytes in a later turn than the receiver.
    await until('a repeat arrived', () => a.transport.send(large) && commits(b).length > 2)
    expect(commits(b).slice(0, 3)).toEqual([-1, 1, -1])
  })
})

describe('a frame that arrives slowly', () => {
  /** Connects as node 1, sends `first`, and starts a long frame. Returns the receiver and a function that sends a byte. */
  async function begin(first: Message): Promise<[TestNode, () => boolean]> {
    const b = await nodes.open(2)
    const socket = connect({ port: b.transport.port, host: '127.0.0.1', noDelay: true })
    socket.on('error', () => {}).resume()
    socket.write(encodeHello({ ...b.address, id: 1, name: 'n1', peer: '127.0.0.1:1' }, 'messages'))
    await once(socket, 'data')
    socket.write(encodeFrame(FRAME.message, encodeMessage(first)))
    socket.write(encodeFrame(FRAME.message, Buffer.alloc(1024 * 1024)).subarray(0, 100))
    await until('the first message arrived', () => b.handler.messages.length === 1)
    const drip = (): true => {
      socket.write('x')
      return true
    }
    return [b, drip]
  }
  const route = { from: 1, to: 2, term: 7, context: '' }

  test('from a leader is reported with its term, again and again', async () => {
    const [b, drip] = await begin({ type: 'heartbeat', ...route, commit: 3 })
    await until('two reports', () => drip() && b.handler.slowFrames.length >= 2)
    expect(b.handler.slowFrames[1]).toEqual({ from: 1, term: 7 })
    expect(b.handler.messages).toHaveLength(1)
  })

  test('from a follower is not reported', async () => {
    const [b, drip] = await begin({ type: 'heartbeat-resp', ...route })
    // A leader's frame that began later shows when the reports would have come.
    const [other, dripOther] = await begin({ type: 'heartbeat', ...route, commit: 3 })
    await until('two reports', () => drip() && dripOther() && other.handler.slowFrames.length >= 2)
    expect(b.handler.slowFrames).toEqual([])
  })
})

describe('a link', () => {
  test('reconnects when the peer restarts on the same port', async () => {
    const [a, b] = await pair()
    await b.transport.close()
    await until('the loss is reported', () => a.handler.unreachable.includes(2))
    await until('messages are dropped', () => !a.transport.send(beat(a, b, 1)))
    const again = await nodes.open(2, { port: b.transport.port })
    await until('messages pass', () => {
      a.transport.send(beat(a, again, 2))
      return again.handler.messages.length > 0
    })
    expect(commits(again).every((commit) => commit === 2)).toBe(true)
  })

  test('reports a peer whose process has ended, but not one that still sends messages', async () => {
    const [a, b] = await pair()
    const relay = await nodes.relay(b.address.peer)
    // One of two directions is cut permanently. The peer cannot be reached, but still sends messages.
    a.transport.setPeers([a.address, at(b, relay.address)])
    await until('connected through the relay', () => relay.connections > 0)
    await relay.close()
    await until('the loss is reported', () => a.handler.unreachable.length > 2)
    expect(a.handler.gone).toEqual([])
    await b.transport.close()
    await until('its end is told', () => a.handler.gone.includes(2))
  })

  test('is dialled immediately when the peer dials this node', async () => {
    const a = await nodes.open(1)
    const b = await nodes.open(2)
    await b.transport.close()
    a.transport.setPeers([b.address])
    // After several attempts the pauses are long.
    await until('several attempts failed', () => a.handler.unreachable.length >= 5)
    const again = await nodes.open(2, { port: b.transport.port })
    again.transport.setPeers([a.address])
    again.transport.send(beat(again, a, 1))
    await until('the peer is heard', () => a.handler.messages.length > 0)
    // A link that still waits for its next attempt drops messages.
    expect(a.transport.send(beat(a, again, 1))).toBe(true)
    await until('both ways', () => again.handler.messages.length > 0)
  })

  test('drops queued messages when it breaks, and never reorders', async () => {
    const a = await nodes.open(1)
    const b = await nodes.open(2)
    const relay = await nodes.relay(b.address.peer)
    b.identity = { ...b.identity, peer: relay.address }
    a.transport.setPeers([at(b, relay.address)])
    await until('connected', () => a.transport.lastHeardMs(2) !== null)
    let sent = 0
    for (let round = 0; round < 4; round++) {
      for (let i = 0; i < 200; i++) a.transport.send(beat(a, b, ++sent))
      await until('some arrived', () => (commits(b).at(-1) ?? 0) > sent - 200)
      for (let i = 0; i < 200; i++) a.transport.send(beat(a, b, ++sent))
      relay.cut()
      await until('healed', () => {
        a.transport.send(beat(a, b, ++sent))
        return (commits(b).at(-1) ?? 0) > sent - 5
      })
    }
    const heard = commits(b)
    expect(heard).toEqual([...new Set(heard)].toSorted((x, y) => x - y))
    expect(relay.connections).toBeGreaterThan(4)
  })

  test('closes on a damaged frame, does not deliver it, and reconnects', async () => {
    const a = await nodes.open(1)
    const b = await nodes.open(2)
    const relay = await nodes.relay(b.address.peer)
    b.identity = { ...b.identity, peer: relay.address }
    a.transport.setPeers([at(b, relay.address)])
    await until('connected', () => a.transport.lastHeardMs(2) !== null)
    relay.spoil = (chunk) => {
      const copy = Buffer.from(chunk)
      copy[copy.length - 1] = (copy.at(-1) ?? 0) ^ 0x40
      return copy
    }
    a.transport.send(append(a, b, 1))
    await until('the loss is reported', () => a.handler.unreachable.includes(2))
    expect(b.handler.messages).toEqual([])
    relay.spoil = (chunk) => chunk
    await until('healed', () => {
      a.transport.send(append(a, b, 2))
      return b.handler.messages.length > 0
    })
    expect(b.handler.messages[0]).toMatchObject({ entries: [{ index: 2 }] })
  })

  test('follows a member to its new address, and ends with its membership', async () => {
    const [a, b] = await pair()
    const moved = await nodes.open(2)
    a.transport.setPeers([moved.address])
    await until('the new address is used', () => {
      a.transport.send(beat(a, moved, 5))
      return moved.handler.messages.length > 0
    })
    expect(b.handler.messages).toEqual([])
    await moved.transport.close()
    a.transport.setPeers([])
    await b.transport.close()
    await until('nobody is left', () => !a.transport.send(beat(a, moved, 6)))
    expect(a.transport.lastHeardMs(2)).toBeNull()
  })

  test('uses the address that a member announces, until the log has a newer one', async () => {
    const [a, b] = await pair()
    await b.transport.close()
    const moved = await nodes.open(2)
    // The member itself dials `a` from its new address.
    moved.transport.setPeers([a.address])
    await until('the new address is used', () => {
      a.transport.send(beat(a, moved, 5))
      return moved.handler.messages.length > 0
    })
    expect(a.transport.reportedAddress(2)).toMatchObject({ peer: moved.address.peer })
    // The address in the log is older than the announced one.
    a.transport.setPeers([at(b, '127.0.0.1:1')])
    expect(a.transport.reportedAddress(2)).toMatchObject({ peer: moved.address.peer })
    a.transport.setPeers([moved.address])
    expect(a.transport.reportedAddress(2)).toBeNull()
    await moved.transport.close()
    await until('it hung up', () => a.handler.unreachable.includes(2))
    const last = await nodes.open(2)
    a.transport.updateAddress(moved.address)
    a.transport.updateAddress({ ...last.address, id: 9 })
    expect(a.transport.reportedAddress(9)).toBeNull()
    a.transport.setPeers([last.address])
    await until('membership decides where nobody speaks', () => {
      a.transport.send(beat(a, last, 6))
      return last.handler.messages.length > 0
    })
  })

  test('of an unknown node that turns out to be a member keeps its announced address', async () => {
    const a = await nodes.open(1)
    const leader = await nodes.open(2)
    leader.transport.setPeers([a.address])
    await until('the guest is heard', () => {
      leader.transport.send(beat(leader, a, 5))
      return a.handler.messages.length > 0
    })
    // The membership in a snapshot may be outdated.
    a.transport.setPeers([at(leader, '127.0.0.1:1')])
    await until('the response finds it', () => {
      a.transport.send(beat(a, leader, 6))
      return leader.handler.messages.length > 0
    })
    expect(a.transport.reportedAddress(2)).toMatchObject({ peer: leader.address.peer })
  })

  test('finds a member whose address in the log is outdated', async () => {
    // `a` learned the address of `b` when it joined. The next snapshot is from before `b` moved.
    const [a, b] = await pair()
    a.transport.setPeers([at(b, '127.0.0.1:1')])
    await until('the response finds it', () => {
      a.transport.send(beat(a, b, 6))
      return b.handler.messages.length > 0
    })
    expect(a.transport.reportedAddress(2)).toMatchObject({ peer: b.address.peer })
  })

  test('to a host name resolves it again for every attempt', async () => {
    const b = await nodes.open(2)
    let known: readonly string[] | null = null
    const lookup = {
      addresses: (host: string) =>
        known === null
          ? Promise.reject(new Error(`no such name: ${host}`))
          : Promise.resolve(known),
      services: () => Promise.resolve([]),
    }
    const a = await nodes.open(1, { links: tcpLinks(lookup) })
    a.transport.setPeers([at(b, `b.test:${b.transport.port}`)])
    await until('it is not there yet', () => a.handler.unreachable.includes(2))
    known = ['127.0.0.1']
    await until('now it is', () => {
      a.transport.send(beat(a, b, 1))
      return b.handler.messages.length > 0
    })
    expect(commits(b)[0]).toBe(1)
  })

  test('is refused if another node responds at the address', async () => {
    const a = await nodes.open(1)
    const c = await nodes.open(3)
    a.transport.setPeers([{ ...c.address, id: 2 }])
    await until('refused', () => a.handler.unreachable.includes(2))
    expect(a.transport.lastHeardMs(2)).toBeNull()
  })
})

describe('rights of peers', () => {
  test('a node of another cluster is refused, with the reason', async () => {
    const a = await nodes.open(1)
    const b = await nodes.open(2, { clusterId: 'two' })
    a.transport.setPeers([b.address])
    await until('refused', () => a.handler.unreachable.includes(2))
    await expect(
      a.transport.call(b.address.peer, { type: 'hello', body: null }, 1_000),
    ).rejects.toMatchObject({
      code: 'PEER_REFUSED',
      message: expect.stringMatching(/cluster two.*one/),
    })
    expect(b.handler.messages).toEqual([])
  })

  test('a node without a cluster may send requests, and nothing else', async () => {
    const a = await nodes.open(1, { clusterId: null })
    const b = await nodes.open(2)
    b.handler.answer = (from) => Promise.resolve({ youAre: from.clusterId })
    const { from, body } = await a.transport.call(
      b.address.peer,
      { type: 'hello', body: null },
      60_000,
    )
    expect(from).toEqual({ ...b.address, isVerified: false })
    expect(body).toEqual({ youAre: null })
    a.transport.setPeers([b.address])
    await until('refused', () => a.handler.unreachable.includes(2))
    expect(b.transport.lastHeardMs(1)).toBeNull()
  })

  test('messages of a still unknown member are delivered, and it gets responses while it is connected', async () => {
    const a = await nodes.open(1)
    const b = await nodes.open(2)
    a.transport.setPeers([b.address])
    a.transport.send(beat(a, b, 1))
    await until('heard', () => b.handler.messages.length === 1)
    await until('answered', () => {
      b.transport.send(beat(b, a, 2))
      return a.handler.messages.length > 0
    })
    expect(commits(a)[0]).toBe(2)
    await a.transport.close()
    await until('it has left', () => b.transport.lastHeardMs(1) === null)
    expect(b.transport.send(beat(b, a, 3))).toBe(false)
  })

  test('a changed identity is known with the next response', async () => {
    const a = await nodes.open(1, { clusterId: null })
    const b = await nodes.open(2, { clusterId: null })
    b.handler.answer = (from) => Promise.resolve(from.clusterId)
    const hello = { type: 'hello', body: null }
    expect((await a.transport.call(b.address.peer, hello, 1_000)).from.clusterId).toBeNull()
    b.identity = { ...b.identity, clusterId: 'one' }
    expect((await a.transport.call(b.address.peer, hello, 1_000)).from.clusterId).toBe('one')
    a.identity = { ...a.identity, clusterId: 'one' }
    expect((await a.transport.call(b.address.peer, hello, 1_000)).body).toBe('one')
  })
})

describe('calls', () => {
  test('several at once get their own responses, in any order', async () => {
    const [a, b] = await pair()
    const waiting: (() => void)[] = []
    b.handler.answer = (_from, call) =>
      new Promise((resolve) => {
        waiting.push(() => resolve({ echo: call.body }))
      })
    const answers = Promise.all(
      Array.from({ length: 100 }, (_, i) =>
        a.transport.call(b.address.peer, { type: 'echo', body: i }, 5_000),
      ),
    )
    await until('all asked', () => waiting.length === 100)
    for (const answer of waiting.toReversed()) answer()
    expect((await answers).map(({ body }) => body)).toEqual(
      Array.from({ length: 100 }, (_, i) => ({ echo: i })),
    )
  })

  test('fail with the error of the peer: its code, issues and extra members', async () => {
    const [a, b] = await pair()
    b.handler.answer = () =>
      Promise.reject(
        new RaftwayError('REVISION_CONFLICT', 'too old', {
          issues: [{ path: 'a.b', message: 'wrong' }],
          extra: { currentRevision: 7 },
        }),
      )
    const error = await a.transport
      .call(b.address.peer, { type: 'x', body: null }, 1_000)
      .catch((e: unknown) => e)
    expect(error).toBeInstanceOf(RaftwayError)
    expect(error).toMatchObject({
      code: 'REVISION_CONFLICT',
      message: 'too old',
      issues: [{ path: 'a.b', message: 'wrong' }],
      extra: { currentRevision: 7 },
    })
  })

  test('do not reveal internal errors to the caller', async () => {
    const [a, b] = await pair()
    b.handler.answer = () => Promise.reject(new Error('/secret/path'))
    const error = await a.transport
      .call(b.address.peer, { type: 'x', body: null }, 1_000)
      .catch(String)
    expect(error).not.toContain('secret')
    expect(error).toContain('the peer failed')
  })

  test('end with TIMEOUT, PEER_UNREACHABLE, INVALID_REQUEST or STOPPING without a response', async () => {
    const [a, b] = await pair()
    b.handler.answer = () => new Promise(() => {})
    const note = { type: 'x', body: null }
    const call = (peer: string, timeoutMs: number) => a.transport.call(peer, note, timeoutMs)
    await expect(call(b.address.peer, 20)).rejects.toMatchObject({ code: 'TIMEOUT' })
    const broken = call(b.address.peer, 5_000).catch((error: unknown) => error)
    await b.transport.close()
    expect(await broken).toMatchObject({ code: 'PEER_UNREACHABLE' })
    await expect(call(b.address.peer, 5_000)).rejects.toMatchObject({ code: 'PEER_UNREACHABLE' })
    await expect(call('no address', 5_000)).rejects.toMatchObject({ code: 'INVALID_REQUEST' })
    const c = await nodes.open(3)
    c.handler.answer = () => new Promise(() => {})
    const stopped = call(c.address.peer, 5_000).catch((error: unknown) => error)
    await a.transport.close()
    expect(await stopped).toMatchObject({ code: 'STOPPING' })
    await expect(call(c.address.peer, 5_000)).rejects.toMatchObject({ code: 'STOPPING' })
  })

  test('may be sent to this node itself', async () => {
    const a = await nodes.open(1)
    const { from, body } = await a.transport.call(a.address.peer, { type: 'x', body: [1] }, 1_000)
    expect([from.id, body]).toEqual([1, [1]])
  })
})

describe('unknown peers', () => {
  /** Everything that is received until the connection closes. */
  function talk(peer: string, bytes: Uint8Array): Promise<Buffer> {
    const [host, port] = peer.split(':')
    return new Promise((resolve) => {
      const heard: Buffer[] = []
      const socket = connect(Number(port), host ?? '')
      socket.on('data', (chunk: Buffer) => heard.push(chunk))
      socket.on('error', () => {})
      socket.on('close', () => resolve(Buffer.concat(heard)))
      socket.write(bytes)
    })
  }

  test('are disconnected if they do not use the protocol', async () => {
    const a = await nodes.open(1)
    const { peer } = a.address
    const toHttp = await talk(peer, Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n'))
    expect(toHttp.toString()).toMatch(/^HTTP\/1.1 421 [^]*this is the peer port of a node/)
    expect(await talk(peer, Buffer.from('SSH-2.0-OpenSSH_9.2\r\n'))).toHaveLength(0)
    expect(await talk(peer, encodeFrame(FRAME.message, Buffer.from('hello')))).toHaveLength(0)
    expect(await talk(peer, encodeFrame(FRAME.hello, Buffer.from('{"protocol":1}')))).toHaveLength(
      0,
    )
    expect(
      await talk(peer, encodeFrame(FRAME.hello, Buffer.alloc(PEER_HELLO_BYTES_MAX, 32))),
    ).toHaveLength(0)
    // The node keeps working.
    expect((await a.transport.call(peer, { type: 'x', body: 1 }, 1_000)).body).toBe(1)
  })

  test('with another protocol get an error that says so', async () => {
    const a = await nodes.open(1)
    const hello = JSON.stringify({ ...a.address, id: 2, protocol: 99, purpose: 'calls' })
    const heard = await talk(a.address.peer, encodeFrame(FRAME.hello, Buffer.from(hello)))
    expect(heard.toString()).toContain('speaks protocol 1')
  })

  test('with another release can talk while both support a common protocol', async () => {
    const a = await nodes.open(1, { protocols: { min: 2, max: 3 } })
    const b = await nodes.open(2, { protocols: { min: 1, max: 2 } })
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      const answer = await from.transport.call(to.address.peer, { type: 'x', body: 1 }, 1_000)
      expect(answer.body).toBe(1)
    }
  })

  test('with an incompatible release learn which side must be upgraded', async () => {
    const a = await nodes.open(1, { protocols: { min: 2, max: 3 } })
    const old = await nodes.open(2, { protocols: { min: 1, max: 1 } })
    old.identity = { ...old.identity, release: { version: '0.0.9', featureLevel: 1 } }
    for (const [from, to] of [
      [a, old],
      [old, a],
    ] as const) {
      const call = from.transport.call(to.address.peer, { type: 'x', body: 1 }, 1_000)
      await expect(call).rejects.toMatchObject({
        code: 'PEER_REFUSED',
        message: expect.stringMatching(/n2 \(raftway 0\.0\.9\)/),
      })
      await expect(call).rejects.toThrow(/upgrade n2/)
    }
  })

  test('that announce a frame above the limit are disconnected before it is read', async () => {
    const a = await nodes.open(1)
    const huge = Buffer.alloc(8)
    huge.writeUInt32BE(0xffff_ffff)
    const hello = encodeHello({ ...a.address, id: 2 }, 'messages')
    const heard = await talk(a.address.peer, Buffer.concat([hello, huge]))
    expect(heard.length).toBeLessThan(300)
  })

  test('at a dialled address end the attempt, not the process', async () => {
    const a = await nodes.open(1)
    const answers = [
      Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n'),
      encodeFrame(FRAME.welcome, Buffer.from('[]')),
    ]
    for (const answer of answers) {
      const peer = await nodes.server((socket) => socket.write(answer))
      await expect(a.transport.call(peer, { type: 'x', body: 1 }, 2_000)).rejects.toMatchObject({
        code: 'FRAME_CORRUPT',
      })
    }
    const silent = await nodes.server(() => {})
    await expect(a.transport.call(silent, { type: 'x', body: 1 }, 100)).rejects.toMatchObject({
      code: 'TIMEOUT',
    })
  })
})

test('close ends links in every state, and nothing is delivered afterwards', async () => {
  const [a, b] = await pair()
  const silent = await nodes.server(() => {})
  a.transport.setPeers([
    b.address,
    { ...b.address, id: 3, peer: silent },
    { ...b.address, id: 4, peer: '127.0.0.1:1' },
  ])
  const call = a.transport
    .call(silent, { type: 'x', body: 1 }, 60_000)
    .catch((error: unknown) => error)
  for (let i = 0; i < 1_000; i++) b.transport.send(beat(b, a, i))
  await a.transport.close()
  const heard = a.handler.messages.length
  const lost = a.handler.unreachable.length
  // If close had waited for the silent peer, the call would have failed with a timeout.
  expect(await call).toMatchObject({ code: 'STOPPING' })
  await until('b noticed', () => b.handler.unreachable.includes(1))
  expect(a.handler.messages).toHaveLength(heard)
  expect(a.handler.unreachable).toHaveLength(lost)
  expect(a.transport.send(beat(a, b, 1))).toBe(false)
})
