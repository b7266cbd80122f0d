// How long new clients wait for their first response, while open connections keep a server at full load.
import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import { percentile, printFigure } from '../figures.ts'
import { apply, type Load } from './loads.ts'
import { startPeer, type Peer, type Site } from './peers.ts'

/** The name of this scene, for BENCH_ONLY. */
export const BURST_SCENE = 'New connections: 200 at once, beside 256 busy ones'

const NEW_CLIENTS = 200
const LOAD: Load = { connections: 256, protocol: 'http', paths: ['/100'], body: '', isFresh: false }
const LOAD_SECONDS = 8
/** Until then, the busy connections open and V8 optimizes. */
const FIRST_BURST_MS = 4_000
const BURSTS = 3

/** Prints the median and the longest wait of each server's new clients. `wrk` is the path of that program. */
export async function measureBurst(peers: readonly Peer[], site: Site, wrk: string): Promise<void> {
  for (const peer of peers) {
    const server = await startPeer(peer, site)
    const { port } = server
    try {
      const load = apply(LOAD, { type: 'full' }, { port, program: wrk, seconds: LOAD_SECONDS })
      await pause(FIRST_BURST_MS)
      const times: number[] = []
      for (let burst = 0; burst < BURSTS; burst++)
        times.push(...(await Promise.all(Array.from({ length: NEW_CLIENTS }, () => waitMs(port)))))
      await load
      const figures = { p50Ms: percentile(times, 0.5), longestMs: percentile(times, 1) }
      printFigure({ bench: 'proxy', figure: BURST_SCENE, server: peer.name, ...figures })
    } finally {
      await server.close()
    }
  }
}

async function waitMs(port: number): Promise<number> {
  const beganMs = performance.now()
  const socket = connect(port, '127.0.0.1')
  socket.write('GET /100 HTTP/1.1\r\nHost: bench.test\r\n\r\n')
  await once(socket, 'data')
  socket.destroy()
  return performance.now() - beganMs
}
