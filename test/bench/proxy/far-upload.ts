// An upload of 20 MiB from a client that is 50 ms away, on a new TLS connection: HTTP/2 against HTTP/1.1. A relay delays
// the bytes and sets no limit of its own, so only the windows of HTTP/2 can slow the upload down.
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { connect as connectHttp2, type IncomingHttpHeaders } from 'node:http2'
import { request } from 'node:https'
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { startTarget } from '../../gateway/support/target.ts'
import { percentile, printFigure } from '../figures.ts'
import { startPeer, type Peer, type Site } from './peers.ts'

/** The name of this scene, for BENCH_ONLY. */
export const UPLOAD_SCENE = 'HTTP/2, upload of 20 MiB at 50 ms'

const BODY_BYTES = 20 * 1024 * 1024
const ONE_WAY_MS = 25

/** Prints each server's time for the upload in both protocols, and their ratio. */
export async function measureFarUpload(
  peers: readonly Peer[],
  site: Site,
  rounds: number,
): Promise<void> {
  const target = await startTarget((incoming, response) => {
    incoming.resume().on('end', () => response.end())
  })
  const body = Buffer.alloc(BODY_BYTES, 'x')
  try {
    for (const peer of peers) {
      const server = await startPeer(peer, {
        ...site,
        targetPort: Number(new URL(target.url).port),
      })
      const relay = await startRelay(server.tlsPort)
      const url = `https://127.0.0.1:${(relay.address() as AddressInfo).port}`
      try {
        const times: (readonly [number, number])[] = []
        for (let round = 0; round <= rounds; round++) {
          times.push([
            await msOf(() => overHttp1(url, body)),
            await msOf(() => overHttp2(url, body)),
          ])
        }
        print(peer.name, times.slice(1))
      } finally {
        relay.close()
        await server.close()
      }
    }
  } finally {
    await target.close()
  }
}

function print(server: string, times: readonly (readonly [number, number])[]): void {
  const middle = (of: (http1Ms: number, http2Ms: number) => number): number =>
    percentile(
      times.map((pair) => of(...pair)),
      0.5,
    )
  printFigure({
    bench: 'proxy',
    figure: UPLOAD_SCENE,
    server,
    http1Ms: middle((ms) => ms),
    http2Ms: middle((_, ms) => ms),
    ratio: middle((http1Ms, http2Ms) => http2Ms / http1Ms),
  })
}

async function msOf(upload: () => Promise<number>): Promise<number> {
  const startMs = performance.now()
  const status = await upload()
  if (status !== 200) throw new Error(`the upload got status ${status}`)
  return performance.now() - startMs
}

async function overHttp1(url: string, body: Buffer): Promise<number> {
  const sent = request(url, { method: 'POST', agent: false, rejectUnauthorized: false }).end(body)
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  return response.resume().statusCode ?? 0
}

async function overHttp2(url: string, body: Buffer): Promise<number> {
  const session = connectHttp2(url, { rejectUnauthorized: false, maxSessionMemory: 100 })
  try {
    const stream = session.request({ ':method': 'POST', 'content-length': body.length }).end(body)
    const [head] = (await once(stream, 'response')) as [IncomingHttpHeaders]
    return Number(head[':status'])
  } finally {
    session.destroy()
  }
}

async function startRelay(port: number): Promise<Server> {
  const relay = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: '127.0.0.1', port, noDelay: true })
    delay(client, server)
    delay(server, client)
  })
  await once(relay.listen(0, '127.0.0.1'), 'listening')
  return relay
}

function delay(from: Socket, to: Socket): void {
  from.on('data', (bytes: Buffer) => setTimeout(() => to.write(bytes), ONE_WAY_MS))
  from.on('close', () => setTimeout(() => to.end(), ONE_WAY_MS))
  from.on('error', () => {})
}
