// Goal: measure how much quota usage is lost when a gateway is killed. Method: a real node and gateway, with four
// clients at full speed for BENCH_SECONDS (30). After SIGKILL, compares the node's count with the responses.
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { call, Fleet } from '#test/processes/processes.ts'
import { printFigure } from '#test/bench/figures.ts'

const KEY = 'k-0123456789'
const CLIENTS = 4
/** Time for the last report of the gateway to reach the log. */
const SETTLE_MS = 2_000

export async function run(): Promise<void> {
  const seconds = Number(process.env['BENCH_SECONDS'] ?? 30)
  const fleet = new Fleet()
  try {
    const { answered, counted } = await killed(fleet, seconds)
    const lost = (answered - counted) / answered
    printFigure({ bench: 'quota-loss', seconds, answered, counted, lost })
  } finally {
    await fleet.close()
  }
}

async function killed(
  fleet: Fleet,
  seconds: number,
): Promise<{ readonly answered: number; readonly counted: number }> {
  await fleet.form(1)
  const url = fleet.nodes[0]?.url ?? ''
  const put = (path: string, spec: object): ReturnType<typeof call> =>
    call(`${url}/v1/${path}`, 'PUT', { spec })
  const keys = [{ name: 'main', hash: hashApiKey(KEY) }]
  await put('plans/gold', { quotas: [{ name: 'calls', limit: 1e9, period: 'year' }] })
  await put('consumers/ada', { plans: ['gold'], credentials: { keys } })
  await put('apis/shop', {
    routes: [{ path: '/' }],
    upstream: { targets: [{ url: await fleet.target('a') }] },
    plugins: { 'key-auth': {}, quota: {} },
  })
  const gateway = await fleet.gateway()
  await gateway.ready()
  let answered = 0
  const client = async (): Promise<void> => {
    for (;;) {
      // Refused connections end the loop, because the gateway is gone.
      const answer = await call(gateway.traffic, 'GET', undefined, { 'x-api-key': KEY }).catch(
        () => null,
      )
      if (answer === null) return
      if (answer.status === 200) answered += 1
    }
  }
  const clients = Promise.all(Array.from({ length: CLIENTS }, client))
  await new Promise((resolve) => setTimeout(resolve, seconds * 1_000))
  await gateway.kill('SIGKILL')
  await clients
  await new Promise((resolve) => setTimeout(resolve, SETTLE_MS))
  const { body } = await call(`${url}/v1/consumers/ada/usage`)
  const [quota] = body['quotas'] as { usage: { used: number }[] }[]
  return { answered, counted: quota?.usage[0]?.used ?? 0 }
}
