// Goal: measure what analytics cost a gateway. Method: gateways that watch a node with analytics and one without, loaded
// in turns, so that other work on the machine affects both. Processor time of all threads comes from /proc.
import { BareTarget, benchApi, BenchGateway, load } from '#test/bench/gateway/load.ts'
import { run as benchClickhouse } from './clickhouse-bench.ts'
import { benchNode } from './node.ts'
import { blockCost } from '#test/bench/gateway/in-process.ts'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'
import { ANALYTICS } from '../test/store/store-options.ts'

const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 15)
const REQUESTS_PER_ROUND = 8_000
/** V8 is still optimizing before this many requests. */
const WARM_UP = 80_000

/** Prints the processor time per request with analytics on and off, and their ratio. */
export async function run(): Promise<void> {
  printFigure({
    bench: 'analytics',
    figure: 'one record written by a worker, µs',
    p50: blockCost(),
  })
  const target = await BareTarget.open()
  const nodes = [await WatchedNode.start(), await WatchedNode.start({ analytics: ANALYTICS })]
  let recordBytes = 0
  for (const node of nodes) {
    await node.put(benchApi(target.url))
    node.onResponse = ({ request, body }) => {
      if (request.url?.endsWith('/records') === true) recordBytes += body.length
      return true
    }
  }
  const gateways: BenchGateway[] = []
  for (const { url } of nodes) gateways.push(await BenchGateway.watching(url))
  const costs: number[][] = gateways.map(() => [])
  try {
    for (const { port } of gateways) await load(port, WARM_UP)
    for (let round = 0; round < ROUNDS; round++) {
      for (const [at, gateway] of gateways.entries()) {
        const before = gateway.cpuUs()
        await load(gateway.port, REQUESTS_PER_ROUND)
        costs[at]?.push((gateway.cpuUs() - before) / REQUESTS_PER_ROUND)
      }
    }
  } finally {
    await Promise.all(gateways.map((gateway) => gateway.close()))
    await Promise.all(nodes.map((node) => node.close()))
    target.close()
  }
  const [off = [], on = []] = costs
  const ratios = on.map((cost, round) => cost / (off[round] ?? Number.NaN))
  printFigure({
    bench: 'analytics',
    figure: 'processor time of the gateway a request, µs',
    off: percentile(off, 0.5),
    on: percentile(on, 0.5),
    ratioOfRounds: percentile(ratios, 0.5),
    ratioOfMins: Math.min(...on) / Math.min(...off),
    bytesARecord: recordBytes / (WARM_UP + ROUNDS * REQUESTS_PER_ROUND),
  })
  await benchNode()
  await benchClickhouse()
}
