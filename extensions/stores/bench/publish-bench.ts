// npm run bench -- publish: the time from the start of `raftway apply --to` until a gateway serves the change, relative to
// `raftway apply --wait` on one node. Also the slowest request meanwhile. It needs the test servers etcd and redis.
// BENCH_APIS (20000), BENCH_ROUNDS (3).
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { request } from 'undici'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { Command, LAUNCHER, ROOT } from '#test/processes/command.ts'
import { Fleet } from '#test/processes/processes.ts'
import { eventually } from '#test/kit/until.ts'

const APIS = Number(process.env['BENCH_APIS'] ?? 20_000)
const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 3)

type Side = { readonly name: string; readonly args: readonly string[]; readonly traffic: string }
type Timing = { readonly ms: number; readonly slowestMs: number }

export async function run(): Promise<void> {
  const fleet = new Fleet()
  const servers: Command[] = []
  try {
    await fleet.form(1)
    const args = ['apply', '--wait', '--control', fleet.nodes[0]!.url]
    const sides: Side[] = [{ name: 'node', args, traffic: (await fleet.gateway()).traffic }]
    for (const name of ['etcd', 'redis']) {
      const server = new Command(process.execPath, ['test/servers/main.ts', name], ROOT)
      servers.push(server)
      const [, port] = await server.says(/"port":(\d+)/, 600_000)
      const url = `${name}://127.0.0.1:${port}/bench`
      const gateway = await fleet.gateway(['--definitions', url], [])
      sides.push({ name, args: ['apply', '--prune', '--to', url], traffic: gateway.traffic })
    }
    const areUp = () => fleet.gateways.every(({ output }) => output.includes('gateway is up'))
    await eventually('the gateways listen', () => areUp() || null)
    const file = join(fleet.dir, 'all.json')
    await measure('all APIs change', sides, file, () => true)
    await measure('one API changes', sides, file, (at) => at === 0)
  } finally {
    await fleet.close()
    for (const server of servers) server.process.kill('SIGTERM')
    await Promise.all(servers.map(({ ended }) => ended))
  }
}

async function measure(
  figure: string,
  sides: readonly Side[],
  file: string,
  changes: (at: number) => boolean,
): Promise<void> {
  const timings = sides.map(() => new Array<Timing>())
  for (let round = 1; round <= ROUNDS; round++) {
    const body = `${figure} ${round}`
    const apis = Array.from({ length: APIS }, (_, at) => {
      const reply = { body: changes(at) ? body : `all APIs change ${ROUNDS}` }
      const spec = { routes: [{ path: `/a${at}` }], plugins: { reply } }
      return { kind: 'Api', name: `a${at}`, spec }
    })
    await writeFile(file, JSON.stringify(apis))
    for (const [at, side] of sides.entries()) timings[at]!.push(await time(side, file, body))
  }
  const median = (at: number, member: keyof Timing): number =>
    percentile(
      timings[at]!.map((each) => each[member]),
      0.5,
    )
  for (const [at, { name }] of sides.entries()) {
    const [ms, slowestRequestMs] = [median(at, 'ms'), median(at, 'slowestMs')]
    const toApply = ms / median(0, 'ms')
    printFigure({ figure, apis: APIS, through: name, ms, toApply, slowestRequestMs })
  }
}

/** Ends when the command has ended and the gateway serves `body`. */
async function time({ args, traffic }: Side, file: string, body: string): Promise<Timing> {
  const began = performance.now()
  const command = new Command(process.execPath, [LAUNCHER, ...args, '-f', file], ROOT)
  let slowestMs = 0
  for (let text = ''; text !== body || command.process.exitCode === null; await sleep(5)) {
    if (command.process.exitCode) throw new Error(command.text)
    const sent = performance.now()
    text = await (await request(`${traffic}/a0`)).body.text()
    slowestMs = Math.max(slowestMs, performance.now() - sent)
  }
  return { ms: performance.now() - began, slowestMs }
}
