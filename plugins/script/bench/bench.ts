// Goal: what a call of a script costs. Method: gateways on one core take turns with the same requests; one has no script. The
// difference of their processor time is the cost of the calls, including all messages between the threads. BENCH_ROUNDS (default 5)
// and BENCH_REQUESTS (20,000) change the size.
import type { PluginSet } from '#shared/registry/schema.ts'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { BareTarget, BenchGateway, load } from '#test/bench/gateway/load.ts'

const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 5)
const REQUESTS = Number(process.env['BENCH_REQUESTS'] ?? 20_000)

const EDIT = `function requestHead(request) {
  request.headers.set('X-Agent', 'was ' + request.headers.get('User-Agent'))
}`
const SIGN = `function requestHead(request) {
  request.headers.set('X-Signature', hmac('sha256', 'key', request.method + request.path))
}`
const BOTH = `${EDIT}
function responseHead(response) { response.headers.set('X-Served', 'yes') }`

const VARIANTS: Readonly<Record<string, PluginSet>> = {
  'no script': {},
  'edits a header': { script: { source: EDIT } },
  'signs the request': { script: { source: SIGN } },
  'edits a header of the request and one of the response': { script: { source: BOTH } },
}

export async function run(): Promise<void> {
  const target = await BareTarget.open()
  const rows = await Promise.all(
    Object.entries(VARIANTS).map(async ([name, plugins]) => ({
      name,
      gateway: await BenchGateway.open(target.url, ['--metrics', 'off'], {}, plugins),
      costsUs: [] as number[],
    })),
  )
  try {
    for (const { gateway } of rows) await load(gateway.port, REQUESTS)
    for (let round = 0; round < ROUNDS; round++) {
      for (const { gateway, costsUs } of rows) {
        const before = gateway.cpuUs()
        await load(gateway.port, REQUESTS)
        costsUs.push((gateway.cpuUs() - before) / REQUESTS)
      }
    }
    const plainUs = percentile(rows[0]?.costsUs ?? [], 0.5)
    for (const { name, costsUs } of rows) {
      const requestUs = percentile(costsUs, 0.5)
      printFigure({ bench: 'script', script: name, requestUs, scriptUs: requestUs - plainUs })
    }
  } finally {
    for (const { gateway } of rows) await gateway.close()
    target.close()
  }
}
