// Goal: no single request blocks a node's event loop for more than 50 ms. Method: a node with definitions of the
// largest allowed size. Each type of call gets its most expensive bodies up to 1 MiB, one after the other, while a
// thread requests /healthz every 10 ms.
// `heldMs` is the longest wait of that thread. `cpuMs` is the work of the node's main thread for the request, over all
// event-loop turns. Other load on the machine hardly changes it.
// Each figure is the lowest of BENCH_ROUNDS (5), and the most expensive body of each call is printed. BENCH_ONLY=TEXT
// prints every request whose call or body contains the text.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { Worker } from 'node:worker_threads'
import { Fleet } from '../processes/processes.ts'
import { printFigure } from './figures.ts'
import { hostileRequests, preparation, type HostileRequest } from './hostile/calls.ts'
import type { HealthThreadData } from './hostile/health-thread.ts'

const SETTLE_MS = 30

type Cost = { readonly status: number; readonly heldMs: number; readonly cpuMs: number }
type Node = { readonly port: number; readonly pid: number; readonly longest: Float64Array }

/** Prints how long each type of call can block the event loop of a node. */
export async function run(): Promise<void> {
  const only = process.env['BENCH_ONLY']
  const fleet = new Fleet()
  try {
    await fleet.form(1)
    const [process] = fleet.nodes
    const port = Number(new URL(process?.url ?? '').port)
    const node = {
      port,
      pid: process?.pid ?? 0,
      longest: new Float64Array(new SharedArrayBuffer(8)),
    }
    for (const request of preparation()) await send(node, request)
    const workerData: HealthThreadData = node
    const health = new Worker(new URL('./hostile/health-thread.ts', import.meta.url), {
      workerData,
    })
    await pause(500)
    const worst = new Map<string, Cost & { readonly what: string }>()
    for (const request of hostileRequests()) {
      const { call, what } = request
      if (only !== undefined && !`${call} ${what}`.includes(only)) continue
      const cost = { what, ...(await costOf(node, request)) }
      if (only !== undefined) printFigure({ bench: 'hostile', call, ...cost })
      if (cost.heldMs > (worst.get(call)?.heldMs ?? 0)) worst.set(call, cost)
    }
    if (only === undefined) {
      for (const [call, cost] of worst) printFigure({ bench: 'hostile', call, ...cost })
    }
    await health.terminate()
  } finally {
    await fleet.close()
  }
}

async function costOf(node: Node, request: HostileRequest): Promise<Cost> {
  const rounds = Number(process.env['BENCH_ROUNDS'] ?? 5)
  let [status, heldMs, cpuMs] = [0, Infinity, Infinity]
  for (let round = 0; round < rounds; round++) {
    await pause(SETTLE_MS)
    node.longest[0] = 0
    const before = mainThreadMs(node.pid)
    status = await send(node, request)
    await pause(SETTLE_MS)
    heldMs = Math.min(heldMs, node.longest[0] ?? 0)
    cpuMs = Math.min(cpuMs, mainThreadMs(node.pid) - before)
  }
  return { status, heldMs, cpuMs }
}

/** Resolves with the status when the response is complete. */
async function send({ port }: Node, { make }: HostileRequest): Promise<number> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true })
  socket.on('error', () => {})
  let status = 0
  socket.on('data', (piece) => {
    status ||= Number(piece.toString('latin1', 9, 12))
  })
  socket.write(make().toString('latin1').replace('\r\n', '\r\nConnection: close\r\n'), 'latin1')
  await once(socket, 'close')
  return status
}

/** Processor time of a process's main thread. */
function mainThreadMs(pid: number): number {
  const [ns = '0'] = readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ')
  return Number(ns) / 1e6
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms)
  })
}
