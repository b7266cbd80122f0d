// Goal: the largest writes succeed, and cause no election. Method: three nodes get writes of 20,000 APIs through a follower. A thread
// per node requests /healthz every 10 ms, and its longest wait shows how long the node was blocked. BENCH_ROUTES sets the routes of
// each API: 5 (the default) make a body of 14 MB.
import { setTimeout as pause } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { NODE_REST_MS } from '#cli/start/heap.ts'
import { OPERATIONS_PER_TRANSACTION_MAX } from '#shared/base/bounds.ts'
import { call, type Fleet } from '../../processes/processes.ts'
import { printFigure } from '../figures.ts'
import type { HealthThreadData } from '../hostile/health-thread.ts'

/** Time for the work that follows a write: state on disk, routing tables and definition files. */
const AFTERMATH_MS = 3_000

/** Prints for each write its status, its duration, the elections during it, and the longest block of a node. */
export async function measureLargeWrites(fleet: Fleet): Promise<void> {
  const leader = await fleet.leader()
  const url = fleet.nodes.find((node) => node !== leader)?.url ?? ''
  const probes = fleet.nodes.map((node) => {
    const longest = new Float64Array(new SharedArrayBuffer(8))
    const workerData: HealthThreadData = { port: Number(new URL(node.url).port), longest }
    const thread = new Worker(new URL('../hostile/health-thread.ts', import.meta.url), {
      workerData,
    })
    // A node that is blocked for seconds closes idle connections. The figure is then null.
    thread.on('error', () => (longest[0] = Infinity))
    return { node, longest, thread }
  })
  const term = async () => Number((await call(`${url}/v1/cluster`)).body['term'])
  const measure = async (what: string, work: () => Promise<number>): Promise<void> => {
    const termBefore = await term()
    for (const { longest } of probes) longest[0] = 0
    const beganMs = performance.now()
    const status = await work()
    const ms = performance.now() - beganMs
    await pause(AFTERMATH_MS)
    const held = probes.map(
      ({ node, longest }) => [node === leader ? 'leader' : node.name, longest[0] ?? 0] as const,
    )
    printFigure({
      bench: 'cluster',
      figure: `large writes: ${what}`,
      status,
      ms,
      elections: (await term()) - termBefore,
      ...Object.fromEntries(held.map(([name, heldMs]) => [`${name} held ms`, heldMs])),
    })
  }
  const write = (what: string, method: string, path: string, body: object) => {
    const init = {
      method,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    }
    return measure(what, async () => {
      const response = await fetch(url + path, init)
      const text = await response.text()
      if (response.status !== 409) return response.status
      const confirmed = await fetch(`${url}${path}?confirm=${JSON.parse(text).confirm}`, init)
      await confirmed.arrayBuffer()
      return confirmed.status
    })
  }
  try {
    await write('create', 'PUT', '/v1/config', { definitions: apis(1) })
    await write('replace', 'PUT', '/v1/config', { definitions: apis(2) })
    const operations = apis(3).map((api) => ({ op: 'put', ...api }))
    await write('transaction', 'POST', '/v1/transactions', { operations })
    await write('rollback', 'POST', '/v1/rollback', { revision: 1 })
    // Idle nodes collect their garbage.
    await measure('rest', () => pause(2 * NODE_REST_MS, 0))
    await write('delete', 'PUT', '/v1/config', { definitions: [] })
  } finally {
    await Promise.all(probes.map(({ thread }) => thread.terminate()))
  }
}

function apis(version: number): object[] {
  const routes = Number(process.env['BENCH_ROUTES'] ?? 5)
  return Array.from({ length: OPERATIONS_PER_TRANSACTION_MAX }, (_, at) => ({
    kind: 'Api',
    name: `api-${at}`,
    spec: {
      hosts: [`host-${at}.example.com`],
      routes: Array.from({ length: routes }, (_, route) => ({
        path: `/v${version}/api-${at}/resource-${route}/`,
        methods: ['GET', 'POST', 'PUT'],
        rewrite: { prefix: `/service-${at}/${route}/` },
      })),
      upstream: { targets: [{ url: `http://10.0.${at % 200}.1:8080` }] },
    },
  }))
}
