// Goal: a silent peer is detected. In its own file, because each test takes seconds.
// @module-tag slow
import { connect } from 'node:net'
import { afterAll, expect, test } from 'vitest'
import { PEER_SILENT_MS_MAX } from '#control-plane/transport/connection.ts'
import { PEER_PING_MS } from '#control-plane/transport/tcp-transport.ts'
import { until } from '../../kit/until.ts'
import { TestNodes } from './nodes.ts'
import { PEER_HELLO_MS_MAX } from '#control-plane/base/peer-bounds.ts'

const nodes = new TestNodes()
afterAll(() => nodes.closeAll())

test.concurrent('an idle link stays open, and a link that went silent without closing is dropped', async () => {
  const a = await nodes.open(1)
  const b = await nodes.open(2)
  const relay = await nodes.relay(b.address.peer)
  b.identity = { ...b.identity, peer: relay.address }
  a.transport.setPeers([{ ...b.address, peer: relay.address }])
  await until('connected', () => a.transport.lastHeardMs(2) !== null)
  const heardMs = () => a.transport.lastHeardMs(2) ?? Infinity
  await until('nothing was said for a moment', () => heardMs() > PEER_PING_MS / 2)
  await until('and then something, by itself', () => heardMs() < PEER_PING_MS / 2)
  expect(a.handler.unreachable).toEqual([])
  relay.isSwallowing = true
  const startMs = performance.now()
  await until('noticed', () => a.handler.unreachable.includes(2), 3 * PEER_SILENT_MS_MAX)
  expect(performance.now() - startMs).toBeGreaterThan(PEER_SILENT_MS_MAX - 2 * PEER_PING_MS)
  relay.isSwallowing = false
  // The link in the other direction bypasses the relay. So received messages alone would not show this.
  await until('dialled anew', () => relay.connections > 1)
  await until('healed', () => heardMs() < PEER_PING_MS)
})

test.concurrent('an unknown peer that connects and sends nothing is disconnected', async () => {
  const a = await nodes.open(1)
  const startMs = performance.now()
  const socket = connect(a.transport.port, '127.0.0.1')
  // Only a socket that reads notices the close.
  socket.resume()
  await new Promise((resolve) => socket.on('close', resolve))
  expect(performance.now() - startMs).toBeGreaterThan(PEER_HELLO_MS_MAX - 100)
})
