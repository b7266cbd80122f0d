// Goal: measure how far gateways together exceed a limit of scope cluster in a sudden burst. Method: three real nodes, and 1, 4 and 16
// real gateways in turn, each watching one node, all on one machine. Clients send requests to every gateway at full speed until none
// has passed for requests per second. Before the burst, each gateway gets one request, so that all share their counts. Prints how many
// requests passed, against the limit, and the delay of the exchange that this implies. If N gateways admit r a second in total, they
// exceed the limit by r × (N - 1) / N for each second of delay. BENCH_GATEWAYS (such as `1,4`), BENCH_LIMIT and BENCH_CLIENTS (per
// gateway) change the size.
import { Agent, request } from 'undici'
import { call, Fleet } from '#test/processes/processes.ts'
import { printFigure } from '#test/bench/figures.ts'

const QUIET_MS = 1_000
/** Longer than the whole run, so that no window ends. */
const WINDOW_MS = 24 * 3_600_000

/** Prints one figure for each number of gateways. */
export async function run(): Promise<void> {
  const { env } = process
  const limit = Number(env['BENCH_LIMIT'] ?? 5_000)
  const clients = Number(env['BENCH_CLIENTS'] ?? 4)
  for (const text of (env['BENCH_GATEWAYS'] ?? '1,4,16').split(',')) {
    const gateways = Number(text)
    const fleet = new Fleet()
    try {
      printFigure({
        bench: 'shared-limits',
        gateways,
        limit,
        ...(await burst(fleet, { gateways, limit, clients })),
      })
    } finally {
      await fleet.close()
    }
  }
}

async function burst(
  fleet: Fleet,
  {
    gateways,
    limit,
    clients,
  }: { readonly gateways: number; readonly limit: number; readonly clients: number },
): Promise<Record<'passed' | 'ofLimit' | 'perSecond' | 'lateMs', number>> {
  await fleet.form(3)
  const upstream = { targets: [{ url: await fleet.target('a') }] }
  const limits = [
    {
      name: 'all',
      by: 'api',
      limit,
      window: `${WINDOW_MS}ms`,
      scope: 'cluster',
      algorithm: 'fixed-window',
    },
  ]
  await call(`${fleet.nodes[0]?.url}/v1/apis/shop`, 'PUT', {
    spec: { routes: [{ path: '/' }], upstream, plugins: { 'rate-limit': { limits } } },
  })
  for (let at = 0; at < gateways; at++) {
    const node = at % fleet.nodes.length
    const gateway = await fleet.gateway([], fleet.nodes.slice(node, node + 1))
    await gateway.ready()
  }
  await Promise.all(fleet.gateways.map(({ traffic }) => call(traffic)))
  await new Promise((resolve) => setTimeout(resolve, QUIET_MS))
  const agent = new Agent({ connections: clients })
  const beganMs = performance.now()
  let passed = 0
  let lastMs = beganMs
  const client = async (traffic: string): Promise<void> => {
    while (performance.now() - lastMs < QUIET_MS) {
      const { statusCode, body } = await request(traffic, { dispatcher: agent })
      await body.dump()
      if (statusCode !== 200) continue
      passed += 1
      lastMs = performance.now()
    }
  }
  const all = fleet.gateways.flatMap(({ traffic }) =>
    Array.from({ length: clients }, () => client(traffic)),
  )
  await Promise.all(all)
  await agent.close()
  const perSecond = (passed / Math.max(1, lastMs - beganMs)) * 1_000
  const others = perSecond * (1 - 1 / gateways)
  const lateMs = others === 0 ? 0 : ((passed - limit) / others) * 1_000
  return { passed, ofLimit: passed / limit, perSecond, lateMs }
}
