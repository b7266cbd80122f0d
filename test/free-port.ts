import { once } from 'node:events'
import { createServer, type Server } from 'node:net'

/** Below the ports that systems usually assign for port 0 and for outgoing connections. */
const PORTS = { from: 20_000, to: 32_000 }
const BLOCK_PORTS = 100

/** Blocks that one process may hold. Then it starts again with its first, whose users have long ended. */
const BLOCKS_MAX = 8

const blocks: number[] = []
let newest = Promise.resolve(PORTS.from - 1)

/**
 * Returns a port that is free, reserved for the caller, and still free after its server restarts. A port that the
 * system assigns for port 0 could go to another process before it is used. That happens once in 7,000 times for each
 * server that opens meanwhile.
 */
export function freePort(): Promise<number> {
  newest = newest.then(portAfter)
  return newest
}

async function portAfter(before: number): Promise<number> {
  for (let port = before + 1; ; port++) {
    if (port % BLOCK_PORTS === 0) port = (await nextBlock()) + 1
    const server = await listen(port)
    if (server === null) continue
    server.close()
    await once(server, 'close')
    return port
  }
}

/** Tests run in several processes. The process that holds the first port of a block owns the others. */
async function nextBlock(): Promise<number> {
  const block = blocks.length < BLOCKS_MAX ? await claimBlock() : (blocks.shift() ?? 0)
  blocks.push(block)
  return block
}

async function claimBlock(): Promise<number> {
  for (let port = PORTS.from; port < PORTS.to; port += BLOCK_PORTS) {
    if ((await listen(port))?.unref() !== undefined) return port
  }
  throw new Error(`no free port from ${PORTS.from} to ${PORTS.to}`)
}

/** Returns null if another process listens there. */
function listen(port: number): Promise<Server | null> {
  const server = createServer()
  return new Promise((resolve) => {
    server.once('error', () => resolve(null))
    server.listen(port, '127.0.0.1', () => resolve(server))
  })
}
