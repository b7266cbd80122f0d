// Goal: strangers that occupy all connections of a peer port cannot keep nodes out. Method: more silent connections
// than the port accepts, before a node connects and while it is connected.
import { connect, type Socket } from 'node:net'
import { once } from 'node:events'
import { afterEach, expect, test } from 'vitest'
import type { LinkPort } from '#control-plane/transport/links.ts'
import { TCP_LINKS } from '#control-plane/transport/links.ts'
import { anAuthority, aPair, linksOf, TestCredentials } from '../tls/certificates.ts'
import { TestNodes, type TestNode } from './nodes.ts'
import { PEER_CONNECTIONS_MAX } from '#control-plane/base/peer-bounds.ts'

const nodes = new TestNodes()
const sockets: Socket[] = []

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy()
  await nodes.closeAll()
})

async function crowd(at: TestNode): Promise<void> {
  const [host, port] = at.transport.address.split(':')
  for (let count = 0; count < PEER_CONNECTIONS_MAX + 10; count++) {
    const socket = connect({ host: host ?? '', port: Number(port) })
    socket.on('error', () => {})
    sockets.push(socket)
    await once(socket, 'connect')
  }
}

async function linksFor(kind: string): Promise<(id: number) => Promise<LinkPort>> {
  if (kind === 'plain') return () => Promise.resolve(TCP_LINKS)
  const authority = await anAuthority()
  return async (nodeId) =>
    linksOf({ credentials: new TestCredentials(authority, await aPair(authority, { nodeId })) })
}

test.each(['plain', 'TLS'])(
  'a node connects despite unknown peers, and stays connected: %s',
  async (kind) => {
    const links = await linksFor(kind)
    const a = await nodes.open(1, { links: await links(1) })
    const b = await nodes.open(2, { links: await links(2) })
    await crowd(a)
    const ask = () => b.transport.call(a.transport.address, { type: 'hello', body: 'you' }, 5_000)
    expect(await ask()).toMatchObject({ body: 'you' })
    await crowd(a)
    expect(await ask()).toMatchObject({ body: 'you' })
  },
)
