// Goal: compare a gateway that knows a million callers with one that knows few. Method: a real gateway with four
// workers and a small control plane, with one key per Consumer.
// Measures the start from the node, memory after a rest and after requests with random keys, the time until a changed
// key works on every connection, and starts from the last-good file without the node.
// BENCH_CONSUMERS (default 1,000,000), BENCH_FEW (1,000; 0 disables it), BENCH_CHANGES (100), BENCH_REQUESTS (200,000)
// and BENCH_ROUNDS (3) change the size.
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { rm, stat } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { setTimeout as rest } from 'node:timers/promises'
import { freePort } from '../free-port.ts'
import { eventually } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { percentile, printFigure } from './figures.ts'
import { CrowdNode, firstKey } from './gateway/crowd-node.ts'
import { BareTarget } from './gateway/load.ts'
import { answersOk, cpuUsOf, residentMb } from './gateway/observed.ts'

const RAFTWAY = join(import.meta.dirname, '../../bin/raftway.js')
const REST_MS = 5_000
const START_MS_MAX = 120_000
const SEEN_MS_MAX = 10_000
const CONNECTIONS = 32

/** Prints the same figures for few Consumers and for many. */
export async function run(): Promise<void> {
  const number = (name: string, usual: number): number => Number(process.env[name] ?? usual)
  const how = {
    changes: number('BENCH_CHANGES', 100),
    requests: number('BENCH_REQUESTS', 200_000),
    rounds: number('BENCH_ROUNDS', 3),
  }
  for (const consumers of [number('BENCH_FEW', 1_000), number('BENCH_CONSUMERS', 1_000_000)]) {
    if (consumers > 0) await measure(consumers, how)
  }
}

async function measure(
  consumers: number,
  how: { readonly changes: number; readonly requests: number; readonly rounds: number },
): Promise<void> {
  const dir = temporaryFolder()
  const target = await BareTarget.open()
  const node = await CrowdNode.open(consumers, target.url)
  const { url } = node
  const print = (figure: string, values: Readonly<Record<string, number>>): void =>
    printFigure({ bench: 'gateway-crowd', consumers, figure, ...values })
  try {
    const first = await CrowdGateway.start(dir, url)
    print('start to ready from a node', { s: first.readyMs / 1_000, cpuS: first.readyCpuS })
    await eventually('the config is saved', () => isSaved(dir), START_MS_MAX)
    await rest(REST_MS)
    print('resident memory after a rest', { MB: first.memoryMb() })
    const times = await changeKeys(first.port, node, { consumers, changes: how.changes })
    print('key changed to seen by 32 connections, ms', {
      p50: percentile(times, 0.5),
      p99: percentile(times, 0.99),
    })
    const most = await askAtRandom(first, { consumers, requests: how.requests })
    print(`resident memory during ${how.requests} requests with random keys`, { MB: most })
    await first.stop()
    node.close()
    const starts: CrowdGateway[] = []
    for (let round = 0; round < how.rounds; round++) {
      const gateway = await CrowdGateway.start(dir, url)
      await gateway.stop()
      starts.push(gateway)
    }
    print('start to ready from the last-good file', {
      s: percentile(
        starts.map(({ readyMs }) => readyMs / 1_000),
        0.5,
      ),
      sMax: Math.max(...starts.map(({ readyMs }) => readyMs / 1_000)),
      cpuS: percentile(
        starts.map(({ readyCpuS }) => readyCpuS),
        0.5,
      ),
      MB: percentile(
        starts.map(({ readyMb }) => readyMb),
        0.5,
      ),
    })
  } finally {
    node.close()
    target.close()
    await rm(dir, { recursive: true })
  }
}

/** A gateway process with four workers. */
class CrowdGateway {
  readonly #child: ChildProcess
  readonly port: number
  readonly readyMs: number
  readonly readyCpuS: number
  readonly readyMb: number

  private constructor(child: ChildProcess, port: number, readyMs: number) {
    this.#child = child
    this.port = port
    this.readyMs = readyMs
    this.readyCpuS = cpuUsOf(child.pid ?? 0) / 1e6
    this.readyMb = this.memoryMb()
  }

  static async start(dir: string, nodeUrl: string): Promise<CrowdGateway> {
    const [port, status] = [await freePort(), await freePort()]
    const args = [RAFTWAY, 'gateway', 'start', '--workers', '4', '--log-level', 'error']
    args.push('--http', `127.0.0.1:${port}`, '--status', `127.0.0.1:${status}`)
    args.push('--data-dir', dir, '--control', nodeUrl)
    const began = performance.now()
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] })
    const isReady = async () => (await answersOk(`http://127.0.0.1:${status}/readyz`)) || null
    await eventually('the gateway is ready', isReady, START_MS_MAX)
    return new CrowdGateway(child, port, performance.now() - began)
  }

  memoryMb(): number {
    return residentMb(this.#child.pid ?? 0)
  }

  async stop(): Promise<void> {
    const ended = once(this.#child, 'exit')
    this.#child.kill('SIGTERM')
    await ended
  }
}

async function isSaved(dir: string): Promise<true | null> {
  try {
    // The file is written under another name first.
    return (await stat(join(dir, 'last-good.json'))).size > 0 || null
  } catch {
    return null
  }
}

/** Changes one key after another. Returns how long each took until every connection accepted it, in milliseconds. */
async function changeKeys(
  port: number,
  node: CrowdNode,
  { consumers, changes }: { readonly consumers: number; readonly changes: number },
): Promise<readonly number[]> {
  const sockets = await openSockets(port)
  const times: number[] = []
  for (let change = 0; change < changes; change++) {
    const key = `rwk_changed-${change}`
    const began = performance.now()
    node.changeKey((change * 7_919) % consumers, key)
    await Promise.all(
      sockets.map(async (socket) => {
        while (!(await ask(socket, key))) {
          if (performance.now() - began > SEEN_MS_MAX) throw new Error('a key is never known')
        }
      }),
    )
    times.push(performance.now() - began)
  }
  for (const socket of sockets) socket.destroy()
  return times
}

/** Sends requests with random keys. Returns the peak memory of the gateway during that time. */
async function askAtRandom(
  gateway: CrowdGateway,
  { consumers, requests }: { readonly consumers: number; readonly requests: number },
): Promise<number> {
  const sockets = await openSockets(gateway.port)
  let left = requests
  let most = 0
  const look = setInterval(() => {
    most = Math.max(most, gateway.memoryMb())
  }, 100)
  await Promise.all(
    sockets.map(async (socket) => {
      while (left-- > 0) await ask(socket, firstKey(Math.floor(Math.random() * consumers)))
      socket.destroy()
    }),
  )
  clearInterval(look)
  return most
}

async function openSockets(port: number): Promise<readonly Socket[]> {
  const sockets = Array.from({ length: CONNECTIONS }, () => connect(port, '127.0.0.1'))
  await Promise.all(sockets.map((socket) => once(socket, 'connect')))
  for (const socket of sockets) socket.setNoDelay(true)
  return sockets
}

/** Whether a request with a key passes. Responses are small enough to arrive in one piece. */
async function ask(socket: Socket, key: string): Promise<boolean> {
  const answered = once(socket, 'data') as Promise<[Buffer]>
  socket.write(`GET / HTTP/1.1\r\nHost: bench.test\r\nX-Api-Key: ${key}\r\n\r\n`)
  const [data] = await answered
  return data.toString('latin1', 9, 12) === '200'
}
