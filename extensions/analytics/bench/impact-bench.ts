// Goal: compare a preview with the console's query by path, and measure how long it holds the node's event loop. Method: a node in this
// process, whose store has the generated records of one day. BENCH_RECORDS sets their number.
import { join } from 'node:path'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { startCluster } from '#test/nodes/cluster.ts'
import { ANALYTICS } from '../test/store/store-options.ts'
import { fill, RECORDS } from './node.ts'

const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 3)
const APIS = 200
/** With 200 APIs, there are 100,000 distinct paths. */
const PATHS_PER_API = 500
const DAY_MS = 24 * 3_600_000

function api(at: number, path = `/api${at}/things`, plugins = {}): object {
  const upstream = { targets: [{ url: 'http://127.0.0.1:1' }] }
  const spec = { routes: [{ path }], upstream, plugins: { 'key-auth': {}, ...plugins } }
  return { op: 'put', kind: 'Api', name: `api${at}`, spec }
}

const LIMIT = { 'rate-limit': { limits: [{ name: 'minute', limit: 2, window: '1m' }] } }
const CHANGES = {
  'a typo in a route': [api(3, '/api3/thing')],
  'a limit for an API': [api(3, undefined, LIMIT)],
  'a typo in every API': Array.from({ length: APIS }, (_, at) => api(at, `/api${at}/thing`)),
}

function threadUs(): number {
  const { user, system } = process.threadCpuUsage()
  return user + system
}

/** Prints the time of each preview, its ratio to the query by path, and the longest delay of the event loop. */
export async function run(): Promise<void> {
  const cluster = await startCluster(1, { analytics: ANALYTICS })
  const ask = async (path: string, json?: object): Promise<{ effects?: unknown[] }> => {
    const headers = { 'content-type': 'application/json' }
    const post = json && { method: 'POST', headers, body: JSON.stringify(json) }
    const response = await fetch(cluster.url(0) + path, post)
    const text = await response.text()
    if (!response.ok) throw new Error(text)
    return JSON.parse(text)
  }
  const timed = async (path: string, json?: object) => {
    const times: number[] = []
    const delay = monitorEventLoopDelay({ resolution: 1 })
    let effects = 0
    // Unlike the delay, the processor time between two timers does not depend on other programs.
    let [lastUs, busyUsMax] = [threadUs(), 0]
    const timer = setInterval(() => {
      busyUsMax = Math.max(busyUsMax, threadUs() - lastUs)
      lastUs = threadUs()
    }, 1)
    delay.enable()
    for (let round = 0; round < ROUNDS; round++) {
      const startMs = performance.now()
      const reply = await ask(path, json)
      times.push((performance.now() - startMs) / 1_000)
      effects = reply.effects?.length ?? 0
    }
    delay.disable()
    clearInterval(timer)
    return {
      seconds: percentile(times, 0.5),
      heldMsMax: delay.max / 1e6,
      busyMsMax: busyUsMax / 1e3,
      effects,
    }
  }
  try {
    // The store opens its files with the first query.
    await fill(join(cluster.node(0).dataDir, 'analytics'), Date.now() - DAY_MS, PATHS_PER_API)
    const apis = Array.from({ length: APIS }, (_, at) => api(at))
    await ask('/v1/transactions', { operations: apis })
    const byPath = await timed('/v1/analytics?by=path&limit=500&from=-25h')
    for (const [change, operations] of Object.entries(CHANGES)) {
      const preview = await timed('/v1/impact', { operations, from: '-25h' })
      const ratio = preview.seconds / byPath.seconds
      printFigure({
        bench: 'impact',
        records: RECORDS,
        change,
        ...preview,
        byPathSeconds: byPath.seconds,
        ratio,
      })
    }
  } finally {
    await cluster.close()
  }
}
