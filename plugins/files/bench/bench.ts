// Goal: compare `files` with nginx for a file of 4 KiB. Method: each server is one process on the first core, without an access log, and
// wrk runs on the second. The servers take turns within each round. nginx runs with `open_file_cache`, both with and without `sendfile`,
// and the ratio is to the faster of the two. BENCH_ROUNDS sets the number of rounds.
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { SETTLE_POLL_MS } from '#shared/process/settle-heap.ts'
import { percentile, printFigure } from '#test/bench/figures.ts'
import { BenchServer } from '#test/bench/proxy/bench-server.ts'
import { apply, type Load } from '#test/bench/proxy/loads.ts'
import { nginx } from '#test/bench/proxy/peers.ts'
import { programOf } from '#test/programs.ts'

const LAUNCHER = join(import.meta.dirname, '../../../bin/raftway.js')
const PATH = '/app.css'
const LOAD: Load = { connections: 64, protocol: 'http', paths: [PATH], body: '', isFresh: false }
const FIGURE = 'GET 4 KiB, 64 connections'
/** V8 optimizes after a number of calls, not after a time. */
const WARM_UP_REQUESTS = 200_000
const WARM_UP_ROUNDS_MAX = 10
const ROUND_SECONDS = 2

type Turn = { readonly perSecond: number; readonly cpuUs: number }

/** Prints each server's figures, and the ratio of ours to nginx in the same rounds. */
export async function run(): Promise<void> {
  const [program, wrk] = [programOf('nginx'), programOf('wrk')]
  if (program === null || wrk === null) {
    printFigure({ bench: 'files', missing: 'wrk and nginx (apt-get install wrk nginx)' })
    return
  }
  const servers: BenchServer[] = []
  try {
    servers.push(await startGateway())
    servers.push(await startNginx(program, 'sendfile on; tcp_nopush on;'))
    servers.push(await startNginx(program, 'sendfile off;'))
    // A new worker collects its heap in its first quiet second. After the warm-up, V8 would have to optimize again.
    await pause(3 * SETTLE_POLL_MS)
    for (const server of servers) await warmUp(server, wrk)
    const rounds: Turn[][] = []
    while (rounds.length < Number(process.env['BENCH_ROUNDS'] ?? 5)) {
      const round: Turn[] = []
      for (const server of servers) round.push(await measure(server, wrk, ROUND_SECONDS))
      rounds.push(round)
    }
    print(servers, rounds)
  } finally {
    await Promise.all(servers.map((server) => server.close()))
  }
}

function print(servers: readonly BenchServer[], rounds: readonly (readonly Turn[])[]): void {
  const median = (key: keyof Turn, at: number): number =>
    percentile(
      rounds.map((round) => round[at]?.[key] ?? Number.NaN),
      0.5,
    )
  const ratio = (at: number, of: (turn: Turn) => number): number =>
    percentile(
      rounds
        .map((round) => round.map(of))
        .map((all) => (all[0] ?? Number.NaN) / (all[at] ?? Number.NaN)),
      0.5,
    )
  for (const [at, { name: server }] of servers.entries()) {
    const [perSecond, cpuUs] = [median('perSecond', at), median('cpuUs', at)]
    printFigure({ bench: 'files', figure: FIGURE, server, perSecond, cpuUs })
  }
  const toFaster = (of: (turn: Turn) => number): number => Math.min(ratio(1, of), ratio(2, of))
  printFigure({
    bench: 'files',
    figure: `${FIGURE}, ratio to the faster nginx`,
    oursPerSecondRatio: toFaster(({ perSecond }) => perSecond),
    oursByCpuRatio: toFaster(({ cpuUs }) => 1 / cpuUs),
  })
}

async function warmUp(server: BenchServer, program: string): Promise<void> {
  let requests = 0
  for (let at = 0; at < WARM_UP_ROUNDS_MAX && requests < WARM_UP_REQUESTS; at++)
    requests += (await measure(server, program, ROUND_SECONDS)).perSecond * ROUND_SECONDS
}

async function measure(server: BenchServer, program: string, seconds: number): Promise<Turn> {
  const before = server.cpuUs()
  const door = { port: server.port, program, seconds }
  const { failures, perSecond, requests } = await apply(LOAD, { type: 'full' }, door)
  if (failures > 0) console.error(`${server.name}: ${failures} requests failed`)
  return { perSecond, cpuUs: (server.cpuUs() - before) / requests }
}

async function writeSite(dir: string): Promise<string> {
  const site = join(dir, 'site')
  await mkdir(site)
  await writeFile(join(site, PATH), Buffer.alloc(4_096, 'x'))
  return site
}

function startGateway(): Promise<BenchServer> {
  return BenchServer.start('raftway', 0, PATH, async ({ dir, port }) => {
    const spec = { routes: [{ path: '/' }], plugins: { files: { root: 'site' } } }
    const definition = { kind: 'Api', name: 'site', spec, revision: 1, createdRevision: 1 }
    await mkdir(join(dir, 'definitions/api'), { recursive: true })
    await writeFile(join(dir, 'definitions/api/site.json'), JSON.stringify(definition))
    const flags = process.env['BENCH_NODE_ARGS']?.split(' ') ?? []
    const command = [process.execPath, ...flags, LAUNCHER, 'gateway', 'start']
    command.push('--workers', '1', '--log-level', 'error', '--metrics', 'off')
    command.push('--data-dir', join(dir, 'data'), '--definitions', join(dir, 'definitions'))
    command.push('--status', '127.0.0.1:0', '--http', `127.0.0.1:${port}`)
    return [...command, '--files', `site=${await writeSite(dir)}`]
  })
}

function startNginx(program: string, sending: string): Promise<BenchServer> {
  return BenchServer.start(`nginx, ${sending.split(';')[0]}`, 0, PATH, async ({ dir, port }) =>
    nginx(
      program,
      dir,
      `server { listen 127.0.0.1:${port} backlog=4096; root ${await writeSite(dir)}; ${sending}
        types { text/css css; } open_file_cache max=10000; open_file_cache_valid 1s; }`,
    ),
  )
}
