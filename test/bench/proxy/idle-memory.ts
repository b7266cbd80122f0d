// The memory of an idle HTTP/2 connection that has carried one request. Resident memory grows in jumps, so connections
// open in steps of 1,000, and the median step counts. The first step only warms the server up.
import { once } from 'node:events'
import { join } from 'node:path'
import { connect as connectHttp2 } from 'node:http2'
import { connect as connectTls } from 'node:tls'
import { percentile, printFigure } from '../figures.ts'
import type { BenchServer } from './bench-server.ts'
import { startPeer, type Peer, type Site } from './peers.ts'

/** The name of this scene, for BENCH_ONLY. */
export const IDLE_SCENE = 'HTTP/2, memory of idle connections'

const STEP = 1_000
const STEPS = 5
const AT_ONCE = 20

type Open = (server: BenchServer) => Promise<{ destroy(): void }>

const BARE_NODE: Peer = {
  name: 'bare Node TLS socket',
  program: null,
  speaksHttp2: false,
  routesMax: 1,
  prepare: (_site, { port, tlsPort }, node) =>
    Promise.resolve([
      node,
      join(import.meta.dirname, '../bare-tls-child.ts'),
      `${port}`,
      `${tlsPort}`,
    ]),
}

/** Prints the KB of one connection for each server over TLS, and for ours also without TLS. */
export async function measureIdleMemory(peers: readonly Peer[], site: Site): Promise<void> {
  const figure = { bench: 'proxy', figure: IDLE_SCENE }
  const bareKb = await kbOfOne(BARE_NODE, site, openBare)
  printFigure({ ...figure, server: BARE_NODE.name, tlsKb: bareKb })
  for (const peer of peers) {
    const tlsKb = await kbOfOne(peer, site, ({ tlsPort }) =>
      openHttp2(`https://127.0.0.1:${tlsPort}`),
    )
    if (peer.program !== null) {
      printFigure({ ...figure, server: peer.name, tlsKb })
      continue
    }
    const plainKb = await kbOfOne(peer, site, ({ port }) => openHttp2(`http://127.0.0.1:${port}`))
    printFigure({ ...figure, server: peer.name, tlsKb, aboveBareKb: tlsKb - bareKb, plainKb })
  }
}

async function kbOfOne(peer: Peer, site: Site, open: Open): Promise<number> {
  const server = await startPeer(peer, site)
  const connections: { destroy(): void }[] = []
  const stepsKb: number[] = []
  try {
    for (let step = 0; step <= STEPS; step++) {
      const beforeMb = server.residentMb()
      for (let count = 0; count < STEP; count += AT_ONCE) {
        connections.push(
          ...(await Promise.all(Array.from({ length: AT_ONCE }, () => open(server)))),
        )
      }
      if (step > 0) stepsKb.push(((server.residentMb() - beforeMb) * 1024) / STEP)
    }
    return percentile(stepsKb, 0.5)
  } finally {
    for (const connection of connections) connection.destroy()
    await server.close()
  }
}

async function openHttp2(url: string): ReturnType<Open> {
  const session = connectHttp2(url, { rejectUnauthorized: false }).on('error', () => {})
  await once(session.request({ ':path': '/100' }).resume(), 'close')
  return session
}

async function openBare({ tlsPort }: BenchServer): ReturnType<Open> {
  const socket = connectTls({ host: '127.0.0.1', port: tlsPort, rejectUnauthorized: false })
  socket.write('x')
  await once(socket, 'data')
  return socket
}
